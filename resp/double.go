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

// appendShortest appends a finite number other than 0. Redis writes no exponent if the last digit
// is worth 10^-6 to 10^7, or the first one 10^-3 to 10^3.
func appendShortest(dst []byte, f float64) []byte {
	if f < 0 {
		dst = append(dst, '-')
	}
	digits, last := grisu2(math.Abs(f))
	var room [32]byte
	text := decimal.AppendInt(room[:0], int64(digits))
	first := last + len(text) - 1
	if (last >= -6 && last <= 7) || (first >= -3 && first <= 3) {
		return appendPositional(dst, text, first+1)
	}

	dst = append(appendPositional(dst, text, 1), 'e')
	if first > 0 {
		dst = append(dst, '+')
	}
	return decimal.AppendInt(dst, int64(first))
}

// appendPositional appends digits with a point after so many of them. Up to seven zeros fill the
// way to a point that lies outside.
func appendPositional(dst, digits []byte, point int) []byte {
	switch {
	case point <= 0:
		return append(append(dst, "0.0000000"[:2-point]...), digits...)
	case point < len(digits):
		return append(append(append(dst, digits[:point]...), '.'), digits[point:]...)
	}
	return append(append(dst, digits...), "0000000"[:point-len(digits)]...)
}
