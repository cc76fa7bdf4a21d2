package rules

import (
	"slices"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

// record says which changes of one key an undo has taken back. It is logged with the undo's frames
// on that key (log.Frame.Undo), so it is exactly as durable as they are. Frames without a record
// have taken back the key's last change, and nothing else.
//
// The format is stored. Numbers are unsigned varints, and a text is its length and its bytes:
//
//	bundle, number of the entries of discarded, oldestMS
//	for each entry of discarded, and then of taken up to the end:
//	    generation, offset, number of parts (0: all), and for each part its type and its name
//
// These bytes are cut into pieces, one for each frame. A piece begins with firstPiece or nextPiece.
//
// A record with byField begins with firstPieceByField instead, and has the number of the repaired
// parts and those parts after oldestMS. A version that does not know this byte takes the undo's
// writes for somebody else's, and so keeps them.
type record struct {
	// bundle is the same for the keys of a group that transactions have tied together. It is 0 for
	// a key on its own.
	bundle   uint64
	oldestMS int64 // the time of the first of the changes
	taken    []recordEntry
	// moreTaken has the entries after the first, packed, in a record that is being written. There may
	// be one for each of 100,000 saves.
	moreTaken []byte
	// discarded has what Overwrite has lost. An entry stands for its change and for all later ones
	// up to the undo, whoever has made them.
	discarded []recordEntry

	// byField says that the undo has repeated others' saves by field. On the parts in repaired, that
	// has given another value than a plain merge would.
	byField  bool
	repaired []Part
}

// recordEntry is a change that an undo has taken back on some or all of its parts.
type recordEntry struct {
	id    log.Cursor
	parts []Part // nil: all
}

// record returns the record of the verdict: the changes that it takes back, and those it discards.
//
// With Keep, "bad HSET h a 1 b 1, HSET h b 2" gives an entry for the first HSET with the part a.
// That HSET stays open on b. r.oldestMS tells a later undo how far back to read the log.
func (v *verdict) record(bundle uint64) record {
	r := record{bundle: bundle, taken: v.memory.entries.Room(1), discarded: v.discardedEntries()}
	r.byField, r.repaired = v.repeatsSave, v.repairedParts()

	// After "bad HSET h a 1, EXPIRE h 9, HSET h b 1" on a new key, Keep removes a, but Merge would
	// also remove the TTL: without the bad HSET, the EXPIRE would have found no key.
	// So the entry names a, which leaves the bad HSET open for a later merge.
	staysOpen := v.leavesWorkForMerge()
	for t := range v.allTallies(staysOpen) {
		c := v.exactly(t.index)
		switch {
		case !t.partly && !staysOpen:
			// An entry without parts takes the whole frame back.
			r.take(recordEntry{id: c.ID})
		case len(t.takenBack) > 0:
			r.take(recordEntry{c.ID, t.takenBack})
		default:
			continue // nothing of the change is taken back
		}
		r.oldestMS = Earlier(r.oldestMS, c.TimeMS)
	}
	return r
}

// take adds an entry for a change that the undo takes back.
func (r *record) take(entry recordEntry) {
	if len(r.taken) == 0 {
		r.taken = append(r.taken, recordEntry{entry.id, slices.Clone(entry.parts)})
	} else {
		r.moreTaken = packEntries(r.moreTaken, []recordEntry{entry})
	}
}

// leavesWorkForMerge reports whether Keep leaves the key with another TTL than the merged key has,
// or leaves no key although there is a merged one. The record then names single parts, so that its
// changes stay open for a later merge.
//
// After "bad HSET h a 1, EXPIRE h 9, HSET h b 1", Keep removes a and leaves the TTL. The merged key
// has no TTL, because the EXPIRE would have found no key.
//
// After "bad SET n 5 EX 1, INCR n" on a new key and a second, Keep leaves n missing. The merged key
// has the value 1 and no TTL.
func (v *verdict) leavesWorkForMerge() bool {
	// A merge has done that work itself. If Overwrite discards changes of others, the merged key is
	// out of date: it still has those changes, and a later merge will not repeat them.
	if v.merges || v.discards {
		return false
	}
	if v.newType == state.TypeNone {
		return v.mergedKeyLives()
	}

	// "bad EXPIRE h 1" has lost the fields that are conflicts too, although it has no claim on them.
	if v.emptied && len(v.conflicts) > 0 && v.claimedPart(TTLPart) != nil {
		return true
	}
	return v.newTTL != v.mergedKey().TTL()
}

// isOfPaths reports whether an undo of single paths has left the record. It names only the parts
// that it has repaired, and no change.
func (r *record) isOfPaths() bool { return len(r.repaired) > 0 && len(r.taken)+len(r.discarded) == 0 }

// isImplied reports whether the record can be left out, because it says only that the key's last
// change is taken back as a whole. A SWAPDB has to be named, since other undos don't see it.
//
// Later undos assume just that of an undo without a record. So "bad SET k 1, undo" needs none.
func (r *record) isImplied(last *Change) bool {
	onlyLast := len(r.taken) == 1 && r.moreTaken == nil && r.taken[0].id == last.ID && r.taken[0].parts == nil
	return onlyLast && r.bundle == 0 && len(r.discarded)+len(r.repaired) == 0 && !last.Swapped
}

// The first byte of a piece of a record. A later format begins with another byte.
const (
	firstPiece        = 1
	nextPiece         = 2
	firstPieceByField = 3
)

// pieces encodes the record, and cuts it into pieces that each fit into one frame.
func (r *record) pieces(m *Memory) [][]byte {
	b := packNumbers(m.Bytes.Room(32), r.bundle, uint64(len(r.discarded)), uint64(r.oldestMS))
	mark := byte(firstPiece)
	if r.byField {
		b, mark = packParts(b, r.repaired), firstPieceByField
	}
	b = append(packEntries(packEntries(b, r.discarded), r.taken), r.moreTaken...)

	pieces := m.Args.Room(1)
	for piece := range slices.Chunk(b, log.MaxUndo-1) {
		marked := append(m.Bytes.Room(1+len(piece)), mark)
		pieces, mark = append(pieces, append(marked, piece...)), nextPiece
	}
	return pieces
}

// packEntries appends entries of a record to b, in the stored format.
func packEntries(b []byte, entries []recordEntry) []byte {
	for _, entry := range entries {
		b = packParts(packNumbers(b, entry.id.Generation, entry.id.Offset), entry.parts)
	}
	return b
}

// packParts appends the number of some parts, and the type and name of each.
func packParts(b []byte, parts []Part) []byte {
	b = packNumbers(b, uint64(len(parts)))
	for _, p := range parts {
		b = packText(packNumbers(b, uint64(p.Type)), p.Name)
	}
	return b
}

// parts reads what packParts has written. It returns nil for no parts.
func (u *unpacker) parts() (parts []Part) {
	for n := u.number(); n > 0 && *u != nil; n-- {
		parts = append(parts, Part{state.Type(u.number()), string(u.text())})
	}
	return parts
}

// recordOf reads the record of the changes that an undo has made to one key in one group. last is
// the key's change before them. ok is false if this version can't read the record.
func recordOf(writes []Change, last *Change) (r record, ok bool) {
	// Join the pieces.
	u, mark := unpacker(nil), byte(firstPiece)
	for i := range writes {
		piece := writes[i].Record
		if len(piece) == 0 {
			continue
		}
		if mark == firstPiece && piece[0] == firstPieceByField {
			r.byField = true
		} else if piece[0] != mark {
			return r, false
		}
		u, mark = append(u, piece[1:]...), nextPiece
	}

	// Writes without a record have taken back the last change.
	if len(u) == 0 {
		return record{oldestMS: last.TimeMS, taken: []recordEntry{{id: last.ID}}}, true
	}

	// Read the head, and then the entries, the discarded ones first. u becomes nil if it ends early.
	r.bundle = u.number()
	discards := u.number()
	r.oldestMS = int64(u.number())
	if r.byField {
		r.repaired = u.parts()
	}
	for len(u) > 0 {
		entry := recordEntry{id: log.Cursor{Generation: u.number(), Offset: u.number()}, parts: u.parts()}
		if uint64(len(r.discarded)) < discards {
			r.discarded = append(r.discarded, entry)
		} else {
			r.taken = append(r.taken, entry)
		}
	}
	return r, u != nil
}

// discardsChanges reports whether a piece is the first of a record that has discarded changes.
func discardsChanges(piece []byte) bool {
	if len(piece) == 0 || piece[0] == nextPiece {
		return false
	}
	u := unpacker(piece[1:])
	u.number() // the bundle
	return u.number() > 0
}

// BundleOf returns the number of the bundle in which an earlier undo has written a frame, or 0 if
// the key was in no bundle. An undo of that undo treats a bundle's keys in one group as a
// transaction. The number is the first field of a record, so ok is false unless the frame has a
// record's first piece.
func BundleOf(f *log.Frame) (bundle uint64, ok bool) {
	if len(f.Undo) == 0 || (f.Undo[0] != firstPiece && f.Undo[0] != firstPieceByField) {
		return 0, false
	}
	return new(unpacker(f.Undo[1:])).number(), true
}
