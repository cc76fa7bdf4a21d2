package state

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/arena"
)

// TestFinger searches present and absent names, in ascending and in random order. The keys are
// chosen so that many names share one, also across leaves.
func TestFinger(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 7))
	for _, keys := range []int{3, 400, 1 << 24} {
		ks := New(1)
		tr := tree{a: ks.a, keyed: true, hashed: true, bytes: &ks.bytes}
		type element struct {
			key  uint64
			name []byte
			ref  arena.Ref
		}
		all := make([]element, 3000)
		for i := range all {
			e := element{key: uint64(r.IntN(keys)*(1<<24/keys)) << arena.RefBits, name: manyName(i)}
			if r.IntN(2) == 0 {
				c := treeCursor{t: &tr}
				ks.seekNamed(&c, e.key, e.name, blockString)
				e.ref = ks.newString(e.name)
				c.insert(e.ref, 1, e.key)
			}
			all[i] = e
		}

		var f finger
		for _, step := range []int{1, 1, 7, 300} {
			for i := 0; i < len(all); i += step {
				if e := all[i]; f.find(&tr, e.key, e.name, blockString) != e.ref {
					t.Fatalf("%d keys, step %d: wrong result for %s", keys, step, e.name)
				}
			}
			slices.SortFunc(all, func(x, y element) int { return cmp.Compare(x.key, y.key) })
		}
		ks.Release()
	}
}
