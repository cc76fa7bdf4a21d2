package rules

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/log"
)

// earlierUndo is what an earlier undo has written to a key in one group: changes[from:to].
type earlierUndo struct {
	from, to int
	oldest   int   // the index of the first change that it took back
	lacksMS  int64 // if not 0, it took back changes from this time on that are not among the changes
}

// composer applies the records of earlier undos to the changes of a key.
type composer struct {
	byField   bool // as in Plan
	changes   []Change
	indexOf   map[log.Cursor]int  // the index of the first change with each ID; nil until it is needed
	takenBack map[log.Cursor]bool // the IDs in the records that have been applied
}

// Compose applies the records of earlier undos to the changes of a key. It marks the writes of
// these undos as undone, and the changes that they took back. It reports whether an open change is
// left.
//
// If a record names changes that are missing here, that undo's writes count as somebody else's.
// lacksMS then is the time from which the log would have to be read to find those changes.
//
// REQUIRES: Expand has returned the changes. So no record concerns a series, and the composer's
// indexes are simply places in the list.
func Compose(changes []Change, byField bool) (open bool, lacksMS int64) {
	m := composer{byField: byField}
	undos := m.applyRecords(changes, 1) // an undo at the index 0 has nothing before it
	start := slices.IndexFunc(changes, func(c Change) bool { return c.IsOpen() })
	if start < 0 {
		return false, 0
	}

	// A trial can trust the logged key up to the first open change, unless a later undo took back
	// something older. After "p1 INCR n, p2 INCR n, undo of p1", an undo of p2 must start at p1.
	// u.from is the index of an undo's first write, and u.oldest that of the oldest change it took
	// back.
	for _, u := range undos {
		if u.from > start {
			start = min(start, u.oldest)
			lacksMS = Earlier(lacksMS, u.lacksMS)
		}
	}

	// Before the start, each undone change is followed by the undo's write that cancels it. So both
	// lose their marks, and a trial applies them as it does anybody's changes.
	for i := range changes[:start] {
		changes[i].Role, changes[i].undone = Other, partSet{}
	}
	return true, lacksMS
}

// Earlier returns the earlier of two times, where 0 stands for none.
func Earlier(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// applyRecords finds the undos whose writes begin at the index start or later, and applies their
// records. It returns those that are in force. The newest undo comes first, because it may have
// taken back an earlier one. REQUIRES: start > 0, since a record is about earlier changes.
func (m *composer) applyRecords(changes []Change, start int) (undos []earlierUndo) {
	m.changes = changes
	for to := len(changes); to > start; {
		from := firstOfUndo(changes, to)

		// Only an undo has a record. applyRecord returns false if that undo is not in force.
		u := earlierUndo{from: from, to: to, oldest: from}
		if changes[from].ByUndo() && from >= start && m.applyRecord(&u) {
			undos = append(undos, u)
		}
		to = from
	}
	return undos
}

// firstOfUndo steps back over changes[from:to]: all writes of one undo, which share an ID, or one
// other change. An equal ID alone shows no undo: SET on a hash is a DEL and a SET with one ID.
func firstOfUndo(changes []Change, to int) (from int) {
	from = to - 1
	for from > 0 && changes[from-1].ID == changes[from].ID && changes[from-1].ByUndo() {
		from--
	}
	return from
}

// applyRecord marks the writes of an earlier undo, m.changes[u.from:u.to], as undone. So it does
// with the changes that the undo's record names. After "bad SET k 1, undo", a trial then skips
// both. u.oldest becomes the index of the oldest marked change.
//
// In two cases nothing is marked. If the undo is itself undone, or its record can't be used,
// the result is false. If the record names changes that were not read from the log, the result is
// true, and u.lacksMS is the time from which to read the log again.
func (m *composer) applyRecord(u *earlierUndo) bool {
	writes := m.changes[u.from:u.to]
	// An undo that has logged no record took back the change just before its writes.
	r, readable := recordOf(writes, &m.changes[u.from-1])
	for i := range writes {
		// With these entries, a trial recognizes the list elements that the undo has pushed again.
		writes[i].tookBack = r.taken
	}

	// The undo being planned may take u back (Matching), or an undo after u has done so (takenBack).
	// Then the changes in u's record are in force again.
	if !readable || writes[0].Role == Matching || m.takenBack[writes[0].ID] {
		return false
	}

	// An undo of single paths leaves the matching changes open, and its writes in force.
	if r.isOfPaths() {
		for i := range writes {
			writes[i].repairsPaths, writes[i].InTransaction = true, false
		}
		return false
	}

	m.buildIndex()
	for _, entry := range slices.Concat(r.taken, r.discarded) {
		// A condensed change is as good as missing: it may stand for more or less than the record names.
		if i, known := m.indexOf[entry.id]; !known || m.changes[i].condensed {
			u.lacksMS = r.oldestMS
			return true
		}
	}
	// The record can't be used if its discarded changes need too many marks: see maxDiscards.
	if len(r.discarded) > 0 && !m.applyDiscards(u, r.discarded) {
		return false
	}

	m.applyTaken(u, r.taken, m.reopenedBefore(u, &r))
	m.markWritesUndone(writes, r.repaired)
	return true
}

// applyTaken marks the changes as undone that the earlier undo u took back, each on the parts that
// its entry names. It lowers u.oldest to the index of the oldest one. Their IDs go into
// m.takenBack. applyRecord ignores the record of an older undo whose ID is in that map.
// The caller has checked that m.indexOf has the ID of every entry.
// Matching changes of strings and hashes below the index reopenedBefore stay open.
func (m *composer) applyTaken(u *earlierUndo, entries []recordEntry, reopenedBefore int) {
	for _, entry := range entries {
		m.takenBack[entry.id] = true

		// Several changes may share the ID, as the DEL and the SET of a SET on a hash do. Whatever a
		// record names, an undo can only have taken back what lies before its first write, at u.from.
		first := m.indexOf[entry.id]
		for i := first; i < u.from && m.changes[i].ID == entry.id; i++ {
			switch c := &m.changes[i]; {
			case c.copyAdds:
				// What a full copy has added is never taken back.
			case i < reopenedBefore && c.Role == Matching && hasTexts(typeOf(c.Effect.Op)):
				c.Transaction = 0 // the rest of it is taken back, so it can't stay
			default:
				c.markUndone(entry.parts)
			}
		}
		u.oldest = min(u.oldest, first)
	}
}

// buildIndex prepares for applying the records of earlier undos, which name changes by their IDs.
// m.indexOf gives the index of the first change with an ID. m.takenBack will collect the IDs that
// these undos took back. The maps are made on first use, because most keys have no record.
func (m *composer) buildIndex() {
	if m.indexOf != nil {
		return
	}
	m.indexOf, m.takenBack = make(map[log.Cursor]int, len(m.changes)), map[log.Cursor]bool{}
	for i := range slices.Backward(m.changes) {
		m.indexOf[m.changes[i].ID] = i
	}
}

// markUndone notes that the change is undone on some parts, or on all if parts is nil.
func (c *Change) markUndone(parts []Part) {
	if parts == nil {
		c.undone = allParts
	} else {
		c.undone = c.undone.with(parts...)
	}
}
