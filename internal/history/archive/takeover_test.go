package archive_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// replicaOf returns a replica that archives to the same place. Its log segments are longer than
// those of its primary.
func replicaOf(t *testing.T, l *life) *life {
	t.Helper()
	must(t, l.s.E.BecomeReplica())
	r := &life{t: t, rng: l.rng, fs: l.fs.KillClone(), store: l.store}
	must(t, l.s.E.Promote())
	e, _, err := engine.Open(engine.Options{
		Now: l.s.Clock.Now, PinFor: archive.Pin,
		Log: log.Options{FS: r.fs, Dir: gate.Dir, Shards: shards, SegmentBytes: 90 << 10, Follower: true},
	})
	must(t, err)
	t.Cleanup(func() { _ = e.Close(false) })
	must(t, e.BecomeReplica())
	r.s = gate.Over(t, e, r.fs, l.s.Clock)
	r.a = archive.New(archive.Source{FS: r.fs, Dir: e.DirAfter, ConsistentPoint: e.ConsistentPoint, Now: l.s.Clock.Now},
		archive.Options{Store: l.store, Writer: "replica"})
	return r
}

// TestInTurns lets a primary and its replica write the same history in turns, as they do if the
// primary cannot reach the archive for a while. Their segments end at different places.
func TestInTurns(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(4) {
		l := newLife(t, 430+seed, archive.NewFileStore(vfs.NewMem(), place))
		l.fill(0, 10, "x")
		r := replicaOf(t, l)
		from := r.s.E.NewApplier()
		for n := range 60 {
			for range l.rng.IntN(10) {
				l.s.Do(fmt.Sprintf("SET k%d %0*d", l.rng.IntN(50), 1+l.rng.IntN(9000), n))
				l.s.Clock.Advance(1)
			}
			must(t, from.Apply(l.s.FramesFor(r.s)))
			if l.rng.IntN(9) == 0 {
				l.save()
			}
			if l.rng.IntN(2) == 0 {
				l.pass()
			} else {
				r.pass()
			}
			if got := latestOf(t, l, 0); !strings.Contains(l.s.Digest(), got) {
				t.Fatalf("seed %d, pass %d: the archive ends with %s, the server is %s", seed, n, got, l.s.Digest())
			}
		}
		if x, y := l.a.Status(), r.a.Status(); x.History != 1 || y.History != 1 {
			t.Errorf("seed %d: %+v\n%+v", seed, x, y)
		}
	}
}

// TestInTurnsAcrossGenerations adds new generations. Before each, either directory may have begun a
// segment that stays empty, and that the other one lacks.
func TestInTurnsAcrossGenerations(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(4) {
		l := newLife(t, 450+seed, archive.NewFileStore(vfs.NewMem(), place))
		l.fill(0, 10, "x")
		r := replicaOf(t, l)
		from := r.s.E.NewApplier()
		must(t, from.Apply(l.s.FramesFor(r.s)))
		anyOne := func() *life { return []*life{l, r}[l.rng.IntN(2)] }
		for range 25 {
			switch l.rng.IntN(3) {
			case 0:
				must(t, anyOne().s.E.Dir().EndSegments())
				must(t, l.s.E.BecomeReplica())
				must(t, l.s.E.Promote())
			case 1:
				l.fill(0, 10, strings.Repeat("x", 1+l.rng.IntN(9000)))
			default:
				l.fill(0, l.rng.IntN(3), "y")
			}
			must(t, from.Apply(l.s.FramesFor(r.s)))
			anyOne().pass()
			if got := latestOf(t, l, 0); !strings.Contains(l.s.Digest(), got) {
				t.Fatalf("seed %d: the archive ends with %s, the server is %s", seed, got, l.s.Digest())
			}
		}
		if x, y := l.a.Status(), r.a.Status(); x.History != 1 || y.History != 1 {
			t.Errorf("seed %d: %+v\n%+v", seed, x, y)
		}
	}
}

// asNode gives a life the archiver of a node of a replica group.
func (l *life) asNode(leads *atomic.Bool) {
	e := l.s.E
	l.a = archive.New(archive.Source{
		FS: l.fs, Dir: e.DirAfter, ConsistentPoint: e.ConsistentPoint, Now: l.s.Clock.Now, Leads: leads.Load,
	}, archive.Options{Store: l.store, Interval: time.Hour})
}

// TestOnlyTheLeaderOfAGroupWrites: a node never takes the archive over by itself, and a primary
// that was replaced begins no second history.
func TestOnlyTheLeaderOfAGroupWrites(t *testing.T) {
	old := newLife(t, 440, archive.NewFileStore(vfs.NewMem(), place))
	old.fill(0, 10, "x")
	next := replicaOf(t, old)
	var oldLeads, nextLeads atomic.Bool
	old.asNode(&oldLeads)
	next.asNode(&nextLeads)
	oldLeads.Store(true)
	old.pass()
	archived := latestOf(t, old, 0)

	old.fill(10, 20, "y")
	must(t, next.s.E.NewApplier().Apply(old.s.FramesFor(next.s)))
	for range 10 {
		next.pass()
	}
	if got := latestOf(t, old, 0); got != archived {
		t.Fatal("a node that does not lead has written")
	}

	// The successor does not wait for its interval, neither at its promotion nor for Flush.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	ended := make(chan struct{})
	go func() { defer close(ended); next.a.Run(ctx) }()
	oldLeads.Store(false)
	must(t, next.s.E.Promote())
	nextLeads.Store(true)
	for s := next.a.Status(); (s.Standby || s.LagMS != 0) && ctx.Err() == nil; s = next.a.Status() {
		time.Sleep(time.Millisecond)
	}
	next.fill(20, 30, "z")
	next.a.Flush(ctx)
	cancel()
	<-ended

	old.fill(20, 30, "lost")
	for range 10 {
		old.pass()
	}
	if got := latestOf(t, old, 0); !strings.Contains(next.s.Digest(), got) || next.a.Status().History != 1 {
		t.Errorf("the archive ends with %s, the successor is %s: %+v", got, next.s.Digest(), next.a.Status())
	}
	if _, _, err := archive.OpenHistory(t.Context(), old.store, 2); err == nil {
		t.Error("the archive has a second history")
	}
}

// TestSetOfRewoundFramesIsNotArchived: a primary writes a set for a joining node before its frames
// are committed. The set stays on disk if a failover removes these frames.
func TestSetOfRewoundFramesIsNotArchived(t *testing.T) {
	l := newLife(t, 441, archive.NewFileStore(vfs.NewMem(), place))
	l.s.E.Snapshots().SetPolicy(upkeep.Policy{Keep: 5})
	l.fill(0, 10, "x")
	committed := l.s.Cursors()
	l.fill(10, 20, "lost")
	l.save()

	must(t, l.s.E.BecomeReplica())
	_, err := l.s.E.Rewind(committed)
	must(t, err)
	must(t, l.s.E.Promote())
	l.fill(10, 20, "kept")
	l.pass()
	if s := l.a.Status(); s.Sets != 0 {
		t.Errorf("the archive has set %s", s.LastSet)
	}
	l.sound()
}
