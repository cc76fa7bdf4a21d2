package engine_test

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
)

// TestWatchManyKeys checks that Add tells a new key from a watched one without reading the keys
// watched before. Otherwise a WATCH of many keys would take quadratic time.
func TestWatchManyKeys(t *testing.T) {
	const rounds, perRound = 8, 1000
	s := gate.Open(t, crashfs.New(), 2, &gate.Clock{MS: 1_800_000_000_000})
	defer s.Close()

	w := s.E.NewWatch()
	for n := 0; n < rounds*perRound; n += perRound {
		show := w.HideKeys()
		for i := n; i < n+perRound; i++ {
			w.Add(0, fmt.Appendf(nil, "key:%d", i))
			w.Add(0, fmt.Appendf(nil, "key:%d", i/2)) // this key is watched already
		}
		show()
	}
	if got := w.Memory(1) - w.Memory(0); got != rounds*perRound {
		t.Errorf("%d keys are watched, want %d", got, rounds*perRound)
	}
	w.Clear()
}

// BenchmarkWatch watches many keys and forgets them again. The cost of a key should grow only with
// the cache misses of a larger table.
func BenchmarkWatch(b *testing.B) {
	for _, n := range []int{8000, 128_000, 2_048_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			s := gate.Open(b, crashfs.New(), 2, &gate.Clock{MS: 1_800_000_000_000})
			defer s.Close()
			w := s.E.NewWatch()
			for b.Loop() {
				for i := range n {
					w.Add(0, fmt.Appendf(nil, "key:%d", i))
				}
				w.Clear()
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*n), "ns/key")
		})
	}
}
