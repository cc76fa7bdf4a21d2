package selfaudit

import (
	"cmp"
	"hash/crc32"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// progress is what the file AUDITED records. The IDs of sets grow with time.
type progress struct {
	// Covered has the sets that a whole lap has covered, except for the keys in Skipped. Retention
	// may keep an older one and drop a newer one. Share and TimeMS are those of the last.
	Covered []string `json:"covered"`
	Share   float64  `json:"share"`
	TimeMS  int64    `json:"time_ms"`
	// Skipped has checksums and no names, so an erasure need not remove the file.
	Skipped map[uint32]bool `json:"skipped"`
	// Reported is the set up to which a person has been told of differences.
	Reported string `json:"reported"`
}

// trusts reports whether the keys that a comparison confirms count as covered.
func (p *progress) trusts(c *history.Comparison) bool {
	return c.FromOrigin() || slices.Contains(p.Covered, c.BaseID())
}

// lap is the audit's place in the keys.
type lap struct {
	dir   *log.Dir // a full copy or a rewind replaces the directory
	shard int
	next  []byte

	set     string          // of the lap's first step; "" before that step
	samples bool            // a step has had another set, or a base that is not trusted
	keys    int             // that the lap has covered
	skipped map[uint32]bool // as in progress

	previous string // the set of the lap before, if that one has only sampled
	done     string // the set for which nothing is left to do
}

// cheap is how much more CPU time a step may take to begin with an older base.
const cheap = 300 * time.Millisecond

// near returns the comparisons that cost little more than the first. all has the nearest base
// first.
func (l *lap) near(all []*history.Comparison) []*history.Comparison {
	n := 0
	for n < len(all) && logCost(all[n], l.shard) <= logCost(all[0], l.shard)+cheap {
		n++
	}
	return all[:n]
}

// choose returns the comparison for the next step, or nil. comparisons returns those of a set.
func (l *lap) choose(comparisons func(string) []*history.Comparison, newest string, p *progress) *history.Comparison {
	near := l.near(comparisons(newest))
	l.set = cmp.Or(l.set, newest)

	// Ranges add up only within one set. So the lap stays with its set, until much log has followed.
	recent := l.set == newest || slices.ContainsFunc(near, func(c *history.Comparison) bool { return c.BaseID() == l.set })
	if recent && !l.samples {
		// A store that has rested for a whole lap has the time for a base that lies far back.
		candidates := comparisons(l.set)
		if l.previous != l.set {
			candidates = l.near(candidates)
		}
		if i := slices.IndexFunc(candidates, p.trusts); i >= 0 {
			return candidates[i]
		}
	}

	// A sample goes back as far as is cheap. Otherwise a second SAVE hides a fault of the first.
	l.samples = true
	for _, c := range slices.Backward(near) {
		if c.BaseID() >= p.Reported {
			return c
		}
	}
	return nil
}

// skipper returns the Skip of a comparison's room. A key that was once too large has never been
// compared, so a covered set does not vouch for it, however small it has become.
func (l *lap) skipper(c *history.Comparison, p *progress) func(key []byte) bool {
	if l.samples || len(p.Skipped) == 0 || c.FromOrigin() {
		return nil
	}
	return func(key []byte) bool {
		if !p.Skipped[crc32.ChecksumIEEE(key)] {
			return false
		}
		l.skip(key)
		return true
	}
}

func (l *lap) skip(key []byte) {
	if l.skipped == nil {
		l.skipped = map[uint32]bool{}
	}
	l.skipped[crc32.ChecksumIEEE(key)] = true
}

// advance moves past a range, and returns the share of the set's keys that is covered.
func (l *lap) advance(r *history.Compared, total uint64) (share float64) {
	if r.TooLarge {
		l.skip(l.next)
	}
	l.keys += r.Keys
	l.next = r.Next
	if l.next == nil {
		l.shard++
	}

	switch {
	case l.samples:
		return 0
	case l.shard < l.dir.Shards(): // the rest of the log may have a key that the set lacks
		return float64(l.keys) / float64(total+1)
	case total == 0 || len(l.skipped) == 0: // total also counts function libraries
		return 1
	}
	return float64(l.keys) / float64(total)
}
