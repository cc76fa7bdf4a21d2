package state

import (
	"math"

	"github.com/kevydb/kevy/internal/base/decimal"
)

// StreamID is the ID of a stream's entry: a time in milliseconds and a number within that
// millisecond.
type StreamID struct{ Ms, Seq uint64 }

// MaxStreamID is the greatest possible ID.
var MaxStreamID = StreamID{math.MaxUint64, math.MaxUint64}

// Less reports whether x comes before y.
func (x StreamID) Less(y StreamID) bool { return x.Ms < y.Ms || x.Ms == y.Ms && x.Seq < y.Seq }

// IsZero reports whether x is 0-0, which no entry can have.
func (x StreamID) IsZero() bool { return x == StreamID{} }

// Next returns the ID after x. ok is false if x is the greatest ID.
func (x StreamID) Next() (next StreamID, ok bool) {
	switch {
	case x.Seq < math.MaxUint64:
		return StreamID{x.Ms, x.Seq + 1}, true
	case x.Ms < math.MaxUint64:
		return StreamID{x.Ms + 1, 0}, true
	}
	return StreamID{}, false
}

// Prev returns the ID before x. ok is false if x is 0-0.
func (x StreamID) Prev() (prev StreamID, ok bool) {
	switch {
	case x.Seq > 0:
		return StreamID{x.Ms, x.Seq - 1}, true
	case x.Ms > 0:
		return StreamID{x.Ms - 1, math.MaxUint64}, true
	}
	return MaxStreamID, false
}

// Append appends the ID as text, such as 1700000000000-0. It may overwrite up to six bytes of dst's
// capacity after the text.
func (x StreamID) Append(dst []byte) []byte {
	dst = decimal.AppendUint(dst, x.Ms)
	dst = append(dst, '-')
	return decimal.AppendUint(dst, x.Seq)
}

// maxIDText is the length of the longest ID's text.
const maxIDText = 41

// ParseUint64 parses a canonical decimal number: digits only, without leading zeros.
func ParseUint64(b []byte) (n uint64, ok bool) {
	n, size := cutUint64(b)
	if size == 0 || size < len(b) {
		return 0, false
	}
	return n, true
}

// cutUint64 parses the canonical decimal number at the beginning of b, and returns its length. It
// stops before a digit that would make the number too great.
func cutUint64(b []byte) (n uint64, size int) {
	if len(b) > 0 && b[0] == '0' {
		return 0, 1
	}
	n, size = decimal.Digits(b)
	if size < len(b) { // a twentieth digit may fit
		if d := uint64(b[size] - '0'); d <= 9 && n <= (math.MaxUint64-d)/10 {
			return 10*n + d, size + 1
		}
	}
	return n, size
}

// parseID parses an ID as effects spell it, with both parts.
func parseID(b []byte) (id StreamID, ok bool) {
	ms, size := cutUint64(b)
	if size == 0 || size == len(b) || b[size] != '-' {
		return id, false
	}
	seq, ok := ParseUint64(b[size+1:])
	return StreamID{ms, seq}, ok
}
