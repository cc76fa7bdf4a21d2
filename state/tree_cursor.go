package state

import (
	"math/bits"

	"github.com/kevydb/kevy/internal/arena"
)

// treeCursor is a place in a tree: before an item, or at the end. "The item at the cursor" is the
// one after this place. Any change of the tree by another cursor makes the cursor invalid. Cursors
// of a frozen tree may be used without the lock.
type treeCursor struct {
	t     *tree
	depth int // number of nodes on the path from the root; 0: the tree is empty
	node  [maxLevels]arena.Ref
	pos   [maxLevels]int // entry in each of these nodes
}

func (c *treeCursor) leaf() []uint64 { return c.t.words(c.node[c.depth-1]) }

// descend extends the path from node n to a leaf. It leads to the first item there or, with last,
// to the place after the last item.
func (c *treeCursor) descend(n arena.Ref, last bool) {
	for {
		w := c.t.words(n)
		i := 0
		if last {
			i = entries(w) - 1
		}
		c.node[c.depth], c.pos[c.depth] = n, i
		c.depth++
		if level(w) == 0 {
			if last {
				c.pos[c.depth-1]++
			}
			return
		}
		n = arena.Ref(w[1+i*stride(w)])
	}
}

// toEdge moves a new cursor before the first item or, with last, after the last item.
func (c *treeCursor) toEdge(last bool) {
	if c.t.root != 0 {
		c.descend(c.t.root, last)
	}
}

// begin returns a cursor before the first item.
func (t *tree) begin() (c treeCursor) {
	c.t = t
	c.toEdge(false)
	return c
}

// end returns a cursor after the last item.
func (t *tree) end() (c treeCursor) {
	c.t = t
	c.toEdge(true)
	return c
}

// Positions of the first entry's key and ref in the words of a keyed node.
const (
	leafKey, leafRef   = 2, 1
	innerKey, innerRef = 3, 4
)

// firstAtLeast returns the first entry of a node whose key is at least key. keyAt is the position
// of the first entry's key, and s is the number of words in an entry. The binary search has no
// branch that depends on the data. The keys are random hashes, so the processor would mispredict
// every second branch.
func firstAtLeast(w []uint64, s, keyAt int, key uint64) (lo int) {
	at := keyAt - s // word of the key before entry lo
	for n := entries(w); n > 0; {
		half := (n + 1) >> 1
		_, less := bits.Sub64(w[at+half*s], key, 0)
		mask := -int(less)
		at += half * s & mask
		lo += half & mask
		n -= half
	}
	return lo
}

// seek returns a cursor before the first item that is not less than the target. Such an item has a
// greater key, or an equal key and cmp(item) >= 0. cmp compares an item with the target. It is
// called only for items whose key equals key. REQUIRES: the tree is keyed; if it is hashed,
// key has only hashedKeyBits.
func (t *tree) seek(key uint64, cmp func(arena.Ref) int) (c treeCursor) {
	c.t = t
	c.seek(key, cmp)
	return c
}

// seek moves the cursor to the place that tree.seek returns.
func (c *treeCursor) seek(key uint64, cmp func(arena.Ref) int) { c.seekItem(0, key, cmp) }

// seekItem is seek for a target that is an item of the tree, or 0 if that is not known. Within a
// leaf it finds the item by its ref, because cmp waits for the memory of each item with the same
// key.
func (c *treeCursor) seekItem(item arena.Ref, key uint64, cmp func(arena.Ref) int) {
	t := c.t
	c.depth = 0
	for n := t.root; n != 0; {
		w := t.words(n)
		leaf, s := level(w) == 0, stride(w)
		keyAt, refAt, keyBits := leafKey, leafRef, ^uint64(0)
		if !leaf {
			keyAt, refAt = innerKey, innerRef
		} else if t.narrow(w) {
			keyAt, keyBits = leafRef, hashedKeyBits
		}

		lo, hi := firstAtLeast(w, s, keyAt, key), entries(w)
		if leaf && item != 0 {
			for lo < hi && refOf(w[lo*s+refAt]) != item {
				lo++
			}
			hi = lo
		}
		if lo+1 < hi && w[(lo+1)*s+keyAt]&keyBits != key { // most keys are unique
			hi = lo + 1
		}
		for lo < hi {
			m := int(uint(lo+hi) >> 1)
			if w[m*s+keyAt]&keyBits == key && cmp(refOf(w[m*s+refAt])) < 0 {
				lo = m + 1
			} else {
				hi = m
			}
		}
		if !leaf {
			lo = max(lo-1, 0) // descend into the last child that begins before the target
		}
		c.node[c.depth], c.pos[c.depth] = n, lo
		c.depth++
		if leaf {
			break
		}
		n = arena.Ref(w[1+lo*s])
		if level(w) == 1 { // the leaf is seldom in the processor's cache
			t.a.Prefetch(n, 0, nodeBytes)
		}
	}
}

// seekWeight returns a cursor before the item that has the element at position x of the whole
// sequence. rest is the element's position within this item. If x is the whole weight, the cursor
// is at the end.
func (t *tree) seekWeight(x uint64) (c treeCursor, rest uint64) {
	c.t = t
	for n := t.root; n != 0; {
		w := t.words(n)
		i, count, leaf, s := 0, entries(w), level(w) == 0, stride(w)
		if t.narrow(w) {
			i = int(min(x, uint64(count)))
			x -= uint64(i)
		} else if leaf {
			for ; i < count && x >= w[1+i*s]>>weightShift; i++ {
				x -= w[1+i*s] >> weightShift
			}
		} else {
			for ; i < count-1 && x >= w[2+i*s]; i++ {
				x -= w[2+i*s]
			}
		}
		c.node[c.depth], c.pos[c.depth] = n, i
		c.depth++
		if leaf {
			break
		}
		n = arena.Ref(w[1+i*s])
	}
	return c, x
}

// rank returns the weight of all items before the cursor.
func (c *treeCursor) rank() (sum uint64) {
	for d := range c.depth {
		sum += c.t.sumOf(c.t.words(c.node[d]), c.pos[d])
	}
	return sum
}

// item returns the item at the cursor. ok is false at the end.
func (c *treeCursor) item() (ref arena.Ref, weight uint64, key uint64, ok bool) {
	if c.depth == 0 {
		return 0, 0, 0, false
	}
	w := c.leaf()
	if c.pos[c.depth-1] >= entries(w) {
		if !c.settle() {
			return 0, 0, 0, false
		}
		w = c.leaf()
	}
	ref, weight, key = c.t.itemAt(w, c.pos[c.depth-1])
	return ref, weight, key, true
}

// settle moves a cursor from the end of a leaf to the beginning of the next leaf. It returns false
// at the end of the tree.
func (c *treeCursor) settle() bool {
	if c.depth == 0 {
		return false
	}
	if c.pos[c.depth-1] < entries(c.leaf()) {
		return true
	}
	for d := c.depth - 2; d >= 0; d-- {
		w := c.t.words(c.node[d])
		if c.pos[d]+1 < entries(w) {
			c.pos[d]++
			c.depth = d + 1
			c.descend(arena.Ref(w[1+c.pos[d]*stride(w)]), false)
			return true
		}
	}
	return false
}

// next moves the cursor over the next item. At the end it does nothing.
func (c *treeCursor) next() {
	if c.settle() {
		c.skip()
	}
}

// skip moves the cursor over the item that the method item has just returned.
func (c *treeCursor) skip() { c.pos[c.depth-1]++ }

// prev moves the cursor back over one item. It returns false at the beginning.
func (c *treeCursor) prev() bool {
	if c.depth == 0 {
		return false
	}
	if c.pos[c.depth-1] > 0 {
		c.pos[c.depth-1]--
		return true
	}
	for d := c.depth - 2; d >= 0; d-- {
		if c.pos[d] > 0 {
			c.pos[d]--
			w := c.t.words(c.node[d])
			c.depth = d + 1
			c.descend(arena.Ref(w[1+c.pos[d]*stride(w)]), true)
			c.pos[c.depth-1]--
			return true
		}
	}
	return false
}
