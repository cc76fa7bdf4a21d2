package state

import (
	"bytes"

	"github.com/kevydb/kevy/internal/arena"
)

// metElements has the elements that PrefetchElement has met, by the top bits of their keys. A
// search that needs no cursor looks here first, and so does not descend the tree a second time.
type metElements [1 << metBits]metElement

const metBits = 7

// metElement is an element of the hashed tree with the given root. An element leaves its
// tree only to be freed. So the element is still in that tree if the arena has freed nothing since.
type metElement struct {
	root  arena.Ref
	entry uint64 // as in a leaf
	frees uint64
}

// add records an element. entry is the element's entry in a leaf of the tree.
func (m *metElements) add(a *arena.Arena, root arena.Ref, entry uint64) {
	m[entry>>(64-metBits)] = metElement{root, entry, a.Frees()}
}

// find returns the block of the element called name if that element was met. Otherwise it
// returns 0, which says nothing about the element.
func (m *metElements) find(t *tree, h uint64, name []byte, at nameAt) arena.Ref {
	e := &m[h>>(64-metBits)]
	if e.entry&hashedKeyBits != h || e.root != t.root || e.root == 0 || e.frees != t.a.Frees() ||
		!bytes.Equal(at(t.a, refOf(e.entry)), name) {
		return 0
	}
	return refOf(e.entry)
}
