package stats

import (
	"math/bits"
	"sync/atomic"
	"time"
)

// Histogram counts durations in buckets. A bucket is at most 1/16 of its values wide. Safe for
// concurrent use.
type Histogram struct {
	buckets [histogramBuckets]atomic.Uint32
}

const (
	subBits          = 4
	subBuckets       = 1 << subBits
	histogramBuckets = 48 * subBuckets
)

// bucketOf maps a duration to a bucket: exact below 16 ns, then 16 buckets for each power of two.
func bucketOf(d time.Duration) int {
	ns := uint64(max(d, 0))
	if ns < subBuckets {
		return int(ns)
	}
	shift := bits.Len64(ns) - subBits - 1
	return min(shift*subBuckets+int(ns>>shift), histogramBuckets-1)
}

// bucketTop returns the largest value of a bucket.
func bucketTop(i int) uint64 {
	if i < subBuckets {
		return uint64(i)
	}
	shift := i/subBuckets - 1
	return uint64(i%subBuckets+subBuckets+1)<<shift - 1
}

func (h *Histogram) add(d time.Duration) { h.buckets[bucketOf(d)].Add(1) }

// Counts is a copy of a histogram. Calls that end later do not change it.
type Counts struct {
	buckets [histogramBuckets]uint32
	total   uint64
}

// Counts returns a copy of the histogram.
func (h *Histogram) Counts() (c Counts) {
	var total uint64
	for i := range h.buckets {
		n := h.buckets[i].Load()
		c.buckets[i] = n
		total += uint64(n)
	}
	c.total = total
	return c
}

// Percentile returns the duration in microseconds that p percent of the calls did not exceed.
func (c *Counts) Percentile(p float64) float64 {
	want := min(uint64(max(1, p/100*float64(c.total)+0.5)), c.total)
	var seen uint64
	for i, n := range &c.buckets {
		if seen += uint64(n); n > 0 && seen >= want {
			return float64(bucketTop(i)) / 1000
		}
	}
	return 0
}

// Step is one point of a cumulative distribution.
type Step struct {
	Micros uint64 // a power of two
	Calls  uint64 // calls that took up to about Micros microseconds
}

// Cumulative returns the number of durations, and their distribution as LATENCY HISTOGRAM shows it.
// Steps that add no calls are left out.
func (h *Histogram) Cumulative() (total uint64, steps []Step) {
	// Redis's steps are 1024 ns times a power of two, and it calls the first one a microsecond.
	counts := make(map[uint64]uint64)
	for i := range h.buckets {
		if n := uint64(h.buckets[i].Load()); n > 0 {
			us := uint64(1)
			for us*1024 < bucketTop(i) {
				us *= 2
			}
			counts[us] += n
		}
	}

	for us, left := uint64(1), len(counts); left > 0; us *= 2 {
		if n := counts[us]; n > 0 {
			total += n
			steps = append(steps, Step{us, total})
			left--
		}
	}
	return total, steps
}
