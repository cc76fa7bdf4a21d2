package prefixset

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAgainstLinearSearch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	word := func() (w []byte) {
		for range r.IntN(3) + r.IntN(4) {
			w = append(w, "ab\xff"[r.IntN(3)])
		}
		return w
	}
	for range 10_000 {
		var prefixes [][]byte
		for range r.IntN(8) {
			prefixes = append(prefixes, word())
		}
		key := word()
		want := slices.ContainsFunc(prefixes, func(p []byte) bool { return bytes.HasPrefix(key, p) })
		if Of(slices.Clone(prefixes)).Has(key) != want {
			t.Fatalf("%q in %q: want %t", key, prefixes, want)
		}
	}
}
