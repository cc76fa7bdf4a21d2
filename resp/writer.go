package resp

import (
	"github.com/tidwall/redcon"

	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/internal/base/longcopy"
)

// Writer builds replies in RESP2 or RESP3 by appending to Buf. The zero value writes RESP2. A
// Writer is not safe for concurrent use.
type Writer struct {
	// Buf contains the replies built so far. The owner of the Writer may take, truncate or replace
	// it.
	Buf []byte
	// Proto is 3 after HELLO 3. Any other value means RESP2.
	Proto int
}

// RESP3 reports whether replies are written in RESP3.
func (w *Writer) RESP3() bool { return w.Proto == 3 }

// OK appends +OK.
func (w *Writer) OK() { w.Buf = append(w.Buf, "+OK\r\n"...) }

// Simple appends a simple string. REQUIRES: s has no CR or LF.
func (w *Writer) Simple(s string) { w.Buf = redcon.AppendString(w.Buf, s) }

// Error appends an error. msg begins with a code ("ERR ...", "WRONGTYPE ..."). Line breaks become
// spaces, as in Redis.
func (w *Writer) Error(msg string) {
	w.Buf = append(w.Buf, '-')
	for i := range len(msg) {
		c := msg[i]
		if c == '\r' || c == '\n' {
			c = ' '
		}
		w.Buf = append(w.Buf, c)
	}
	w.Buf = append(w.Buf, '\r', '\n')
}

// Int appends an integer.
func (w *Writer) Int(n int64) { w.Buf = appendInt(w.Buf, ':', n) }

// Uint appends an unsigned integer.
func (w *Writer) Uint(n uint64) {
	w.Buf = append(w.Buf, ':')
	w.Buf = decimal.AppendUint(w.Buf, n)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Bulk appends a bulk string.
func (w *Writer) Bulk(b []byte) {
	// Long replies consist of short strings. One check for room is cheaper than three appends.
	if at, n := len(w.Buf), len(b); n < 100 && cap(w.Buf)-at >= n+bulkSlack {
		head := len(appendSmallInt(w.Buf[at:at], '$', n))
		w.Buf = w.Buf[:at+head+n+2]
		body := w.Buf[at+head:]
		body[n], body[n+1] = '\r', '\n'
		copy(body, b)
		return
	}

	buf := w.Buf
	if need := len(b) + bulkSlack; cap(buf)-len(buf) < need && len(buf)+need > turnReplies {
		buf = grown(buf, need)
	}
	buf = appendInt(buf, '$', int64(len(b)))
	buf = longcopy.Append(buf, b)
	buf = append(buf, '\r', '\n')
	w.Buf = buf
}

// bulkSlack is room for the frame of a bulk string, and for the header or number that may follow.
const bulkSlack = 64

// BulkString appends a bulk string.
func (w *Writer) BulkString(s string) {
	w.Buf = appendInt(w.Buf, '$', int64(len(s)))
	w.Buf = longcopy.AppendString(w.Buf, s)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Null appends the null bulk string (RESP2) or null (RESP3).
func (w *Writer) Null() {
	if w.RESP3() {
		w.Buf = append(w.Buf, "_\r\n"...)
		return
	}
	w.Buf = redcon.AppendNull(w.Buf)
}

// NullArray appends the null array (RESP2) or null (RESP3).
func (w *Writer) NullArray() {
	if w.RESP3() {
		w.Buf = append(w.Buf, "_\r\n"...)
		return
	}
	w.Buf = append(w.Buf, "*-1\r\n"...)
}

// Array appends the header of an array of n elements.
func (w *Writer) Array(n int) { w.Buf = appendInt(w.Buf, '*', int64(n)) }

// Map appends the header of a map with n pairs. In RESP2 it is an array of 2n elements.
func (w *Writer) Map(n int) {
	if w.RESP3() {
		w.Buf = appendInt(w.Buf, '%', int64(n))
		return
	}
	w.Array(2 * n)
}

// Set appends the header of a set with n elements. In RESP2 it is an array.
func (w *Writer) Set(n int) {
	if w.RESP3() {
		w.Buf = appendInt(w.Buf, '~', int64(n))
		return
	}
	w.Array(n)
}

// Push appends the header of an out-of-band message with n elements. In RESP2 it is an array.
func (w *Writer) Push(n int) {
	if w.RESP3() {
		w.Buf = appendInt(w.Buf, '>', int64(n))
		return
	}
	w.Array(n)
}

// Bool appends a boolean. In RESP2 it is 1 or 0.
func (w *Writer) Bool(v bool) {
	switch {
	case w.RESP3() && v:
		w.Buf = append(w.Buf, "#t\r\n"...)
	case w.RESP3():
		w.Buf = append(w.Buf, "#f\r\n"...)
	case v:
		w.Int(1)
	default:
		w.Int(0)
	}
}

// Double appends a number as AppendDouble formats it. In RESP2 it is a bulk string.
func (w *Writer) Double(f float64) {
	var tmp [32]byte
	s := AppendDouble(tmp[:0], f)
	if w.RESP3() {
		w.Buf = append(w.Buf, ',')
		w.Buf = append(w.Buf, s...)
		w.Buf = append(w.Buf, '\r', '\n')
		return
	}
	w.Bulk(s)
}

// Verbatim appends text with its format, "txt" or "mkd". In RESP2 it is a bulk string.
func (w *Writer) Verbatim(format, text string) {
	if !w.RESP3() {
		w.BulkString(text)
		return
	}
	w.Buf = appendInt(w.Buf, '=', int64(len(text)+4))
	w.Buf = append(w.Buf, format...)
	w.Buf = append(w.Buf, ':')
	w.Buf = append(w.Buf, text...)
	w.Buf = append(w.Buf, '\r', '\n')
}

// VerbatimFrom does what Verbatim does, for text that the caller has appended to Buf from position
// start on.
func (w *Writer) VerbatimFrom(format string, start int) {
	var room [32]byte
	size := int64(len(w.Buf) - start)
	head := appendInt(room[:0], '$', size)
	if w.RESP3() {
		head = append(append(appendInt(room[:0], '=', size+4), format...), ':')
	}
	w.Buf = append(longcopy.Insert(w.Buf, start, head), '\r', '\n')
}

// Raw appends bytes that are already encoded.
func (w *Writer) Raw(b []byte) { w.Buf = longcopy.Append(w.Buf, b) }

func appendInt(dst []byte, kind byte, n int64) []byte {
	if n >= 0 && n < 100 {
		return appendSmallInt(dst, kind, int(n))
	}
	return append(decimal.AppendInt(append(dst, kind), n), '\r', '\n')
}

// appendSmallInt is appendInt for the numbers 0 to 99.
func appendSmallInt(dst []byte, kind byte, n int) []byte {
	if n < 10 {
		return append(dst, kind, byte('0'+n), '\r', '\n')
	}
	return append(dst, kind, '0'+byte(n)/10, '0'+byte(n)%10, '\r', '\n')
}
