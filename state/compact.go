package state

import (
	"bytes"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/threshold"
)

// A page of the arena has blocks of one size. When the values of a cache grow over time, a few old
// keys keep all pages of each earlier size in use. Compaction moves such blocks to fuller pages. A
// pass visits everything once, in short steps between which folds continue. A pass may miss a
// block, which only costs memory.
//
// A move is a copy and a free, like the change of a block that a view sees. So views need no care.

// compaction is the progress of the passes. It is not state.
type compaction struct {
	phase  phase
	cursor uint64     // inKeys: as for Scan
	values [][]byte   // inKeys: the keys of large collections that are still to be visited
	place  valuePlace // in the first of values
	sep    string     // in the other phases: the fence of the next leaf

	work  int // left in this step
	moved int // blocks in this step

	// left is the sparse memory that the last pass could not free. holes is the sparse memory that
	// views have left. The next snapshot would fill it again, so it starts no pass until holesUntil.
	left, holes int64
	holesUntil  int64 // unix ms
}

// phase says what a pass is visiting.
type phase int

const (
	resting phase = iota
	inKeys
	inOrder
	inDeadlines
	inFieldDeadlines
	phases
)

const (
	// bytesPerWork is how many bytes are copied in the time of one visit to a block, and drainPerWork
	// how many deferred frees are completed.
	bytesPerWork = 512
	drainPerWork = 4
	// keptScratch is the largest scratch buffer that outlasts Reclaim.
	keptScratch = 1 << 20
)

// Reclaim frees memory that no key uses: first what closed views have kept, then sparse pages. It
// visits about n blocks. It returns how many it has moved, and whether there is more to do now.
//
// Call Reclaim from time to time. It changes no key, but ends the life of entries as Fold does.
func (ks *Keyspace) Reclaim(n int, nowMS int64) (moved int, more bool) {
	if ks.idx.a == nil { // released
		return 0, false
	}
	if cap(ks.scratch) > keptScratch {
		ks.scratch = nil
	}
	if ks.a.Drain(n * drainPerWork) {
		return 0, true
	}
	if !ks.compactionDue(nowMS) || ks.Reserve(&Need{args: n, keeps: true}) != nil {
		return 0, false
	}
	ks.compact(n)
	return ks.compaction.moved, ks.Compacting()
}

// ForgetHoles lets Reclaim free the memory that closed views have left unused. Otherwise that waits
// a minute for the next view, which would fill it again.
func (ks *Keyspace) ForgetHoles() { ks.compaction.holes = 0 }

// Compacting reports whether Reclaim has begun a pass over the sparse pages, and not ended it.
func (ks *Keyspace) Compacting() bool { return ks.compaction.phase != resting }

// compactionDue reports whether a pass should begin or continue.
func (ks *Keyspace) compactionDue(nowMS int64) bool {
	c, s := &ks.compaction, ks.a.Stats()
	if kept := ks.a.TakePeakDeferred(); kept > c.holes/2 || nowMS >= c.holesUntil {
		c.holes, c.holesUntil = kept, nowMS+threshold.HolesMS
	}

	// Under a long view, each move takes more memory instead of less.
	if ks.bulk || s.Deferred > max(s.Allocated/64, 1<<20) {
		return false
	}
	sparse := s.Spans - s.Allocated
	c.left = min(c.left, sparse)
	allowed := c.left + min(c.holes, s.Allocated/2) + max(s.Allocated/threshold.SparseShare, threshold.SparseBytes)
	return ks.Compacting() || sparse > allowed
}

// compact does one step of a pass. It begins a pass if there is none.
func (ks *Keyspace) compact(work int) {
	c := &ks.compaction
	c.work, c.moved = work, 0
	c.phase = max(c.phase, inKeys)
	ks.lastPlace.root = 0

	for c.work > 0 && c.phase != resting {
		c.work--
		var more bool
		switch c.phase {
		case inKeys:
			more = ks.compactKeys()
		case inOrder:
			more = ks.compactLeaf(&ks.ord.t)
		case inDeadlines:
			more = ks.compactLeaf(&ks.dl.t)
		case inFieldDeadlines:
			more = ks.compactLeaf(&ks.fields.t)
		}
		if !more {
			c.phase = (c.phase + 1) % phases
		}
	}

	if s := ks.a.Stats(); c.phase == resting {
		c.left = s.Spans - s.Allocated
	}
}

// move moves a block if its page is sparse. relink must replace every ref to the block. While it
// runs, both blocks can be read.
func (ks *Keyspace) move(r arena.Ref, relink func(to arena.Ref)) {
	c := &ks.compaction
	c.work--
	if !ks.a.Sparse(r) {
		return
	}
	size := ks.a.Capacity(r)
	to := ks.a.Alloc(size)
	copy(ks.a.Bytes(to, size), ks.a.Bytes(r, size))
	relink(to)
	ks.a.Free(r)
	c.work -= 1 + size/bytesPerWork
	c.moved++
}

// compactKeys visits the next few keys, or a part of a large collection.
func (ks *Keyspace) compactKeys() (more bool) {
	c := &ks.compaction
	if len(c.values) == 0 {
		ks.compactRecords()
	} else if !ks.compactValue(c.values[0], &c.place) {
		c.values, c.place = c.values[1:], valuePlace{}
	}
	return c.cursor != 0 || len(c.values) > 0
}

// compactRecords visits the next few records, and their table of the index.
func (ks *Keyspace) compactRecords() {
	const few = 8
	c := &ks.compaction
	first := c.cursor << positionShift
	if t, _ := ks.idx.tableOf(first); ks.a.Sparse(t.ref()) {
		ks.idx.resize(first, t, t.log())
	}

	records := make([]arena.Ref, 0, 2*few)
	c.cursor = ks.Scan(c.cursor, few, func(e Entry) {
		e.Prefetch()
		records = append(records, e.ref)
	})
	for _, r := range records {
		if headOf(ks.a, r) != 0 {
			c.values = append(c.values, bytes.Clone(keyOf(ks.a, r)))
		}
		ks.compactRecord(r)
	}
}

// compactRecord visits a record and its own block.
func (ks *Keyspace) compactRecord(r arena.Ref) {
	ms, next := deadlineOf(ks.a.Tail(r)), fieldDeadline(ks.a, r)
	ks.move(r, func(to arena.Ref) {
		ks.idx.replace(ks.Hash(keyOf(ks.a, r)), r, to)
		ks.ord.replace(r, to)
		ks.dl.change(ms, r, ms, to)
		ks.moveFields(next, r, next, to)
		r = to
	})

	b := ks.a.Tail(r)
	if b[offFlags]&flagOwn == 0 {
		return
	}
	block, n := ks.own(r)
	ks.move(block, func(to arena.Ref) {
		c := content{kind: b[offFlags] & (typeMask | flagRaw), deadline: ms, own: to, ownLen: n}
		ks.moveFields(next, r, next, ks.rewrite(ks.Hash(keyOf(ks.a, r)), r, b, &c))
	})
}

// compactLeaf visits the next leaf of the order or of a deadline index.
func (ks *Keyspace) compactLeaf(t *fences) (more bool) {
	f := t.floor(ks.compaction.sep)
	ks.move(f.leaf, func(to arena.Ref) { t.set(fence{f.sep, to}) })
	next, more := t.after(f)
	ks.compaction.sep = next.sep
	return more
}
