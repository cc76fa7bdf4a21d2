package lua

import "math"

// OpenMath puts the library math into env.
func (s *State) OpenMath(env *Table) {
	one := func(f func(float64) float64) Func {
		return func(c *Call) int {
			x := c.Number(1)
			if x == x { // a NaN stays as it is
				x = f(x)
			}
			return c.Return(Number(x))
		}
	}
	t := s.library(env, "math", []Reg{
		{"abs", func(c *Call) int { return c.Return(Number(math.Abs(c.Number(1)))) }},
		{"acos", one(acos)},
		{"asin", one(asin)},
		{"atan2", two(atan2)},
		{"atan", one(atan)},
		{"ceil", one(math.Ceil)},
		{"cosh", one(cosh)},
		{"cos", one(cos)},
		{"deg", one(func(x float64) float64 { return x / radiansPerDegree })},
		{"exp", one(exp)},
		{"floor", one(math.Floor)},
		{"fmod", two(fmod)},
		{"frexp", mathFrexp},
		{"ldexp", func(c *Call) int {
			exponent := c.Int(2)
			return c.Return(Number(math.Ldexp(c.Number(1), exponent)))
		}},
		{"log10", one(log10)},
		{"log", one(log)},
		{"max", mathMax},
		{"min", mathMin},
		{"modf", mathModf},
		{"pow", two(pow)},
		{"rad", one(func(x float64) float64 { return x * radiansPerDegree })},
		{"random", s.random.call},
		{"randomseed", func(c *Call) int {
			s.random.Seed(int32(c.Int(1)))
			return 0
		}},
		{"sinh", one(sinh)},
		{"sin", one(sin)},
		{"sqrt", one(math.Sqrt)},
		{"tanh", one(tanh)},
		{"tan", one(tan)},
	})
	t.SetString("pi", Number(math.Pi))
	t.SetString("huge", Number(math.Inf(1)))
	t.SetString("mod", t.GetString("fmod"))
}

const radiansPerDegree = math.Pi / 180

// two makes a function of two numbers. If both arguments are wrong, the error names the second one:
// C compilers for x86 evaluate the arguments of a call from the right.
func two(f func(x, y float64) float64) Func {
	return func(c *Call) int {
		y := c.Number(2)
		return c.Return(Number(f(c.Number(1), y)))
	}
}

func fmod(x, y float64) float64 {
	switch {
	case x != x:
		return x
	case y != y:
		return y
	case math.IsInf(x, 0) || y == 0:
		return invalid
	}
	return math.Mod(x, y)
}

func mathFrexp(c *Call) int {
	f, e := math.Frexp(c.Number(1))
	c.Push(Number(f))
	c.Push(Int(int64(e)))
	return 2
}

func mathModf(c *Call) int {
	x := c.Number(1)
	whole := math.Trunc(x)
	part := x - whole
	if math.IsInf(x, 0) {
		part = 0
	}
	c.Push(Number(whole))
	c.Push(Number(math.Copysign(part, x)))
	return 2
}

func mathMax(c *Call) int {
	most := c.Number(1)
	for i := 2; i <= len(c.args); i++ {
		if x := c.Number(i); x > most {
			most = x
		}
	}
	return c.Return(Number(most))
}

func mathMin(c *Call) int {
	least := c.Number(1)
	for i := 2; i <= len(c.args); i++ {
		if x := c.Number(i); x < least {
			least = x
		}
	}
	return c.Return(Number(least))
}

// Random is the generator of math.random, POSIX's lrand48. With the same seed it gives the same
// numbers as in Redis.
type Random uint64

const (
	firstRandom Random = 0x1234ABCD330E // before anybody seeds it
	randomMax          = math.MaxInt32
)

// Seed starts a sequence.
func (r *Random) Seed(n int32) { *r = Random(uint64(uint32(n))<<16 | 0x330E) }

func (r *Random) next() int64 {
	*r = (*r*0x5DEECE66D + 0xB) & (1<<48 - 1)
	return int64(*r >> 17)
}

// Random returns the generator that the state's scripts share.
func (s *State) Random() *Random { return &s.random }

func (r *Random) call(c *Call) int {
	x := float64(r.next()%randomMax) / randomMax
	switch len(c.args) {
	case 0:
		return c.Return(number(x))
	case 1:
		high := c.Int(1)
		if high < 1 {
			c.ArgError(1, "interval is empty")
		}
		return c.Return(number(math.Floor(x*float64(high)) + 1))
	case 2:
		low, high := c.Int(1), c.Int(2)
		if low > high {
			c.ArgError(2, "interval is empty")
		}
		return c.Return(number(math.Floor(x*float64(int32(high-low+1))) + float64(low)))
	}
	c.Errorf("wrong number of arguments")
	return 0
}
