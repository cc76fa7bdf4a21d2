package sink

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"unicode/utf8"
)

// IsText reports whether bytes can be a string in JSON and in SQL: UTF-8 without NUL.
func IsText(b []byte) bool { return utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }

// plain says for each byte whether it is ASCII that stands for itself in a JSON string.
var plain = func() (table [256]bool) {
	for c := ' '; c < utf8.RuneSelf; c++ {
		table[c] = c != '"' && c != '\\'
	}
	return table
}()

// plainPrefix returns how many bytes at the beginning of b are plain. It tests eight at a time: a
// subtraction sets the high bit of a byte that is below the number subtracted.
func plainPrefix(b []byte) (n int) {
	const each = 0x0101010101010101
	for ; n+8 <= len(b); n += 8 {
		x := binary.LittleEndian.Uint64(b[n:])
		control, quote, backslash := x-' '*each, (x^'"'*each)-each, (x^'\\'*each)-each
		if (x|control|quote|backslash)&(0x80*each) != 0 {
			break
		}
	}
	for n < len(b) && plain[b[n]] {
		n++
	}
	return n
}

// AppendJSON appends bytes as a JSON string. If they are not text, it appends {"base64":"..."}.
func AppendJSON(dst, b []byte) []byte {
	// Most values are plain from end to end, and need neither the test for UTF-8 nor the loop below.
	n := plainPrefix(b)
	if n < len(b) && !IsText(b[n:]) {
		dst = base64.StdEncoding.AppendEncode(append(dst, `{"base64":"`...), b)
		return append(dst, `"}`...)
	}

	// JSON needs escapes only for quotes, backslashes and control characters.
	const hex = "0123456789abcdef"
	dst = append(append(dst, '"'), b[:n]...)
	for _, c := range b[n:] {
		switch {
		case plain[c] || c >= utf8.RuneSelf:
			dst = append(dst, c)
		case c == '\n':
			dst = append(dst, `\n`...)
		case c >= ' ':
			dst = append(dst, '\\', c)
		default:
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
	}
	return append(dst, '"')
}
