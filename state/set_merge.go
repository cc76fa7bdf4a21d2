package state

import (
	"bytes"
	"cmp"
)

// The members of a large set that are not integers are ordered by hash, and then by their bytes.
// All sets of a store use the same hash. So their intersection and their union are merges of
// ordered sequences, which need no table and compute no hash.

// interStrings calls f with the strings of the large set s that all others have too, until f
// returns false. REQUIRES: the others are large.
func interStrings(s *Set, others []SetFinder, f func(member []byte) bool) bool {
	var room [nodeWords]uint64
	for c := s.tree.begin(); c.settle(); {
		shared := c.takeLeaf(&room)
		for i := range others {
			shared = others[i].keepShared(&others[i].set.tree, s.v.a, shared)
		}
		for _, entry := range shared {
			if !f(blockString(s.v.a, refOf(entry))) {
				return false
			}
		}
	}
	return true
}

// mostMerged is the highest number of sets that mergeStrings unites faster than a map does.
const mostMerged = 32

// mergeStrings calls f with the strings of large sets, each once, until f returns false.
func mergeStrings(sets []SetFinder, f func(member []byte) bool) bool {
	walks := make([]stringWalk, len(sets))
	for i := range walks {
		walks[i].c = sets[i].set.tree.begin()
		walks[i].nextLeaf()
	}
	for {
		var least *stringWalk
		for i := range walks {
			w := &walks[i]
			if len(w.rest) == 0 {
				continue
			}
			if least == nil {
				least = w
			} else if order := w.compare(least); order < 0 {
				least = w
			} else if order == 0 {
				w.next()
			}
		}

		if least == nil {
			return true
		}
		if !f(least.member()) {
			return false
		}
		least.next()
	}
}

// stringWalk reads the strings of a large set in the order of their tree.
type stringWalk struct {
	c    treeCursor // after the present leaf
	rest []uint64   // entries of this leaf, from the present member on; empty at the end
}

func (w *stringWalk) member() []byte { return blockString(w.c.t.a, refOf(w.rest[0])) }

// compare compares the present members of two walks.
func (w *stringWalk) compare(other *stringWalk) int {
	if x, y := w.rest[0]&hashedKeyBits, other.rest[0]&hashedKeyBits; x != y {
		return cmp.Compare(x, y)
	}
	return bytes.Compare(w.member(), other.member())
}

func (w *stringWalk) next() {
	if w.rest = w.rest[1:]; len(w.rest) == 0 {
		w.nextLeaf()
	}
}

func (w *stringWalk) nextLeaf() {
	if c := &w.c; c.settle() {
		leaf := c.leaf()
		c.t.prefetchItems(leaf)
		c.pos[c.depth-1] = entries(leaf)
		w.rest = leaf[1 : 1+entries(leaf)]
	}
}
