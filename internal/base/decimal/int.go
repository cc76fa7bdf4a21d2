package decimal

import "encoding/binary"

// Int parses an int64 in canonical form, which is exactly the text that formatting the number
// gives. Like Redis, it accepts no plus sign, no leading zeros, no "-0" and no spaces. The number
// is 0 if ok is false.
func Int(b []byte) (n int64, ok bool) {
	if len(b) == 1 && b[0]-'0' <= 9 {
		return int64(b[0] - '0'), true
	}
	return longInt(b)
}

// longInt is Int for all but a single digit.
func longInt(b []byte) (int64, bool) {
	negative := len(b) > 0 && b[0] == '-'
	if negative {
		b = b[1:]
	}
	if len(b) == 0 || b[0]-'1' > 8 {
		return 0, false
	}

	n, size := Digits(b)
	switch {
	case size < len(b):
		return 0, false
	case negative && n <= 1<<63:
		return -int64(n), true
	case n < 1<<63:
		return int64(n), true
	}
	return 0, false
}

// Digits parses the digits at the beginning of b, and returns how many it has read. It reads at
// most 19, so the number fits.
func Digits(b []byte) (n uint64, size int) {
	b = b[:min(len(b), mostBytes)]

	// Times and stream IDs have 13 digits. Each step joins all pairs of neighbours in the word.
	if len(b) >= 8 {
		const ones = 0x0101010101010101
		if x := binary.LittleEndian.Uint64(b) - '0'*ones; (x|(x+(0x7f-9)*ones))&(0x80*ones) == 0 {
			x = (x*10 + x>>8) & 0x00ff00ff00ff00ff
			x = (x*100 + x>>16) & 0x0000ffff0000ffff
			n, size = (x*10000+x>>32)&0xffffffff, 8
		}
	}
	for ; size < len(b) && b[size]-'0' <= 9; size++ {
		n = 10*n + uint64(b[size]-'0')
	}
	return n, size
}
