package log

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// TestKeySorter compares with a stable sort, on keys that repeat, share prefixes and end early.
func TestKeySorter(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	prefixes := []string{"", "\x00", "user:", "user:\xff", strings.Repeat("long", 100)}
	var sorter keySorter
	for _, n := range []int{0, 1, fewKeys, fewKeys + 1, 100, 5000, 300} {
		frames, want := make([]sealFrame, n), make([]int32, n)
		for i := range frames {
			want[i] = int32(i)
			if r.IntN(20) == 0 {
				continue
			}
			key := []byte(prefixes[r.IntN(len(prefixes))])
			for range r.IntN(6) {
				key = append(key, "\x00ab\xff"[r.IntN(4)])
			}
			frames[i] = sealFrame{key: key, single: true}
		}

		slices.SortStableFunc(want, func(a, b int32) int {
			x, y := frames[a], frames[b]
			return cmp.Or(cmp.Compare(boolByte(x.single), boolByte(y.single)), bytes.Compare(x.key, y.key))
		})
		if got := sorter.sort(frames); !slices.Equal(got, want) {
			t.Errorf("%d frames: got %v, want %v", n, got, want)
		}
	}
}
