package engine_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/snapshot"
)

// largeValue makes a key that is beyond the first megabytes of a load, which nobody measures.
const largeValue = "SETRANGE large 4500000 x"

func noMemory() spare.Reading  { return spare.Reading{Limit: 100 << 20} }
func anyMemory() spare.Reading { return spare.Reading{Spare: 1 << 40} }

// openWithin opens a store with a few keys and a ceiling.
func openWithin(t *testing.T, clock *gate.Clock, ceiling func() spare.Reading) *gate.Store {
	t.Helper()
	fs := vfs.NewMem()
	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Ceiling: ceiling, Log: log.Options{FS: fs, Dir: gate.Dir, Shards: 2},
	})
	noError(t, err)
	s := gate.Over(t, e, fs, clock)
	t.Cleanup(s.Close)
	s.Do(gate.Wide("old"))
	return s
}

// receiveCopy gives r the newest snapshot set of source.
func receiveCopy(t *testing.T, source, r *gate.Store) error {
	t.Helper()
	dir := source.E.Dir()
	id, _ := dir.Snapshot()
	set, err := snapshot.ReadSet(source.FS, gate.Dir, id)
	noError(t, errors.Join(err, r.E.BecomeReplica()))
	b, err := r.E.BeginBootstrap(set)
	noError(t, err)
	o := engine.Origin{HashSeed: dir.HashSeed(), LastTxn: dir.LastTxn()}
	for i, shard := range set.Shards {
		o.Lineage = append(o.Lineage, dir.Lineage(i))
		from, err := source.FS.Open(snapshot.ShardPath(snapshot.Dir(gate.Dir, id), i))
		noError(t, err)
		to, _, err := b.Create(i)
		noError(t, err)
		_, err = io.Copy(io.NewOffsetWriter(to, 0), io.NewSectionReader(from, 0, shard.Bytes))
		noError(t, errors.Join(err, to.Close(), from.Close()))
	}
	_, err = b.Finish(o, nil)
	return errors.Join(err, b.Abandon())
}

// wantDropped checks that a store shows its dropped keys to nobody, and that a restart would find
// the keys with a digest.
func wantDropped(t *testing.T, s *gate.Store, digest string) {
	t.Helper()
	if got, err := s.Try("DBSIZE"); !strings.Contains(fmt.Sprint(got, err), "LOADING") || s.E.KeyStats().Keys > 0 {
		t.Errorf("DBSIZE: %s, %v, with %d keys", got, err, s.E.KeyStats().Keys)
	}
	_, scan := s.E.Freeze(nil, 0, 0)
	_, views := s.E.FreezeAll()
	for _, err := range []error{scan, views, s.E.Promote()} {
		if !errors.Is(err, keyspaces.ErrCopying) {
			t.Errorf("a scan, a view or a promotion: %v", err)
		}
	}
	b, err := history.BuildFrom(history.Source{FS: s.FS, Dir: gate.Dir}, history.Latest(), nil, nil)
	noError(t, err)
	defer b.Release()
	if _, stored := b.Digest(nil, 0); stored != digest {
		t.Errorf("the files have the digest %s, want %s", stored, digest)
	}
}

// TestCopyInLittleMemory gives a replica room for both states, for one, and for none.
func TestCopyInLittleMemory(t *testing.T) {
	clock := &gate.Clock{MS: 1_800_000_000_000}
	source := gate.Open(t, vfs.NewMem(), 2, clock)
	defer source.Close()
	source.Do(largeValue)
	noError(t, source.E.Snapshots().Save())

	for room, c := range map[string]struct{ spare, ceiling func() spare.Reading }{
		"both": {anyMemory, anyMemory}, "one": {noMemory, anyMemory}, "none": {noMemory, noMemory},
	} {
		var r *gate.Store
		var old string
		dropped := false
		r = openWithin(t, clock, func() spare.Reading {
			dropped = true
			wantDropped(t, r, old)
			return c.ceiling()
		})
		r.E.SetSpareMemory(c.spare)
		_, old = r.E.Digest()
		_, want := source.E.Digest()
		if room == "none" {
			want = old
		}

		err := receiveCopy(t, source, r)
		_, got := r.E.Digest()
		refused := errors.As(err, new(*engine.MemoryError))
		if got != want || r.E.Copying() || dropped == (room == "both") || refused != (room == "none") {
			t.Errorf("room for %s: digest %s, want %s; dropped: %t; %v", room, got, want, dropped, err)
		}
	}
}

func TestRewindInLittleMemory(t *testing.T) {
	var s *gate.Store
	var newest string
	dropped := false
	s = openWithin(t, &gate.Clock{MS: 1_800_000_000_000}, func() spare.Reading {
		dropped = true
		wantDropped(t, s, newest)
		return anyMemory()
	})
	s.E.SetSpareMemory(noMemory)
	s.Do(largeValue)
	earlier := point{s.Cursors(), s.Digest() + s.Libraries()}
	s.Do(gate.Wide("new"))
	_, newest = s.E.Digest()
	noError(t, s.E.BecomeReplica())
	if takeBack(t, s, earlier); !dropped {
		t.Error("the old keys have stayed in memory")
	}
}

// TestCopyOfRedisThatCannotFit runs out of memory while the copy arrives, and before its
// differences are logged.
func TestCopyOfRedisThatCannotFit(t *testing.T) {
	ceiling := noMemory
	s := openWithin(t, &gate.Clock{MS: 1_800_000_000_000}, func() spare.Reading { return ceiling() })
	old := s.Digest()
	l, _ := loaderOf(t, s)
	large := effect.Effect{Op: effect.Set, Args: [][]byte{[]byte("k"), make([]byte, 5<<20)}}
	arriving := l.Fold(&command.Planned{Effect: large}, s.Clock.Now())
	l.Abandon()

	ceiling = func() spare.Reading { return spare.Reading{Spare: 6 << 20} }
	l, _ = loaderOf(t, s, largeValue)
	ceiling = noMemory
	_, logging := l.LogDifferences(t.Context(), true)
	for _, err := range []error{arriving, logging} {
		if !errors.As(err, new(*engine.MemoryError)) || s.Digest() != old {
			t.Errorf("%v, with the digest %s", err, s.Digest())
		}
	}
}

// TestFoldsCompactSparsePages replaces most values by larger ones, so that a few keys stay on each
// old page. A replica and a start in little memory must free those pages as they go.
func TestFoldsCompactSparsePages(t *testing.T) {
	const keys, size = 12_000, 900
	clock := &gate.Clock{MS: 1_800_000_000_000}
	source := gate.Open(t, vfs.NewMem(), 1, clock)
	defer source.Close()
	for i := range keys {
		source.Do(fmt.Sprintf("SETRANGE old:%d %d x", i, size))
		source.Do(fmt.Sprintf("EXPIRE old:%d %d", i, 1000+i%8))
	}
	source.E.SetEviction(engine.Eviction{By: engine.EvictDeadline, Volatile: true})
	source.E.MeasureMemory(true)
	for step := range 7 {
		for i := step; i < keys; i += 8 {
			before := source.E.Evicted()
			source.E.Evict(new(engine.Ticket), func() bool { return source.E.Evicted() == before })
			source.Do(fmt.Sprintf("SETRANGE new:%d %d x", i, size*3/2))
		}
	}
	check := func(who string, s *gate.Store) {
		if sparse := s.E.Stats().SparseBytes; sparse > keys*size/2 || s.Digest() != source.Digest() {
			t.Errorf("%s has %d unused bytes, and the digest %s; want %s", who, sparse, s.Digest(), source.Digest())
		}
	}

	replica := followOf(t, source, clock)
	noError(t, replica.E.NewApplier().ApplyAtOnce(partsOf(t, source, 0, 100)))
	check("the replica", replica)
	replica.Close()

	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Log: log.Options{FS: replica.FS, Dir: gate.Dir},
		Ceiling: func() spare.Reading { return spare.Reading{Limit: 1 << 30, Spare: 50 << 20} },
	})
	noError(t, err)
	started := gate.Over(t, e, replica.FS, clock)
	defer started.Close()
	check("the start", started)
}

// Compaction would nearly double the CPU time of these deletions.
func TestMassDeletionMovesNoKeys(t *testing.T) {
	const keys = 6000
	clock := &gate.Clock{MS: 1_800_000_000_000}
	source := gate.Open(t, vfs.NewMem(), 1, clock)
	defer source.Close()
	for i := range keys {
		source.Do(fmt.Sprintf("SETRANGE %d 900 x", i))
	}
	for i := range keys {
		source.Do(fmt.Sprint("DEL ", i*7%keys))
	}

	replica := followOf(t, source, clock)
	defer replica.Close()
	noError(t, replica.E.NewApplier().ApplyAtOnce(partsOf(t, source, 0, 100)))
	if st := replica.E.Stats(); st.Keys != 0 || st.Moved > keys/100 {
		t.Errorf("%d keys are left, and %d blocks have moved", st.Keys, st.Moved)
	}
}

func TestApplyPausesWithinAReply(t *testing.T) {
	clock := &gate.Clock{MS: 1_800_000_000_000}
	source := gate.Open(t, vfs.NewMem(), 1, clock)
	defer source.Close()
	const frames = 300
	for i := range frames {
		source.Do(fmt.Sprintf("SET %d %s", i, strings.Repeat("v", 1000)))
	}

	replica := followOf(t, source, clock)
	defer replica.Close()
	var keys []int
	a := replica.E.NewApplier()
	a.Pause = func() { keys = append(keys, replica.E.KeyStats().Keys) } // takes the shard's lock
	noError(t, a.Apply(partsOf(t, source, 0, frames)))
	if len(keys) < 3 || keys[0] > frames/3 || replica.Digest() != source.Digest() {
		t.Errorf("pauses at %v keys", keys)
	}
}
