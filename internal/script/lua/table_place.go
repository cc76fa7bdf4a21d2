package lua

import (
	"math"
	"math/bits"
	"slices"
)

// pairs visits the nodes in their order, so scripts and cjson show which node a key has. These are
// the rules by which Lua's authors place keys, after Richard Brent's variation of hashing:
//
//  1. Each key has a home node (see place). It gets that node if the node has no value.
//  2. Otherwise the highest node that never had a key is needed as a spare. It is for the present
//     occupant if that is away from its own home, and else for the new key.
//  3. If there is no spare, the table is rebuilt for the keys that have values, and the new one.
//     The array part gets the largest power of two that they fill by more than half. The hash part
//     gets the smallest power of two that holds the others.
//  4. A rebuild first places the elements that have lost their room in the array part, in rising
//     order. The old nodes follow in falling order, and the new key comes last.
//
// How the nodes are linked does not show. An occupant that moves to the spare takes its links
// along, so the new key begins a chain of its own. Otherwise ids that fall one by one, each of
// which displaces the one before, would join all chains.

// insert adds a key that is not in the table, and returns where its value belongs.
func (t *Table) insert(key Value, hash uint32) *Value {
	value := t.seat(key, hash)
	if value == nil {
		t.rebuild(t.sizesWith(key))
		value = t.reseat(key, hash)
	}
	return value
}

// seat gives a key a node by the rules 1 and 2. It returns nil if there is no spare.
func (t *Table) seat(key Value, hash uint32) *Value {
	if t.hashEmpty() {
		return nil
	}
	at := t.place(key, hash)
	home := &t.nodes[at]
	if !home.val.IsNil() {
		for t.free > 0 && !t.nodes[t.free-1].key.IsNil() {
			t.free--
		}
		if t.free == 0 {
			return nil
		}
		spare := &t.nodes[t.free-1]
		if own := t.place(home.key, home.hash); own == at {
			spare.next, home.next = home.next, int32(t.free)
			home = spare
		} else {
			t.linkTo(at, own).next = int32(t.free)
			*spare, *home = *home, node{val: Nil}
		}
	}
	home.key, home.hash = key, hash
	return &home.val
}

// linkTo returns the node that comes before the one at a position, in the chain from start.
func (t *Table) linkTo(at, start int) *node {
	n := &t.nodes[start]
	for int(n.next)-1 != at {
		n = &t.nodes[n.next-1]
	}
	return n
}

// reseat gives a key its place in either part of a table that was rebuilt with room for it.
func (t *Table) reseat(key Value, hash uint32) *Value {
	if i := arrayIndex(key); i > 0 && i <= len(t.array) {
		return &t.array[i-1]
	}
	return t.seat(key, hash)
}

// sizesWith applies rule 3. It returns the size of the array part, and how many other keys remain.
func (t *Table) sizesWith(newKey Value) (elements, others int) {
	// An index counts for the smallest power of two that is not less.
	var indexes [maxTableBits + 1]int
	keys := 0
	count := func(index int) {
		keys++
		if index > 0 && index <= 1<<maxTableBits {
			indexes[bits.Len(uint(index-1))]++
		}
	}
	count(arrayIndex(newKey))
	for i := range t.array {
		if !t.array[i].IsNil() {
			count(i + 1)
		}
	}
	for i := range t.nodes {
		if n := &t.nodes[i]; !n.val.IsNil() {
			count(arrayIndex(n.key))
		}
	}

	others, filled := keys, 0
	for power, n := range indexes[:min(bits.Len(uint(keys))+1, len(indexes))] {
		filled += n
		if size := 1 << power; 2*filled > size {
			elements, others = size, keys-filled
		}
	}
	return elements, others
}

// rebuild applies rule 4. It changes nothing if the memory is refused.
func (t *Table) rebuild(elements, others int) {
	oldArray, oldNodes := t.array, t.nodes
	array := oldArray
	if elements != len(array) {
		t.st.alloc(max(elements-len(array), 0) * valueSize)
		array = make([]Value, elements)
		copy(array, oldArray)
	}
	t.nodes = t.st.newNodes(others)
	t.array, t.free = array, len(t.nodes)

	for i := elements; i < len(oldArray); i++ {
		if index := float64(i + 1); !oldArray[i].IsNil() {
			*t.seat(number(index), hashNumber(index)) = oldArray[i]
		}
	}
	for _, n := range slices.Backward(oldNodes) {
		if !n.val.IsNil() {
			*t.reseat(n.key, n.hash) = n.val
		}
	}
}

// extendArray rebuilds a table with a larger array part, for a constructor that ends in a call.
func (t *Table) extendArray(elements int) {
	t.rebuild(elements, len(t.nodes)-oneIf(t.hashEmpty()))
}

// newNodes returns a hash part for a number of keys.
func (s *State) newNodes(keys int) []node {
	if keys == 0 {
		return noNodes
	}
	if keys > 1<<maxTableBits {
		s.runtimeError("table overflow")
	}
	n := 1 << bits.Len(uint(keys-1))
	s.alloc(n * nodeSize)
	return make([]node, n)
}

// Len returns #t: an index with a value, or 0, after which comes one without. A table with holes
// has several. Lua's choice is the one that bisection finds in the array part, or, if that ends
// with a value, in the range that beyondArray returns.
func (t *Table) Len() int {
	present, absent := 0, len(t.array)
	if absent == 0 || !t.array[absent-1].IsNil() {
		if t.hashEmpty() {
			return len(t.array)
		}
		present, absent = t.beyondArray()
		return bisect(present, absent, t.hasIndex)
	}
	return bisect(present, absent, func(i int) bool { return !t.array[i-1].IsNil() })
}

func bisect(present, absent int, has func(index int) bool) int {
	for present+1 < absent {
		if middle := int(uint(present+absent) / 2); has(middle) {
			present = middle
		} else {
			absent = middle
		}
	}
	return present
}

func (t *Table) hasIndex(i int) bool { return !t.GetInt(i).IsNil() }

// beyondArray doubles the first index after the array part until it has no value. If all of these
// indexes up to 2^31 have one, it returns the table's first hole.
func (t *Table) beyondArray() (present, absent int) {
	for present, absent = len(t.array), len(t.array)+1; absent < math.MaxInt32-1; present, absent = absent, 2*absent {
		if !t.hasIndex(absent) {
			return present, absent
		}
	}
	for present = 0; t.hasIndex(present + 1); {
		present++
	}
	return present, present + 1
}
