package undo

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
)

var kilobyte = strings.Repeat("x", 1000)

// fullStore is a store at its limit. It evicts the key that is due first, and only a few at a time.
type fullStore struct {
	*store
	host        Host
	limit, peak int64
}

// limit makes the present size of the keys the store's limit.
func (s *store) limit(memory *spare.Account) *fullStore {
	s.SetEviction(engine.Eviction{Volatile: true, By: engine.EvictDeadline, Slice: time.Nanosecond})
	s.MeasureMemory(true)
	f := &fullStore{store: s, limit: s.UsedNow()}
	s.SetHost(engine.Host{KeyLimit: func() (int64, bool) { return f.limit, true }})
	f.host = Host{Memory: memory, Past: &past.Past{
		Engine: s.Engine,
		Fits: func(grow int64) error {
			if s.Shortfall(grow) > 0 {
				return &past.FullError{Need: grow}
			}
			return nil
		},
		Admit: func(context.Context, bool, *engine.Ticket) error {
			f.peak = max(f.peak, s.UsedNow())
			return nil
		},
	}}
	return f
}

func (f *fullStore) undoEvicting(verb string) *Result {
	f.t.Helper()
	pattern, err := history.ParsePattern(verb)
	if err != nil {
		f.t.Fatal(err)
	}
	req := Request{Since: new(history.Empty()), Command: &pattern, DB: history.AllDatabases, Evict: true, Count: All}
	r, err := f.Undo(f.t.Context(), f.host, req, new(engine.Ticket))
	if err != nil {
		f.t.Fatal(err)
	}
	return r
}

// checkEvicted compares a result with the keys of fill that are missing.
func (f *fullStore) checkEvicted(format string, evicted int64, got past.Evictions) {
	f.t.Helper()
	var missing []past.KeyName
	for i := range 1000 {
		if key := fmt.Sprintf(format, i); f.do("EXISTS "+key) == ":0" {
			missing = append(missing, past.KeyName{Key: key})
		}
	}
	listed := missing[:min(len(missing), max(len(got.FirstOwnEvicted), DefaultCount))]
	if len(missing) == 0 || got.OwnEvicted != int64(len(missing)) || !slices.Equal(got.FirstOwnEvicted, listed) {
		f.t.Errorf("%d keys are missing, and the result has %d: %v", len(missing), got.OwnEvicted, got.FirstOwnEvicted)
	}
	if evicted != int64(f.Evicted()) || f.UsedNow() > f.limit {
		f.t.Errorf("%d of %d evictions are reported, and %d of %d bytes used", evicted, f.Evicted(), f.UsedNow(), f.limit)
	}
}

// inOneAndManyPasses runs a test without a limit of the process, and with one that forces passes.
func inOneAndManyPasses(t *testing.T, test func(*testing.T, *spare.Account)) {
	t.Run("one pass", func(t *testing.T) { test(t, nil) })
	t.Run("passes", func(t *testing.T) { test(t, spare.Fixed(900<<10)) })
}

// TestEvictKeepsUp: the keys exceed their limit by one group at most, however short the time for
// one eviction is.
func TestEvictKeepsUp(t *testing.T) {
	tier.Long(t)
	inOneAndManyPasses(t, func(t *testing.T, memory *spare.Account) {
		s := openShards(t, vfs.NewMem(), 2)
		for _, name := range []string{"a", "b", "c"} {
			s.fill("SET " + name + "%03d " + kilobyte)
		}
		s.do("FLUSHALL")
		for _, name := range []string{"w", "x", "y", "z"} {
			s.fill("SET " + name + "%03d " + kilobyte + " EX 9000")
		}
		f := s.limit(memory)
		r := f.undoEvicting("FLUSHALL")
		if r.Keys != 3000 || r.OwnEvicted != 0 || r.Evicted != int64(s.Evicted()) || r.ToEvict < 2700 || r.ToEvict > 3300 {
			t.Errorf("%d keys, %d evicted, %+v", r.Keys, r.Evicted, r.Evictions)
		}
		if f.peak > f.limit+groupKeys*1200 || s.UsedNow() > f.limit {
			t.Errorf("the limit is %d, the peak %d, and the end %d", f.limit, f.peak, s.UsedNow())
		}
	})
}

// shrunk returns a store whose keys k000 to k999 are due first, and have lost most of their values.
func shrunk(t *testing.T, memory *spare.Account) (_ *fullStore, before history.Point) {
	s := openShards(t, vfs.NewMem(), 2)
	s.fill("SET k%03d " + kilobyte + " EX 5000")
	s.fill("SET other%03d " + kilobyte + " EX 9000")
	before = history.At(s.Dir().Log(0).Tail(), s.Dir().Log(1).Tail())
	s.fill("SET k%03d bad" + kilobyte[:300] + " KEEPTTL")
	return s.limit(memory), before
}

// TestUndoEvictsOwnKeys: the result names the keys that were evicted before and after their turn.
func TestUndoEvictsOwnKeys(t *testing.T) {
	inOneAndManyPasses(t, func(t *testing.T, memory *spare.Account) {
		f, _ := shrunk(t, memory)
		r := f.undoEvicting("SET k* bad*")
		if r.Keys+r.Conflicts != 1000 || r.Conflicts == 0 {
			t.Errorf("%d keys, and %d conflicts", r.Keys, r.Conflicts)
		}
		f.checkEvicted("k%03d", r.Evicted, r.Evictions)
	})
}

// TestRestoreEvictsOwnKeys: a key that is evicted and then restored does not count.
func TestRestoreEvictsOwnKeys(t *testing.T) {
	restore := func(t *testing.T, memory *spare.Account, inParts bool) {
		f, before := shrunk(t, memory)
		var done past.Restored
		err := memory.Run(t.Context(), spare.Restore, func(ctx context.Context) (err error) {
			o := past.RestoreOptions{Evict: true, InParts: inParts}
			done, err = f.host.Restore(ctx, before, past.Selection{Prefix: []byte("k")}, o, new(engine.Ticket))
			return err
		})
		if err != nil || done.Keys != 1000 {
			t.Fatalf("%d keys, %v", done.Keys, err)
		}
		f.checkEvicted("k%03d", done.Evicted, done.Evictions)
	}
	t.Run("whole", func(t *testing.T) { restore(t, nil, false) })
	inOneAndManyPasses(t, func(t *testing.T, memory *spare.Account) { restore(t, memory, true) })
}

// TestEvictForALargeKey: a key that needs a large group gets its room before it is written.
func TestEvictForALargeKey(t *testing.T) {
	s := openStore(t, vfs.NewMem())
	s.do("SETRANGE large 2500000 x", "FLUSHALL")
	for _, name := range []string{"x", "y", "z"} {
		s.fill("SET " + name + "%03d " + kilobyte + " EX 9000")
	}
	f := s.limit(nil)
	r := f.undoEvicting("FLUSHALL")
	if r.Keys != 1 || s.do("STRLEN large") != ":2500001" || f.peak > f.limit+past.SmallWrite {
		t.Errorf("%d keys, with a peak of %d for the limit %d", r.Keys, f.peak, f.limit)
	}
}
