package state

import (
	"math"
	"testing"

	"github.com/kevydb/kevy/internal/arena"
)

// TestSeekHash: seekHash finds the place that seek finds, however the keys are spread.
func TestSeekHash(t *testing.T) {
	for name, spread := range map[string]func(uint64) uint64{
		"even":         func(x uint64) uint64 { return x },
		"mostly small": func(x uint64) uint64 { return x >> (x % 64) },
		"both ends":    func(x uint64) uint64 { return math.MaxUint64 - 3 + x%8 },
	} {
		m := newTreeModel(t, true, 1)
		for i := range 10_000 {
			key := spread(m.rng.Uint64())
			got, want := treeCursor{t: &m.tree}, m.tree.seek(key, func(arena.Ref) int { return 0 })
			if got.seekHash(key); got != want {
				t.Fatalf("%s, step %d: key %#x is at %v, want %v", name, i, key, got.pos, want.pos)
			}
			if _, _, _, ok := want.item(); ok && i%4 == 0 {
				want.remove()
			} else {
				got.insert(m.fresh(key).ref, 1, key)
			}
		}
	}
}

// TestSameHash: a fold finds its element after a planner has looked for another name with the same
// hash.
func TestSameHash(t *testing.T) {
	ks := New(1)
	defer ks.Release()
	const h = 7
	names := tree{a: ks.a, keyed: true, bytes: &ks.bytes}
	c, blocks := treeCursor{t: &names}, map[string]arena.Ref{}
	for _, name := range []string{"d", "b"} {
		ks.seekNamed(&c, h, []byte(name), blockString)
		blocks[name] = ks.newString([]byte(name))
		c.insert(blocks[name], 1, h)
	}
	for _, planned := range []byte("abcde") {
		for _, folded := range []byte("abcde") {
			ks.lastPlace.seekNamed(&names, h, []byte{planned}, blockString)
			if r := ks.seekNamed(&c, h, []byte{folded}, blockString); r != blocks[string(folded)] {
				t.Errorf("%c after %c: block %d, want %d", folded, planned, r, blocks[string(folded)])
			}
		}
	}
}
