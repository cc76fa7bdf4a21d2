package state

import "github.com/kevydb/kevy/internal/arena"

// prefetched is how many bytes of a record PrefetchRecord prefetches, which is all of most small
// records. prefetchedItem is the same for an element of a large collection. It reaches into a
// second cache line if the element does not begin with one.
const (
	prefetched     = 128
	prefetchedItem = 65
	prefetchedPack = 512 // more bytes of a packed collection
)

// A Lookup waits for memory twice: for the key's place in the index, then for its record. A caller
// that knows many keys in advance prefetches all the places, then all the records, and waits hardly
// longer than for one key. Finding an element of a large collection waits for the two lowest levels
// of its tree, then for the element.

// PrefetchIndex prefetches the place in the index of the key with hash h. REQUIRES: the shard's
// lock.
func (ks *Keyspace) PrefetchIndex(h uint64) {
	x := &ks.idx
	e := x.dir[h>>(x.shift&63)]
	at := 8 * home(tagOf(h, entryDepth(e)), 1<<(e>>slotsPos&63))
	x.a.Prefetch(arena.Ref(e&arena.RefMask), at, at+8)
}

// PrefetchRecord prefetches the record of the key with hash h. REQUIRES: the shard's lock.
func (ks *Keyspace) PrefetchRecord(h uint64) {
	if r := ks.recordOf(h); r != 0 {
		ks.a.Prefetch(r, 0, prefetched)
	}
}

// Place is where an element of a large collection belongs. The zero value is no place. A Place is
// valid while the shard's lock is held without a break.
type Place struct{ path hashedPath }

// PrefetchLeaf is PrefetchBranch and PrefetchBelow in one step.
func (ks *Keyspace) PrefetchLeaf(h uint64, element []byte) Place {
	return ks.PrefetchBelow(ks.PrefetchBranch(h, element))
}

// PrefetchBranch looks at the value of the key with hash h, and prefetches the node above the leaf
// where the element with this name belongs. It returns the zero Place if the value has no such
// tree. Of a packed collection it prefetches what PrefetchRecord has left. REQUIRES: the shard's
// lock.
func (ks *Keyspace) PrefetchBranch(h uint64, element []byte) (p Place) {
	r := ks.recordOf(h)
	if r == 0 {
		return p
	}
	var v value
	v.load(ks.a, r)
	if v.head == 0 {
		ks.a.Prefetch(r, prefetched, prefetched+min(len(v.flat), prefetchedPack))
		return p
	}
	o := v.kind.ops()
	if o.names == 0 {
		return p
	}
	root := arena.Ref(v.words(o.headWords)[o.names])
	if root == 0 {
		return p
	}

	// The upper levels have few nodes, which stay in the processor's cache.
	p.path = newHashedPath(root, Hash(ks.seed, element))
	for above := level(ks.a.Words(root, nodeWords)); above > 1; above-- {
		p.path.down(ks.a.Words(p.path.node, nodeWords))
	}
	const usual = nodeWords / innerStride * 7 / 10 // entries of a node after random inserts
	p.path.prefetch(ks.a, usual, innerStride)
	return p
}

// PrefetchBelow prefetches the leaf below a place that PrefetchBranch has returned, and returns the
// place in that leaf.
func (ks *Keyspace) PrefetchBelow(p Place) Place {
	if p.path.node == 0 {
		return p
	}
	if w := ks.a.Words(p.path.node, nodeWords); level(w) > 0 {
		elements := w[2+p.path.down(w)*innerStride]
		p.path.prefetch(ks.a, int(elements), leafStride)
	}
	return p
}

// PrefetchElement prefetches the element at a place in a leaf. If the element is missing, it
// prefetches the entries that an insert moves.
func (ks *Keyspace) PrefetchElement(p Place) {
	if p.path.node == 0 {
		return
	}
	w := ks.a.Words(p.path.node, nodeWords)
	at, end := leafStride*p.path.search(w, leafStride, leafKey), leafStride*entries(w)
	if at < end && w[at+leafKey] == p.path.key {
		ks.a.Prefetch(refOf(w[at+leafRef]), 0, prefetchedItem)
	} else {
		ks.a.Prefetch(p.path.node, 8*at, 8*(end+leafStride))
	}
}

// recordOf returns the first record whose tag fits hash h, or 0. It does not compare the key, so
// the record may belong to another key.
func (ks *Keyspace) recordOf(h uint64) arena.Ref {
	x := &ks.idx
	e := x.dir[h>>(x.shift&63)]
	t := tagOf(h, entryDepth(e))
	w := x.words(e)
	for i := home(t, len(w)); i < len(w) && w[i] != 0 && w[i]>>tagPos <= t; i++ {
		if w[i]>>tagPos == t {
			return arena.Ref(w[i] & arena.RefMask)
		}
	}
	return 0
}
