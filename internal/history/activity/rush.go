package activity

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/log"
)

// In a rush the application gets more requests, and all its kinds of changes rise together. An
// accident raises only a few.

// A rush shows in the busiest kinds. With too few of them, it can't be told from an accident.
const (
	leastSteadyKinds = 3
	mostSteadyKinds  = 12
)

// findRushes sets s.rushes.
func (s *survey) findRushes() {
	for _, k := range s.kinds {
		if k.cause == log.ByClient && len(k.buckets) > 0 {
			k.typical = median(k.buckets)
		}
	}
	steady := where(s.kinds, func(k *kind) bool { return k.typical > 0 })
	if len(steady) < leastSteadyKinds {
		return
	}
	slices.SortStableFunc(steady, func(a, b *kind) int { return cmp.Compare(b.typical, a.typical) })
	steady = steady[:min(len(steady), mostSteadyKinds)]

	// Two thirds of the kinds must have risen that much.
	factors := make([]float64, len(steady))
	for bucket := range steady[0].buckets {
		for i, k := range steady {
			factors[i] = float64(k.buckets[bucket]) / float64(k.typical)
		}
		slices.Sort(factors)
		s.rushes = append(s.rushes, max(factors[(len(factors)-1)/3], 1))
	}
}

// withoutRushes returns the weights of a kind, less what the rushes explain. Jobs are done a little
// later than their requests, so a rush also counts for the next bucket.
func (s *survey) withoutRushes(k *kind) []uint32 {
	rest := slices.Clone(k.buckets)
	for i := 1; i < len(s.rushes); i++ {
		explained := (max(s.rushes[i-1], s.rushes[i]) - 1) * float64(k.typical+1)
		if rest[i] > k.typical {
			rest[i] -= uint32(min(explained, float64(rest[i]-k.typical)))
		}
	}
	return rest
}

// rushIn returns the greatest factor by which the application's changes have risen in a span.
func (s *survey) rushIn(during span) float64 {
	during = during.within(s.recorded)
	if s.rushes == nil || during.length() <= 0 {
		return 1
	}
	return slices.Max(s.rushes[s.bucketOf(during.first) : s.bucketOf(during.last)+1])
}
