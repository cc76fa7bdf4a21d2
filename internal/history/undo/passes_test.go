package undo

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

var passSeed = flag.Uint64("pass.seed", 0, "the first history of TestPassesChangeNoResult")

// keys describes the keys of all databases, with their TTLs.
func (s *randomStore) keys() string {
	h, err := history.Live(s.t.Context(), s.engine)
	s.must(err)
	now, err := h.Build(history.Latest(), nil, nil)
	s.must(err)
	defer now.Release()
	s.must(now.Expire(s.nowMS.Load()))

	var text strings.Builder
	for db := range s.engine.Databases() {
		for _, shard := range now.Shards {
			ks := shard.In(db)
			ks.AscendFrom(nil, func(e state.Entry) bool {
				ms, _ := e.Deadline()
				fmt.Fprintf(&text, "%d %s %x %d\n", db, e.Key(), e.Digest(), ms)
				return true
			})
		}
	}
	return text.String()
}

// outcome runs an undo, and returns its result as text. The points are left out, because passes log
// the same changes at other cursors.
func (s *randomStore) outcome(q Request) string {
	result, err := s.undo(s.t.Context(), &s.undoer, q)
	if err != nil {
		return err.Error()
	}
	if !q.DryRun {
		s.undos = append(s.undos, result.ID)
	}
	result.Since, result.Until = "", ""

	if q.ID != "" {
		result.FirstKeys = returningByName(result.FirstKeys)
	}
	text, err := json.Marshal(result)
	s.must(err)
	return string(text)
}

// returningByName names each key once for all its parts that come back. Passes log other groups
// than one pass does. If an undo has deleted a key outside a transaction, the plan that takes this
// back lists the whole key, and otherwise its parts.
func returningByName(parts []Part) []Part {
	for i, p := range parts {
		if p.Found == nil {
			parts[i] = Part{DB: p.DB, Key: p.Key}
		}
	}
	return slices.CompactFunc(parts, func(a, b Part) bool { return reflect.DeepEqual(a, b) })
}

// largerRequest returns a random request that likely changes several keys. It leaves out the large
// ones of seal, which fit no pass.
func (s *randomStore) largerRequest() (q Request) {
	for range 4 {
		q = s.request()
		q.Except = append(q.Except, []byte("pad:"))
		plan := q
		plan.DryRun = true
		if result, err := s.undo(s.t.Context(), new(Undoer), plan); err == nil && result.Keys > 2 {
			break
		}
	}
	return q
}

// TestPassesChangeNoResult gives two stores the same history, and one of them hardly any memory.
// Plans, results and keys must be the same, unless the undo is refused and changes nothing.
func TestPassesChangeNoResult(t *testing.T) {
	histories := uint64(10)
	if tier.InFull(t) {
		histories = 20_000
	} else if tier.All(t) {
		histories = 200
	}
	var divided, refused uint64
	for seed := *passSeed; seed < *passSeed+histories && !t.Failed(); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			var stores [2]*randomStore
			for i := range stores {
				stores[i] = &randomStore{Rand: rand.New(rand.NewPCG(seed, 1)), t: t}
				stores[i].fillHistory()
			}
			ample, tight := stores[0], stores[1]

			// A second undo reads the records that the passes of the first one have left.
			for range 1 + ample.IntN(4)/3 {
				q := ample.largerRequest()
				q.Partial, q.ByField = ample.IntN(2) == 0, q.OnConflict == Merge && ample.IntN(2) == 0
				q.NewID = fmt.Sprintf("%d-%04x", ample.nowMS.Load(), len(ample.undos))
				if q.ID != "" {
					q.Count = All // see returningByName
				}
				tight.memory, tight.divided = spare.Fixed(8000<<ample.IntN(3)+ample.Int64N(2000)), false
				if !compareInPasses(ample, tight, q) {
					refused++
					return
				}
				if tight.divided {
					divided++
				}
			}
		})
	}
	if t.Logf("%d undos in passes, %d refused", divided, refused); divided < histories/10 && !t.Failed() {
		t.Error("too few undos have taken passes")
	}
}

// compareInPasses plans and runs an undo in both stores. It returns false if that was refused,
// also with PARTIAL where the refusal advises that.
func compareInPasses(ample, tight *randomStore, q Request) bool {
	t, before := ample.t, tight.keys()
	for _, q.DryRun = range []bool{true, false} {
		got := tight.outcome(q)
		if strings.HasPrefix(got, "OOM") {
			if !strings.Contains(got, "Nothing was changed") || tight.keys() != before {
				t.Errorf("the refusal has changed keys, or may have: %s", got)
			}
			if strings.Contains(got, "PARTIAL") && !q.Partial {
				q.Partial = true
				return compareInPasses(ample, tight, q)
			}
			return false
		}
		if want := ample.outcome(q); got != want {
			t.Fatalf("%s since %v until %v:\n got %s\nwant %s", q.conditions(), q.Since, q.Until, got, want)
		}
	}
	if got, want := tight.keys(), ample.keys(); got != want {
		t.Fatalf("%s: the keys are\n%swant\n%s", q.conditions(), got, want)
	}
	return true
}

// TestPassesHoldTheirHistory: the undo's own writes would push the accident out of a small history.
// The accident is smaller than the keys, so the history has it however late the sets are taken.
func TestPassesHoldTheirHistory(t *testing.T) {
	tier.Long(t)
	s := &randomStore{Rand: rand.New(rand.NewPCG(1, 1)), t: t}
	s.nowMS.Store(randomStartMS)
	var err error
	s.engine, _, err = engine.Open(engine.Options{
		Databases: 2, Now: s.nowMS.Load, Snapshots: &upkeep.Policy{History: time.Hour, HistoryBytes: 16 << 20},
		Log: log.Options{
			FS: vfs.NewMem(), Dir: "memory", Shards: 2, HashSeed: 1, Ephemeral: true,
			SegmentBytes: retention.RecentBytes, Window: retention.RecentBytes,
		},
	})
	s.must(err)
	t.Cleanup(func() { s.must(s.engine.Close(true)) })
	fill := func(keys int, seed byte) {
		s.Rand = rand.New(rand.NewPCG(1, 1)) // a key is in the same database each time
		value, random := make([]byte, 1000), rand.NewChaCha8([32]byte{seed})
		for i := range keys {
			random.Read(value)
			args := [][]byte{[]byte("SET"), fmt.Append(nil, "k:", i), value}
			s.write(engine.Queued{Cmd: command.Lookup(args[0]), Args: args})
		}
	}
	fill(8000, 1)
	want := s.keys()
	q := Request{DB: history.AllDatabases, Since: new(history.AtTime(s.nowMS.Add(2) - 1))}
	fill(7000, 2)

	// The refusal counts the history that the undo adds, and says how much memory is lacking.
	const little, enough = 4, 15
	s.memory = spare.Fixed(little << 20)
	refusal := s.outcome(q)
	_, advice, _ := strings.Cut(refusal, "Nothing was changed. Raise the limit by ")
	var more int
	if _, err := fmt.Sscan(advice, &more); err != nil || little+more < enough {
		t.Fatal(refusal)
	}

	s.memory, s.divided = spare.Fixed(enough<<20), false
	if result := s.outcome(q); s.keys() != want || !s.divided {
		t.Errorf("the keys are not back, or it took no passes (%t): %s", s.divided, result)
	}
}
