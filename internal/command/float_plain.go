package command

import (
	"bytes"
	"math/bits"
	"strconv"
)

// Nearly all numbers of INCRBYFLOAT are plain decimals of moderate size, such as -10.25. This file
// adds those with integers of 128 bits. Each step is exact and then rounds once, so the results are
// those of longDouble, which takes all other numbers.

// plainFloat is the long double mantissa * 2^exp. The mantissa is 0 or has its top bit set.
type plainFloat struct {
	mantissa uint64
	exp      int
	neg      bool
}

// appendPlainSum appends the sum of two numbers as longDouble.format does. ok is false if a text is
// not a plain decimal, or if the numbers need more than 128 bits.
func appendPlainSum(dst, a, b []byte) (text []byte, ok bool) {
	x, okX := parsePlain(a)
	y, okY := parsePlain(b)
	if !okX || !okY {
		return nil, false
	}
	sum, ok := x.plus(y)
	if !ok {
		return nil, false
	}
	return sum.appendTo(dst)
}

// parsePlain parses digits with an optional minus sign and an optional point.
func parsePlain(b []byte) (f plainFloat, ok bool) {
	const maxDigits, maxDecimals = 38, 27 // 10^38 < 2^127, and 5^27 < 2^64
	if f.neg = len(b) > 0 && b[0] == '-'; f.neg {
		b = b[1:]
	}

	// The number is n / 10^decimals, which is n / fives * 2^-decimals.
	var n uint128
	digits, decimals, fives, point := 0, 0, uint64(1), false
	for _, c := range b {
		if c == '.' && !point {
			point = true
			continue
		}
		if digits++; c < '0' || c > '9' || digits > maxDigits {
			return f, false
		}
		carry, lo := bits.Mul64(n.lo, 10)
		n = uint128{n.hi*10 + carry, lo}.plus(uint128{0, uint64(c - '0')})
		if point {
			decimals, fives = decimals+1, fives*5
		}
	}
	if digits == 0 || decimals > maxDecimals {
		return f, false
	}
	if n == (uint128{}) {
		return f, true
	}

	// Shift both sides so that the quotient has exactly 64 bits.
	up, down := 128-n.bitLen(), bits.LeadingZeros64(fives)
	divisor := fives << down
	if n.shiftLeft(up).hi >= divisor {
		up--
	}
	n = n.shiftLeft(up)
	quotient, rest := bits.Div64(n.hi, n.lo, divisor)
	exact := uint128{0, quotient}
	if rest > divisor-rest || rest == divisor-rest && quotient&1 == 1 {
		exact = exact.plus(uint128{0, 1})
	}
	return roundedFloat(exact, down-up-decimals, f.neg), true
}

// roundedFloat returns the long double that is nearest to n * 2^exp.
func roundedFloat(n uint128, exp int, neg bool) plainFloat {
	extra := n.bitLen() - 64
	if extra <= 0 {
		return plainFloat{n.lo << -extra, exp + extra, neg}
	}
	if n = n.roundedShiftRight(extra); n.hi != 0 {
		return plainFloat{1 << 63, exp + extra + 1, neg}
	}
	return plainFloat{n.lo, exp + extra, neg}
}

// plus returns the rounded sum. ok is false if the exact sum needs more than 128 bits.
func (f plainFloat) plus(g plainFloat) (sum plainFloat, ok bool) {
	switch {
	case f.mantissa == 0:
		return g, true
	case g.mantissa == 0:
		return f, true
	case f.exp < g.exp || f.exp == g.exp && f.mantissa < g.mantissa:
		f, g = g, f
	}
	if f.exp-g.exp >= 64 {
		return sum, false
	}
	large, small := uint128{0, f.mantissa}.shiftLeft(f.exp-g.exp), uint128{0, g.mantissa}
	if f.neg != g.neg {
		return roundedFloat(large.minus(small), g.exp, f.neg), true
	}
	return roundedFloat(large.plus(small), g.exp, f.neg), true
}

// appendTo appends the number with 17 decimals, without trailing zeros. ok is false if the number
// is too large or too small.
func (f plainFloat) appendTo(dst []byte) (text []byte, ok bool) {
	const one = 1e17
	point := -f.exp
	if f.mantissa == 0 {
		return append(dst, '0'), true
	}
	if point < 1 || point > 127 {
		return nil, false
	}

	whole := f.mantissa >> point
	hi, lo := bits.Mul64(f.mantissa-whole<<point, one)
	decimals := uint128{hi, lo}.roundedShiftRight(point).lo
	if decimals == one {
		whole, decimals = whole+1, 0
	}

	if f.neg && whole|decimals != 0 {
		dst = append(dst, '-')
	}
	dst = strconv.AppendUint(dst, whole, 10)
	if decimals == 0 {
		return dst, true
	}

	// The leading 1 keeps the zeros of the decimals, and then makes room for the point.
	at := len(dst)
	dst = strconv.AppendUint(dst, one+decimals, 10)
	dst[at] = '.'
	return bytes.TrimRight(dst, "0"), true
}

// uint128 is an unsigned integer. Shifts are by 0 to 127 bits.
type uint128 struct{ hi, lo uint64 }

func (a uint128) bitLen() int {
	if a.hi != 0 {
		return 64 + bits.Len64(a.hi)
	}
	return bits.Len64(a.lo)
}

func (a uint128) plus(b uint128) uint128 {
	lo, carry := bits.Add64(a.lo, b.lo, 0)
	return uint128{a.hi + b.hi + carry, lo}
}

func (a uint128) minus(b uint128) uint128 {
	lo, borrow := bits.Sub64(a.lo, b.lo, 0)
	return uint128{a.hi - b.hi - borrow, lo}
}

func (a uint128) shiftLeft(n int) uint128 {
	if n >= 64 {
		return uint128{a.lo << (n - 64), 0}
	}
	return uint128{a.hi<<n | a.lo>>(64-n), a.lo << n}
}

func (a uint128) shiftRight(n int) uint128 {
	if n >= 64 {
		return uint128{0, a.hi >> (n - 64)}
	}
	return uint128{a.hi >> n, a.lo>>n | a.hi<<(64-n)}
}

// roundedShiftRight returns a / 2^n, rounded to nearest even. REQUIRES: n > 0.
func (a uint128) roundedShiftRight(n int) uint128 {
	const half = 1 << 63
	q, rest := a.shiftRight(n), a.shiftLeft(128-n)
	if rest.hi > half || rest.hi == half && (rest.lo != 0 || q.lo&1 == 1) {
		return q.plus(uint128{0, 1})
	}
	return q
}
