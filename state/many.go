package state

// COPY, RENAME, RESTORE, the STORE commands and snapshots add many elements with one effect. Most
// of these elements are new, and they often come in the order of a tree. The types of this file
// save the search for such elements. They do not change the result of a fold.

// manyElements is the number of elements in an effect from which these types pay.
const manyElements = 8

// nameFilter is a Bloom filter of the names in a packed collection.
type nameFilter [64]uint64

// add adds a name. It returns true only if the name is certainly new. A nil filter returns false.
func (f *nameFilter) add(name []byte) (isNew bool) {
	if f == nil {
		return false
	}
	h := Hash(0, name)
	word, bits := &f[h%64], uint64(1)<<(h>>8%64)|1<<(h>>16%64)
	isNew = *word&bits != bits
	*word |= bits
	return isNew
}

// treeEnd finds the elements of one effect that belong at the end of a keyed tree. The zero value
// finds none.
type treeEnd struct {
	on  bool
	top uint64 // the greatest key seen so far; only greater ones are worth a look at the tree
}

// treeEnd returns a treeEnd for an effect that adds n elements.
func (ks *Keyspace) treeEnd(n int) treeEnd {
	if n < manyElements {
		return treeEnd{}
	}
	ks.lastPlace.root = 0 // the tree may change before the first search
	return treeEnd{on: true}
}

// seek moves the cursor to the tree's end and returns true if key is greater than all keys of the
// tree. If it returns false, the caller must search.
func (e *treeEnd) seek(c *treeCursor, key uint64) bool {
	return e.on && key > e.top && e.look(c, key)
}

func (e *treeEnd) look(c *treeCursor, key uint64) bool {
	c.depth = 0
	if c.toEdge(true); c.depth == 0 {
		return false
	}
	_, _, last := c.t.itemAt(c.leaf(), c.pos[c.depth-1]-1)
	e.top = max(key, last)
	return key > last
}
