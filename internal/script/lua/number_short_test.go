package lua

import (
	"math/rand/v2"
	"strconv"
	"testing"
)

// TestShortNumbers compares the fast path for short decimals with the standard library.
func TestShortNumbers(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 100_000 {
		text := make([]byte, 1+rng.IntN(18))
		for i := range text {
			text[i] = "0123456789."[rng.IntN(11)]
		}
		want, err := strconv.ParseFloat(string(text), 64)
		if got, ok := ParseNumber(string(text)); got != want || ok != (err == nil) {
			t.Fatalf("%s: %v %v, want %v %v", text, got, ok, want, err)
		}
	}
}
