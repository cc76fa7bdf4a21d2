package state

import "github.com/kevydb/kevy/internal/arena"

// A key that gets another deadline leaves a leaf that is seldom in the processor's cache. So
// changes are collected and applied together, as those of the order are. The index's count and its
// earliest deadline always include the collected changes.

// pendingDues has the changes that no leaf shows yet. Each is about another pair.
type pendingDues struct {
	n     int
	pairs [maxPending]due
	added [maxPending]bool // false: the pair is removed
}

// insert adds a pair. REQUIRES: the pair is not in the index.
func (d *deadlines) insert(p due) {
	d.n++
	if d.next == NoDeadline || p.ms < d.next {
		d.next = p.ms
	}
	if d.hidden != nil && p.less(d.shown) && !d.hides(p) {
		d.shown = p
	}
	if d.pending.cancel(p) {
		return
	}

	// Most new deadlines are the latest ones. Their leaf needs no search, and is in the cache.
	w := d.words(d.t.last().leaf)
	if w[0] == 0 || p.less(dueAt(w, 0)) {
		d.collect(p, true)
		return
	}
	if w[0] == dueMax {
		w = d.roomFor(p)
	}
	insertDue(w, p)
}

// remove removes a pair. REQUIRES: the pair is in the index.
func (d *deadlines) remove(p due) {
	d.n--
	if p.ms != d.next {
		if !d.pending.cancel(p) {
			d.collect(p, false)
		}
		return
	}

	// Only the leaves can say which deadline is the earliest now.
	d.apply()
	f := d.floor(p)
	removeDue(d.words(f.leaf), p)
	d.merge(f)
	if d.next = NoDeadline; d.n > 0 {
		d.next = dueAt(d.words(d.t.leafAt(0, 0)), 0).ms
	}
}

// cancel drops the pending change of a pair, and reports whether there was one. The caller is about
// to make the opposite change, so neither has to reach a leaf.
func (q *pendingDues) cancel(p due) bool {
	for i, other := range q.pairs[:q.n] {
		if other.ref == p.ref && other.ms == p.ms { // refs differ more often than deadlines
			q.n--
			q.pairs[i], q.added[i] = q.pairs[q.n], q.added[q.n]
			return true
		}
	}
	return false
}

// collect records a change. REQUIRES: no change of the pair is pending.
func (d *deadlines) collect(p due, added bool) {
	q := &d.pending
	q.pairs[q.n], q.added[q.n] = p, added
	if q.n++; q.n == maxPending {
		d.apply()
	}
}

// apply makes the leaves show the pending changes.
func (d *deadlines) apply() {
	q := &d.pending
	if q.n == 0 {
		return
	}
	pairs := q.pairs[:q.n]
	q.n = 0
	var leaves [maxPending]arena.Ref
	d.prefetchLeaves(pairs, leaves[:len(pairs)])

	// Splits and merges come last, because afterwards a pair may belong to another leaf.
	crowded, sparse := make([]due, 0, maxPending), make([]due, 0, maxPending)
	for i, p := range pairs {
		switch w := d.words(leaves[i]); {
		case !q.added[i]:
			if removeDue(w, p); w[0] < dueSparse {
				sparse = append(sparse, p)
			}
		case w[0] == dueMax:
			crowded = append(crowded, p)
		default:
			insertDue(w, p)
		}
	}
	for _, p := range sparse {
		d.merge(d.floor(p))
	}
	for _, p := range crowded {
		insertDue(d.roomFor(p), p)
	}
}

// prefetchLeaves finds the leaves of some pairs, and prefetches the pairs that these leaves have.
func (d *deadlines) prefetchLeaves(pairs []due, leaves []arena.Ref) {
	var room [maxPending]dueKey
	var keys [maxPending]string
	for i, p := range pairs {
		keys[i] = room[i].of(p)
	}
	d.t.prefetchLeaves(d.a, keys[:len(pairs)], leaves)
	for _, r := range leaves {
		d.a.Prefetch(r, 0, 8+16*int(d.words(r)[0]))
	}
}
