package decimal

import (
	"math/rand/v2"
	"strconv"
	"testing"
)

// TestIntAgainstStrconv puts every byte at every place of numbers of all lengths.
func TestIntAgainstStrconv(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	check := func(text []byte) {
		want, err := strconv.ParseInt(string(text), 10, 64)
		canonical := err == nil && strconv.FormatInt(want, 10) == string(text)
		if got, ok := Int(text); ok != canonical || ok && got != want || !ok && got != 0 {
			t.Fatalf("%q: %d, %v", text, got, ok)
		}
	}
	for _, text := range []string{
		"", "-", "9223372036854775807", "9223372036854775808", "-9223372036854775808",
		"-9223372036854775809", "10000000000000000000", "18446744073709551617",
	} {
		check([]byte(text))
	}
	for shift := range 64 {
		text := strconv.AppendUint(nil, r.Uint64()>>shift, 10)
		for i, digit := range text {
			for c := range 256 {
				text[i] = byte(c)
				check(text)
			}
			text[i] = digit
		}
	}
}
