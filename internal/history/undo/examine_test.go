package undo

import (
	"fmt"
	"testing"
)

// The keys that count come last, so that a sample of the first ones would miss them.
func TestSampler(t *testing.T) {
	for _, keys := range []int{exactKeys, 20_000, 1_000_000} {
		var s sampler
		var taken, estimate int64
		for i := range keys {
			weight := s.take(fmt.Append(nil, "product:", i))
			if weight > 0 {
				taken++
			}
			if i >= keys/2 {
				estimate += weight
			}
		}
		want := int64(keys / 2)
		if exact := keys <= exactKeys; s.skips() == exact || (exact && estimate != want) {
			t.Errorf("%d keys: %d, sampled: %t", keys, estimate, s.skips())
		}
		if taken > 3*exactKeys || estimate < want*4/5 || estimate > want*6/5 {
			t.Errorf("%d of %d keys give %d, want %d", taken, keys, estimate, want)
		}
	}
}
