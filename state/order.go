package state

import (
	"bytes"
	"strings"

	"github.com/kevydb/kevy/internal/arena"
)

// order is the ordered keyspace: a B-tree whose last level lies in the arena.
//
// A leaf has the records of a range of keys (order_leaf.go). The levels above hold one fence for
// each leaf (fences.go). So Go's garbage collector sees one small object for about 180 keys,
// and these levels stay in the processor's cache.
//
// Keys are created far more often than they are read in order. So a leaf is not kept sorted: a
// change finds its leaf and then compares no keys. A reader sorts a copy of the leaf, unless the
// leaf happens to be sorted. The newest changes wait outside the leaves (order_pending.go).
//
// Frozen copies share leaves. A leaf that an open view may see is copied before it changes.
type order struct {
	a       *arena.Arena
	t       fences
	pending pending // empty in a frozen copy

	// refBytes is the width of the refs in new leaves. Only apply and build raise it, at their
	// start, so that no leaf becomes too narrow in the middle of a change.
	refBytes int
}

const (
	leafSparse = leafMax / 4     // a leaf with fewer records tries to merge with a neighbour
	leafMerged = leafMax * 3 / 4 // and does so if both together have at most this many records
)

func newOrder(a *arena.Arena) order {
	o := order{a: a, refBytes: a.RefBytes()}
	o.t = newFences(o.newLeaf())
	return o
}

func (o *order) newLeaf() arena.Ref {
	r := o.a.Alloc(leafBytes(o.refBytes))
	l := o.leaf(r)
	l[offWidth] = byte(o.refBytes - 1)
	l.fill(nil)
	return r
}

func (o *order) leaf(r arena.Ref) *leaf { return (*leaf)(o.a.Tail(r)) }

// mayChange reports whether no view sees a leaf, and its refs are as wide as those of new leaves.
func (o *order) mayChange(r arena.Ref) bool {
	return !o.a.Frozen(r) && int(o.leaf(r)[offWidth]) == o.refBytes-1
}

// own returns the leaf where key belongs, for a change. If the leaf may not change, a copy takes
// its place.
func (o *order) own(key string) arena.Ref {
	p, i := o.t.find(key)
	r := o.t.leafAt(p, i)
	if o.mayChange(r) {
		return r
	}
	copied := o.newLeaf()
	o.leaf(copied).copyFrom(o.leaf(r))
	o.t.setLeaf(p, i, copied)
	o.a.Free(r)
	return copied
}

// roomFor returns the leaf where a new key belongs, for a change. It splits a full leaf first.
func (o *order) roomFor(key []byte) *leaf {
	l := o.leaf(o.own(arena.String(key)))
	if l.len() == leafMax {
		o.split(l, key)
		l = o.leaf(o.own(arena.String(key)))
	}
	return l
}

// ascend calls f with the records from start on, in key order, until f returns false. On a frozen
// copy, ascend may run without the lock. So may ascendPrefix and eachPrefix.
func (o *order) ascend(start []byte, f func(r arena.Ref) bool) { o.walk(keyRange{start, nil}, true, f) }

// ascendPrefix is ascend for the keys that begin with prefix.
func (o *order) ascendPrefix(prefix []byte, f func(r arena.Ref) bool) {
	o.walk(keyRange{prefix, prefix}, true, f)
}

// eachPrefix calls f with the records whose keys begin with prefix, in any order.
func (o *order) eachPrefix(prefix []byte, f func(r arena.Ref)) {
	o.walk(keyRange{prefix, prefix}, false, func(r arena.Ref) bool { f(r); return true })
}

// keyRange is the keys from start on that begin with prefix. start begins with prefix.
type keyRange struct{ start, prefix []byte }

func (k *keyRange) before(key []byte) bool { return bytes.Compare(key, k.start) < 0 }

func (k *keyRange) beyond(key []byte) bool { return !k.before(key) && !bytes.HasPrefix(key, k.prefix) }

// walk calls f with the records of a range until f returns false.
func (o *order) walk(keys keyRange, inOrder bool, f func(r arena.Ref) bool) {
	o.apply()
	var room [leafMax]sortItem
	for g := range o.t.from(arena.String(keys.start)) {
		if g.sep > arena.String(keys.start) && !strings.HasPrefix(g.sep, arena.String(keys.prefix)) {
			return
		}
		items := o.leaf(g.leaf).within(o.a, &keys, inOrder, &room)

		// Each record is a likely cache miss, so prefetch some of them at a time. slices.Chunk would
		// move room to the heap.
		for at := 0; at < len(items); at += arena.MaxPlaces {
			some := items[at:min(at+arena.MaxPlaces, len(items))]
			prefetchItems(o.a, some, prefetched)
			for _, it := range some {
				if !f(it.ref) {
					return
				}
			}
		}
	}
}

// frozen returns a copy that does not change for as long as the arena is pinned.
func (o *order) frozen() order {
	o.apply()
	return order{a: o.a, t: o.t.frozen()}
}
