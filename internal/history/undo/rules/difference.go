package rules

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// packDifference appends a text as its difference from a base. That is the text's length, and then
// steps of three fields: new bytes, how far the place in the base jumps, and how many bytes to copy
// from there. New bytes move that place too, so overwriting a few bytes needs no jump.
func packDifference(b, base, text []byte) []byte {
	b = packNumbers(b, uint64(len(text)))
	for at := 0; len(text) > 0; {
		fresh, from := nextMatch(base, at, text)
		copied := commonPrefix(base[from:], text[fresh:])
		b = binary.AppendVarint(packText(b, text[:fresh]), int64(from-at-fresh))
		b = packNumbers(b, uint64(copied))
		text, at = text[fresh+copied:], from+copied
	}
	return b
}

// difference reads what packDifference has written, and returns the text. It reuses the memory of
// buf, which must not be that of the base.
func (u *unpacker) difference(buf, base []byte) []byte {
	text := buf[:0]
	for at, size := 0, int(u.number()); len(text) < size; {
		fresh := u.text()
		jump, n := binary.Varint(*u)
		*u = (*u)[n:]
		from := at + len(fresh) + int(jump)
		at = from + int(u.number())
		text = append(append(text, fresh...), base[from:at]...)
	}
	return text
}

const (
	minMatchInPlace = 4    // bytes; a shorter match costs more than it saves
	minMatchMoved   = 12   // bytes; a shorter one is too often another member with a like name
	nearBytes       = 32   // about the most by which a number, a time or an ID changes a text
	farBytes        = 1024 // how far the first search looks for text that has moved
)

// nextMatch finds where a text agrees with a base again: text[fresh:] begins as base[from:] does.
// The text is expected to begin at base[at]. If there is no match, fresh is len(text).
func nextMatch(base []byte, at int, text []byte) (fresh, from int) {
	if len(base) == 0 {
		return len(text), 0
	}

	// Most saves overwrite a few bytes, as in "stock":10 -> "stock":11.
	for i := 0; i < nearBytes && i+minMatchInPlace <= min(len(text), len(base)-at); i++ {
		if string(text[i:i+minMatchInPlace]) == string(base[at+i:at+i+minMatchInPlace]) {
			return i, at + i
		}
	}

	// After "stock":9 -> "stock":10, the rest has moved. The probes lie ever further apart, so that an
	// unrelated text costs few searches. A match is followed back to where it begins.
	for fresh = 0; fresh+minMatchMoved <= len(text); fresh += fresh + minMatchMoved/2 {
		if from = indexNear(base, text[fresh:fresh+minMatchMoved], at+fresh, farBytes+2*fresh); from >= 0 {
			for fresh > 0 && from > 0 && text[fresh-1] == base[from-1] {
				fresh, from = fresh-1, from-1
			}
			return fresh, from
		}
	}
	return len(text), at
}

// indexNear returns an index of a word in base that is within reach of the index at, or -1. It
// prefers a near one, because the elements of an array often look alike.
func indexNear(base, word []byte, at, reach int) int {
	for _, span := range [...][2]int{{at - nearBytes, at + nearBytes}, {at, at + reach}, {at - reach, at}} {
		from, to := max(span[0], 0), min(span[1]+len(word), len(base))
		if from >= to {
			continue
		}
		if i := bytes.Index(base[from:to], word); i >= 0 {
			return from + i
		}
	}
	return -1
}

// commonPrefix returns the number of bytes with which both a and b begin.
func commonPrefix(a, b []byte) (n int) {
	size := min(len(a), len(b))
	for ; n+8 <= size; n += 8 {
		if unequal := binary.LittleEndian.Uint64(a[n:]) ^ binary.LittleEndian.Uint64(b[n:]); unequal != 0 {
			return n + bits.TrailingZeros64(unequal)/8
		}
	}
	for n < size && a[n] == b[n] {
		n++
	}
	return n
}
