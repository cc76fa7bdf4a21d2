package lua

import (
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// TestMathIsC compares the functions of math with C's. In nearly all cases even the last bit must
// be the same: C's own functions are off by it now and then. Those that are so
// more often are in TestMathIsCorrectlyRounded.
func TestMathIsC(t *testing.T) {
	const program = `
		local seed = 7
		local function random() seed = (seed * 1103515245 + 12345) % 2147483648 return seed / 2147483648 end
		for i = 1, 1000 do
		  local size = 10 ^ (math.floor(random() * 8) - 4)
		  local x, y = random() * size, (random() - 0.5) * 40
		  for _, v in ipairs{
		    x ^ y, math.floor(x * 10) ^ math.floor(y), math.exp(y), math.log(x), math.sqrt(x),
		    math.sin(x), math.cos(y), math.tan(y), math.asin(x / 1e4), math.acos(x / 1e4), math.atan(y), math.atan2(x, y),
		    math.fmod(x, y), math.deg(x), math.rad(x), x % y,
		  } do print(("%.14g %.17g"):format(v, v)) end
		end
		for i = -30, 30 do print(10 ^ i, 2 ^ i, math.log10(10 ^ i), math.log(2 ^ i) / math.log(2), (-3) ^ i, math.modf(i / 4)) end
		for _, x in ipairs{0, -0, 1, -1, 0.5, 2, 1 / 0, -1 / 0, 0 / 0, 1e300, 1e-300, 709, 710, -745} do
		  print(math.exp(x), math.log(x), math.log10(x), math.sin(x), math.cos(x), math.tan(x), math.atan(x), math.sinh(x), math.cosh(x), math.tanh(x))
		  print(x ^ 2, x ^ 0.5, x ^ -1, x ^ 3, 2 ^ x, x ^ x, math.asin(x), math.acos(x), math.atan2(x, 1), math.atan2(1, x), math.modf(x), math.frexp(x))
		end`
	got, want := runProgram(t, program), cLua(t, program)
	if len(got) != len(want) {
		t.Fatalf("%d lines, want %d", len(got), len(want))
	}
	lastBits := 0
	for i := range want {
		a, b := strings.Split(portable(got[i]), " "), strings.Split(portable(want[i]), " ")
		if slices.Equal(a, b) {
			continue
		}
		x, _ := ParseNumber(a[len(a)-1])
		y, _ := ParseNumber(b[len(b)-1])
		if lastBits++; len(a) != 2 || math.Abs(x-y) > 4.5e-16*math.Abs(y) {
			t.Errorf("line %d:\n got %s\nwant %s", i+1, got[i], want[i])
		}
	}
	if lastBits > len(want)/50 {
		t.Errorf("%d of %d results differ in the last bit", lastBits, len(want))
	}
	t.Logf("%d of %d results differ in the last bit", lastBits, len(want))
}

func precise(x float64) *big.Float { return big.NewFloat(x).SetPrec(256) }

// preciseExp returns e^x as (1 + x/2^120)^(2^120).
func preciseExp(x *big.Float) *big.Float {
	e := precise(0).SetMantExp(x, -120)
	e.Add(e, precise(1))
	for range 120 {
		e.Mul(e, e)
	}
	return e
}

// preciseLog improves Go's logarithm by Newton's method.
func preciseLog(x float64) *big.Float {
	y := precise(math.Log(x))
	y.Add(y, precise(0).Quo(precise(x), preciseExp(y)))
	return y.Sub(y, precise(1))
}

func TestMathIsCorrectlyRounded(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 1))
	ln10 := preciseLog(10)
	for range *randomCases {
		x := math.Ldexp((2*r.Float64()-1)*720, -r.IntN(40))
		check := func(name string, got float64, dividend, divisor *big.Float) {
			if want, _ := precise(0).Quo(dividend, divisor).Float64(); got != want {
				t.Errorf("%s(%v) = %v, want %v", name, x, got, want)
			}
		}
		rising := preciseExp(precise(x))
		falling := precise(0).Quo(precise(1), rising)
		odd, even := precise(0).Sub(rising, falling), precise(0).Add(rising, falling)
		check("sinh", sinh(x), odd, precise(2))
		check("cosh", cosh(x), even, precise(2))
		check("tanh", tanh(x), odd, even)
		check("log10", log10(math.Abs(x)), preciseLog(math.Abs(x)), ln10)
	}
}
