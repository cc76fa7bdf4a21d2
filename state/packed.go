package state

import (
	"encoding/binary"

	"github.com/kevydb/kevy/internal/base/longcopy"
)

// A packed collection is a run of strings. Each string follows its length as uvarint. The
// collection's type defines what a string means: a member, a field, a value, or a score and a
// member.

// appendString appends the length of s and s.
func appendString(dst, s []byte) []byte {
	return longcopy.Append(binary.AppendUvarint(dst, uint64(len(s))), s)
}

// cutString returns the first string of a packed run, and the rest. REQUIRES: b is not empty and
// was written by appendString.
func cutString(b []byte) (s, rest []byte) {
	if n := int(b[0]); n < 0x80 {
		return b[1 : 1+n : 1+n], b[1+n:]
	}
	n, w := binary.Uvarint(b)
	end := w + int(n)
	return b[w:end:end], b[end:]
}

// equalNames is bytes.Equal for the elements of one collection. Most of them have the same length
// and beginning, so the last byte is compared first.
func equalNames(a, b []byte) bool {
	return len(a) == len(b) && (len(a) == 0 || a[len(a)-1] == b[len(a)-1] && string(a) == string(b))
}

// countStrings returns how many strings a packed run has, and whether s is one of them.
func countStrings(flat, s []byte) (count int, found bool) {
	var last byte
	if len(s) > 0 {
		last = s[len(s)-1]
	}
	for at := 0; at < len(flat); count++ {
		n, width := int(flat[at]), 1
		if n >= 0x80 {
			n, width = int(flat[at+1])<<7|n&0x7f, 2 // no string is longer than maxInline
		}
		at += width + n
		// As in equalNames, the last byte comes first. That of an empty string is its length, 0.
		if flat[at-1] == last && n == len(s) && string(flat[at-n:at]) == string(s) {
			found = true
		}
	}
	return count, found
}

// stringSize returns how many bytes appendString needs for a string of n bytes.
func stringSize(n int) int {
	size := 1 + n
	for n >= 0x80 {
		n >>= 7
		size++
	}
	return size
}

func uvarint(b []byte) (n, width int) {
	x, w := binary.Uvarint(b)
	return int(x), w
}

// uvarintAt returns the number that begins at b[at], and where it ends. Unlike uvarint, it is
// small enough to be inlined.
func uvarintAt(b []byte, at int) (n uint64, end int) {
	for shift := 0; ; shift += 7 {
		x := b[at]
		at++
		n |= uint64(x&0x7f) << (shift & 63)
		if x < 0x80 {
			return n, at
		}
	}
}
