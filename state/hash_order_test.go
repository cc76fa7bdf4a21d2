package state

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/arena"
)

// TestHashOrder inserts batches of names with one cursor. Each search must end where a search from
// the root ends. The keys are chosen so that many names share one, also across leaves.
func TestHashOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(8, 8))
	for _, keys := range []int{3, 400, 1 << 24} {
		ks := New(1)
		tr := tree{a: ks.a, keyed: true, hashed: true, bytes: &ks.bytes}
		var order hashOrder
		near, count := treeCursor{t: &tr}, 0
		for _, n := range []int{0, 1, 2, manyElements - 1, manyElements, 33, 500, orderedNames, 9, 300, 1, orderedNames} {
			for range 4 {
				for i := range n {
					order.add(uint64(r.IntN(keys)*(1<<24/keys))<<arena.RefBits, i)
				}
				want := slices.Sorted(slices.Values(order.added))
				names := order.take()
				if !slices.Equal(names, want) {
					t.Fatalf("%d keys: %d names are not sorted", keys, n)
				}

				for _, name := range names {
					far := treeCursor{t: &tr}
					far.seekHash(name.key())
					if near.seekHashNear(name.key()); near.rank() != far.rank() {
						t.Fatalf("%d keys, %d names: rank %d, want %d", keys, count, near.rank(), far.rank())
					}
					count++
					near.named(name.key(), manyName(count), blockString)
					near.insert(ks.newString(manyName(count)), 1, name.key())
				}
			}
		}
		ks.Release()
	}
}
