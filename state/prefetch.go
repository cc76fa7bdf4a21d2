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
// longer than for one key. Finding an element of a large collection waits for a leaf of its tree,
// then for the element.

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

// Place is where an element of a large collection belongs. The zero value is no place.
type Place struct {
	leaf arena.Ref
	hash uint64
}

// PrefetchLeaf looks at the value of the key with hash h and prefetches the tree's leaf where the
// element with this name belongs. It returns the zero Place if the value has no such tree.
// Of a packed collection it prefetches what PrefetchRecord has left. REQUIRES: the shard's lock.
func (ks *Keyspace) PrefetchLeaf(h uint64, element []byte) (p Place) {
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
	t := tree{a: ks.a, keyed: true, root: arena.Ref(v.words(o.headWords)[o.names])}
	p.hash = Hash(ks.seed, element)
	p.leaf = t.prefetchLeaf(p.hash)
	return p
}

// PrefetchElement prefetches the element at a place. REQUIRES: the shard's lock, held without a
// break since PrefetchLeaf returned p.
func (ks *Keyspace) PrefetchElement(p Place) {
	if p.leaf != 0 {
		t := tree{a: ks.a, keyed: true}
		t.prefetchItem(p.leaf, p.hash)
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
