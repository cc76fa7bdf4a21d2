package resp

import (
	"math"
	"math/big"
	"math/bits"
)

// Redis prints the digits of Florian Loitsch's algorithm Grisu2 ("Printing Floating-Point Numbers
// Quickly and Accurately with Integers", 2010). They are not always the shortest, as strconv's are:
// 1e23 is 9999999999999999e7. So this is Grisu2 too:
//
//  1. All reals between the midpoints to its two neighbors stand for a double. Multiply the double
//     and both midpoints by a power of ten, as fixed-point numbers of 64 bits.
//  2. Narrow the interval by one unit at each end, which covers the errors of rounding.
//  3. Find the coarsest decimal grid that has a point in the interval.
//  4. Of its points in the interval, take the one nearest to the double.
//
// The errors, and so the digits, depend on the power. It is the smallest 10^(8i+4) that leaves at
// most 60 bits after the point.

// powerOfTen says that 10^decimal is about mantissa * 2^binary. The mantissa has all 64 bits.
type powerOfTen struct {
	mantissa        uint64
	binary, decimal int
}

const (
	leastDecimal    = -300 // for the largest double
	mostDecimal     = 324  // for the smallest
	decimalSpacing  = 8
	longestFraction = 60 // bits: ten times a fraction still fits
)

var powersOfTen = func() (table [(mostDecimal-leastDecimal)/decimalSpacing + 1]powerOfTen) {
	for i := range table {
		n := leastDecimal + i*decimalSpacing
		exact := new(big.Rat).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(n, -n))), nil))
		if n < 0 {
			exact.Inv(exact)
		}
		rounded := new(big.Float).SetPrec(64).SetRat(exact)
		binary := rounded.MantExp(nil) - 64
		mantissa, _ := rounded.SetMantExp(rounded, -binary).Uint64()
		table[i] = powerOfTen{mantissa, binary, n}
	}
	return table
}()

// scale returns the upper half of a product with the mantissa, rounded.
func (p *powerOfTen) scale(x uint64) uint64 {
	high, low := bits.Mul64(x, p.mantissa)
	return high + low>>63
}

// interval has the reals that stand for a double, in units of 10^exponent / 2^point.
type interval struct {
	top             uint64
	width, toDouble uint64 // from the top down
	point           uint
	exponent        int
}

// intervalOf is the steps 1 and 2, for a positive finite number.
func intervalOf(f float64) interval {
	// f is quarters * 2^binary, so that the midpoints are whole numbers too.
	stored, biased := math.Float64bits(f)%(1<<52), int(math.Float64bits(f)>>52)
	quarters, binary := 4*(uint64(min(biased, 1))<<52|stored), max(biased, 1)-1077
	bottom, top := quarters-2, quarters+2
	if stored == 0 {
		bottom++ // below a power of two, doubles are twice as dense
	}
	shift := bits.LeadingZeros64(top)
	binary -= shift

	// A factor of at least 2^n leaves at most -binary-n-1 bits after the point.
	needed := int(math.Ceil(float64(-binary-1-longestFraction) * (math.Ln2 / math.Ln10)))
	p := &powersOfTen[(needed-leastDecimal+decimalSpacing-1)/decimalSpacing]
	bottom, top = p.scale(bottom<<shift)+1, p.scale(top<<shift)-1
	return interval{top, top - bottom, top - p.scale(quarters<<shift), uint(-binary - p.binary - 64), -p.decimal}
}

// grisu2 returns a positive finite number as digits * 10^exponent.
func grisu2(f float64) (digits uint64, exponent int) {
	in := intervalOf(f)

	// Step 3 begins with the grid of whole numbers. Its highest point is digits, at gap below the top.
	spacing := uint64(1) << in.point
	digits, exponent = in.top>>in.point, in.exponent
	gap := in.top & (spacing - 1)
	if gap <= in.width {
		for gap+digits%10*spacing <= in.width {
			gap, spacing = gap+digits%10*spacing, 10*spacing
			digits, exponent = digits/10, exponent+1
		}
	} else {
		// A finer grid has no whole spacing, so all else is magnified.
		for gap >= in.width {
			in.width, in.toDouble = 10*in.width, 10*in.toDouble
			digits, gap = 10*digits+10*gap>>in.point, 10*gap&(spacing-1)
			exponent--
		}
	}

	// Step 4. Of two points that are equally near, the higher one wins.
	if in.toDouble > gap && in.width-gap >= spacing {
		digits -= min(in.toDouble-gap+(spacing-1)/2, in.width-gap) / spacing
	}
	return digits, exponent
}
