package state

import (
	"math"

	"github.com/kevydb/kevy/internal/arena"
)

// Hashes are spread evenly. So in a tree keyed by hashes, a key's place in a node follows nearly
// from the range of keys that the node covers. A search that begins there reads about three of the
// node's sixteen cache lines. Uneven keys cost at most one step for each entry of the node.

// Words of an entry in a hashed tree.
const leafStride, innerStride = 1, 4

// hashedKeyBits are the bits that the keys of a hashed tree have. Among 5 million elements, one in
// four shares its key with another.
const hashedKeyBits = ^uint64(arena.RefMask)

// hashedKey returns the key of an element in a hashed tree.
func hashedKey(seed uint64, name []byte) uint64 { return Hash(seed, name) & hashedKeyBits }

// hashedKeyAt returns the key in a hashed tree where a scan continues from a position.
func hashedKeyAt(position uint64) uint64 { return position << positionShift & hashedKeyBits }

// hashedPath is a search for a key, on its way from the root to a leaf.
type hashedPath struct {
	node   arena.Ref
	key    uint64
	lo, hi uint64 // the keys that node covers, both included
}

func newHashedPath(root arena.Ref, key uint64) hashedPath {
	return hashedPath{node: root, key: key, hi: math.MaxUint64}
}

// guess returns where the key probably is among n entries of the node: from 0 to n.
func (p *hashedPath) guess(n int) int {
	// A key has 24 bits and n has 7, so a quick division of 32 bits is enough.
	offset, width := uint32((p.key-p.lo)>>arena.RefBits), uint32((p.hi-p.lo)>>arena.RefBits)
	return int(offset * uint32(n) / (width + 1))
}

// search does what firstAtLeast does. w are the words of the node.
func (p *hashedPath) search(w []uint64, s, keyAt int) int {
	return p.searchFrom(w, s, keyAt, p.guess(entries(w)))
}

// searchFrom is search, and begins at entry i. REQUIRES: i is at most the number of entries.
func (p *hashedPath) searchFrom(w []uint64, s, keyAt, i int) int {
	n, key := entries(w), p.key
	for i > 0 && w[(i-1)*s+keyAt] >= key {
		i--
	}
	for i < n && w[i*s+keyAt] < key {
		i++
	}
	return i
}

// down continues in the last child that begins before the key, and returns that child's entry. w
// are the words of an inner node.
func (p *hashedPath) down(w []uint64) int { return p.downFrom(w, p.guess(entries(w))) }

// downFrom is down, with a search that begins at entry i.
func (p *hashedPath) downFrom(w []uint64, i int) int {
	i = max(p.searchFrom(w, innerStride, innerKey, i)-1, 0)
	if i > 0 {
		p.lo = w[i*innerStride+innerKey]
	}
	if i+1 < entries(w) {
		p.hi = w[(i+1)*innerStride+innerKey]
	}
	p.node = arena.Ref(w[1+i*innerStride])
	return i
}

// seekHash moves the cursor before the first item whose key is at least key. REQUIRES: the tree is
// hashed, and key has only hashedKeyBits.
func (c *treeCursor) seekHash(key uint64) {
	c.depth = 0
	for p := newHashedPath(c.t.root, key); p.node != 0; {
		w, d := c.t.words(p.node), c.depth
		c.node[d] = p.node
		c.depth++
		if level(w) == 0 {
			c.pos[d] = p.search(w, leafStride, leafRef)
			return
		}
		c.pos[d] = p.down(w)
	}
}

// seekHashNear does what seekHash does. It is quicker if the cursor is shortly before the key.
// REQUIRES: the cursor is new or valid.
func (c *treeCursor) seekHashNear(key uint64) {
	known := c.depth
	if known > 0 {
		if w, at := c.leaf(), &c.pos[known-1]; w[leafRef] < key && key <= w[entries(w)] {
			*at = (&hashedPath{key: key}).searchFrom(w, leafStride, leafRef, min(*at+1, entries(w)))
			return
		}
	}

	// As long as the path stays the same, each search begins where the last one has ended.
	c.depth = 0
	for p := newHashedPath(c.t.root, key); p.node != 0; {
		w, d := c.t.words(p.node), c.depth
		from := min(c.pos[d]+1, entries(w))
		if d >= known || c.node[d] != p.node {
			c.node[d], from = p.node, p.guess(entries(w))
		}
		c.depth++
		if level(w) == 0 {
			c.pos[d] = p.searchFrom(w, leafStride, leafRef, from)
			return
		}
		c.pos[d] = p.downFrom(w, from)
	}
}
