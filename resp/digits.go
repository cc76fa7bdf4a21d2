package resp

import (
	"math"
	"math/big"
	"math/bits"
	"strconv"
	"sync"
)

// Redis finds the digits of a double by the algorithm Grisu2 (Florian Loitsch, "Printing
// floating-point numbers quickly and accurately with integers"). In a few cases its digits are
// not those of package strconv: it takes the upper one of two that are equally near, and now and
// then a digit too many.

// scaled is the number f * 2^e.
type scaled struct {
	f uint64
	e int
}

func (a scaled) normalized() scaled {
	n := bits.LeadingZeros64(a.f)
	return scaled{a.f << n, a.e - n}
}

// times returns a*b with its upper 64 bits, rounded.
func (a scaled) times(b scaled) scaled {
	hi, lo := bits.Mul64(a.f, b.f)
	return scaled{hi + lo>>63, a.e + b.e + 64}
}

// powers has every eighth power of ten from 10^firstPower on.
const (
	firstPower = -348
	powerStep  = 8
	powerCount = 87
)

var powers = sync.OnceValue(func() *[powerCount]scaled {
	var all [powerCount]scaled
	for i := range all {
		k := int64(firstPower + i*powerStep)
		power := new(big.Int).Exp(big.NewInt(10), big.NewInt(max(k, -k)), nil)
		x := new(big.Float).SetPrec(64).SetInt(power)
		if k < 0 {
			x.SetPrec(0).SetInt(power) // exact
			x = new(big.Float).SetPrec(64).Quo(big.NewFloat(1), x)
		}
		exponent := x.MantExp(x) - 64
		f, _ := x.SetMantExp(x, 64).Uint64()
		all[i] = scaled{f, exponent}
	}
	return &all
})

// powerFor returns the k, and 10^k, that bring a number with the binary exponent e into the
// range where 32 bits are its whole part.
func powerFor(e int) (k int, power scaled) {
	const least, most = -60, -32
	all := powers()
	i := (int(-float64(e+powerCount)*(math.Ln2/math.Ln10)) - firstPower) / powerStep
	for {
		switch sum := e + all[i].e + 64; {
		case sum < least:
			i++
		case sum > most:
			i--
		default:
			return firstPower + i*powerStep, all[i]
		}
	}
}

// appendDigits appends the digits of a positive number. last is the decimal exponent of the last
// one.
func appendDigits(dst []byte, f float64) (digits []byte, last int) {
	const mantissa, bias = 52, 1075
	b := math.Float64bits(f)
	value := scaled{b & (1<<mantissa - 1), int(b >> mantissa)}
	if value.e > 0 {
		value.f |= 1 << mantissa
	} else {
		value.e = 1
	}
	value.e -= bias

	// All numbers between lower and upper are nearer to f than to any other double.
	upper := scaled{2*value.f + 1, value.e - 1}.normalized()
	lower := scaled{2*value.f - 1, value.e - 1}
	if value.f == 1<<mantissa {
		lower = scaled{4*value.f - 1, value.e - 2}
	}
	lower = scaled{lower.f << (lower.e - upper.e), upper.e}

	k, power := powerFor(upper.e)
	value, upper, lower = value.normalized().times(power), upper.times(power), lower.times(power)
	upper.f-- // the products may be off by one
	lower.f++
	r := rounder{room: upper.f - lower.f, gap: upper.f - value.f}

	// The digits of upper, until the rest of them makes no difference.
	shift := -upper.e & 63 // 32 to 60, so the whole part is not 0
	one := uint64(1) << shift
	whole, part := upper.f>>shift, upper.f&(one-1)
	if part > r.room { // the usual case: all digits of the whole part are needed
		dst = strconv.AppendUint(dst, whole, 10)
	} else {
		for unit, left := uint64(1e9), 9; ; unit, left = unit/10, left-1 {
			if digit := whole / unit; digit > 0 || len(dst) > 0 {
				dst = append(dst, '0'+byte(digit))
			}
			whole %= unit
			if rest := whole<<shift + part; rest <= r.room {
				r.round(dst, rest, unit<<shift)
				return dst, left - k
			}
		}
	}
	gap := r.gap
	for unit, left := uint64(10), -1; ; unit, left = unit*10, left-1 {
		part *= 10
		r.room *= 10
		dst = append(dst, '0'+byte(part>>shift))
		part &= one - 1
		if part < r.room {
			r.gap = gap * unit
			r.round(dst, part, one)
			return dst, left - k
		}
	}
}

// rounder knows how far the number (gap) and the lower limit (room) are below the upper limit.
type rounder struct{ room, gap uint64 }

// round lowers the last digit as long as that brings the digits nearer to the number. rest is
// how far they are below the upper limit, unit what one of the last digit is.
func (r *rounder) round(digits []byte, rest, unit uint64) {
	for rest < r.gap && r.room-rest >= unit && (rest+unit < r.gap || r.gap-rest > rest+unit-r.gap) {
		digits[len(digits)-1]--
		rest += unit
	}
}
