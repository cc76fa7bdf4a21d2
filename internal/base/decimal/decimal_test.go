package decimal

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

func TestShortForms(t *testing.T) {
	for want, texts := range map[bool][]string{
		true:  {"0", "-0", "007", "2.5", "-.5", "1700000000.123456", "9999999999999999999"},
		false: {"", "-", ".", "1.", "1.2.3", "--1", "+1", "1e3", " 1", "1:", "inf", "0.30000000000000004"},
	} {
		for _, text := range texts {
			if _, ok := Short([]byte(text)); ok != want {
				t.Errorf("%q: ok is %v", text, ok)
			}
		}
	}
}

func TestShortAgainstParseFloat(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 50_000 {
		text := strconv.AppendUint(nil, r.Uint64()>>r.IntN(65), 10)
		for _, c := range []byte("0.-") {
			if r.IntN(2) == 0 {
				text = slices.Insert(text, r.IntN(2)*r.IntN(len(text)+1), c)
			}
		}
		got, ok := Short(text)
		want, err := strconv.ParseFloat(string(text), 64)
		if ok && (err != nil || math.Float64bits(got) != math.Float64bits(want)) {
			t.Fatalf("%s: %v, want %v, %v", text, got, want, err)
		}
	}
}
