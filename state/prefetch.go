package state

import (
	"slices"

	"github.com/kevydb/kevy/internal/arena"
)

// prefetched is how many bytes of a record PrefetchRecords prefetches, which is all of most small
// records. prefetchedItem is the same for an element of a large collection. It reaches into a
// second cache line if the element does not begin with one.
const (
	prefetched     = 112
	prefetchedKey  = 48 // the header and a usual key
	prefetchedItem = 65
	prefetchedPack = 512 // more bytes of a packed collection
)

// A Lookup waits for memory twice: for the key's place in the index, then for its record. A caller
// that knows many keys in advance prefetches all the places, then all the records, and waits hardly
// longer than for one key. Finding an element of a large collection waits for the two lowest levels
// of its tree, then for the element.

// PrefetchIndexes prefetches the places in the index of the keys with these hashes. REQUIRES: the
// shard's lock.
func (ks *Keyspace) PrefetchIndexes(hashes []uint64) {
	x, places := &ks.idx, &ks.places
	for some := range slices.Chunk(hashes, arena.MaxPlaces) {
		for _, h := range some {
			e := x.entryOf(h)
			places.Add(x.a, e.ref(), e.width()*e.home(tagOf(h, e.depth())))
		}
		places.Prefetch(8 * probeSlots)
	}
}

// PrefetchRecords prefetches the records of the keys with these hashes. REQUIRES: the shard's lock.
func (ks *Keyspace) PrefetchRecords(hashes []uint64) {
	for some := range slices.Chunk(hashes, arena.MaxPlaces) {
		for _, h := range some {
			if r := ks.idx.guess(h); r != 0 {
				ks.places.Add(ks.a, r, 0)
			} else {
				ks.idx.prefetchCount(h)
			}
		}
		ks.places.Prefetch(prefetched)
	}
}

// prefetchCount prefetches the count of the table for hash h, which a new key changes.
func (x *index) prefetchCount(h uint64) {
	e := x.entryOf(h)
	x.a.Prefetch(e.ref(), e.bytes()-countLen, e.bytes())
}

// PrefetchIndex is PrefetchIndexes for one key.
func (ks *Keyspace) PrefetchIndex(h uint64) { ks.PrefetchIndexes([]uint64{h}) }

// PrefetchRecord is PrefetchRecords for one key.
func (ks *Keyspace) PrefetchRecord(h uint64) { ks.PrefetchRecords([]uint64{h}) }

// ValueToCopy is Value for a caller that reads all of the value next. It prefetches the start of a
// long value, because the processor notices a long read only after it has waited several times.
func (e Entry) ValueToCopy() []byte {
	const least, most = 2 << 10, 8 << 10
	v := valueOf(e.a, e.ref)
	if len(v) >= least {
		arena.PrefetchBytes(v[:min(len(v), most)])
	}
	return v
}

// Place is where an element of a large collection belongs. The zero value is no place. A Place is
// valid while the shard's lock is held without a break.
type Place struct {
	path   hashedPath
	root   arena.Ref
	scores arena.Ref // of a sorted set: the root of its tree of scores
}

// PrefetchLeaf is PrefetchBranch and PrefetchBelow in one step.
func (ks *Keyspace) PrefetchLeaf(h uint64, element []byte) Place {
	return ks.PrefetchBelow(ks.PrefetchBranch(h, element))
}

// PrefetchBranch looks at the value of the key with hash h, and prefetches the node above the leaf
// where the element with this name belongs. It returns the zero Place if the value has no such
// tree. Of a packed collection it prefetches what PrefetchRecord has left. REQUIRES: the shard's
// lock.
func (ks *Keyspace) PrefetchBranch(h uint64, element []byte) (p Place) {
	r := ks.idx.guess(h)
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

	if v.kind == TypeZSet {
		p.scores = arena.Ref(v.words(zsetHeadWords)[zsetScores])
	}

	// The upper levels have few nodes, which stay in the processor's cache.
	p.root, p.path = root, newHashedPath(root, hashedKey(ks.seed, element))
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
	at, end := leafRef+p.path.search(w, leafStride, leafRef), leafRef+entries(w)
	if at == end || w[at]&hashedKeyBits != p.path.key {
		ks.a.Prefetch(p.path.node, 8*at, 8*(end+1))
		return
	}
	ks.lastPlace.met.add(ks.a, p.root, w[at])
	ks.a.Prefetch(refOf(w[at]), 0, prefetchedItem)
	if at+1 < end && w[at+1]&hashedKeyBits == p.path.key {
		ks.a.Prefetch(refOf(w[at+1]), 0, prefetchedItem)
	}
}

// guess returns the first record whose tag fits hash h, or 0. It does not compare the key, so the
// record may belong to another key.
func (x *index) guess(h uint64) arena.Ref {
	if s := x.recent[h>>56]; (s^h)>>tagPos == 0 {
		return refOf(s)
	}
	t, tag := x.tableOf(h)
	s := t.at(t.seek(tag))
	if s>>tagPos != tag || s == 0 {
		return 0
	}
	x.remember(h, refOf(s))
	return refOf(s)
}
