package command

import "github.com/kevydb/kevy/state"

// A consumer group's lag is the number of entries that were ever added to the stream, minus the
// number that its cursor has passed. The group counts what it reads. But XGROUP can set a cursor
// without a count, and the count misses entries that were removed before the group came to them.
// So what is known depends on two things: where the cursor is, and where XDEL has left holes.

// unknownCount stands for a number of entries that can't be told. Replies show it as null.
const unknownCount = -1

// cursorPlace says where a cursor is in a stream that has entries.
type cursorPlace uint8

const (
	beforeFirst cursorPlace = iota
	onFirst
	onLast // on the newest id that was ever added, even if that is also the first entry
	elsewhere
)

// holePlace says where the newest deleted id is, seen from a cursor.
type holePlace uint8

const (
	noHole     holePlace = iota // nothing was deleted after the first entry
	holeBehind                  // the cursor has passed all holes
	holeAhead                   // or under the cursor
)

// evidence is a set of facts that tell how many entries a cursor has passed.
type evidence uint8

const (
	byCounter    evidence = 1 << iota // the group's count is right, if it has one
	allAhead                          // every entry of the stream is still to come
	allButOne                         // all but the first are
	nothingAhead                      // none is
)

// lagEvidence has the facts that hold for each cursor. TestOracleLag compares it with Redis.
var lagEvidence = [...][3]evidence{
	beforeFirst: {noHole: allAhead},
	onFirst:     {noHole: byCounter | allButOne},
	elsewhere:   {noHole: byCounter, holeBehind: byCounter},
	onLast:      {noHole: byCounter | nothingAhead, holeBehind: byCounter | nothingAhead, holeAhead: nothingAhead},
}

// evidenceAt looks a cursor up in lagEvidence.
func evidenceAt(s *state.Stream, cursor state.StreamID) evidence {
	if s.Len() == 0 {
		return nothingAhead
	}
	first, deleted := s.FirstID(), s.MaxDeletedID()

	place := elsewhere
	switch {
	case cursor == s.LastID():
		place = onLast
	case cursor == first:
		place = onFirst
	case cursor.Less(first):
		place = beforeFirst
	}

	hole := holeAhead
	switch {
	case deleted.Less(first):
		hole = noHole
	case deleted.Less(cursor):
		hole = holeBehind
	}
	return lagEvidence[place][hole]
}

// passed returns how many entries a cursor has passed, or unknownCount. counter is the group's
// count, or unknownCount.
func (e evidence) passed(s *state.Stream, counter int64) int64 {
	switch {
	case e&byCounter != 0 && counter != unknownCount:
		return counter
	case e&allAhead != 0:
		return s.Added() - int64(s.Len())
	case e&allButOne != 0:
		return s.Added() - int64(s.Len()-1)
	case e&nothingAhead != 0:
		return s.Added()
	}
	return unknownCount
}

// entriesRead returns a group's count after its cursor has moved on to the next entry.
func entriesRead(s *state.Stream, counter int64, cursor, next state.StreamID) int64 {
	if counter != unknownCount && evidenceAt(s, cursor)&byCounter != 0 {
		return oneMore(counter)
	}
	return evidenceAt(s, next).passed(s, unknownCount)
}

// lag returns how many entries a group has still to read, or unknownCount.
func lag(s *state.Stream, g *state.Group) int64 {
	passed := evidenceAt(s, g.LastID()).passed(s, g.Read())
	if passed == unknownCount {
		return unknownCount
	}
	return max(s.Added()-passed, 0) // ENTRIESREAD and ENTRIESADDED can claim anything
}
