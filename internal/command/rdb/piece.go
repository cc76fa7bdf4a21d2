package rdb

import "github.com/kevydb/kevy/internal/base/threshold"

// Piece has the next elements or bytes of a large value, until File.Pieces returns. Only the last
// piece of a stream has more than entries. Different pieces may repeat a member or a field if the
// file is damaged.
type Piece struct {
	Value
	Place
	Last   bool
	Valkey bool // the file is in Valkey's own version of the format
}

// Place says where a piece lies in a long string, and how long that string is. It is zero for all
// other values.
type Place struct{ Offset, Size int64 }

// Len returns the number of elements, or 1 for a string.
func (v *Value) Len() int {
	//exhaustive:enforce
	switch v.Kind {
	case String:
		return 1
	case Stream:
		return len(v.Stream.Entries)
	case Hash:
		return len(v.Items) / 2
	case List, Set, ZSet: // an item is an element
	}
	return len(v.Items)
}

// elementBytes is about the memory that an element takes beside its text, on its way into a store.
const elementBytes = 100

// cut passes on the elements of v as a piece, if they are enough for one. v is empty then.
func (r *reader) cut(v *Value) {
	if r.pieceIsFull(v.Len()) {
		r.passOn(*v, false)
		*v = Value{Kind: v.Kind, Items: v.Items[:0], Scores: v.Scores[:0], Deadlines: v.Deadlines[:0]}
		r.file.nextPiece()
	}
}

// cutStream is cut for a stream. The newest entry stays, because the next one is compared with it.
func (r *reader) cutStream(s *StreamValue) {
	n := len(s.Entries) - 1
	if !r.pieceIsFull(n) {
		return
	}
	if s.passed == 0 {
		s.First = s.Entries[0].ID
	}
	r.passOn(Value{Kind: Stream, Stream: &StreamValue{Entries: s.Entries[:n]}}, false)
	s.Entries, s.passed = append(s.Entries[:0], s.Entries[n]), s.passed+n
	r.file.nextPiece()
}

// pieceIsFull reports whether the n elements since the last piece are enough for another.
func (r *reader) pieceIsFull(n int) bool {
	return r.pieces != nil && !r.bad && n > 0 && r.decoded+n*elementBytes >= threshold.PieceBytes
}

// passOn passes on a piece.
func (r *reader) passOn(v Value, last bool) {
	r.beginPieces()
	r.decoded = 0
	if !r.pieces(&Piece{Value: v, Place: r.place, Last: last, Valkey: r.valkey}) {
		r.fail()
	}
}

// beginPieces decides that the present value gets no payload.
func (r *reader) beginPieces() { r.inPieces, r.file.tee = true, nil }

// announce counts a string of n bytes that is about to be read.
func (r *reader) announce(n uint64) {
	r.decoded += int(min(n, uint64(threshold.PieceBytes)))
	if r.pieces != nil && n >= uint64(threshold.PieceBytes) {
		r.beginPieces()
	}
}
