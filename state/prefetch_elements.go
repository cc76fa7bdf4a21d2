package state

import (
	"slices"

	"github.com/kevydb/kevy/internal/arena"
)

// Finding an element of a large collection waits for memory three times: for the two lowest levels
// of its tree, then for the element. So elements are prefetched in three steps.

const (
	// prefetchedItem is how many bytes of an element are prefetched. They reach into a second cache
	// line if the element does not begin with one.
	prefetchedItem = 65
	prefetchedPack = 512 // bytes of a packed collection, after those of its record
	aroundGuess    = 64  // bytes of a node on each side of the place where a search begins
)

// Place is the position of an element in the tree of a large collection. The zero value means that
// there is nothing to prefetch. A Place becomes invalid when the shard's lock is released.
type Place struct {
	treeRoots
	path    hashedPath
	missing bool // the tree has no element with the key of the path
}

// treeRoots has the roots of a large collection's trees.
type treeRoots struct {
	root   arena.Ref // of the tree of names; 0: the value has no such tree
	scores arena.Ref // of a sorted set's tree of scores
}

// Wanted is an element that a command is about to look up.
type Wanted struct {
	Hash  uint64 // of the collection's key
	Name  []byte
	Place Place // set by PrefetchElements
}

// PrefetchElements does PrefetchBranch, PrefetchBelow and PrefetchElement for many elements, whose
// waits for memory then overlap. REQUIRES: the shard's lock.
func (ks *Keyspace) PrefetchElements(wanted []Wanted) {
	for some := range slices.Chunk(wanted, arena.MaxPlaces) {
		var roots treeRoots
		for i := range some {
			if i == 0 || some[i].Hash != some[i-1].Hash {
				roots = ks.rootsOf(some[i].Hash)
			}
			ks.askBranch(&some[i].Place, roots, some[i].Name)
		}
		ks.prefetchNodes()
		for i := range some {
			ks.askBelow(&some[i].Place)
		}
		ks.prefetchNodes()
		for i := range some {
			ks.askElement(&some[i].Place)
		}
		ks.places.Prefetch(prefetchedItem)
	}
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
	ks.askBranch(&p, ks.rootsOf(h), element)
	ks.prefetchNodes()
	return p
}

// PrefetchBelow prefetches the leaf below a place that PrefetchBranch has returned, and returns the
// place in that leaf.
func (ks *Keyspace) PrefetchBelow(p Place) Place {
	ks.askBelow(&p)
	ks.prefetchNodes()
	return p
}

// PrefetchElement prefetches the element at a place in a leaf. If the element is missing, it
// prefetches the entries that an insert moves.
func (ks *Keyspace) PrefetchElement(p Place) {
	ks.askElement(&p)
	ks.places.Prefetch(prefetchedItem)
}

// rootsOf returns the roots of the value of the key with hash h. Of a packed collection it
// prefetches what PrefetchRecord has left.
func (ks *Keyspace) rootsOf(h uint64) (roots treeRoots) {
	r := ks.idx.guess(h)
	if r == 0 {
		return roots
	}
	var v value
	v.load(ks.a, r)
	if v.head == 0 {
		ks.a.Prefetch(r, prefetched, prefetched+min(len(v.flat), prefetchedPack))
		return roots
	}
	if o := v.kind.ops(); o.names != 0 {
		roots.root = arena.Ref(v.words(o.headWords)[o.names])
	}
	if v.kind == TypeZSet {
		roots.scores = arena.Ref(v.words(zsetHeadWords)[zsetScores])
	}
	return roots
}

// askBranch is PrefetchBranch, but only collects the node for prefetchNodes.
func (ks *Keyspace) askBranch(p *Place, roots treeRoots, element []byte) {
	if roots.root == 0 {
		*p = Place{}
		return
	}

	// The upper levels have few nodes, which stay in the processor's cache.
	p.treeRoots, p.path, p.missing = roots, newHashedPath(roots.root, hashedKey(ks.seed, element)), false
	for above := level(ks.a.Words(roots.root, nodeWords)); above > 1; above-- {
		p.path.down(ks.a.Words(p.path.node, nodeWords))
	}
	const usual = nodeWords / innerStride * 7 / 10 // entries of a node after random inserts
	ks.askNode(&p.path, usual, innerStride)
}

// askBelow is PrefetchBelow, but only collects the leaf for prefetchNodes.
func (ks *Keyspace) askBelow(p *Place) {
	if p.path.node == 0 {
		return
	}
	if w := ks.a.Words(p.path.node, nodeWords); level(w) > 0 {
		elements := w[2+p.path.down(w)*innerStride]
		ks.askNode(&p.path, int(elements), leafStride)
	}
}

// askNode collects what a search will read in the path's node, if the node has n entries of s
// words: its header, and the entries around the guess.
func (ks *Keyspace) askNode(p *hashedPath, n, s int) {
	ks.headers.Add(ks.a, p.node, 0)
	ks.places.Add(ks.a, p.node, max(8*s*p.guess(n)-aroundGuess, 0))
}

// prefetchNodes prefetches what askNode has collected.
func (ks *Keyspace) prefetchNodes() {
	ks.headers.Prefetch(1)
	ks.places.Prefetch(2*aroundGuess + 1)
}

// askElement is PrefetchElement, but only adds the element to ks.places.
func (ks *Keyspace) askElement(p *Place) {
	if p.path.node == 0 {
		return
	}
	w := ks.a.Words(p.path.node, nodeWords)
	at, end := leafRef+p.path.search(w, leafStride, leafRef), leafRef+entries(w)
	if at == end || w[at]&hashedKeyBits != p.path.key {
		p.missing = at < end // else the next leaf may begin with the key
		ks.a.Prefetch(p.path.node, 8*at, 8*(end+1))
		return
	}
	ks.lastPlace.met.add(ks.a, p.root, w[at])

	// The next element may have the same key.
	for i := at; i < min(at+2, end) && w[i]&hashedKeyBits == p.path.key; i++ {
		if ks.places.Full() {
			ks.places.Prefetch(prefetchedItem)
		}
		ks.places.Add(ks.a, refOf(w[i]), 0)
	}
}
