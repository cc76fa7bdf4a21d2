package rdb

import (
	"encoding/binary"
	"math"

	"github.com/kevydb/kevy/internal/base/longcopy"
)

// maxUnpacked is the length up to which strings are never compressed, as in Redis.
const maxUnpacked = 20

// Writer writes a value element by element, so the caller needs no copy of the value. Call String,
// or the Begin method of a collection and then its method for each element.
type Writer struct {
	Buf   []byte // what is written so far
	Form  Form
	Plain bool // do not compress strings

	inFile   bool   // the key follows the type
	key      []byte // in a file
	earliest int64  // deadline of the present hash's fields; 0: none is written
	stream   streamWriter
}

// Write writes the value.
func (v *Value) Write(w *Writer) {
	//exhaustive:enforce
	switch v.Kind {
	case String:
		w.String(v.Text)
	case List:
		w.BeginList(len(v.Items))
		w.elements(v.Items)
	case Set:
		w.BeginSet(len(v.Items))
		w.elements(v.Items)
	case ZSet:
		w.BeginZSet(len(v.Items))
		for i, m := range v.Items {
			w.Member(m, v.Scores[i])
		}
	case Hash:
		v.writeHash(w)
	case Stream:
		w.BeginStream()
		for _, e := range v.Stream.Entries {
			w.Entry(e.ID, e.Fields)
		}
		w.EndStream(v.Stream)
	}
}

func (v *Value) writeHash(w *Writer) {
	earliest := int64(0)
	for _, ms := range v.Deadlines {
		if ms > 0 && (earliest == 0 || ms < earliest) {
			earliest = ms
		}
	}
	w.BeginHash(len(v.Items)/2, earliest)
	if earliest == 0 {
		w.elements(v.Items)
		return
	}
	for i, ms := range v.Deadlines {
		w.Field(v.Items[2*i], v.Items[2*i+1], ms)
	}
}

// Payload adds the footer of DUMP and returns the payload. REQUIRES: Buf has one value and nothing
// else.
func (w *Writer) Payload() []byte { return w.footer(0) }

// footer returns Buf with the footer of the value that begins at start.
func (w *Writer) footer(start int) []byte {
	return appendFooter(w.Buf, start, versionOf(w.Buf[start], w.Form == Valkey))
}

// begin begins a value of type t.
func (w *Writer) begin(t byte) {
	w.Buf = append(w.Buf, t)
	if w.inFile {
		w.Element(w.key)
	}
}

// String writes a value of the type string.
func (w *Writer) String(s []byte) {
	w.begin(typeString)
	w.Element(s)
}

// BeginList begins a list. n calls of Element must follow.
func (w *Writer) BeginList(n int) {
	w.begin(typeList)
	w.length(uint64(n))
}

// BeginSet begins a set. n calls of Element must follow.
func (w *Writer) BeginSet(n int) {
	w.begin(typeSet)
	w.length(uint64(n))
}

// BeginZSet begins a sorted set. n calls of Member must follow.
func (w *Writer) BeginZSet(n int) {
	w.begin(typeZSet)
	w.length(uint64(n))
}

// Member writes a member of a sorted set.
func (w *Writer) Member(m []byte, score float64) {
	w.Element(m)
	w.uint64(math.Float64bits(score))
}

// BeginHash begins a hash. n calls of Field must follow. earliest is the earliest deadline of these
// fields, or 0 if none has one.
func (w *Writer) BeginHash(n int, earliest int64) {
	switch w.earliest = earliest; {
	case earliest == 0 || w.Form == Undated:
		w.earliest = 0
		w.begin(typeHash)
	case w.Form == Valkey:
		w.begin(typeHashValkey)
	default:
		w.begin(typeHashFields)
		w.uint64(uint64(earliest))
	}
	w.length(uint64(n))
}

// Field writes a field of a hash. deadline is in unix milliseconds; 0 means none.
func (w *Writer) Field(name, value []byte, deadline int64) {
	// Redis has the deadline before the field, relative to the earliest one.
	if w.earliest != 0 && w.Form == Redis {
		if deadline > 0 {
			deadline -= w.earliest - 1
		}
		w.length(uint64(deadline))
	}

	w.Element(name)
	w.Element(value)

	// Valkey has the deadline after the field, or -1.
	if w.earliest != 0 && w.Form == Valkey {
		if deadline == 0 {
			deadline = -1
		}
		w.uint64(uint64(deadline))
	}
}

func (w *Writer) elements(all [][]byte) {
	for _, s := range all {
		w.Element(s)
	}
}

// Element writes an element of a list or set, or any other string. An integer of up to 32 bits is
// written as a number.
func (w *Writer) Element(s []byte) {
	if len(s) > maxUnpacked {
		w.raw(s)
		return
	}
	n, ok := int64(0), false
	if len(s) <= len("-2147483648") {
		n, ok = integer(s)
	}
	switch {
	case !ok || n != int64(int32(n)):
		w.Buf = append(append(w.Buf, byte(len(s))), s...)
	case n == int64(int8(n)):
		w.Buf = append(w.Buf, 0xc0, byte(n))
	case n == int64(int16(n)):
		w.Buf = append(w.Buf, 0xc0|encodedInt16, byte(n), byte(n>>8))
	default:
		w.Buf = append(w.Buf, 0xc0|encodedInt32, byte(n), byte(n>>8), byte(n>>16), byte(n>>24))
	}
}

// raw writes a string, compressed if that is shorter.
func (w *Writer) raw(s []byte) {
	if w.Plain || len(s) <= maxUnpacked || !w.packed(s) {
		w.Buf = longcopy.Append(appendLength(w.Buf, uint64(len(s))), s)
	}
}

// packed writes a string in compressed form. It writes nothing and returns false if that form is
// not shorter.
func (w *Writer) packed(s []byte) bool {
	// The compressed length comes first. The string's own length holds its place.
	start := len(w.Buf)
	b := appendLength(appendLength(append(w.Buf, 0xc0|encodedLZF), uint64(len(s))), uint64(len(s)))
	body := len(b)
	b, ok := appendPacked(b, s)
	if !ok {
		w.Buf = b[:start]
		return false
	}

	head := appendLength(appendLength(b[:start+1], uint64(len(b)-body)), uint64(len(s)))
	if len(head) < body {
		b = longcopy.Append(head, b[body:])
	}
	w.Buf = b
	return true
}

func (w *Writer) length(n uint64) { w.Buf = appendLength(w.Buf, n) }

func (w *Writer) uint64(n uint64) { w.Buf = binary.LittleEndian.AppendUint64(w.Buf, n) }

// appendLength appends a length.
func appendLength(dst []byte, n uint64) []byte {
	switch {
	case n < 1<<6:
		return append(dst, byte(n))
	case n < 1<<14:
		return append(dst, 0x40|byte(n>>8), byte(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(dst, 0x80), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(dst, 0x81), n)
}

// integer returns the number that s spells. ok is false if s is not in canonical decimal form.
func integer(s []byte) (n int64, ok bool) {
	negative := len(s) > 0 && s[0] == '-'
	if negative {
		s = s[1:]
	}
	if len(s) == 0 || len(s) > 19 || s[0] == '0' && (len(s) > 1 || negative) {
		return 0, false
	}
	var u uint64 // 19 digits fit
	for _, c := range s {
		if c-'0' > 9 {
			return 0, false
		}
		u = 10*u + uint64(c-'0')
	}
	if negative {
		return -int64(u), u <= 1<<63
	}
	return int64(u), u < 1<<63
}
