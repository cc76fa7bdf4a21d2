package rdb

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"sync"
)

// LZF compresses a string to literals and references. A byte below 32 is followed by literals, one
// more than its value. Any other byte begins a reference: 3 bits of length (7 means that another
// byte of length follows) and 13 bits of distance. LZF is by Marc Alexander Lehmann.
//
// This implementation finds the same references as Redis, so compressed strings are equal byte for
// byte. Unlike Redis, it leaves a long string uncompressed if samples of the string hardly shrink.
const (
	lzfTable    = 1 << 16
	lzfLiterals = 32      // most literals of one run
	lzfDistance = 1 << 13 // greatest distance of a reference
	lzfMatch    = 264     // longest match of a reference, in bytes
)

// LZF is slowest on bytes that it can't compress, such as images and encrypted values. So a long
// string is first judged by samples.
const (
	sampledFrom = 64 << 10        // bytes of the shortest such string
	sampleEvery = 128 << 10       // bytes for which one sample stands
	sampleBytes = 2 * lzfDistance // so the sample has references of every distance
	sampleGain  = sampleBytes / 8 // bytes that a sample must lose
)

// lzfMatcher records where each sequence of three bytes was last seen. An entry is a position plus
// base. Each string's base is more than lzfDistance above all earlier entries, so the table need
// not be cleared.
type lzfMatcher struct {
	seen [lzfTable]uint32
	base uint32
}

var lzfMatchers = sync.Pool{New: func() any { return new(lzfMatcher) }}

// appendPacked appends in to dst in compressed form. ok is false if the result is not at least five
// bytes shorter, or if samples show that the gain is small. Then the appended bytes mean nothing.
func appendPacked(dst, in []byte) (out []byte, ok bool) {
	if len(in) <= 4 || len(in) > 1<<31 {
		return dst, false
	}
	m := lzfMatchers.Get().(*lzfMatcher)
	defer lzfMatchers.Put(m)
	dst = slices.Grow(dst, len(in)+len(in)/lzfLiterals+2*lzfLiterals) // if there are only literals
	room := dst[len(dst):cap(dst)]
	if len(in) >= sampledFrom && !m.samplesShrink(room, in) {
		return dst, false
	}
	n, ok := m.packAnew(room, in)
	return dst[:len(dst)+n], ok
}

// samplesShrink reports whether any sample of in gets shorter by sampleGain. It overwrites room.
func (m *lzfMatcher) samplesShrink(room, in []byte) bool {
	for part := range slices.Chunk(in, sampleEvery) {
		if len(part) < sampleBytes {
			break
		}
		middle := part[(len(part)-sampleBytes)/2:][:sampleBytes]
		if n, ok := m.packAnew(room, middle); ok && n <= sampleBytes-sampleGain {
			return true
		}
	}
	return false
}

// packAnew is pack, after which m has forgotten the string.
func (m *lzfMatcher) packAnew(out, in []byte) (n int, ok bool) {
	if uint64(m.base)+lzfDistance+uint64(len(in)) >= 1<<32 {
		*m = lzfMatcher{}
	}
	m.base += lzfDistance
	n, ok = m.pack(out, in)
	m.base += uint32(len(in))
	return n, ok
}

// pack compresses in to out, and returns the length of the result.
func (m *lzfMatcher) pack(out, in []byte) (n int, ok bool) {
	in, out = slices.Clip(in), slices.Clip(out) // saves the compiler two registers

	// The bytes from written to at are literals. As in Redis, no reference leads to the first byte.
	at, written := 1, 0
	for {
		var distance int
		if at, distance = m.next(in, at); distance == 0 {
			break
		}

		// Most runs are short. Writing them with a fixed length needs no call and no branch.
		if run := at - written; run <= 16 && written+16 <= len(in) {
			to := out[n : n+17]
			to[0] = byte(run - 1)
			*(*[16]byte)(to[1:]) = [16]byte(in[written : written+16])
			n += run + min(run, 1)
		} else {
			n = putLiterals(out, n, in[written:at])
		}

		// With this test the processor can guess the length, and go on before the bytes are compared.
		length := 3
		if at+3 < len(in) && in[at+3] == in[at+3-distance] {
			length = matchLength(in, at-distance, at)
		}
		n += putReference((*[3]byte)(out[n:n+3]), distance-1, length-2)
		at += length
		if written = at; at+2 >= len(in) {
			break
		}

		// Only the last two positions of a match are recorded.
		last, now := binary.BigEndian.Uint32(in[at-2:at+2]), m.base+uint32(at)
		*m.slot(last >> 8), *m.slot(last) = now-2, now-1
	}

	// Redis gives up unless three more bytes fit after the open run.
	if run := at - written; n+run+run/lzfLiterals+1+3 > len(in)-4 {
		return 0, false
	}
	return putLiterals(out, n, in[written:]), true
}

// next returns the first match of three bytes at or after the position at. distance is the number
// of bytes back to their earlier occurrence, or 0 if there is no match. next adds each position
// that it scans to the hash table.
func (m *lzfMatcher) next(in []byte, at int) (found, distance int) {
	three, now := uint32(in[at])<<8|uint32(in[at+1]), m.base+uint32(at)
	for end := uint(at + 2); end < uint(len(in)); end, now = end+1, now+1 {
		three = three<<8 | uint32(in[end])
		slot := m.slot(three)
		back := uint(now - *slot)
		*slot = now

		// If the hash and the last byte are equal, all three bytes are.
		if back <= lzfDistance && in[end-back] == byte(three) {
			return int(end - 2), int(back)
		}
	}
	return len(in) - 2, 0
}

// slot returns the table's entry for the three lowest bytes of a number.
func (m *lzfMatcher) slot(three uint32) *uint32 { return &m.seen[uint16(three>>8-5*three)] }

// matchLength returns how many bytes a reference to in[ref:] takes from in[at:]. The first three
// are equal. As in Redis, a match leaves the last two bytes of the input alone, unless it has 3 or
// 19 bytes.
func matchLength(in []byte, ref, at int) int {
	most := min(len(in)-at-2, lzfMatch)
	if most > 16 {
		most = max(most, 19)
	}
	n := 3
	for ; n+8 <= most; n += 8 {
		x, y := in[ref+n:ref+n+8], in[at+n:at+n+8]
		if differ := binary.LittleEndian.Uint64(x) ^ binary.LittleEndian.Uint64(y); differ != 0 {
			return n + bits.TrailingZeros64(differ)/8
		}
	}
	for n < most && in[ref+n] == in[at+n] {
		n++
	}
	return n
}

// putLiterals writes runs of literals at out[n:], and returns where they end.
func putLiterals(out []byte, n int, literals []byte) int {
	for len(literals) > 0 {
		run := copy(out[n+1:][:lzfLiterals], literals)
		out[n] = byte(run - 1)
		n, literals = n+1+run, literals[run:]
	}
	return n
}

// putReference writes a reference with the numbers that the format has, and returns its size.
func putReference(out *[3]byte, distance, length int) int {
	if length < 7 {
		out[0], out[1] = byte(distance>>8)|byte(length)<<5, byte(distance)
		return 2
	}
	out[0], out[1], out[2] = byte(distance>>8)|7<<5, byte(length-7), byte(distance)
	return 3
}
