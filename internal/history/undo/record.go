package undo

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
type record struct {
	// bundle is the same for the keys of a group that transactions have tied together. It is 0 for
	// a key on its own.
	bundle   uint64
	oldestMS int64 // the time of the first of the changes
	taken    []takenChange
	// discarded has what Overwrite has lost. An entry stands for its change and for all later ones
	// up to the undo, whoever has made them.
	discarded []takenChange
}

// takenChange is a change that an undo has taken back on some or all of its parts.
type takenChange struct {
	id    log.Cursor
	parts []partID // nil: all
}

// The first byte of a piece of a record. A later format begins with another byte.
const (
	firstPiece = 1
	nextPiece  = 2
)

// pieces returns the record as attachments of frames.
func (r *record) pieces(m *planMemory) [][]byte {
	b := packNumbers(m.bytes.room(32), r.bundle, uint64(len(r.discarded)), uint64(r.oldestMS))
	b = packTaken(packTaken(b, r.discarded), r.taken)

	pieces, mark := m.args.room(1), byte(firstPiece)
	for piece := range slices.Chunk(b, log.MaxUndo-1) {
		marked := append(m.bytes.room(1+len(piece)), mark)
		pieces, mark = append(pieces, append(marked, piece...)), nextPiece
	}
	return pieces
}

func packTaken(b []byte, changes []takenChange) []byte {
	for _, t := range changes {
		b = packNumbers(b, t.id.Generation, t.id.Offset, uint64(len(t.parts)))
		for _, p := range t.parts {
			b = packText(packNumbers(b, uint64(p.typ)), p.name)
		}
	}
	return b
}

// recordOf reads the record of the changes that an undo has made to one key in one group. last is
// the key's change before them. ok is false if this version can't read the record.
func recordOf(step []change, last *change) (r record, ok bool) {
	var u unpacker
	for i := range step {
		piece := step[i].record
		if len(piece) == 0 {
			continue
		}
		if first := len(u) == 0; first && piece[0] != firstPiece || !first && piece[0] != nextPiece {
			return r, false
		}
		u = append(u, piece[1:]...)
	}
	if len(u) == 0 {
		return record{oldestMS: last.timeMS, taken: []takenChange{{id: last.id}}}, true
	}

	r.bundle = u.number()
	discards := u.number()
	r.oldestMS = int64(u.number())
	for len(u) > 0 {
		t := takenChange{id: log.Cursor{Generation: u.number(), Offset: u.number()}}
		for n := u.number(); n > 0 && u != nil; n-- {
			t.parts = append(t.parts, partID{state.Type(u.number()), string(u.text())})
		}
		if uint64(len(r.discarded)) < discards {
			r.discarded = append(r.discarded, t)
		} else {
			r.taken = append(r.taken, t)
		}
	}
	return r, u != nil
}

// bundleOf returns the bundle of the record that begins with a frame. ok is false if none does.
func bundleOf(f *log.Frame) (bundle uint64, ok bool) {
	if len(f.Undo) == 0 || f.Undo[0] != firstPiece {
		return 0, false
	}
	return new(unpacker(f.Undo[1:])).number(), true
}
