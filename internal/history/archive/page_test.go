package archive_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
)

// pagedLife returns a store whose archive has pages of two levels, with a set for each minute.
func pagedLife(t *testing.T, store archive.Store) *life {
	t.Helper()
	tier.Long(t)
	archive.SmallPages(t)
	l := newLife(t, 710, store)
	l.minutes(12)
	return l
}

func (l *life) minutes(n int) {
	for minute := range n {
		l.s.Clock.Advance(minuteMS)
		if minute%5 == 3 {
			l.s.Do("FLUSHALL")
		}
		must(l.t, l.s.E.Dir().EndSegments())
		l.save()
		l.s.Clock.Advance(1)
		l.s.Do(fmt.Sprint("MSET step", len(l.instants), " x", onAllShards(len(l.instants))))
		l.record()
		l.pass()
	}
}

// restorable returns the indexes of the instants that excerpts of the own history restore.
func (l *life) restorable() (indexes []int) {
	l.t.Helper()
	src, done, err := source.Of(archive.OpenHistory(l.t.Context(), l.store, l.a.Status().History))
	must(l.t, err)
	defer done()
	for i, x := range l.instants {
		restored := 0
		for _, p := range []history.Point{history.AtTime(x.ms), history.At(x.cursors...)} {
			b, err := history.BuildFrom(src, p, nil, nil)
			if errors.Is(err, history.ErrNoPoint) || errors.Is(err, archive.ErrCorrupt) {
				continue
			}
			must(l.t, err)
			if _, sum := b.Digest(nil, x.ms); !strings.Contains(x.digest, sum) || len(b.Found) > 0 {
				l.t.Errorf("instant %d, %s: digest %s, was %q; %q", i, p, sum, x.digest, b.Found)
			}
			b.Release()
			restored++
		}
		if restored == 2 {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// restoresFrom checks that exactly the instants from one on can be restored.
func (l *life) restoresFrom(first int) {
	l.t.Helper()
	if got := l.restorable(); len(got) != len(l.instants)-first || got[0] != first {
		l.t.Fatalf("restorable are %v, want %d to %d", got, first, len(l.instants)-1)
	}
}

func TestPagesKeepEveryPoint(t *testing.T) {
	l := pagedLife(t, newBucket())
	l.live(20)
	l.restoresFrom(0)
	l.sound()

	src, done, err := source.Of(archive.OpenFS(t.Context(), l.store))
	must(t, err)
	defer done()
	pattern, err := history.ParsePattern("MSET step1")
	must(t, err)
	if ms, err := history.TimeOf(src, history.Before(pattern)); ms != l.instants[1].ms {
		t.Errorf("an old command is found at %d, want %d: %v", ms, l.instants[1].ms, err)
	}
}

// TestPagesShrink removes the oldest states in each way, and checks that their objects go.
func TestPagesShrink(t *testing.T) {
	for name, shrink := range map[string]func(*life){
		"keep time": func(l *life) { l.o.KeepTime = 6 * time.Minute },
		"keep sets": func(l *life) { l.o.KeepSets = 7 },
		"max age":   func(l *life) { l.o.MaxAge = maxAge(5*time.Minute + 40*time.Second) },
		"forget": func(l *life) {
			_, err := l.s.E.Eraser().Forget(l.instants[4].cursors, false)
			must(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := pagedLife(t, newBucket())
			pages := len(namesWith(t, l.store, "pages/"))
			shrink(l)
			l.o.Grace = time.Millisecond
			l.restart()
			l.pass()
			l.s.Clock.Advance(1)
			l.pass()
			l.restoresFrom(5)
			l.sound()

			var stored int64
			must(t, l.store.List(t.Context(), "s", func(e archive.Entry) { stored += e.Size }))
			if st := l.a.Status(); stored != st.Bytes || st.Sets != 7 || len(namesWith(t, l.store, "pages/")) >= pages {
				t.Errorf("%d bytes are stored: %+v\n%q", stored, st, names(t, l.store))
			}
		})
	}
}

// TestLostPage: the newest state needs no page, and the objects of a lost page wait for a rebuild.
func TestLostPage(t *testing.T) {
	for i, how := range damages {
		l := pagedLife(t, newBucket())
		l.o.LockTime = time.Hour
		l.restart()
		page := namesWith(t, l.store, "pages/")[4*i]
		spoil(t, l.store, page, how)
		l.s.Clock.Advance(2 * dayMS)
		l.pass()
		l.restoresNewest()
		if l.a.Status().Lost == 0 || !strings.Contains(problems(l.store), page) || len(l.restorable()) == len(l.instants) {
			t.Fatalf("%s is %s: %+v; verify says %q", page, how, l.a.Status(), problems(l.store))
		}

		_, err := rebuild(l.store, false)
		must(t, err)
		if c, err := archive.ReadCatalog(t.Context(), l.store); err != nil || c.LockMS != hourMS {
			t.Errorf("the lock is gone: %+v, %v", c, err)
		}
		l.s.Clock.Advance(dayMS)
		l.minutes(1)
		l.restoresFrom(0)
		if st := l.a.Status(); st.Lost != 0 || st.History != 1 || slices.Contains(names(t, l.store), page) {
			t.Errorf("after the rebuild: %+v", st)
		}
	}
}

// TestPatrol finds a lost object and a stray one among the paged objects.
func TestPatrol(t *testing.T) {
	l := pagedLife(t, archive.NewFileStore(vfs.NewMem(), place))
	l.s.Clock.Advance(hourMS)
	l.pass()
	lost := namesWith(t, l.store, "shard-01/")[2]
	stray := holds(lost) + ".1-1-01234567"
	spoil(t, l.store, lost, "missing")
	put(t, l.store, stray, []byte("x"))
	for range 24 {
		l.s.Clock.Advance(hourMS)
		l.pass()
	}
	if st := l.a.Status(); st.Lost != 1 || slices.Contains(names(t, l.store), stray) {
		t.Errorf("%+v\n%q", st, names(t, l.store))
	}
}

// TestForkInPages puts back a copy whose end is in a page.
func TestForkInPages(t *testing.T) {
	l := pagedLife(t, newBucket())
	backup, instants := l.fs.KillClone(), slices.Clone(l.instants)
	l.minutes(10)
	l.s.Close()
	l.fs, l.instants = backup, instants
	l.open()
	l.minutes(3)
	l.says(archive.StateOK)
	l.restoresFrom(0)

	l.s.Clock.Advance(2 * dayMS)
	l.pass()
	l.restoresFrom(0)
	l.sound()
}

// TestLostRegionAfterManyFlushes: the head remembers a promotion that its lineage has dropped.
func TestLostRegionAfterManyFlushes(t *testing.T) {
	l := pagedLife(t, newBucket())
	old := &life{t: t, fs: l.fs.KillClone(), store: l.store, s: l.s}
	must(t, l.s.E.BecomeReplica())
	must(t, l.s.E.Promote())
	for range 40 {
		l.s.Do("FLUSHALL")
	}
	l.minutes(2)

	old.open()
	defer old.s.Close()
	old.minutes(1)
	if st := old.a.Status(); st.Current != 1 || st.State != archive.StateAmbiguous {
		t.Errorf("%+v", st)
	}
}

// restoreOnStart fills a directory as archive-restore-on-start does.
func restoreOnStart(ctx context.Context, clock *gate.Clock, fs vfs.FS, url string) (*history.Restored, error) {
	from, err := source.OpenAt(ctx, url, history.Latest(), nil)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	r, err := history.Restore(history.RestoreOptions{
		From: from.Source, FS: fs, To: gate.Dir, Now: clock.Now, Continues: true,
	})
	if err != nil {
		return nil, err
	}
	return r, from.Catalog.RecordAutomaticRestore(fs, gate.Dir, r.New)
}

// TestContainers loses the directory each day. The newest history has all states, and the replaced
// ones don't pile up.
func TestContainers(t *testing.T) {
	url := "file://" + t.TempDir()
	l := pagedLife(t, openStore(t, url))
	for day := range 5 {
		l.s.Close()
		l.s.Clock.Advance(dayMS)
		l.fs, l.budgeted = crashfs.New(), true
		_, err := restoreOnStart(t.Context(), l.s.Clock, l.fs, url)
		must(t, err)
		l.open()
		l.minutes(day % 3)
		l.pass()
		l.restoresNewest()
	}
	l.restoresFrom(0)
	l.sound()
	if c, err := archive.ReadCatalog(t.Context(), l.store); err != nil || len(c.Histories) != 2 {
		t.Errorf("%+v, %v", c, err)
	}

	l.s.Clock.Advance(hourMS)
	l.pass()
	for _, lost := range []string{namesWith(t, l.store, "pages/")[3], "ARCHIVE"} {
		must(t, l.store.Delete(t.Context(), lost))
		_, err := rebuild(l.store, false)
		must(t, err)
		l.restoresFrom(0)
	}
}

// TestWrongClockInPages: a set from the future does not hide the changes after it.
func TestWrongClockInPages(t *testing.T) {
	l := pagedLife(t, newBucket())
	l.s.Clock.Advance(hourMS)
	l.save()
	l.pass()
	l.s.Clock.Advance(-hourMS)
	l.minutes(8)
	l.restoresFrom(0)
}
