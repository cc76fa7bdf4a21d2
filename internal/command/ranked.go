package command

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
)

// ranked stands for an item that is to be sorted. It is small, and its rank decides most
// comparisons.
type ranked struct {
	rank uint64
	item int
}

// floatRank returns a rank that is ordered as f is. Both zeros have the same rank, and NaN has the
// lowest.
func floatRank(f float64) uint64 {
	switch {
	case math.IsNaN(f):
		return 0
	case f < 0:
		return ^math.Float64bits(f)
	}
	return math.Float64bits(f) | 1<<63
}

// sortedBy returns the items that have the positions from to to-1 in the order of their ranks. tie
// compares items of equal rank. Items that are still equal keep their order.
func sortedBy[T any](items []T, from, to int, rank func(*T) uint64, tie func(x, y *T) int) []T {
	return new(sorter[T]).sorted(items, from, to, rank, tie)
}

// sorter has memory that several sorts can use in turn.
type sorter[T any] struct {
	order    []ranked
	selected []T
}

// mostPooledItems is the greatest number of items whose memory is kept for another command.
const mostPooledItems = 1024

// sorted does what sortedBy does. The result is valid until the next call.
func (s *sorter[T]) sorted(items []T, from, to int, rank func(*T) uint64, tie func(x, y *T) int) []T {
	s.order = slices.Grow(s.order[:0], len(items))
	order := s.order[:len(items)]
	for i := range items {
		order[i] = ranked{rank(&items[i]), i}
	}
	sortRanks(order, from, to, func(x, y ranked) int {
		if x.rank != y.rank {
			return cmp.Compare(x.rank, y.rank)
		}
		return cmp.Or(tie(&items[x.item], &items[y.item]), x.item-y.item)
	})

	s.selected = slices.Grow(s.selected[:0], to-from)
	selected := s.selected[:to-from]
	for i, r := range order[from:to] {
		selected[i] = items[r.item]
	}
	return selected
}

// sortRanks makes order[from:to] what it is after sorting all of order. compare must order by rank
// first.
//
// It is a radix sort from the top: it distributes the entries to buckets by the highest bits in
// which their ranks differ. Then it sorts only those buckets that reach into the wanted part.
func sortRanks(order []ranked, from, to int, compare func(x, y ranked) int) {
	const few, maxBucketBits = 24, 8
	if len(order) <= few {
		insertRanks(order, compare)
		return
	}
	low, high := uint64(math.MaxUint64), uint64(0)
	for _, r := range order {
		low, high = min(low, r.rank), max(high, r.rank)
	}
	if low == high {
		slices.SortFunc(order, compare)
		return
	}

	// next has the place for the next entry of each bucket, and ends where the bucket ends.
	bucketBits := min(bits.Len(uint(len(order))), maxBucketBits)
	shift, buckets := max(bits.Len64(high-low)-bucketBits, 0), 1<<bucketBits
	var next, ends [1 << maxBucketBits]int
	for _, r := range order {
		ends[uint8((r.rank-low)>>shift)]++
	}
	for b := 1; b < buckets; b++ {
		next[b] = ends[b-1]
		ends[b] += ends[b-1]
	}

	// Swap each entry into its bucket.
	for b, end := range ends[:buckets] {
		for next[b] < end {
			at := next[b]
			home := uint8((order[at].rank - low) >> shift)
			order[at], order[next[home]] = order[next[home]], order[at]
			next[home]++
		}
	}

	start := 0
	for _, end := range ends[:buckets] {
		if end-start > 1 && start < to && end > from {
			sortRanks(order[start:end], from-start, to-start, compare)
		}
		start = end
	}
}

// insertRanks sorts a few entries by insertion. It calls compare only for equal ranks.
func insertRanks(order []ranked, compare func(x, y ranked) int) {
	for i, r := range order {
		for ; i > 0 && (order[i-1].rank > r.rank || order[i-1].rank == r.rank && compare(order[i-1], r) > 0); i-- {
			order[i] = order[i-1]
		}
		order[i] = r
	}
}
