package decimal

import (
	"encoding/binary"
	"math/bits"
)

// zeros has the digit 0 in each byte.
const zeros = 0x3030303030303030

// AppendInt appends n as AppendUint does, with a minus sign if n is negative.
func AppendInt(dst []byte, n int64) []byte {
	if n < 0 {
		return AppendUint(append(dst, '-'), -uint64(n))
	}
	return AppendUint(dst, uint64(n))
}

// AppendUint appends the digits of n. It may overwrite up to six bytes of dst's capacity after
// them.
func AppendUint(dst []byte, n uint64) []byte {
	switch {
	case n < 10:
		return append(dst, '0'+byte(n))
	case n < 1e8:
		digits := eightDigits(n)
		leading := bits.TrailingZeros64(digits) / 8
		dst = binary.LittleEndian.AppendUint64(dst, (digits|zeros)>>(8*leading))
		return dst[:len(dst)-leading]
	}
	return binary.LittleEndian.AppendUint64(AppendUint(dst, n/1e8), eightDigits(n%1e8)|zeros)
}

// eightDigits returns the decimal digits of n, one in each byte, with the first in the lowest byte.
// Each step divides all parts of the word at once, by a multiplication. REQUIRES: n < 1e8.
func eightDigits(n uint64) uint64 {
	fours := n/1e4 | n%1e4<<32
	hundreds := fours * 10486 >> 20 & 0x0000007f0000007f
	twos := hundreds | (fours-100*hundreds)<<16
	tens := twos * 103 >> 10 & 0x000f000f000f000f
	return tens | (twos-10*tens)<<8
}
