package state

import (
	"maps"
	"math/bits"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/log/effect"
)

// widenRefs takes addresses in the arena until refs have this many bytes, and frees them again. No
// memory is touched. The arena uses the freed addresses for its next chunks, the highest first.
func widenRefs(t *testing.T, a *arena.Arena, refBytes int) {
	const step = 128 << 20
	var blocks []arena.Ref
	for a.RefBytes() < refBytes {
		if err := a.Reserve(step); err != nil || bits.UintSize < 64 {
			t.Skipf("too few addresses for refs of %d bytes: %v", refBytes, err)
		}
		blocks = append(blocks, a.Alloc(step))
	}
	for _, r := range blocks {
		a.Free(r)
	}
}

// widths counts the tables of the index and the leaves of the order by the bytes of their refs.
func widths(ks *Keyspace) (tables, leaves map[int]int) {
	tables, leaves = map[int]int{}, map[int]int{}
	for _, e := range ks.idx.dir {
		tables[e.width()-tagBytes]++
	}
	for f := range ks.ord.t.from("") {
		leaves[int(ks.ord.leaf(f.leaf)[offWidth])+1]++
	}
	return tables, leaves
}

// TestRefsGrowWider: the index and the order take wider refs as the arena grows, while narrow
// tables and leaves remain and a view reads them.
func TestRefsGrowWider(t *testing.T) {
	tier.Long(t)
	ks, m, g := New(1), model{}, newGen(1, 5000)
	defer ks.Release()
	fold := func(e *effect.Effect) {
		m.fold(e)
		mustFold(t, ks, e)
	}

	for refBytes := 3; refBytes <= 5; refBytes++ {
		widenRefs(t, ks.a, refBytes)
		view := saved{ks.View(), maps.Clone(m)}

		// Long values fill the present chunks, so that new and moved records get wide refs.
		for i := range 4000 {
			fold(eff(effect.Set, "long:"+strconv.Itoa(i*refBytes), strings.Repeat("v", 1000*(refBytes-1))))
			if e := g.effect(); e.Op != effect.FlushAll {
				fold(e)
			}
			if i%500 == 0 {
				mustCheck(t, ks)
			}
		}
		mustCheck(t, ks)
		same(t, ks, m)
		view.verify(t)
		view.v.Close()
		if tables, leaves := widths(ks); tables[refBytes] == 0 || leaves[refBytes] == 0 {
			t.Fatalf("refs of %d bytes: tables %v, leaves %v", refBytes, tables, leaves)
		}
	}

	// Removals merge tables and leaves of different widths.
	for key := range maps.Clone(m) {
		if fold(eff(effect.Del, key)); len(m)%1000 == 0 {
			mustCheck(t, ks)
		}
	}
}

// TestLeafKeepsRefs: a leaf stores all bits of a ref within its block, and tells refs with the same
// mark apart.
func TestLeafKeepsRefs(t *testing.T) {
	for refBytes := 3; refBytes <= 5; refBytes++ {
		l := leaf{offWidth: byte(refBytes - 1)}
		refAt := func(i int) arena.Ref { return arena.Ref(256-i)<<(8*refBytes-8) - 1 - arena.Ref(i%3) }
		for i := range leafMax {
			l.append(refAt(i))
		}
		for i := range leafMax {
			if l.at(i) != refAt(i) || l.index(refAt(i)) != i {
				t.Fatalf("place %d has %#x; %#x is at %d", i, l.at(i), refAt(i), l.index(refAt(i)))
			}
		}
		if beyond := string(l[leafBytes(refBytes):]); strings.Trim(beyond, "\x00") != "" {
			t.Errorf("a leaf for refs of %d bytes writes beyond its block", refBytes)
		}
	}
}
