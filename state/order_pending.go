package state

import "github.com/kevydb/kevy/internal/arena"

// A change of the order waits for memory several times in a row: for the fences, for the head of
// the leaf, and for its place in the leaf. So new and moved records are collected, and applied
// together. Then the waits of many changes overlap. A key that is removed soon never reaches a
// leaf.

// maxPending is how many changes are collected.
const maxPending = arena.MaxPlaces

// pending has the changes that no leaf shows yet. Each is about another live record.
type pending struct {
	n       int
	records [maxPending]arena.Ref
	// old has the refs that the leaves still have for these records; 0: the record is new. The block
	// of such a ref is freed, so its key must not be read.
	old [maxPending]arena.Ref
}

// find returns the index of a record's change, or -1.
func (p *pending) find(r arena.Ref) int {
	for i := p.n - 1; i >= 0; i-- {
		if p.records[i] == r {
			return i
		}
	}
	return -1
}

// insert adds a record. REQUIRES: its key is not in the order.
func (o *order) insert(r arena.Ref) { o.collect(0, r) }

// replace changes the ref of a record from old to r. REQUIRES: old is in the order.
func (o *order) replace(old, r arena.Ref) {
	if i := o.pending.find(old); i >= 0 {
		o.pending.records[i] = r
		return
	}
	o.collect(old, r)
}

func (o *order) collect(old, r arena.Ref) {
	p := &o.pending
	p.old[p.n], p.records[p.n] = old, r
	if p.n++; p.n == maxPending {
		o.apply()
	}
}

// remove removes a record. REQUIRES: the record is in the order.
func (o *order) remove(r arena.Ref) {
	p := &o.pending
	if i := p.find(r); i >= 0 && p.old[i] == 0 {
		p.n--
		p.old[i], p.records[i] = p.old[p.n], p.records[p.n]
		return
	}

	// A leaf may have r twice until the moves are applied: once as the freed block of another record.
	o.apply()
	key := arena.String(keyOf(o.a, r))
	l := o.leaf(o.own(key))
	l.remove(l.index(r))
	if l.len() < leafSparse {
		o.merge(o.t.floor(key))
	}
}

// ownLeaves does what own does, for up to maxPending keys.
func (o *order) ownLeaves(keys []string, leaves []arena.Ref) {
	o.t.prefetchLeaves(o.a, keys, leaves)

	// A leaf that was replaced for one key must not be read for another.
	replaced := false
	for i, r := range leaves {
		if replaced = replaced || !o.mayChange(r); replaced {
			leaves[i] = o.own(keys[i])
		}
	}
}

// apply makes the leaves show the pending changes.
func (o *order) apply() {
	p := &o.pending
	if p.n == 0 {
		return
	}
	records, old := p.records[:p.n], p.old[:p.n]
	p.n, o.refBytes = 0, o.a.RefBytes()

	// Each loop prefetches what the next one reads.
	var keys [maxPending]string
	var leaves [maxPending]arena.Ref
	var places arena.Places
	for i, r := range records {
		keys[i] = arena.String(keyOf(o.a, r))
	}
	o.ownLeaves(keys[:len(records)], leaves[:len(records)])
	for i := range records {
		if old[i] != 0 {
			o.a.Prefetch(leaves[i], offMarks, offUppers)
		}
	}
	for i := range records {
		l := o.leaf(leaves[i])
		places.Add(o.a, leaves[i], l.upper(l.guess(old[i])))
	}
	places.Prefetch(1)

	// Find all moved records before any changes: one may have moved to the old block of another.
	var at [maxPending]int
	for i := range records {
		if old[i] != 0 {
			at[i] = o.leaf(leaves[i]).index(old[i])
		}
	}
	for i, r := range records {
		if old[i] != 0 {
			o.leaf(leaves[i]).set(at[i], r)
		}
	}

	// New records come last, because a split reads the keys of a leaf's records. Records whose leaf
	// is full wait for the others, because after a split a key may belong to another leaf.
	crowded := records[:0]
	for i, r := range records {
		switch l := o.leaf(leaves[i]); {
		case old[i] != 0:
		case l.len() == leafMax:
			crowded = append(crowded, r)
		default:
			l.append(r)
		}
	}
	for _, r := range crowded {
		o.roomFor(keyOf(o.a, r)).append(r)
	}
}
