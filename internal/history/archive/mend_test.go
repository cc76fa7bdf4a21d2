package archive_test

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
)

// onAllShards returns more arguments for an MSET, so that it changes all shards. --before-damage
// keeps what each shard has, so its result is an earlier state only if all writes are like that.
func onAllShards(value int) string {
	var args strings.Builder
	for i := range 32 {
		fmt.Fprintf(&args, " spread%d %d", i, value)
	}
	return args.String()
}

// withAllKinds archives sealed segments, parts and two sets. It returns the digests of all states.
func withAllKinds(l *life) map[string]bool {
	states := make(map[string]bool)
	for n := range 16 {
		l.s.Do(fmt.Sprintf("MSET a%d %020000d b%d %020000d", n, n, n, n) + onAllShards(n))
		l.s.Clock.Advance(1)
		states[digestOf(l)] = true
		if n == 4 || n == 9 {
			l.save()
		}
		l.pass()
	}
	l.s.Clock.Advance(time.Hour.Milliseconds()) // retired objects go
	l.pass()
	return states
}

// TestBeforeDamage damages each object in turn, in each way, in a folder and in a bucket.
func TestBeforeDamage(t *testing.T) {
	tier.Long(t)
	bucket := provider(t, func(http.ResponseWriter, *http.Request) bool { return false })
	for _, url := range []string{"file://" + t.TempDir(), "s3://bucket/kevy?region=r&endpoint=" + bucket} {
		l := newLife(t, 600, openStore(t, url))
		states, manifest := withAllKinds(l), content(t, l.store, "ARCHIVE")
		for _, name := range append(names(t, l.store), "ARCHIVE.complete.1") {
			whole := content(t, l.store, name)
			for _, how := range damages {
				spoil(t, l.store, name, how)
				r, err := restoreTo(t.Context(), l.s.Clock, vfs.NewMem(), url, history.BeforeDamage())
				if set := newestWholeSet(t, l.store, manifest); err != nil || r.Set != set || !states[r.Digest] {
					t.Errorf("%s is %s: want a state from set %s on, got %+v, %v", name, how, set, r, err)
				}
				must(t, l.store.Put(t.Context(), name, bytes.NewReader(whole), int64(len(whole))))
			}
		}
	}
}

// restoresNewest checks that the server says ok, and that this is true.
func (l *life) restoresNewest() {
	l.t.Helper()
	l.says(archive.StateOK)
	b, err := read(l.t, l.store).Build(history.Latest(), nil, nil)
	if err != nil {
		l.t.Fatal(err)
	}
	defer b.Release()
	if _, got := b.Digest(nil, 0); got != digestOf(l) {
		l.t.Fatalf("the archive ends with %s, the server is %s", got, digestOf(l))
	}
}

// TestMend damages one object after the other. The next check makes the newest state restorable.
func TestMend(t *testing.T) {
	l := newLife(t, 601, archive.NewFileStore(vfs.NewMem(), place))
	withAllKinds(l)
	for i, name := range names(t, l.store)[1:] { // the first one is the manifest
		spoil(t, l.store, name, damages[i%len(damages)])
		l.s.Clock.Advance(time.Hour.Milliseconds())
		l.pass()
		l.restoresNewest()
	}
	if st := l.a.Status(); st.Lost == 0 {
		t.Errorf("the oldest segments are in no directory any more: %+v", st)
	}
}

// TestMendAfterFailover loses objects whose frames the new primary has in other segments.
func TestMendAfterFailover(t *testing.T) {
	l := newLife(t, 602, archive.NewFileStore(vfs.NewMem(), place))
	r := replicaOf(t, l)
	for n := range 10 {
		l.fill(0, 4, fmt.Sprintf("%010000d", n))
		must(t, r.s.E.NewApplier().Apply(l.s.FramesFor(r.s)))
		l.pass()
	}
	must(t, r.s.E.Promote())
	for _, name := range names(t, l.store) {
		if strings.Contains(name, "00003.") {
			spoil(t, l.store, name, "missing")
		}
	}
	r.pass()
	r.restoresNewest()
	r.sound()
}

// TestRequestsOfAQuietDay counts the requests of a server with the default interval.
func TestRequestsOfAQuietDay(t *testing.T) {
	tier.Long(t)
	var requests atomic.Int64
	bucket := provider(t, func(http.ResponseWriter, *http.Request) bool { return requests.Add(1) < 0 })
	l := newLife(t, 603, openStore(t, "s3://bucket/kevy?region=r&endpoint="+bucket))
	withAllKinds(l)
	requests.Store(0)
	for range 24 * 60 {
		l.s.Clock.Advance(time.Minute.Milliseconds())
		l.pass()
	}
	t.Logf("%d requests", requests.Load())
	if requests.Load() > 5000 {
		t.Error("that is more than 5,000")
	}
}

// TestOutageIsNoDamage lets the download of each kind of object stall once, and then always break.
func TestOutageIsNoDamage(t *testing.T) {
	tier.Long(t)
	var kind atomic.Value
	var stalls atomic.Int64
	kind.Store("")
	bucket := provider(t, func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.URL.Path, kind.Load().(string)) || stalls.Add(-1) < 0 {
			return false
		}
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		_ = http.NewResponseController(w).Flush()
		if stalls.Load() == 0 {
			<-r.Context().Done()
		}
		panic(http.ErrAbortHandler)
	})
	url := "s3://bucket/kevy?region=r&endpoint=" + bucket
	l := newLife(t, 604, openStore(t, url))
	withAllKinds(l)
	archive.SendS3To(t, strings.TrimPrefix(bucket, "http://"), time.Second)

	for _, suffix := range []string{".sealed", ".seg", ".snap"} {
		kind.Store(suffix)
		stalls.Store(1)
		r, err := restoreTo(t.Context(), l.s.Clock, vfs.NewMem(), url, history.Latest())
		if err != nil || r.Digest != digestOf(l) {
			t.Errorf("%s stalls once: %+v, %v", suffix, r, err)
		}

		stalls.Store(1 << 30)
		_, salvage := restoreTo(t.Context(), l.s.Clock, vfs.NewMem(), url, history.BeforeDamage())
		src, done, err := source.Open(t.Context(), url)
		must(t, err)
		_, verify := history.Verify(src, history.VerifyOptions{})
		done()
		for _, err := range []error{salvage, verify} {
			if err == nil || errors.Is(err, archive.ErrCorrupt) || errors.Is(err, history.ErrDamaged) {
				t.Errorf("%s can't be downloaded: %v", suffix, err)
			}
		}
	}
}

// TestDamagedBeforeItWasSent: the archive has every object, and is not ok until the next snapshot.
func TestDamagedBeforeItWasSent(t *testing.T) {
	l := newLife(t, 605, archive.NewFileStore(vfs.NewMem(), place))
	l.fill(0, 60, "x")
	file := l.newest().File
	must(t, l.s.E.Dir().EndSegments())
	l.fill(0, 60, "y")
	l.flip(file, 200)
	l.pass()
	l.says(archive.StateFailing)
	l.save()
	l.pass()
	l.restoresNewest()
}
