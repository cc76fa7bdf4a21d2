package archive_test

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/vfs"
)

// latestOf returns the digest of the newest state of a history, which must be sound. 0 means the
// current history.
func latestOf(t *testing.T, l *life, id int) string {
	t.Helper()
	fsys, dir, err := archive.OpenHistory(t.Context(), l.store, id)
	must(t, err)
	defer fsys.Close()
	v, err := history.Verify(history.Source{FS: fsys, Dir: dir}, history.VerifyOptions{Deep: true})
	if err != nil || len(v.Damage) > 0 {
		t.Fatalf("history %d: %v, %+v", id, err, v)
	}
	b, err := history.BuildFrom(history.Source{FS: fsys, Dir: dir}, history.Latest(), nil, nil)
	must(t, err)
	defer b.Release()
	_, sum := b.Digest(nil, l.s.Clock.Now())
	return sum
}

// fill writes frames. All calls with values of the same length write frames of the same lengths.
func (l *life) fill(from, to int, value string) {
	l.t.Helper()
	for i := from; i < to; i++ {
		l.s.Do(fmt.Sprintf("SET key:%04d %s", i, value))
		l.s.Clock.Advance(1)
	}
}

// TestPutBack replaces the directory by a copy of itself from an earlier clean stop, and continues
// with the copy. The frames of both histories have the same lengths, so only checksums distinguish
// them. The archive must keep both histories.
func TestPutBack(t *testing.T) {
	for what, snapshots := range map[string]bool{"no set": false, "sets": true} {
		l := newLife(t, 400, archive.NewFileStore(vfs.NewMem(), place))
		l.fill(0, 50, "common")
		l.pass()
		l.s.Close()
		backup := l.fs.KillClone()
		l.open()
		l.fill(50, 150, "before")
		if snapshots {
			l.save()
		}
		l.pass()
		before := l.s.Digest()

		l.s.Close()
		l.fs = backup
		l.open()
		l.fill(50, 170, "behind")
		if snapshots {
			l.save()
		}
		l.record()
		l.pass()
		if st := l.a.Status(); st.History != 2 || st.Current != 2 || st.LagMS != 0 {
			t.Errorf("%s: %+v", what, st)
		}
		if got := latestOf(t, l, 0); !strings.Contains(l.s.Digest(), got) {
			t.Errorf("%s: the archive ends with %s, the directory is %s", what, got, l.s.Digest())
		}
		if got := latestOf(t, l, 1); !strings.Contains(before, got) {
			t.Errorf("%s: the old history ends with %s, it was %s", what, got, before)
		}
		l.restart()
		l.live(30)
		l.check()
		if st := l.a.Status(); st.History != 2 {
			t.Errorf("%s: after a restart %+v", what, st)
		}
	}
}

// TestLostOfSeveral creates a lost manifest again for an archive with two histories. The newest
// history must be back.
func TestLostOfSeveral(t *testing.T) {
	l := newLife(t, 406, archive.NewFileStore(vfs.NewMem(), place))
	l.fill(0, 50, "common")
	l.s.Do("FLUSHALL")
	l.fill(0, 50, "common")
	l.pass()
	l.s.Close()
	backup := l.fs.KillClone()
	l.open()
	l.fill(50, 90, "before")
	l.save()
	l.pass()
	l.s.Close()
	l.fs = backup
	l.open()
	l.fill(50, 120, "behind")
	l.save()
	l.pass()
	must(t, l.store.Delete(t.Context(), "ARCHIVE"))
	if _, err := rebuild(l.store, false); err != nil {
		t.Fatal(err)
	}
	if got := latestOf(t, l, 0); !strings.Contains(l.s.Digest(), got) {
		t.Errorf("the archive ends with %s, the directory is %s", got, l.s.Digest())
	}
	l.restart()
	l.fill(1, 9, "again")
	l.pass()
	if got := latestOf(t, l, 0); !strings.Contains(l.s.Digest(), got) || l.a.Status().History != 2 {
		t.Errorf("the archive ends with %s, %+v", got, l.a.Status())
	}
}

// TestTwoDirectories archives two unrelated directories to the same place in turn. Neither may harm
// the other. An empty directory that comes later must not replace the first as the current history.
func TestTwoDirectories(t *testing.T) {
	store := archive.NewFileStore(vfs.NewMem(), place)
	a := newLife(t, 401, store)
	a.o.Writer = "a"
	a.restart()
	a.live(20)
	b := &life{t: t, rng: a.rng, fs: crashfs.New(), store: store, s: a.s, o: archive.Options{Writer: "b"}}
	b.open()
	defer func() { _ = b.s.E.Close(false) }()
	for range 4 {
		b.live(10)
		a.live(10)
	}
	if x, y := a.a.Status(), b.a.Status(); x.History != 1 || y.History != 2 || x.Current != 1 {
		t.Errorf("%+v\n%+v", x, y)
	}
	if got := latestOf(t, b, 2); !strings.Contains(b.s.Digest(), got) {
		t.Errorf("the second directory's history ends with %s, not %s", got, b.s.Digest())
	}
	a.check()
}

// TestOldPrimary splits a directory's history as a failover does. The new primary's history must be
// the current one. What the old primary still writes is kept in a history of its own, which never
// becomes current by itself.
func TestOldPrimary(t *testing.T) {
	l := newLife(t, 402, archive.NewFileStore(vfs.NewMem(), place))
	l.fill(0, 60, "common")
	l.pass()
	old := &life{t: t, rng: l.rng, fs: l.fs.KillClone(), store: l.store, s: l.s}
	must(t, l.s.E.BecomeReplica())
	must(t, l.s.E.Promote())
	l.fill(60, 90, "after")
	l.pass()
	old.open()
	defer func() { _ = old.s.E.Close(false) }()
	old.s.Clock = l.s.Clock
	old.fill(60, 80, "lost")
	old.pass()
	l.fill(90, 95, "after")
	l.pass()
	old.pass()
	if x, y := l.a.Status(), old.a.Status(); x.History != 1 || y.History != 2 || x.Current != 1 || y.Current != 1 {
		t.Errorf("%+v\n%+v", x, y)
	}
	if got := latestOf(t, l, 0); !strings.Contains(l.s.Digest(), got) {
		t.Errorf("the archive ends with %s, not %s", got, l.s.Digest())
	}
	l.s.Clock.Advance(time.Hour.Milliseconds())
	old.pass()
	if got := latestOf(t, l, 0); !strings.Contains(l.s.Digest(), got) {
		t.Errorf("the old primary has taken the lead")
	}
	l.pass()
	l.says(archive.StateAmbiguous)
	old.says(archive.StateAmbiguous)
}

// TestNewestFirst checks that new frames are archived before anything is compressed.
func TestNewestFirst(t *testing.T) {
	store := &hookStore{Store: archive.NewFileStore(vfs.NewMem(), place), before: func(string) {}}
	l := newLife(t, 404, store)
	l.pass()
	for range 4 { // so that segments end
		l.s.Do("SET k " + strings.Repeat("x", 70_000))
		l.s.Clock.Advance(1)
	}
	for l.s.E.Dir().Log(0).Segments()+l.s.E.Dir().Log(1).Segments() < 3 {
		runtime.Gosched()
	}
	l.s.Do("SET k 1") // comes after the segment that has ended: the archive ends there
	var order []string
	store.before = func(name string) {
		switch {
		case name == "ARCHIVE" && len(order) > 0 && order[len(order)-1] != name:
			order = append(order, name)
		case strings.Contains(name, ".sealed"):
			order = append(order, "sealed")
		case strings.Contains(name, ".seg") && len(order) == 0:
			order = append(order, "raw")
		}
	}
	l.pass()
	if got := strings.Join(order, " "); !strings.HasPrefix(got, "raw ARCHIVE sealed") ||
		!strings.HasSuffix(got, "sealed ARCHIVE") {
		t.Errorf("order of the objects: %s", got)
	}
	latestOf(t, l, 0)
}

// TestOthersGo checks that retention removes an old history with its objects, but no object that
// another history still uses.
func TestOthersGo(t *testing.T) {
	l := newLife(t, 405, archive.NewFileStore(vfs.NewMem(), place))
	l.o = archive.Options{KeepTime: time.Hour, Grace: time.Minute}
	l.restart()
	l.fill(0, 50, "common")
	l.s.Do("FLUSHALL")
	l.pass()
	l.s.Close()
	backup := l.fs.KillClone()
	l.open()
	l.fill(50, 90, "before")
	l.pass()
	l.s.Close()
	l.fs = backup
	l.open()
	for n := range 4 {
		l.fill(50+n, 150, fmt.Sprint("behind", n))
		l.save()
		l.pass()
		if _, _, err := archive.OpenHistory(t.Context(), l.store, 1); (err == nil) != (n < 2) {
			t.Errorf("after %d half hours, the old history: %v", n, err)
		}
		if got := latestOf(t, l, 0); !strings.Contains(l.s.Digest(), got) {
			t.Errorf("after %d half hours the archive ends with %s", n, got)
		}
		l.s.Clock.Advance(40 * time.Minute.Milliseconds())
	}
}

// TestWritersAtOnce lets several servers write to one archive at the same time. Each must keep its
// history.
func TestWritersAtOnce(t *testing.T) {
	store := archive.NewFileStore(vfs.NewMem(), place)
	var all []*life
	for n := range uint64(3) {
		l := newLife(t, 410+n, store)
		l.fill(0, 10, fmt.Sprint("server", n))
		all = append(all, l)
	}
	var done sync.WaitGroup
	for _, l := range all {
		done.Go(func() {
			for n := range 12 {
				l.fill(n, n+9, "x")
				if err := l.a.Pass(t.Context()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	done.Wait()
	ids := make(map[int]bool)
	for _, l := range all {
		id := l.a.Status().History
		if got := latestOf(t, l, id); !strings.Contains(l.s.Digest(), got) || ids[id] {
			t.Errorf("history %d ends with %s, the server is %s", id, got, l.s.Digest())
		}
		ids[id] = true
	}
}

// overtaken is a store that runs a function before its first listing.
type overtaken struct {
	archive.Store
	before func()
}

func (s *overtaken) List(ctx context.Context, prefix string, each func(archive.Entry)) error {
	s.before()
	return s.Store.List(ctx, prefix, each)
}

// TestFirstPassOvertaken lets another server begin the archive after this one has found no
// manifest. The other server's objects must not look like an archive that has lost its manifest.
func TestFirstPassOvertaken(t *testing.T) {
	store := archive.NewFileStore(vfs.NewMem(), place)
	other := newLife(t, 415, store)
	other.fill(0, 10, "other")
	l := newLife(t, 416, &overtaken{store, sync.OnceFunc(other.pass)})
	l.fill(0, 10, "own")
	l.pass()
	if got := latestOf(t, l, 2); !strings.Contains(l.s.Digest(), got) {
		t.Errorf("history 2 ends with %s, the server is %s", got, l.s.Digest())
	}
}

// TestStandby checks that a replica writes the archive only if nobody else does.
func TestStandby(t *testing.T) {
	l := newLife(t, 403, archive.NewFileStore(vfs.NewMem(), place))
	follows := true
	l.o.Writer = "replica"
	l.restart()
	l.a = archive.New(archive.Source{
		FS: l.fs, Dir: l.s.E.DirAfter, ConsistentPoint: l.s.E.ConsistentPoint, Now: l.s.Clock.Now, IsReplica: func() bool {
			return follows
		},
	}, l.o)
	l.fill(0, 20, "x")
	for range 3 {
		l.pass()
		if n := names(t, l.store); len(n) > 0 {
			t.Fatalf("it writes at once: %v", n)
		}
		l.s.Clock.Advance(time.Minute.Milliseconds() + 1)
	}
	l.pass()
	l.fill(20, 30, "x")
	l.pass()
	if got := latestOf(t, l, 0); !strings.Contains(l.s.Digest(), got) {
		t.Errorf("nobody else writes, and the archive ends with %s, not %s", got, l.s.Digest())
	}
}
