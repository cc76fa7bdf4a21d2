package resp

import (
	"math"

	"github.com/kevydb/kevy/internal/base/decimal"
)

// AppendDouble appends a double as Redis 7.2 writes it. Integers have no fraction. Other numbers
// have few digits, but enough to give the same number when they are read. AppendDouble may
// overwrite up to six bytes of dst's capacity after the text.
func AppendDouble(dst []byte, f float64) []byte {
	switch {
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	case math.IsNaN(f):
		return append(dst, "nan"...)
	case f == 0 && math.Signbit(f):
		return append(dst, "-0"...)
	}
	if n := int64(f); math.Abs(f) <= 1<<62 && float64(n) == f {
		return decimal.AppendInt(dst, n)
	}
	return appendShortest(dst, f)
}

// appendShortest appends the digits of f. Short numbers are written in plain form, others
// with an exponent.
func appendShortest(dst []byte, f float64) []byte {
	if f < 0 {
		dst, f = append(dst, '-'), -f
	}

	var tmp [32]byte
	digits, last := appendDigits(tmp[:0], f)
	n := len(digits)
	exp := last + n - 1 // of the first digit

	size := max(exp, -exp)
	switch {
	case last >= 0 && size < n+7:
		dst = append(dst, digits...)
		return appendZeros(dst, last)
	case last < 0 && (last > -7 || size < 4):
		if point := n + last; point > 0 {
			dst = append(append(dst, digits[:point]...), '.')
			return append(dst, digits[point:]...)
		}
		dst = appendZeros(append(dst, "0."...), -last-n)
		return append(dst, digits...)
	}

	// The rest has an exponent.
	dst = append(dst, digits[0])
	if n > 1 {
		dst = append(append(dst, '.'), digits[1:]...)
	}
	dst = append(dst, 'e')
	if exp >= 0 {
		dst = append(dst, '+')
	}
	return decimal.AppendInt(dst, int64(exp))
}

func appendZeros(dst []byte, n int) []byte {
	for range n {
		dst = append(dst, '0')
	}
	return dst
}
