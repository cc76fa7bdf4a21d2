package state

import (
	"bytes"

	"github.com/kevydb/kevy/internal/arena"
)

// order is the ordered keyspace: a B-tree whose last level lies in the arena.
//
// A leaf is a block with up to leafMax entries in key order. The levels above hold one fence for
// each leaf (order_fences.go). So Go's garbage collector sees one small object for about 180 keys,
// and these levels stay in the processor's cache.
//
//	leaf  = count (16) | prefix length (32), then entries
//	entry = window (24) | ref (40)
//
// All keys between a leaf's fence and the next one share a prefix. An entry's window is the three
// bytes of its key after this prefix. The window decides nearly every comparison without reading a
// record. Entries with equal windows are ordered by their keys.
//
// Frozen copies share leaves. A leaf that an open view may see is copied before it changes.
type order struct {
	a *arena.Arena
	t fences
}

const (
	leafBytes  = 2048
	leafMax    = leafBytes/8 - 1
	windowLen  = 3
	countBits  = 16
	countMask  = 1<<countBits - 1
	leafSparse = leafMax / 4     // a leaf with fewer entries tries to merge with a neighbour
	leafMerged = leafMax * 3 / 4 // and does so if both together have at most this many entries

	// ascendAhead is how many records ahead ascend prefetches.
	ascendAhead = 8
	// fetchTogether is about how many cache misses a processor waits for at the same time.
	fetchTogether = 16
)

func newOrder(a *arena.Arena) order {
	o := order{a: a}
	o.t = newFences(o.newLeaf(0))
	return o
}

func (o *order) newLeaf(prefix int) arena.Ref {
	r := o.a.Alloc(leafBytes)
	o.words(r)[0] = uint64(prefix) << countBits
	return r
}

func (o *order) words(leaf arena.Ref) []uint64 { return o.a.Words(leaf, leafMax+1) }

func leafLen(w []uint64) int    { return int(w[0] & countMask) }
func leafPrefix(w []uint64) int { return int(w[0] >> countBits) }

func refOf(entry uint64) arena.Ref { return arena.Ref(entry & arena.RefMask) }

// window returns the three bytes of key after a prefix of the given length. Missing bytes are 0.
func window(key []byte, prefix int) uint64 {
	if len(key) >= prefix+windowLen {
		k := key[prefix : prefix+windowLen]
		return uint64(k[0])<<16 | uint64(k[1])<<8 | uint64(k[2])
	}
	var w uint64
	for i := prefix; i < prefix+windowLen; i++ {
		w <<= 8
		if i < len(key) {
			w |= uint64(key[i])
		}
	}
	return w
}

// floor returns the fence of the leaf where key belongs.
func (o *order) floor(key []byte) fence {
	f := o.t.floor(arena.String(key))
	o.a.Prefetch(f.leaf, 0, leafBytes) // a binary search would wait for one cache line after the other
	return f
}

// own returns the words of f's leaf for writing. If a view may see the leaf, a copy takes its
// place.
func (o *order) own(f *fence) []uint64 {
	if !o.a.Frozen(f.leaf) {
		return o.words(f.leaf)
	}
	old := f.leaf
	f.leaf = o.a.Alloc(leafBytes)
	w := o.words(f.leaf)
	src := o.words(old)
	copy(w, src[:leafLen(src)+1])
	o.t.set(*f)
	o.a.Free(old)
	return w
}

// lower returns the position of the leaf's first entry whose window is at least win.
func lower(w []uint64, win uint64) int {
	lo, hi := 1, leafLen(w)+1
	for lo < hi {
		m := int(uint(lo+hi) >> 1)
		if w[m]>>arena.RefBits < win {
			lo = m + 1
		} else {
			hi = m
		}
	}
	return lo
}

// seek returns the position of the leaf's first entry whose key is at least key.
func (o *order) seek(w []uint64, key []byte) int {
	win := window(key, leafPrefix(w))
	lo, n := lower(w, win), leafLen(w)
	hi := lo
	// Skip the entries with an equal window, in growing steps.
	for step := 1; hi <= n && w[hi]>>arena.RefBits == win; step *= 2 {
		hi = min(hi+step, n+1)
	}
	less := func(e uint64) bool {
		return e>>arena.RefBits < win || e>>arena.RefBits == win && bytes.Compare(keyOf(o.a, refOf(e)), key) < 0
	}
	if lo < hi && hi == n+1 && less(w[n]) {
		return hi // the common case of keys that arrive in order
	}
	// Equal windows leave the decision to the records. The last few are fetched together.
	for fetched := false; lo < hi; {
		if !fetched && hi-lo <= fetchTogether {
			o.prefetchKeys(w[lo:hi])
			fetched = true
		}
		if m := int(uint(lo+hi) >> 1); less(w[m]) {
			lo = m + 1
		} else {
			hi = m
		}
	}
	return lo
}

// prefetchKeys prefetches the start of the records of some entries.
func (o *order) prefetchKeys(entries []uint64) {
	for _, e := range entries {
		o.a.Prefetch(refOf(e), headLen, headLen+1)
	}
}

// insert adds a record. REQUIRES: its key is not in the order.
func (o *order) insert(key []byte, r arena.Ref) {
	f := o.floor(key)
	w := o.words(f.leaf)
	if leafLen(w) == leafMax {
		o.split(f, key)
		f = o.floor(key)
	}
	w = o.own(&f)
	i, n := o.seek(w, key), leafLen(w)
	copy(w[i+1:n+2], w[i:n+1])
	w[i] = window(key, leafPrefix(w))<<arena.RefBits | uint64(r)
	w[0]++
}

// position returns the position of a record in its leaf. REQUIRES: the leaf has the record.
func position(w []uint64, key []byte, r arena.Ref) int {
	e := window(key, leafPrefix(w))<<arena.RefBits | uint64(r)
	for i := lower(w, e>>arena.RefBits); ; i++ {
		if w[i] == e {
			return i
		}
	}
}

// replace changes the ref of a record from old to r. REQUIRES: old is in the order.
func (o *order) replace(key []byte, old, r arena.Ref) {
	f := o.floor(key)
	w := o.own(&f)
	i := position(w, key, old)
	w[i] = w[i]&^arena.RefMask | uint64(r)
}

// remove removes a record. REQUIRES: the record is in the order.
func (o *order) remove(key []byte, r arena.Ref) {
	f := o.floor(key)
	w := o.own(&f)
	i, n := position(w, key, r), leafLen(w)
	copy(w[i:n], w[i+1:n+1])
	w[0]--
	if n-1 < leafSparse {
		o.merge(f)
	}
}

// ascend calls f with the records from start on, in key order, until f returns false. On a frozen
// copy, ascend may run without the lock.
func (o *order) ascend(start []byte, f func(r arena.Ref) bool) {
	first := true
	for g := range o.t.from(arena.String(start)) {
		w := o.words(g.leaf)
		i := 1
		if first {
			i, first = o.seek(w, start), false
		}

		// Each record is a likely cache miss, so prefetch a few of them ahead.
		entries := w[i : leafLen(w)+1]
		for _, e := range entries[:min(ascendAhead, len(entries))] {
			o.a.Prefetch(refOf(e), 0, prefetched)
		}
		for i, e := range entries {
			if i+ascendAhead < len(entries) {
				o.a.Prefetch(refOf(entries[i+ascendAhead]), 0, prefetched)
			}
			if !f(refOf(e)) {
				return
			}
		}
	}
}

// frozen returns a copy that does not change for as long as the arena is pinned.
func (o *order) frozen() order { return order{a: o.a, t: o.t.frozen()} }
