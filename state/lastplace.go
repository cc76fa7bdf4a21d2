package state

import (
	"bytes"

	"github.com/kevydb/kevy/internal/arena"
)

// nameAt returns the name of an element of a large collection, given the element's block.
type nameAt func(a *arena.Arena, r arena.Ref) []byte

// named finds the element called name in a hashed tree. h is the hashedKey of
// name. It moves the cursor before the element, or to where the element would be inserted. It
// returns the element's block, or 0 if there is none. REQUIRES: c is where seekHash(h) puts it.
func (c *treeCursor) named(h uint64, name []byte, at nameAt) arena.Ref {
	// A missing element mostly shows in the leaf alone.
	if c.depth == 0 {
		return 0
	}
	if w, i := c.leaf(), c.pos[c.depth-1]; i < entries(w) && w[leafRef+i]&hashedKeyBits != h {
		return 0
	}

	// Other names may have the same key. They are in order, and seldom more than a few.
	const few = 8
	a := c.t.a
	for range few {
		r, _, key, ok := c.item()
		if !ok || key != h {
			return 0
		}
		switch bytes.Compare(at(a, r), name) {
		case 0:
			return r
		case 1:
			return 0
		}
		c.skip()
	}

	c.seek(h, func(r arena.Ref) int { return bytes.Compare(at(a, r), name) })
	if r, _, key, ok := c.item(); ok && key == h && bytes.Equal(at(a, r), name) {
		return r
	}
	return 0
}

// lastPlace is the place in a tree where a planner last looked for an element. The fold of the
// planned effect follows at once and looks for the same element. It uses this place and need not
// search again.
//
// Invariant: the tree has not changed since the place was recorded. To keep this true, the first
// search of a fold clears the place, whether or not it fits, and so does the end of each fold.
type lastPlace struct {
	root  arena.Ref // root of the tree; 0: no place is recorded
	key   uint64    // hash of the element's name
	depth int
	node  [maxLevels]arena.Ref
	pos   [maxLevels]int

	met metElements
}

// note records the place of a cursor after seekHash(key).
func (s *lastPlace) note(c *treeCursor, key uint64) {
	s.root, s.key, s.depth = c.t.root, key, c.depth
	for d := range c.depth {
		s.node[d], s.pos[d] = c.node[d], c.pos[d]
	}
}

// take moves c to the place of key if this place is recorded. In any case it clears the record.
func (s *lastPlace) take(c *treeCursor, key uint64) (ok bool) {
	ok = s.root == c.t.root && s.key == key && s.root != 0
	s.root = 0
	if ok {
		c.depth = s.depth
		for d := range s.depth {
			c.node[d], c.pos[d] = s.node[d], s.pos[d]
		}
	}
	return ok
}

// seekNamed finds name as treeCursor.named does, and records the place for the fold. A nil s
// records nothing. Planners and views call it.
func (s *lastPlace) seekNamed(t *tree, h uint64, name []byte, at nameAt) (r arena.Ref, found bool) {
	if s != nil {
		if r = s.met.find(t, h, name, at); r != 0 {
			return r, true
		}
	}
	c := treeCursor{t: t}
	c.seekHash(h)
	if s != nil {
		s.note(&c, h)
	}
	r = c.named(h, name, at)
	return r, r != 0
}

// seekNamed finds name as treeCursor.named does. It first tries the place that a planner recorded.
// Otherwise it searches from the cursor's place on, if the cursor has one. Folds call it.
func (ks *Keyspace) seekNamed(c *treeCursor, h uint64, name []byte, at nameAt) arena.Ref {
	if !ks.lastPlace.take(c, h) {
		c.seekHashNear(h)
	}
	return c.named(h, name, at)
}
