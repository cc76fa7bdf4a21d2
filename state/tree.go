package state

import "github.com/kevydb/kevy/internal/arena"

// tree is a counted B+tree in the arena. It is a sequence of items with weights. Items are found by
// order or by position, both in logarithmic time. An item is the ref of a block. Its weight is the
// number of elements in the block (for a chunk of a list), or 1. A weight is between 1 and 2^24-1.
//
// A keyed tree stores a word with each item, such as the score of a sorted set's element or the
// time of a stream's entry. The tree is ordered by this word. Items with equal words are ordered by
// their content. So most comparisons read no item.
//
// A hashed tree is a keyed tree whose keys are hashedKeys and whose weights are 1. Its leaves keep
// the key in the place of the weight, so they take half the memory.
//
//	node          = header, then entries; nodeWords words
//	header        = entries (16) | level (8) | words of an entry (8); level 0 is a leaf
//	leaf entry    = ref (40) | weight (24) [, key]; in a hashed tree: ref (40) | key (24)
//	inner entry   = child, weight of all below it [, key and ref of the first item below it]
//
// A node that an open view may see is copied before it changes. So a copy of the tree struct is a
// frozen tree for as long as the arena is pinned.
//
// Invariant: all leaves have the same depth. No node is empty. An inner entry has the weight of its
// child and, in a keyed tree, the child's first item.
type tree struct {
	a      *arena.Arena
	root   arena.Ref // 0: empty
	keyed  bool
	hashed bool   // needed only to insert: the nodes know it themselves
	bytes  *int64 // counts the size of all blocks of the owner, nodes included; nil for a frozen tree
}

const (
	nodeWords = 128
	nodeBytes = 8 * nodeWords
	maxLevels = 12

	weightShift = arena.RefBits
	maxWeight   = 1<<(64-weightShift) - 1
	levelShift  = 16
	strideShift = 24
	entriesMask = 1<<levelShift - 1
)

func (t *tree) words(n arena.Ref) []uint64 { return t.a.Words(n, nodeWords) }

func entries(w []uint64) int { return int(w[0] & entriesMask) }
func level(w []uint64) int   { return int(w[0] >> levelShift & 0xff) }

// stride returns how many words an entry of node w has.
func stride(w []uint64) int { return int(w[0] >> strideShift & 0xff) }

// narrow reports whether w is a leaf of a hashed tree.
func (t *tree) narrow(w []uint64) bool { return t.keyed && stride(w) == 1 }

// itemAt returns item i of leaf w.
func (t *tree) itemAt(w []uint64, i int) (ref arena.Ref, weight, key uint64) {
	if stride(w) == 2 {
		return refOf(w[1+2*i]), w[1+2*i] >> weightShift, w[2+2*i]
	}
	if t.keyed {
		return refOf(w[1+i]), 1, w[1+i] & hashedKeyBits
	}
	return refOf(w[1+i]), w[1+i] >> weightShift, 0
}

// putItem writes item i of leaf w.
func (t *tree) putItem(w []uint64, i int, ref arena.Ref, weight, key uint64) {
	switch {
	case stride(w) == 2:
		w[1+2*i], w[2+2*i] = uint64(ref)|weight<<weightShift, key
	case t.keyed:
		w[1+i] = uint64(ref) | key
	default:
		w[1+i] = uint64(ref) | weight<<weightShift
	}
}

// capacity returns how many entries fit into node w.
func (t *tree) capacity(w []uint64) int { return (nodeWords - 1) / stride(w) }

// full reports whether node w has no room for another entry.
func full(w []uint64) bool { return (entries(w)+1)*stride(w) >= nodeWords }

// weightAt returns the weight of entry i.
func (t *tree) weightAt(w []uint64, i int) uint64 {
	if level(w) == 0 {
		_, weight, _ := t.itemAt(w, i)
		return weight
	}
	return w[2+i*stride(w)]
}

// firstOf returns the key and the ref of the first item below entry i. REQUIRES: the tree is keyed.
func (t *tree) firstOf(w []uint64, i int) (key uint64, ref arena.Ref) {
	if level(w) == 0 {
		ref, _, key = t.itemAt(w, i)
		return key, ref
	}
	at := 1 + i*stride(w)
	return w[at+2], arena.Ref(w[at+3])
}

// firstKey returns the key of the first item, or 0 if there is none. REQUIRES: the tree is keyed.
func (t *tree) firstKey() (key uint64) {
	if t.root != 0 {
		key, _ = t.firstOf(t.words(t.root), 0)
	}
	return key
}

// sumOf returns the weight of a node's first n entries.
func (t *tree) sumOf(w []uint64, n int) (sum uint64) {
	s := stride(w)
	if t.narrow(w) {
		return uint64(n)
	}
	if level(w) == 0 {
		for at := 1; n > 0; n-- {
			sum += w[at] >> weightShift
			at += s
		}
		return sum
	}
	for at := 2; n > 0; n-- {
		sum += w[at]
		at += s
	}
	return sum
}

// weight returns the sum of all items' weights.
func (t *tree) weight() uint64 {
	if t.root == 0 {
		return 0
	}
	w := t.words(t.root)
	return t.sumOf(w, entries(w))
}

func (t *tree) newNode(level int) (arena.Ref, []uint64) {
	r := t.a.Alloc(nodeBytes)
	*t.bytes += nodeBytes
	w := t.words(r)
	words := uint64(1 + min(level, 1))
	if t.keyed && (level > 0 || !t.hashed) {
		words *= 2
	}
	w[0] = uint64(level)<<levelShift | words<<strideShift
	return r, w
}

func (t *tree) free(n arena.Ref) {
	*t.bytes -= nodeBytes
	t.a.Free(n)
}

// setEntry makes entry i of an inner node describe child.
func (t *tree) setEntry(w []uint64, i int, child arena.Ref) {
	c := t.words(child)
	at := 1 + i*stride(w)
	w[at], w[at+1] = uint64(child), t.sumOf(c, entries(c))
	if t.keyed {
		key, ref := t.firstOf(c, 0)
		w[at+2], w[at+3] = key, uint64(ref)
	}
}

// openGap moves entries to make room for a new one at i.
func (t *tree) openGap(w []uint64, i int) {
	s, n := stride(w), entries(w)
	copy(w[1+(i+1)*s:1+(n+1)*s], w[1+i*s:1+n*s])
	w[0]++
}

// closeGap removes entry i.
func (t *tree) closeGap(w []uint64, i int) {
	s, n := stride(w), entries(w)
	copy(w[1+i*s:1+(n-1)*s], w[1+(i+1)*s:1+n*s])
	w[0]--
}

// drain frees the last leaf, and the nodes above that become empty. It calls free with each item of
// the leaf. It returns true if the tree still has items. A large tree is freed in small steps this
// way.
func (t *tree) drain(free func(arena.Ref)) (more bool) {
	if t.root == 0 {
		return false
	}
	c := t.end()
	c.own()
	leaf := c.leaf()
	t.prefetchItems(leaf)
	for i := range entries(leaf) {
		free(refOf(leaf[1+i*stride(leaf)]))
	}

	// Remove the leaf from its parent, and every node that becomes empty.
	d := c.depth - 1
	for ; d >= 0; d-- {
		t.free(c.node[d])
		if d == 0 {
			t.root = 0
			return false
		}
		p := t.words(c.node[d-1])
		t.closeGap(p, entries(p)-1)
		if entries(p) > 0 {
			break
		}
	}

	c.depth = d
	c.refresh()
	return true
}

// prefetchItems prefetches the start of all items of a leaf. Each is a likely cache miss.
func (t *tree) prefetchItems(leaf []uint64) {
	var places arena.Places
	for i := range entries(leaf) {
		if places.Add(t.a, refOf(leaf[1+i*stride(leaf)]), 0); places.Full() {
			places.Prefetch(1)
		}
	}
	places.Prefetch(1)
}

// nodes calls f with every node.
func (t *tree) nodes(f func(arena.Ref)) {
	if t.root != 0 {
		t.nodesBelow(t.root, f)
	}
}

func (t *tree) nodesBelow(n arena.Ref, f func(arena.Ref)) {
	f(n)
	w := t.words(n)
	if level(w) == 0 {
		return
	}
	for i := range entries(w) {
		t.nodesBelow(arena.Ref(w[1+i*stride(w)]), f)
	}
}

// each calls f with every item, in order, until f returns false. It prefetches a few items ahead:
// the processor can't wait for all items of a leaf at once.
func (t *tree) each(f func(ref arena.Ref, weight, key uint64) bool) bool {
	const step, usualItem = 8, 32
	var places arena.Places
	for c := t.begin(); c.settle(); {
		w, asked := c.leaf(), 0
		for i := range entries(w) {
			if i%step == 0 {
				for ; asked < min(i+2*step, entries(w)); asked++ {
					places.Add(t.a, refOf(w[1+asked*stride(w)]), 0)
				}
				places.Prefetch(usualItem)
			}
			if !f(t.itemAt(w, i)) {
				return false
			}
		}
		c.pos[c.depth-1] = entries(w)
	}
	return true
}
