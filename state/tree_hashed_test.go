package state

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/arena"
)

// TestSeekHash: seekHash finds the place that seek finds, however the keys are spread.
func TestSeekHash(t *testing.T) {
	for name, spread := range map[string]func(uint64) uint64{
		"even":         func(x uint64) uint64 { return x },
		"mostly small": func(x uint64) uint64 { return x >> (x % 64) },
		"both ends":    func(x uint64) uint64 { return (x%8 - 4) << arena.RefBits },
	} {
		m := newTreeModel(t, true, 1)
		m.tree.hashed = true
		for i := range 10_000 {
			key := spread(m.rng.Uint64()) & hashedKeyBits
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
	const h = 7 << arena.RefBits
	names := tree{a: ks.a, keyed: true, hashed: true, bytes: &ks.bytes}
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

// TestManyWithSameHash: names with one key are found however many they are, also across leaves.
func TestManyWithSameHash(t *testing.T) {
	ks := New(1)
	defer ks.Release()
	const n, h = 500, 7 << arena.RefBits
	names := tree{a: ks.a, keyed: true, hashed: true, bytes: &ks.bytes}
	c := treeCursor{t: &names}
	nameOf := func(i int) []byte { return fmt.Appendf(nil, "%03d", i*37%n) }
	for i := range n {
		if ks.seekNamed(&c, h, nameOf(i), blockString) != 0 {
			t.Fatalf("%s is found before it was added", nameOf(i))
		}
		c.insert(ks.newString(nameOf(i)), 1, h)
		for k := range i + 1 {
			if r := ks.seekNamed(&c, h, nameOf(k), blockString); r == 0 || string(blockString(ks.a, r)) != string(nameOf(k)) {
				t.Fatalf("%s is not found among %d names", nameOf(k), i+1)
			}
		}
	}
	if got := names.weight(); got != n {
		t.Errorf("weight %d, want %d", got, n)
	}
}
