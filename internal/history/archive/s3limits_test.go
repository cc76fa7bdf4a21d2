package archive_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// limits are those of the providers together, enforced strictly. Their second may be shorter than a
// real one.
type limits struct {
	second time.Duration
	keeps  atomic.Bool // deletions are refused

	mu       sync.Mutex
	written  map[string]time.Time
	requests int
	closed   time.Time      // until when the bucket's rate is used up
	met      map[string]int // how often each limit has applied
}

// The bucket's rate is used up after each bucketRate requests, however slow the test runs.
// Backblaze B2 allows 500 a second. One upload in slowShare takes two seconds.
const bucketRate, slowShare = 500, 20

func newLimits(second time.Duration) *limits {
	return &limits{second: second, written: map[string]time.Time{}, met: map[string]int{}}
}

// apply is a quirk for provider.
func (l *limits) apply(w http.ResponseWriter, r *http.Request) (answered bool) {
	switch limit := l.find(r); limit {
	case "SlowDown":
		w.Header().Set("Retry-After", "2")
		refuse(w, http.StatusServiceUnavailable, limit)
	case "TooManyRequests":
		refuse(w, http.StatusTooManyRequests, limit)
	case "AccessDenied":
		refuse(w, http.StatusForbidden, limit)
	case "slow":
		time.Sleep(2 * l.second)
		return false
	default:
		return false
	}
	return true
}

// find returns the limit that applies to a request, or "".
func (l *limits) find(r *http.Request) (limit string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, last := time.Now(), l.written[r.URL.Path]
	l.requests++
	if l.requests%bucketRate == 0 {
		l.closed = now.Add(2 * l.second)
	}
	writes := r.Method == http.MethodPut || r.Method == http.MethodDelete
	if writes {
		l.written[r.URL.Path] = now
	}

	switch {
	case now.Before(l.closed):
		limit = "SlowDown"
	case r.Method == http.MethodDelete && l.keeps.Load():
		limit = "AccessDenied"
	case writes && now.Sub(last) < l.second: // Google Cloud Storage and R2
		limit = "TooManyRequests"
	case r.Method == http.MethodPut && l.requests%slowShare == 0:
		limit = "slow"
	}
	l.met[limit]++
	return limit
}

// putRate lets a bucket take two uploads in each of its seconds.
type putRate struct {
	second time.Duration

	mu      sync.Mutex
	taken   [2]time.Time // the last uploads, the older one first
	refused int
}

// apply is a quirk for provider.
func (p *putRate) apply(w http.ResponseWriter, r *http.Request) (answered bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case r.Method != http.MethodPut: // has no limit
	case time.Since(p.taken[0]) >= p.second:
		p.taken = [2]time.Time{p.taken[1], time.Now()}
	default:
		p.refused++
		refuse(w, http.StatusServiceUnavailable, "SlowDown")
		return true
	}
	return false
}

// TestTwoUploadsASecond: only the pass that meets the limit first may fail, and the others publish
// 4 MB with one upload for each shard.
func TestTwoUploadsASecond(t *testing.T) {
	tier.Long(t)
	rate := &putRate{second: 100 * time.Millisecond}
	archive.ShortenS3Second(t, rate.second)
	var parts atomic.Int32
	endpoint := provider(t, func(w http.ResponseWriter, r *http.Request) bool {
		refused := rate.apply(w, r)
		if !refused && r.Method == http.MethodPut && strings.Contains(r.URL.Path, ".seg.") {
			parts.Add(1)
		}
		return refused
	})
	store := openStore(t, "s3://bucket/kevy?region=r&endpoint="+endpoint)
	x := newAging(t, 16, 0)
	e := x.s.E
	a := archive.New(archive.Source{FS: e.FS(), Dir: e.DirAfter, ConsistentPoint: e.ConsistentPoint, Now: e.Now},
		archive.Options{Store: store, StopTime: func() time.Duration { return 0 }})
	_ = a.Pass(t.Context()) // may fail
	must(t, a.Pass(t.Context()))

	for range 2 {
		for i := range 200 {
			x.s.Clock.Advance(1)
			x.s.Do(fmt.Sprintf("SET k%d %020000d", i, i))
		}
		parts.Store(0)
		must(t, a.Pass(t.Context()))
		if s := a.Status(); s.State != archive.StateOK || s.LagMS != 0 || parts.Load() > 16 {
			t.Fatalf("after %d uploads: %+v", parts.Load(), s)
		}
	}
}

func TestOneWriteASecond(t *testing.T) {
	tier.Long(t)
	store := openStore(t, "s3://bucket/kevy?region=r&endpoint="+provider(t, newLimits(time.Second).apply))
	l := newLife(t, 800, store)
	l.write(3)
	l.record()
	l.pass()
	if guarded, err := store.Guarded(t.Context()); !guarded || err != nil || l.check() == 0 {
		t.Errorf("guarded %v, %v: %+v", guarded, err, l.a.Status())
	}
}

// TestDamagedOnItsWay damages uploads to a server that checks their MD5, and to one that does not.
// Only the second one is read back.
func TestDamagedOnItsWay(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "x")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "y")
	for _, checks := range []bool{true, false} {
		var damaging, readBack atomic.Bool
		bucket := &plainStore{objects: map[string][]byte{}, checks: checks, onItsWay: func(name string, b []byte) {
			if damaging.Load() && strings.Contains(name, "/shard-") && len(b) > 0 { // a cancelled upload is empty
				b[len(b)-1] ^= 1
			}
		}}
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/shard-") && r.Header.Get("Range") == "" {
				readBack.Store(true)
			}
			bucket.ServeHTTP(w, r)
		}))
		defer srv.Close()
		l := newLife(t, 801, openStore(t, "s3://bucket/kevy?region=r&endpoint="+srv.URL))
		l.write(3)
		l.pass()
		if readBack.Load() == checks {
			t.Errorf("the server checks: %v, and objects are read back: %[1]v", checks)
		}

		before := content(t, l.store, "ARCHIVE")
		damaging.Store(true)
		l.write(3)
		l.record()
		if err := l.a.Pass(t.Context()); err == nil || !bytes.Equal(before, content(t, l.store, "ARCHIVE")) {
			t.Errorf("the server checks: %v, and the manifest names a damaged object: %v", checks, err)
		}
		damaging.Store(false)
		l.pass()
		if l.check() == 0 {
			t.Error("nothing was restored")
		}
	}
}

func TestRefusedDeletions(t *testing.T) {
	bucket := newLimits(0)
	bucket.keeps.Store(true)
	l := newLife(t, 802, openStore(t, "s3://bucket/kevy?region=r&endpoint="+provider(t, bucket.apply)))
	cleanupError := func() (text string) {
		for range 4 {
			l.s.Do("MSET" + onAllShards(int(l.s.Clock.Now())))
			l.s.Clock.Advance(dayMS)
			l.pass()
			l.says(archive.StateOK)
		}
		st := l.a.Status()
		st.Info(func(name, value string) {
			if name == "archive_cleanup_error" {
				text = value
			}
		})
		return text
	}
	if text := cleanupError(); !strings.Contains(text, "deleting") {
		t.Errorf("archive_cleanup_error: %q", text)
	}
	bucket.keeps.Store(false)
	if text := cleanupError(); text != "" {
		t.Errorf("after deletions are allowed: %s", text)
	}
}
