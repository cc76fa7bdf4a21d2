package history_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// swapping returns the history of random writes to 400 keys in three databases, with SWAPDBs,
// flushes and snapshots, and some of its points. The snapshots of shard 1 have no index.
func swapping(t *testing.T, r *rand.Rand) (*history.History, []history.Point) {
	fs, clock := crashfs.New(), &gate.Clock{MS: 1_800_000_000_000}
	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Databases: 3, Snapshots: &upkeep.Policy{Keep: 100, LogKeepBytes: 1 << 30},
		Log: log.Options{FS: fs, Dir: gate.Dir, Shards: 2, SegmentBytes: 66 << 10},
	})
	if err != nil {
		t.Fatal(err)
	}
	s, points := gate.Over(t, e, fs, clock), []history.Point{history.Empty()}
	mix := writes.New(writes.Options{
		Key:     func(r *rand.Rand, _ string) string { return fmt.Sprint("k", r.IntN(400)) },
		Favored: []string{"MSET s same s same", "MSET s same s same", "MSET s same s same", "DEL k"},
	})
	for i := range 6000 {
		key := r.IntN(400)
		switch n := r.IntN(2000); {
		case n < 4:
			s.Do(fmt.Sprint("SWAPDB ", r.IntN(3), " ", r.IntN(3)))
		case n < 5:
			s.Do([]string{"FLUSHDB", "FLUSHDB", "FLUSHALL"}[r.IntN(3)])
		case n < 7:
			if err := e.Snapshots().Save(); err != nil {
				t.Fatal(err)
			}
		case n < 40:
			points = append(points, history.At(s.Cursors()...))
		case n < 200:
			s.Do(fmt.Sprint("SELECT ", r.IntN(3)))
		case n < 1000:
			s.Do(mix.Line(r))
		default:
			s.Do(fmt.Sprint("APPEND k", key, " ", i))
		}
	}
	s.Close()
	sets, err := snapshot.List(fs, gate.Dir)
	for _, id := range sets {
		file := snapshot.ShardPath(snapshot.Dir(gate.Dir, id), 1)
		err = errors.Join(err, vfs.RemoveIfThere(fs, strings.TrimSuffix(file, ".snap")+".index"))
	}
	if err != nil {
		t.Fatal(err)
	}
	return open(t, fs), points
}

// TestSmallQuestions compares the answers that build only some keys with those of whole states.
func TestSmallQuestions(t *testing.T) {
	r := rand.New(rand.NewPCG(29, 6))
	h, points := swapping(t, r)
	built := func(b *history.Built, err error) *history.Built {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Release)
		return b
	}
	text := func(changes []history.Change) (list []string) {
		for _, c := range changes {
			list = append(list, fmt.Sprint(string(c.Key), " ", c.Old, " ", c.New))
		}
		return list
	}

	for range 40 {
		i, db := r.IntN(len(points)), r.IntN(3)
		from, to := points[i], points[[]int{r.IntN(len(points)), max(0, i-1)}[r.IntN(2)]]
		prefix, count := []byte([]string{"", "k1"}[r.IntN(2)]), []int{0, 1, 10}[r.IntN(3)]
		wholeFrom, wholeTo := built(h.Build(from, nil, nil)), built(h.Build(to, nil, nil))

		a, b, err := h.BuildBoth(from, to, db, prefix, count, nil)
		got := text(history.DiffIn(db, built(a, err), built(b, err), prefix))
		want := text(history.DiffIn(db, wholeFrom, wholeTo, prefix))
		if count > 0 {
			got, want = got[:min(count, len(got))], want[:min(count, len(want))]
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%s to %s in database %d:\n got %q\nwant %q", from, to, db, got, want)
		}
		if keys, _ := a.Digest(nil, 0); count == 1 && len(prefix) == 0 && keys > 50 && len(want) == 1 && i > 0 &&
			len(history.DiffIn(db, wholeFrom, wholeTo, nil)) > 200 {
			t.Errorf("%s to %s: %d keys were built for the first change", from, to, keys)
		}

		// The named keys are as in the complete state, and no other key is built.
		named, keys := map[string]bool{}, [][]byte{}
		for range []int{1, 5, 350}[r.IntN(3)] {
			key := fmt.Sprint("k", r.IntN(400))
			named[key], keys = true, append(keys, []byte(key))
		}
		some := built(h.BuildKeys(from, db, keys, nil))
		for _, c := range history.Diff(wholeFrom, some, nil) {
			if named[string(c.Key)] && c.DB == db || c.New != nil {
				t.Fatalf("%s: %s %q in database %d", from, c.Kind(), c.Key, c.DB)
			}
		}
		if n, _ := some.Digest(nil, 0); n > len(named) {
			t.Errorf("%s: %d keys were built for %d", from, n, len(named))
		}
	}
}
