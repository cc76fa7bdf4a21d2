package archive_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/archive/vault"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
)

// glacier is a bucket in which objects can have another storage class.
type glacier struct {
	url     string
	classes sync.Map // by the name of the object
}

var listedKey = regexp.MustCompile(`<Key>kevy/([^<]*)</Key>`)

func newGlacier(t *testing.T) *glacier {
	g := new(glacier)
	bucket, err := url.Parse(provider(t, func(w http.ResponseWriter, r *http.Request) bool {
		class, _ := g.classes.Load(strings.TrimPrefix(r.URL.Path, "/bucket/kevy/"))
		cold := r.Method == http.MethodGet && class != nil && class != "GLACIER_IR"
		if cold {
			refuse(w, http.StatusForbidden, "InvalidObjectState")
		}
		return cold
	}))
	must(t, err)

	// The proxy adds the classes to listings.
	proxy := httputil.NewSingleHostReverseProxy(bucket)
	proxy.ModifyResponse = func(reply *http.Response) error {
		if !reply.Request.URL.Query().Has("list-type") {
			return nil
		}
		b, err := io.ReadAll(reply.Body)
		b = listedKey.ReplaceAllFunc(b, func(key []byte) []byte {
			if class, ok := g.classes.Load(string(listedKey.FindSubmatch(key)[1])); ok {
				return fmt.Appendf(nil, "%s<StorageClass>%s</StorageClass>", key, class)
			}
			return key
		})
		reply.Header.Del("Content-Length")
		reply.Body.Close()
		reply.Body = io.NopCloser(bytes.NewReader(b))
		return err
	}
	srv := httptest.NewServer(proxy)
	t.Cleanup(srv.Close)
	g.url = "s3://bucket/kevy?region=r&endpoint=" + srv.URL
	return g
}

// logTo restarts the server with a log.
func (l *life) logTo() *bytes.Buffer {
	said := new(bytes.Buffer)
	l.o.Logger = slog.New(slog.NewTextHandler(said, nil))
	l.restart()
	return said
}

// upload writes a key, and checks that the next pass archives it.
func (l *life) upload(afterMS int64) archive.Status {
	l.t.Helper()
	l.s.Clock.Advance(afterMS)
	l.s.Do("MSET" + onAllShards(int(l.s.Clock.Now())))
	l.pass()
	s := l.a.Status()
	if s.LagMS != 0 || s.History != 1 {
		l.t.Fatalf("the upload is missing: %+v", s)
	}
	return s
}

// TestColdObjects: a lifecycle rule moves only large objects, such as a shard's snapshot.
func TestColdObjects(t *testing.T) {
	g := newGlacier(t)
	l := newLife(t, 1, openStore(t, g.url))
	said := l.logTo()
	withAllKinds(l)
	files := namesWith(t, l.store, "shard-01.snap")
	older, newest := files[0], files[len(files)-1]

	for class, want := range map[string]archive.State{
		"GLACIER": archive.StateFailing, "DEEP_ARCHIVE": archive.StateFailing, "GLACIER_IR": archive.StateOK,
	} {
		g.classes.Store(newest, class)
		if s := l.upload(hourMS); s.State != want || (s.Cause != nil && !strings.Contains(s.Cause.Error(), newest)) {
			t.Errorf("%s: the state is %s: %v", class, s.State, s.Cause)
		}
	}

	// The newest object is moved back, as the error advises.
	g.classes.Clear()
	g.classes.Store(older, "GLACIER")
	if s := l.upload(hourMS); s.Lost != 1 || !strings.Contains(said.String(), older) {
		t.Errorf("an older object: %+v\n%s", s, said)
	}
	l.restoresNewest()

	g.classes.Clear()
	if s := l.upload(hourMS); s.Lost != 0 || !slices.Equal(files, namesWith(t, l.store, "shard-01.snap")) {
		t.Errorf("all objects are back: %+v", s)
	}
	l.sound()
}

// useKeys restarts the server with a key file, and lets it upload.
func (l *life) useKeys(t *testing.T, url string, keys ...string) archive.Status {
	t.Helper()
	l.store = openWith(t, url, keys...)
	l.restart()
	return l.upload(1000)
}

// TestHoleOfAnotherKey: for a single upload, the server has had only the second of two keys.
func TestHoleOfAnotherKey(t *testing.T) {
	url := "file://" + t.TempDir()
	first, second := newKey(t), newKey(t)
	l := newLife(t, 1, openWith(t, url, first))
	said := l.logTo()

	// Large parts are never merged, so each upload keeps its objects.
	large := func() {
		l.s.Do(fmt.Sprintf("MSET %s %09000d %s %09000d", l.keyOn(0, "k"), 0, l.keyOn(1, "k"), 0))
	}
	for _, keys := range [][]string{{first}, {first, second}, {second}, {first, second}} {
		large()
		l.useKeys(t, url, keys...)
		if keys[0] == second {
			l.save()
			l.pass()
		}
	}
	if s := l.useKeys(t, url, first); s.State != archive.StateFailing || !errors.Is(s.Cause, vault.ErrKey) {
		t.Errorf("the newest state needs the objects: %s, %v", s.State, s.Cause)
	}
	_, err := restoreTo(withKeys(t, first), l.s.Clock, vfs.NewMem(), url, history.Latest())
	if !errors.Is(err, vault.ErrKey) {
		t.Errorf("a restore: %v", err)
	}

	must(t, l.s.E.Snapshots().SaveAtNewSegments())
	if s := l.upload(1000); s.Lost == 0 || !strings.Contains(said.String(), "some older states") {
		t.Errorf("only older states need them: %+v\n%s", s, said)
	}
	l.restoresNewest()

	if s := l.useKeys(t, url, first, second); s.Lost != 0 {
		t.Errorf("with both keys: %+v", s)
	}
	l.sound()
}

// TestClosedEnd: only the header of an empty segment could show that the directory continues the
// history, and that header has the old key.
func TestClosedEnd(t *testing.T) {
	url := "file://" + t.TempDir()
	old, next := newKey(t), newKey(t)
	l := newLife(t, 1, openWith(t, url, old))
	l.o.MaxAge = maxAge(24 * time.Hour) // so the archive gets empty segments too
	l.restart()
	l.fill(0, 10, "old")
	must(t, l.s.E.Dir().EndSegments())
	l.pass()
	for _, keys := range [][]string{{old, next}, {next}} {
		l.store = openWith(t, url, keys...)
		l.restart()
		l.s.Clock.Advance(1000)
		l.s.Do("INCR " + l.keyOn(0, "n"))
		l.pass()
		if s := l.a.Status(); s.LagMS != 0 {
			t.Fatalf("with %d keys: %+v", len(keys), s)
		}
	}

	// The directory has begun a new history, which needs no object with the old key.
	l.pass()
	l.restoresNewest()
}

// TestClosedPages: the patrol counts what is closed among the pages, and nothing of it is deleted.
func TestClosedPages(t *testing.T) {
	url := "file://" + t.TempDir()
	old, next := newKey(t), newKey(t)
	l := pagedLife(t, openWith(t, url, old))
	l.useKeys(t, url, old, next)
	must(t, l.s.E.Snapshots().SaveAtNewSegments())
	l.upload(1000)
	l.useKeys(t, url, next)
	if s := l.upload(2 * dayMS); s.Lost == 0 {
		t.Errorf("nothing is counted: %+v", s)
	}
	l.restoresNewest()
	if _, err := rebuild(l.store, false); !errors.Is(err, vault.ErrKey) {
		t.Errorf("a rebuild: %v", err)
	}

	l.useKeys(t, url, old, next)
	if s := l.upload(2 * dayMS); s.Lost != 0 {
		t.Errorf("with both keys: %+v", s)
	}
	l.sound()
}

// TestClosedObjectsInPages: the pages can be read, and some objects below them can't.
func TestClosedObjectsInPages(t *testing.T) {
	g, key := newGlacier(t), newKey(t)
	l := pagedLife(t, openWith(t, g.url, key))
	l.upload(hourMS)
	paged := namesWith(t, l.store, "shard-01/")
	g.classes.Store(paged[1], "GLACIER")
	put(t, openWith(t, g.url, newKey(t)), paged[2], content(t, l.store, paged[2]))

	l.restart()
	for range 2 {
		if s := l.upload(dayMS); s.Lost != 2 || s.State != archive.StateOK {
			t.Errorf("%+v", s)
		}
	}
}

// TestLeftoversOfAnOldKey: each object in turn has a key that the reader lacks. A restore succeeds
// whenever it would without that object.
func TestLeftoversOfAnOldKey(t *testing.T) {
	tier.Long(t)
	url, key := "file://"+t.TempDir(), newKey(t)
	l := newLife(t, 1, openWith(t, url, key))
	withAllKinds(l)
	ctx, other := withKeys(t, key), openWith(t, url, newKey(t))
	unneeded := 0
	for _, name := range append(names(t, l.store)[1:], "ARCHIVE.complete.1") { // the first one is the manifest
		whole := content(t, l.store, name)
		spoil(t, l.store, name, "missing")
		_, without := restoreTo(ctx, l.s.Clock, vfs.NewMem(), url, history.Latest())

		put(t, other, name, whole)
		r, err := restoreTo(ctx, l.s.Clock, vfs.NewMem(), url, history.Latest())
		switch {
		case without != nil && !strings.Contains(fmt.Sprint(err), "wrong key"):
			t.Errorf("%s is needed: %v", name, err)
		case without == nil && (err != nil || r.Digest != digestOf(l)):
			t.Errorf("%s is not needed: %v", name, err)
		case without == nil:
			unneeded++
		}
		put(t, l.store, name, whole)
	}
	if unneeded == 0 {
		t.Error("the restore needs all objects")
	}
}

// TestNewGroupBesideALeftover: the first group has left its archive at the URL, with an old key.
func TestNewGroupBesideALeftover(t *testing.T) {
	url := "file://" + t.TempDir()
	old, next := newKey(t), newKey(t)
	newLife(t, 1, openWith(t, url, old)).pass()
	pass := func(group string, keys ...string) error {
		l := newLife(t, 1, openWith(t, url, keys...))
		l.o.Folder = openWith(t, archive.GroupURL(url, group), keys...)
		l.restart()
		return l.a.Pass(t.Context())
	}
	if err := pass("a", next); !errors.Is(err, vault.ErrKey) {
		t.Errorf("no archive has the group's key: %v", err)
	}
	must(t, pass("a", old, next))
	must(t, pass("b", next))
}
