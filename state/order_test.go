package state

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/log/effect"
)

// TestOrderWithPendingChanges creates, moves and removes keys, and seldom reads their order. So
// changes stay pending while freed blocks are used again and leaves split and merge.
func TestOrderWithPendingChanges(t *testing.T) {
	tier.Long(t)
	for _, keys := range []int{5, 40, 3000} {
		rng := rand.New(rand.NewPCG(uint64(keys), 1))
		ks, want := New(1), map[string]string{}
		view, viewed := ks.View(), map[string]string{}
		for step := range 60_000 {
			key := fmt.Sprint("key:", rng.IntN(keys))
			if removals := []int{1, 20, 90}[step/5000%3]; rng.IntN(100) < removals {
				mustFold(t, ks, eff(effect.Del, key))
				delete(want, key)
			} else {
				want[key] = strings.Repeat("v", []int{1, 50, 200}[rng.IntN(3)])
				mustFold(t, ks, eff(effect.Set, key, want[key]))
			}
			if rng.IntN(1000) > 0 {
				continue
			}

			// Half of the time no view is open, because a view keeps blocks from being used again.
			if view != nil {
				checkOrder(t, view, viewed, key)
				view.Close()
				view = nil
			} else {
				view, viewed = ks.View(), maps.Clone(want)
			}
			mustCheck(t, ks)
		}
		if view != nil {
			view.Close()
		}
		ks.Release()
	}
}

// checkOrder checks that a view has the keys of want in order: from start on, and for each prefix
// of start.
func checkOrder(t *testing.T, v *View, want map[string]string, start string) {
	t.Helper()
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(want)), func(k string) bool { return k < start })
	v.AscendFrom([]byte(start), func(key, value []byte, _ int64) bool {
		if len(keys) == 0 || string(key) != keys[0] || string(value) != want[keys[0]] {
			t.Fatalf("from %s: got %s, want %v", start, key, keys[:min(1, len(keys))])
		}
		keys = keys[1:]
		return true
	})
	if len(keys) > 0 {
		t.Fatalf("from %s: %s is missing", start, keys[0])
	}

	for n := range len(start) + 1 {
		prefix := start[:n]
		keys = slices.DeleteFunc(slices.Sorted(maps.Keys(want)), func(k string) bool { return !strings.HasPrefix(k, prefix) })
		var got []string
		v.AscendPrefix([]byte(prefix), func(key, _ []byte, _ int64) bool { got = append(got, string(key)); return true })
		if counted := v.Stats([]byte(prefix), 0).Keys; !slices.Equal(got, keys) || counted != len(keys) {
			t.Fatalf("prefix %q: %d keys, %d counted, want %d", prefix, len(got), counted, len(keys))
		}
	}
}

// TestSortKeys compares sortKeys with a plain sort, for keys with long shared parts, zeros, and
// keys that begin others.
func TestSortKeys(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	parts := []string{"", "\x00", "\xff", "a", "b", "7", "user:", "a-part-longer-than-a-window:"}
	for range 200 {
		ks := New(1)
		var items []sortItem
		var want []string
		for range rng.IntN(600) {
			key := ""
			for range 5 {
				key += parts[rng.IntN(len(parts))]
			}
			if mustFold(t, ks, eff(effect.Set, key, "")).Created == 1 {
				e, _ := ks.Lookup([]byte(key))
				items, want = append(items, sortItem{ref: e.ref}), append(want, key)
			}
		}
		sortKeys(ks.a, items, 0)
		slices.Sort(want)
		for i, it := range items {
			if got := keyOf(ks.a, it.ref); string(got) != want[i] {
				t.Fatalf("key %d of %d is %q, want %q", i, len(want), got, want[i])
			}
		}
		ks.Release()
	}
}
