package command

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

type sample struct {
	value   float64
	tie, id int
}

func sampleRank(s *sample) uint64 { return floatRank(s.value) }
func sampleTie(x, y *sample) int  { return x.tie - y.tie }

// TestSortedBy compares sortedBy with a stable sort, for numbers that are spread in different ways.
func TestSortedBy(t *testing.T) {
	r := rand.New(rand.NewPCG(8, 8))
	special := []float64{math.NaN(), math.Inf(-1), -1, math.Copysign(0, -1), 0, 1, math.Inf(1)}
	spreads := []func() float64{
		r.NormFloat64,
		func() float64 { return float64(r.IntN(40)) },
		func() float64 { return math.Float64frombits(r.Uint64() >> r.IntN(64)) },
		func() float64 { return special[r.IntN(len(special))] },
	}
	for round := range 200 {
		items := make([]sample, r.IntN([]int{5, 60, 1500}[round%3]))
		for i := range items {
			items[i] = sample{spreads[round%4](), r.IntN(3), i}
		}
		from, to := 0, len(items)
		if round%5 < 2 {
			from = r.IntN(to + 1)
			to = from + r.IntN(to-from+1)
		}

		got := sortedBy(items, from, to, sampleRank, sampleTie)
		slices.SortStableFunc(items, func(x, y sample) int { return cmp.Or(cmp.Compare(x.value, y.value), x.tie-y.tie) })
		if !slices.EqualFunc(got, items[from:to], func(x, y sample) bool { return x.id == y.id }) {
			t.Fatalf("round %d: items %d to %d of %d are in the wrong order", round, from, to, len(items))
		}
	}
}

func BenchmarkSortedBy(b *testing.B) {
	r, items := rand.New(rand.NewPCG(8, 8)), make([]sample, 1000)
	for i := range items {
		items[i].value = float64(r.IntN(1e6))
	}
	for b.Loop() {
		sortedBy(items, 0, len(items), sampleRank, sampleTie)
	}
}
