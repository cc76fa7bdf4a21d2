package activity

import (
	"slices"

	"github.com/kevydb/kevy/log"
)

// A rise is a time with more than twice the usual changes. It is a burst if an early bucket has
// burstFactor times the usual changes, and burstLeast more. Usual is the median of the usualBuckets
// before the rise. A mean would grow with an earlier accident.
const (
	burstFactor  = 4
	burstLeast   = 20
	usualBuckets = 60
	earlyBuckets = 15
	riseLeast    = burstLeast / 4
	// habitBursts is how many bursts of similar size make a habit, such as a cron job.
	habitBursts = 4
	// mostBursts is how many of a kind's newest bursts are looked at.
	mostBursts = 100
)

// burst is a time in which a kind is unusual.
type burst struct {
	span
	reason  Reason // "" for a rise that is too low
	changes int64
	usual   uint32 // changes in a bucket
	led     bool   // it may be the work of one connection, or of one for each key
	small   bool   // a few deletions that are new
}

// findBursts sets the bursts that a kind has within the span.
func (s *survey) findBursts(k *kind) {
	if k.cause != log.ByClient || k.event != "" {
		return
	}
	bursts := s.withoutHabits(s.risesOf(k))
	if len(bursts) > 0 && bursts[0].has(k.all.first) && bursts[0].usual == 0 {
		bursts[0].reason = New
	} else if s.isNew(k) {
		bursts = slices.Insert(bursts, 0, burst{span: k.all.span, reason: New, small: k.all.changes < burstLeast})
	}

	for _, b := range bursts {
		if s.span.first-b.first > usualBuckets*s.bucketMS { // it was usual when the span began
			continue
		}
		b.span = b.within(s.span)

		// Somebody makes a mistake, undoes it, and makes it again at once. These are two accidents.
		for _, ms := range s.undos {
			if b.first < ms && ms <= b.last {
				before := b
				before.last, b.first = ms-1, ms
				k.bursts = append(k.bursts, &before)
			}
		}
		if b.length() > 0 {
			k.bursts = append(k.bursts, &b)
		}
	}
	k.bursts = slices.Clone(k.bursts[max(0, len(k.bursts)-mostBursts):])
}

// risesOf returns the times in which a kind is above its usual rate, oldest first.
func (s *survey) risesOf(k *kind) (rises []burst) {
	from := 0 // the buckets before this one say nothing about the usual rate
	for i := 1; i < len(k.buckets); i++ {
		if k.buckets[i] <= riseLeast {
			continue
		}
		usual := median(k.buckets[max(from, i-usualBuckets):i])
		calm := 2*usual + riseLeast
		if k.buckets[i] <= calm {
			continue
		}
		last, changes := endOfRise(k.buckets, i, calm)

		// An application that starts soon after the server, and keeps running, sets the usual rate.
		during := s.timeOf(i, last)
		if last+2 >= len(k.buckets) && !s.hasStopped(k) && !s.followsEnough(during) {
			from = i
			continue
		}

		// The first and the last changes may be too few to raise their buckets.
		rise := burst{span: during.widen(s.bucketMS), changes: changes, usual: usual}

		// A long rise becomes the usual rate, and an accident may happen on top of it.
		early := k.buckets[i : min(last, i+earlyBuckets)+1]
		if slices.Max(early) >= burstFactor*usual+burstLeast {
			rise.reason = Burst
			i = min(last, i+usualBuckets)
		} else {
			i += len(early) - 1
		}
		rises = append(rises, rise)
	}
	return rises
}

// endOfRise returns the last bucket of a rise that begins at first, and the rise's changes. A rise
// ends before two buckets in a row with at most calm changes.
func endOfRise(buckets []uint32, first int, calm uint32) (last int, changes int64) {
	last = first
	for i := first; i < len(buckets) && i <= last+2; i++ {
		if buckets[i] > calm {
			last = i
			changes += int64(buckets[i])
		}
	}
	return last, changes
}

func median(counts []uint32) uint32 {
	sorted := slices.Clone(counts)
	slices.Sort(sorted)
	return sorted[(len(sorted)-1)/2]
}

// withoutHabits returns the bursts among the rises, except those that have recurred for as long as
// the log tells. Low rises count too, because 20 changes fall into one bucket only now and then.
// The batches of a script that has begun lately are no habit, however regular they are.
func (s *survey) withoutHabits(rises []burst) (rest []burst) {
	for _, b := range rises {
		if b.reason == "" {
			continue
		}
		var alike int64
		var starts span
		for _, other := range rises {
			if 2*other.changes >= b.changes {
				alike++
				starts = starts.union(span{other.first, other.first})
			}
		}
		period := starts.length() / max(alike-1, 1)
		if alike < habitBursts || starts.first-s.recorded.first > 2*period {
			rest = append(rest, b)
		}
	}
	return rest
}

// isNew reports whether a kind has begun within the span, after a silence that is no chance.
func (s *survey) isNew(k *kind) bool {
	silence := k.all.first - s.recorded.first
	switch {
	case k.all.first < s.span.first:
		return false
	case k.all.changes < burstLeast: // every application has rare writes, but one DEL can lose a queue
		return k.family == del && silence >= max(minute, 10*k.all.length())
	case silence < second && !k.removes(): // the first writes of a store
		return false
	}
	missed := silence * k.all.changes / k.all.length() // in the silence, at the kind's rate
	return missed >= burstLeast/2 && (s.followsEnough(k.all.span) || s.hasStopped(k))
}

// removes reports whether the kind's commands remove keys, now or later.
func (k *kind) removes() bool { return k.family == del || k.family == expire }

// followsEnough reports whether the log has enough time before a span to compare the span with.
func (s *survey) followsEnough(during span) bool {
	return during.first-s.recorded.first >= min(during.length(), minute)
}

// hasStopped reports whether a kind has been silent for far longer than its changes are apart.
func (s *survey) hasStopped(k *kind) bool {
	return s.span.last-k.all.last > second/4+burstLeast*k.all.length()/k.all.changes
}

// burstAt returns the innermost burst of a kind at a time, or nil.
func (k *kind) burstAt(ms int64) *burst {
	for _, b := range slices.Backward(k.bursts) {
		if b.has(ms) {
			return b
		}
	}
	return nil
}
