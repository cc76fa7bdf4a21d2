package state

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/slot"
)

// deadlines is the index of the records that have a deadline, by deadline. The index is exact: it
// has every such record once. Like the order, it is a B-tree whose last level lies in the arena,
// and its newest changes wait outside the leaves (deadline_pending.go). Views do not share it. A
// leaf is empty only if it is the only one.
//
//	leaf = count, then up to dueMax pairs (deadline, ref), ascending
type deadlines struct {
	a    *arena.Arena
	t    fences // their separators are dueKeys
	n    int
	next int64 // the earliest deadline, or NoDeadline

	// See deadline_hidden.go. Both are zero outside a move.
	hidden *slot.Set
	shown  due // all pairs before this one are of hidden keys

	pending pendingDues
}

// due is a record with its deadline.
type due struct {
	ms  int64
	ref arena.Ref
}

const (
	dueBytes  = 2048 // of a leaf
	dueMax    = (dueBytes/8 - 1) / 2
	dueBulk   = dueMax * 9 / 10
	dueSparse = dueMax / 4
	dueMerged = dueMax * 3 / 4
)

func (d due) less(o due) bool { return d.ms < o.ms || d.ms == o.ms && d.ref < o.ref }

func compareDue(a, b due) int { return cmp.Or(cmp.Compare(a.ms, b.ms), cmp.Compare(a.ref, b.ref)) }

// dueKey is a pair as bytes that have the order of the pairs.
type dueKey [16]byte

// of makes k the key of a pair. The result aliases k.
func (k *dueKey) of(p due) string {
	be.PutUint64(k[:], uint64(p.ms)^1<<63)
	be.PutUint64(k[8:], uint64(p.ref)<<(64-arena.RefBits))
	return arena.String(k[:])
}

func newDeadlines(a *arena.Arena) deadlines {
	d := deadlines{a: a}
	d.t = newFences(d.newLeaf())
	return d
}

func (d *deadlines) newLeaf() arena.Ref {
	r := d.a.Alloc(dueBytes)
	d.words(r)[0] = 0
	return r
}

// addLeaf adds an empty leaf that begins at p, and returns its words.
func (d *deadlines) addLeaf(p due) []uint64 {
	f := fence{new(dueKey).of(p), d.newLeaf()}
	d.t.set(f)
	return d.words(f.leaf)
}

func (d *deadlines) words(leaf arena.Ref) []uint64 { return d.a.Words(leaf, 1+2*dueMax) }

func dueAt(w []uint64, i int) due { return due{int64(w[1+2*i]), arena.Ref(w[2+2*i])} }

func putDue(w []uint64, i int, p due) { w[1+2*i], w[2+2*i] = uint64(p.ms), uint64(p.ref) }

// floor returns the fence of the leaf where p belongs.
func (d *deadlines) floor(p due) fence {
	var k dueKey
	return d.t.floor(k.of(p))
}

// seekDue returns the position of the leaf's first pair that is at or after p.
func seekDue(w []uint64, p due) int {
	lo, hi := 0, int(w[0])
	for lo < hi {
		if m := int(uint(lo+hi) >> 1); dueAt(w, m).less(p) {
			lo = m + 1
		} else {
			hi = m
		}
	}
	return lo
}

// insertDue adds a pair to a leaf. REQUIRES: the leaf is not full.
func insertDue(w []uint64, p due) {
	i := seekDue(w, p)
	copy(w[3+2*i:], w[1+2*i:1+2*w[0]])
	putDue(w, i, p)
	w[0]++
}

// removeDue removes a pair from a leaf. REQUIRES: the leaf has the pair.
func removeDue(w []uint64, p due) {
	i := seekDue(w, p)
	copy(w[1+2*i:], w[3+2*i:1+2*w[0]])
	w[0]--
}

// roomFor returns the words of the leaf where a new pair belongs. It splits a full leaf in the
// middle. But if p belongs at the end, the leaf stays full and p begins a new one, because
// deadlines often come in order.
func (d *deadlines) roomFor(p due) []uint64 {
	w := d.words(d.floor(p).leaf)
	switch {
	case w[0] < dueMax:
		return w
	case dueAt(w, dueMax-1).less(p):
		return d.addLeaf(p)
	}

	const stay = dueMax / 2
	upper := d.addLeaf(dueAt(w, stay))
	copy(upper[1:], w[1+2*stay:])
	w[0], upper[0] = stay, dueMax-stay
	if p.less(dueAt(upper, 0)) {
		return w
	}
	return upper
}

// merge joins a sparse leaf with the next one if both together fill at most three quarters of a
// leaf. An empty leaf is dropped.
func (d *deadlines) merge(f fence) {
	w := d.words(f.leaf)
	if w[0] >= dueSparse {
		return
	}
	switch next, ok := d.t.after(f); {
	case ok && w[0] == 0: // the next leaf takes the place of the empty one
		d.t.remove(next)
		d.t.set(fence{f.sep, next.leaf})
		d.a.Free(f.leaf)
	case ok:
		nw := d.words(next.leaf)
		if w[0]+nw[0] > dueMerged {
			return
		}
		copy(w[1+2*w[0]:], nw[1:1+2*nw[0]])
		w[0] += nw[0]
		d.t.remove(next)
		d.a.Free(next.leaf)
	case w[0] == 0 && f.sep != "":
		d.t.remove(f)
		d.a.Free(f.leaf)
	}
}

// change moves a record from one deadline and ref to another. With NoDeadline as old or new
// deadline it only inserts or only removes.
func (d *deadlines) change(oldMS int64, old arena.Ref, ms int64, r arena.Ref) {
	if oldMS == ms && (old == r || ms == NoDeadline) {
		return
	}
	if oldMS != NoDeadline {
		d.remove(due{oldMS, old})
	}
	if ms != NoDeadline {
		d.insert(due{ms, r})
	}
}

// ascend calls f with the pairs in order until f returns false.
func (d *deadlines) ascend(f func(due) bool) {
	d.apply()
	for g := range d.t.from("") {
		w := d.words(g.leaf)
		for i := range int(w[0]) {
			if !f(dueAt(w, i)) {
				return
			}
		}
	}
}

// build replaces the content by the given pairs, which may be in any order.
func (d *deadlines) build(pairs []due) {
	for f := range d.t.from("") {
		d.a.Free(f.leaf)
	}
	*d = newDeadlines(d.a)
	slices.SortFunc(pairs, compareDue)
	w := d.words(d.t.leafAt(0, 0))
	for _, p := range pairs {
		if w[0] == dueBulk {
			w = d.addLeaf(p)
		}
		putDue(w, int(w[0]), p)
		w[0]++
	}
	if d.n = len(pairs); d.n > 0 {
		d.next = pairs[0].ms
	}
}
