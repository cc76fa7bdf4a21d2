package lua

import (
	"math"
	"sync"
)

// C's pow, exp and log are correct to the last bit in nearly all cases, and scripts notice: the
// floor of log10(1000) must be 3. Those of Go's package math are not, so these compute with twice
// the precision and round once. A product is converted to float64 before it is added: on arm64 the
// compiler would fuse the two, and round differently.

// double is the number hi + lo. lo is smaller than half the last bit of hi.
type double struct{ hi, lo float64 }

func sum(a, b float64) double {
	s := a + b
	t := s - a
	return double{s, (a - (s - t)) + (b - t)}
}

func product(a, b float64) double {
	p := float64(a * b)
	return double{p, math.FMA(a, b, -p)}
}

func (a double) add(b double) double {
	s := sum(a.hi, b.hi)
	t := sum(a.lo, b.lo)
	s = sum(s.hi, s.lo+t.hi)
	return sum(s.hi, s.lo+t.lo)
}

func (a double) mul(b double) double {
	p := product(a.hi, b.hi)
	return sum(p.hi, p.lo+(float64(a.hi*b.lo)+float64(a.lo*b.hi)))
}

func (a double) div(b double) double {
	q := a.hi / b.hi
	r := a.add(b.mul(double{-q, 0}))
	q2 := r.hi / b.hi
	r = r.add(b.mul(double{-q2, 0}))
	return sum(q, q2).add(double{r.hi / b.hi, 0})
}

func (a double) scale(n int) double { return double{math.Ldexp(a.hi, n), math.Ldexp(a.lo, n)} }

// times multiplies by a power of two, which is exact.
func (a double) times(power float64) double {
	return double{float64(a.hi * power), float64(a.lo * power)}
}

var (
	ln2     = double{0x1.62e42fefa39efp-1, 0x1.abc9e3b39803fp-56}
	ln2Rest = 0x1.7b57a079a1934p-111 // the third part
)

// oneOver[n] is 1/n: the series need no divisions.
var oneOver = func() (r [46]double) {
	for n := 1; n < len(r); n++ {
		r[n] = double{1, 0}.div(double{float64(n), 0})
	}
	return r
}()

// logarithm returns the natural logarithm of a positive finite number: with x = 2^e * m and
// s = (m-1)/(m+1), that is e*ln 2 + 2*(s + s^3/3 + s^5/5 + ...).
func logarithm(x float64) double {
	m, e := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m += m
		e--
	}
	s := double{m - 1, 0}.div(sum(m, 1))
	square := s.mul(s)
	// The later terms are so small that they need less precision.
	tail := 0.0
	for n := 45; n > 21; n -= 2 {
		tail = float64(tail*square.hi) + oneOver[n].hi
	}
	series := double{tail, 0}
	for n := 21; n >= 1; n -= 2 {
		series = series.mul(square).add(oneOver[n])
	}
	r := series.mul(s).scale(1)
	if e != 0 {
		r = r.add(ln2.mul(double{float64(e), 0}))
	}
	return r
}

// exponential returns e^x: with x = k*ln 2 + 256*r, that is 2^k * (1 + r + r^2/2 + ...)^256.
func exponential(x double) double {
	k := math.RoundToEven(x.hi / math.Ln2)
	r := x.add(ln2.mul(double{-k, 0})).add(double{float64(-k * ln2Rest), 0}).scale(-8)
	// The sum less 1, so that the squares lose no precision: (1+p)^2 - 1 = 2p + p^2.
	p := double{}
	for n := 10; n >= 1; n-- {
		p = p.add(double{1, 0}).mul(r).mul(oneOver[n])
	}
	for range 8 {
		p = p.scale(1).add(p.mul(p))
	}
	return p.add(double{1, 0}).scale(int(k))
}

// invalid is the NaN that the processor gives, which Lua shows as -nan. That of package math has
// another bit, which the library bit would show.
var invalid = math.Float64frombits(0xFFF8 << 48)

func exp(x float64) float64 {
	if math.IsNaN(x) || x > 710 || x < -746 {
		return math.Exp(x)
	}
	return exponential(double{x, 0}).hi
}

func log(x float64) float64 {
	if x < 0 {
		return invalid
	}
	if !(x > 0) || x > math.MaxFloat64 || x == 1 {
		return math.Log(x)
	}
	return logarithm(x).hi
}

var log10OfE = double{1, 0}.div(logarithm(10))

func log10(x float64) float64 {
	switch {
	case x < 0:
		return math.Abs(invalid) // Redis shows "nan" here, and "-nan" for log
	case x > 0 && x <= math.MaxFloat64:
		return logarithm(x).mul(log10OfE).hi
	}
	return log(x)
}

const mostFactors = 64 // up to here, multiplying is faster than the logarithm, and as exact

// powerOf returns a^n.
func powerOf(a float64, n int) double {
	p, square := double{1, 0}, double{a, 0}
	for ; n > 1; n >>= 1 {
		if n&1 != 0 {
			p = p.mul(square)
		}
		square = square.mul(square)
	}
	return p.mul(square)
}

// pow returns a^b.
func pow(a, b float64) float64 {
	switch {
	case a != a && b != 0: // an odd power of a negative NaN is a positive one
		if math.Signbit(a) && math.Abs(math.Mod(b, 2)) == 1 {
			return -a
		}
		return a
	case b != b && a != 1:
		return b
	case b == 2:
		return a * a
	case b == 0.5 && a > 0:
		return math.Sqrt(a)
	case a == 0 || a == 1 || b == 0 || b == 1 || math.IsNaN(a+b) || math.IsInf(a, 0) || math.IsInf(b, 0):
		return math.Pow(a, b)
	}
	sign := 1.0
	if a < 0 {
		if b != math.Trunc(b) {
			return invalid
		}
		if math.Mod(b, 2) != 0 {
			sign = -1
		}
		a = -a
	}
	if n := math.Abs(b); n <= mostFactors && n == math.Trunc(n) {
		if p := powerOf(a, int(n)); p.hi > 1e-250 && p.hi < 1e250 {
			if b < 0 {
				p = double{1, 0}.div(p)
			}
			return sign * p.hi
		}
	}
	x := logarithm(a).mul(double{b, 0})
	if !(x.hi < 710 && x.hi > -746) {
		return sign * math.Pow(a, b) // an overflow or underflow
	}
	return sign * exponential(x).hi
}

const rootSteps = 256

// rootsOfTwo has 2^(i/rootSteps).
var rootsOfTwo = sync.OnceValue(func() *[rootSteps + 1]double {
	var roots [rootSteps + 1]double
	for i := range roots {
		roots[i] = exponential(ln2.mul(double{float64(i) / rootSteps, 0}))
	}
	roots[rootSteps] = double{2, 0} // exactly, or sinh(0) would not be 0
	return &roots
})

// hyperbolic returns sinh and cosh of |x|. It splits that into a + r, where e^a is in a table and r
// is tiny, and applies the addition theorems.
func hyperbolic(x float64) (sinh, cosh double) {
	x = math.Abs(x)
	if x > 40 {
		// Both are e^x/2. Halving in the exponent keeps cosh(710) finite, although e^710 is not.
		half := exponential(double{min(x, 1000), 0}.add(ln2.negated()))
		return half, half
	}

	// a is so near to x that the difference of their high parts is exact.
	k := int(math.RoundToEven(x * (rootSteps / math.Ln2)))
	doublings := float64(k) / rootSteps
	a := product(doublings, ln2.hi)
	r := sum(x-a.hi, -math.FMA(doublings, ln2.lo, a.lo))

	roots, power := rootsOfTwo(), float64(int64(1)<<(k/rootSteps))
	rising := roots[k%rootSteps].times(power / 2)
	falling := roots[rootSteps-k%rootSteps].times(0.25 / power)
	sinhA, coshA := sum(rising.hi, -falling.hi), sum(rising.hi, falling.hi)
	sinhA = sum(sinhA.hi, sinhA.lo+(rising.lo-falling.lo))
	coshA.lo += rising.lo + falling.lo

	// The series of cosh r - 1 and of sinh r - r are so small that they need less precision.
	square := r.hi * r.hi
	even := square * math.FMA(square, math.FMA(square, 1.0/720, 1.0/24), 0.5)
	odd := r.hi * square * math.FMA(square, math.FMA(square, 1.0/5040, 1.0/120), 1.0/6)
	advance := func(f, derivative double) double {
		step := product(derivative.hi, r.hi)
		linear := sum(f.hi, step.hi)
		rest := math.FMA(derivative.lo, r.hi, linear.lo+(f.lo+step.lo))
		return sum(linear.hi, rest+math.FMA(f.hi, even, derivative.hi*(float64(odd)+r.lo)))
	}
	return advance(sinhA, coshA), advance(coshA, sinhA)
}

func sinh(x float64) float64 {
	if math.IsNaN(x) {
		return x
	}
	s, _ := hyperbolic(x)
	return math.Copysign(s.hi, x)
}

func cosh(x float64) float64 {
	if math.IsNaN(x) {
		return x
	}
	_, c := hyperbolic(x)
	return c.hi
}

func tanh(x float64) float64 {
	if math.IsNaN(x) {
		return x
	}
	s, c := hyperbolic(min(math.Abs(x), 40)) // the result is 1 long before
	q := s.hi / c.hi
	rest := math.FMA(-q, c.hi, s.hi) + math.FMA(-q, c.lo, s.lo)
	return math.Copysign(q+rest/c.hi, x)
}
