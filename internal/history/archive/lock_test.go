package archive_test

import (
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/traces"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

// TestForgetWaitsForTheLock: the archive forgets when the lock has passed, unless an operator has
// cancelled that.
func TestForgetWaitsForTheLock(t *testing.T) {
	for _, cancel := range []bool{false, true} {
		fsys := vfs.NewMem()
		l := newLife(t, 610, archive.NewFileStore(fsys, place))
		l.o.LockTime = time.Hour
		l.restart()
		l.archiveSecret()
		l.forget()
		l.s.Clock.Advance(59 * time.Minute.Milliseconds())
		l.pass()
		if st := l.a.Status(); !st.ForgetWaits || st.Forgotten != nil || traces.Find(t, fsys, place, secret) == nil {
			t.Fatalf("within the lock: %+v", st)
		}

		l.s.Clock.Advance(2 * time.Minute.Milliseconds())
		if cancel {
			must(t, archive.CancelForget(t.Context(), l.store))
			l.restart()
			l.pass()
			if st := l.a.Status(); st.ForgetWaits || st.Forgotten != nil || traces.Find(t, fsys, place, secret) == nil {
				t.Fatalf("after the cancellation: %+v", st)
			}

			// Only a request with a later point counts again.
			st, recorded := l.a.Status(), l.s.E.Eraser().Status().Before
			if st.CheckForget(recorded, recorded) == nil {
				t.Error("a request that would erase nothing is accepted")
			}
			l.fill(0, 5, "later")
			must(t, st.CheckForget(l.s.Cursors(), recorded))
			l.forget()
			must(t, archive.Unlock(t.Context(), l.store))
			l.o.LockTime = 0
			l.restart()
		}
		l.pass()
		hasForgotten(t, l, fsys)
	}
}

// restoredCopy returns a server that starts from the newest state of the archive at a URL.
func restoredCopy(t *testing.T, l *life, url string) *life {
	t.Helper()
	l.s.Clock.Advance(5)
	c := &life{t: t, rng: l.rng, fs: crashfs.New(), store: l.store, s: l.s, o: l.o}
	_, err := restoreTo(t.Context(), l.s.Clock, c.fs, url, history.Latest())
	must(t, err)
	c.open()
	t.Cleanup(func() { _ = c.s.E.Close(false) })
	return c
}

// TestLockKeepsReplacedHistory: a quiet history was in service until its successor took over,
// however old its last write is.
func TestLockKeepsReplacedHistory(t *testing.T) {
	url := "file://" + t.TempDir()
	l := newLife(t, 611, openStore(t, url))
	l.o = archive.Options{LockTime: time.Hour, KeepSets: 1}
	l.restart()
	l.fill(0, 5, "quiet")
	l.pass()
	l.s.Clock.Advance(24 * time.Hour.Milliseconds())

	next := restoredCopy(t, l, url)
	for _, stays := range []bool{true, true, false} {
		next.pass()
		if _, _, err := archive.OpenHistory(t.Context(), l.store, 1); (err == nil) != stays {
			t.Fatalf("the replaced history should stay: %v, but %v", stays, err)
		}
		l.s.Clock.Advance(40 * time.Minute.Milliseconds())
	}
}

func maxAge(limit time.Duration) func() retention.Age {
	return func() retention.Age { return retention.Age{Limit: removal.AgeLimit(limit)} }
}

// TestMaxAge deletes a value that a replaced history has too. It goes in time, and newer states
// stay.
func TestMaxAge(t *testing.T) {
	const quarterHour = 15 * 60_000
	folder := t.TempDir()
	first := newLife(t, 612, openStore(t, "file://"+folder))
	first.o = archive.Options{MaxAge: maxAge(16 * time.Hour), KeepTime: 1000 * time.Hour}
	first.restart()
	first.fill(0, 10, secret)
	first.pass()

	l := restoredCopy(t, first, "file://"+folder)
	l.pass()
	l.fill(0, 10, "plain")
	for tick := 1; tick < 20*4; tick++ {
		l.s.Clock.Advance(quarterHour)
		switch tick {
		case 2 * 4, 8 * 4: // as the engine does, two hours after a write
			must(t, l.s.E.Snapshots().SaveAtNewSegments())
		case 6 * 4:
			l.record()
			l.fill(0, 10, strings.Repeat("newer", 9))
		}
		l.pass()
		if tick == 16*4 && traces.Find(t, vfs.OS(), folder, secret) == nil {
			t.Fatal("the value has gone too early")
		}
	}
	if files := traces.Find(t, vfs.OS(), folder, secret); files != nil || l.check() != 2 || l.a.Status().Overdue {
		t.Errorf("the secret is in %q: %+v", files, l.a.Status())
	}
	l.s.Clock.Advance(7 * 4 * quarterHour)
	if !l.a.Status().Overdue {
		t.Error("the newer frames are overdue, because no pass has run")
	}
}

// TestMaxAgeTrimsARival: replaced values go, but the last state waits for a person's choice.
func TestMaxAgeTrimsARival(t *testing.T) {
	folder := t.TempDir()
	rival := newLife(t, 613, openStore(t, "file://"+folder))
	rival.fill(0, 10, "common")
	rival.pass()
	rival.o.MaxAge = maxAge(time.Hour)
	l := restoredCopy(t, rival, "file://"+folder)
	l.pass()

	rival.archiveSecret()
	must(t, rival.s.E.Snapshots().SaveAtNewSegments())
	rival.fill(0, 30, "only-here")
	rival.pass()
	age := func() {
		for range 2 {
			l.s.Clock.Advance(2 * time.Hour.Milliseconds())
			l.pass()
		}
	}
	age()
	l.says(archive.StateAmbiguous)
	if files := traces.Find(t, vfs.OS(), folder, secret); files != nil || !l.a.Status().Overdue {
		t.Errorf("the secret is in %q: %+v", files, l.a.Status())
	}
	if got := latestOf(t, l, 1); !strings.Contains(rival.s.Digest(), got) {
		t.Errorf("the rival ends with %s, not %s", got, rival.s.Digest())
	}

	must(t, archive.Use(t.Context(), l.store, 2, l.s.Clock.Now()))
	age()
	l.says(archive.StateOK)
	if files := traces.Find(t, vfs.OS(), folder, "only-here"); files != nil {
		t.Errorf("the dismissed history stays in %q", files)
	}
}

func TestWaitingForgetOutlivesARestore(t *testing.T) {
	for _, cancel := range []bool{false, true} {
		folder := t.TempDir()
		old := newLife(t, 614, openStore(t, "file://"+folder))
		old.o.LockTime = time.Hour
		old.restart()
		old.archiveSecret()
		old.forget()
		old.pass()

		l := restoredCopy(t, old, "file://"+folder)
		l.pass()
		if st := l.a.Status(); !st.ForgetWaits || traces.Find(t, vfs.OS(), folder, secret) == nil {
			t.Fatalf("within the lock: %+v", st)
		}
		if cancel {
			must(t, archive.CancelForget(t.Context(), l.store))
		}
		for range 2 { // the lock, and the grace time
			l.s.Clock.Advance(61 * time.Minute.Milliseconds())
			l.pass()
		}
		if files := traces.Find(t, vfs.OS(), folder, secret); (files != nil) != cancel || l.a.Status().ForgetWaits {
			t.Errorf("cancelled: %v, and the secret is in %q: %+v", cancel, files, l.a.Status())
		}
		if got := latestOf(t, l, 2); !strings.Contains(l.s.Digest(), got) {
			t.Errorf("the restored history ends with %s, not %s", got, l.s.Digest())
		}
	}
}
