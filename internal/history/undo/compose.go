package undo

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kevydb/kevy/log"
)

// partSet is a set of the parts of one key. The zero value is empty.
type partSet struct {
	all  bool
	some map[partID]bool // nil if all is set
}

func (s partSet) has(id partID) bool { return s.all || s.some[id] }

func (s partSet) empty() bool { return !s.all && len(s.some) == 0 }

func (s partSet) equal(t partSet) bool { return s.all == t.all && maps.Equal(s.some, t.some) }

// with returns the set with further parts. It may change s.
func (s partSet) with(parts ...partID) partSet {
	if s.all {
		return s
	}
	if s.some == nil {
		s.some = map[partID]bool{}
	}
	for _, id := range parts {
		s.some[id] = true
	}
	return s
}

// isOpen reports whether a change matches, and earlier undos have left something of it.
func (c *change) isOpen() bool { return c.role == matching && !c.void.all }

// step is what an earlier undo has done to a key: its changes are changes[from:to].
type step struct {
	from, to int
	oldest   int   // the index of the first change that it took back
	lacksMS  int64 // if not 0, it took back changes from this time on that the timeline lacks
}

// compose applies the records of earlier undos to the changes of a key. It voids the writes of
// these undos, and the changes that they took back. It returns the index of the first change that
// the undo has to look at, or len(changes) if nothing is left to undo.
//
// If a record names changes that are missing here, that undo's writes count as somebody else's.
// lacksMS then is the time from which a timeline would have those changes.
func compose(changes []change) (start int, lacksMS int64) {
	steps := applyRecords(changes)
	if start = slices.IndexFunc(changes, func(c change) bool { return c.isOpen() }); start < 0 {
		return len(changes), 0
	}

	// The key is known to be right only where no undo lies between a change and its reversal.
	for _, s := range steps {
		if s.from > start {
			start = min(start, s.oldest)
			lacksMS = earlier(lacksMS, s.lacksMS)
		}
	}
	for i := range changes[:start] {
		changes[i].role, changes[i].void = other, partSet{}
	}
	return start, lacksMS
}

// earlier returns the earlier of two times, where 0 stands for none.
func earlier(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// applyRecords applies the records of the undos that are still in force, and returns their steps.
// The newest undo comes first, because it may have taken back an earlier one.
func applyRecords(changes []change) (steps []step) {
	var first map[log.Cursor]int // the index of the first change with each id
	overruled := map[log.Cursor]bool{}
	for to := len(changes); to > 1; {
		from := to - 1
		for from > 0 && changes[from-1].id == changes[from].id && changes[from-1].byUndo() {
			from--
		}
		if c := &changes[from]; c.byUndo() && from > 0 {
			if first == nil {
				first = indexOfIDs(changes)
			}
			s := step{from: from, to: to, oldest: from}
			if s.apply(changes, first, overruled) {
				steps = append(steps, s)
			}
		}
		to = from
	}
	return steps
}

func indexOfIDs(changes []change) map[log.Cursor]int {
	first := make(map[log.Cursor]int, len(changes))
	for i := range slices.Backward(changes) {
		first[changes[i].id] = i
	}
	return first
}

// apply applies the step's record, and reports whether the step is in force. overruled has the ids
// that later undos have taken back, and gets those of this one.
func (s *step) apply(changes []change, first map[log.Cursor]int, overruled map[log.Cursor]bool) bool {
	own := changes[s.from:s.to]
	r, readable := recordOf(own, &changes[s.from-1])
	for i := range own {
		own[i].takes = r.taken
	}

	// An undo that is taken back, now or earlier, puts its changes in force again.
	if !readable || own[0].role == matching || overruled[own[0].id] {
		return false
	}
	for _, t := range slices.Concat(r.taken, r.discarded) {
		if i, known := first[t.id]; !known || changes[i].condensed {
			s.lacksMS = r.oldestMS
			return true
		}
	}
	if len(r.discarded) > 0 && !s.discard(changes, first, r.discarded) {
		return false
	}

	for _, t := range r.taken {
		overruled[t.id] = true
		for i := first[t.id]; i < s.from && changes[i].id == t.id; i++ {
			changes[i].takeBack(t.parts)
		}
		s.oldest = min(s.oldest, first[t.id])
	}
	for i := range own {
		own[i].takeBack(nil)
	}
	return true
}

// takeBack notes that an earlier undo has dealt with some parts of the change, or with all if parts
// is nil.
func (c *change) takeBack(parts []partID) {
	if parts == nil {
		c.void = partSet{all: true}
	} else {
		c.void = c.void.with(parts...)
	}
}
