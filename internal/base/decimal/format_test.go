package decimal

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

// TestAppendAgainstStrconv formats all values of each half of eightDigits, the neighbours of the
// powers of ten, and random numbers of all lengths.
func TestAppendAgainstStrconv(t *testing.T) {
	check := func(n uint64) {
		if got, want := string(AppendUint([]byte("x"), n)), "x"+strconv.FormatUint(n, 10); got != want {
			t.Fatalf("AppendUint: got %q, want %q", got, want)
		}
		for _, n := range []int64{int64(n), -int64(n)} {
			if got, want := string(AppendInt([]byte("x"), n)), "x"+strconv.FormatInt(n, 10); got != want {
				t.Fatalf("AppendInt: got %q, want %q", got, want)
			}
		}
	}
	for n := range uint64(10_000) {
		check(n)
		check(n * 10_000)
	}
	for power, i := uint64(1), 0; i < 20; power, i = 10*power, i+1 {
		check(power - 1)
		check(power)
	}
	check(1 << 63)
	check(math.MaxUint64)

	r := rand.New(rand.NewPCG(1, 2))
	for i := range 10_000 {
		check(r.Uint64() >> (i % 64))
	}
}
