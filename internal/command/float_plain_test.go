package command

import (
	"math/big"
	"math/rand/v2"
	"testing"
)

// checkPlainSum compares appendPlainSum with longDouble. It returns the sum, and whether
// appendPlainSum has taken the numbers.
func checkPlainSum(t *testing.T, a, b string) (sum string, plain bool) {
	t.Helper()
	got, plain := appendPlainSum(nil, []byte(a), []byte(b))
	x, y := newLongDouble(), newLongDouble()
	if x.parse([]byte(a)) && y.parse([]byte(b)) && x.add(y) {
		sum = string(x.format())
	}
	if plain && string(got) != sum {
		t.Fatalf("%s + %s = %s, want %q", a, b, got, sum)
	}
	return sum, plain
}

func TestPlainSumEdges(t *testing.T) {
	numbers := []string{
		"", "-", ".", "-.", "1.2.3", "+1", "1e3", "0x10", "inf", " 1", "0", "-0", "0.000", "1.", ".5", "-007.50",
		"0.999999999999999999", "0.9999999999999999999999999", "-0.000000000000000004", "0.000000000000000005",
		"0.000003814697265625", "0.000011444091796875", // halfway between two results
		"9223372036854775807", "9223372036854775807.75", "-9223372036854775808", "18446744073709551615.5",
		"18446744073709551617", "-18446744073709551619", "99999999999999999999999999999999999999",
		"0.000000000000000000000000001", "0.0000000000000000000000000001",
	}
	for _, a := range numbers {
		for _, b := range numbers {
			checkPlainSum(t, a, b)
		}
	}
}

func TestPlainSumRandom(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	digits := func(most int) string {
		alphabet := []string{"0123456789", "0123456789", "09", "0005"}[r.IntN(4)]
		b := make([]byte, r.IntN(most+1))
		for i := range b {
			b[i] = alphabet[r.IntN(len(alphabet))]
		}
		return string(b)
	}
	number := func() string {
		sign := []string{"", "-"}[r.IntN(2)]
		if r.IntN(4) == 0 { // up to 66 bits, so that many are halfway between two long doubles
			f := new(big.Float).SetPrec(66).SetUint64(r.Uint64())
			f.Add(f, big.NewFloat(float64(r.IntN(4))/4))
			return sign + f.SetMantExp(f, -r.IntN(18)).Text('f', 19)
		}
		return sign + digits(1+r.IntN(21)) + "." + digits(r.IntN(29))
	}

	const rounds = 10_000
	taken := 0
	for range rounds {
		// The second sum begins with a stored result, as the next command would.
		sum, _ := checkPlainSum(t, number(), number())
		_, plain := checkPlainSum(t, sum, number())
		taken += boolInt(plain)
	}
	if taken < rounds/2 {
		t.Errorf("only %d of %d sums were plain", taken, rounds)
	}
}
