package activity

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// A rise is a time with more than riseFactor times the usual weight, and riseLeast more. It is a
// burst if an early bucket has burstFactor times the usual weight, and burstLeast more. Usual is
// the median of the usualBuckets before the rise. A mean would grow with an earlier accident.
const (
	burstFactor  = 4
	burstLeast   = 20
	usualBuckets = 60
	earlyBuckets = 15
	riseFactor   = 2
	riseLeast    = burstLeast / 4
	// habitBursts is how many bursts of similar size make a habit, such as a cron job.
	habitBursts = 4
	// habitPeriods is how many of its periods a habit may be younger than the log.
	habitPeriods = 3
	// cleanerShare is the share of removals from which a new host does not count as a deploy.
	cleanerShare = 0.75
	// rareFactor is how many times longer than a few DELs the silence before them must be.
	rareFactor = 10
	// A kind may rest for stall, and for one part in stallShare of its time, without having stopped.
	stall, stallShare = second / 4, 10
	// mostBursts is how many of the gravest bursts are looked at.
	mostBursts = 100
)

// burst is a time in which a kind is unusual.
type burst struct {
	span
	began   int64 // before the span was cut to the query, or at an undo
	kind    *kind
	reason  Reason // "" for a rise that is too low
	weight  int64
	peak    uint32     // the weight of the heaviest bucket
	rate    float64    // the usual weight in a millisecond
	machine netip.Addr // if valid, only the changes of this new host are meant
	flushes *group     // if set, the burst only asks for a scene around these flushes
	exact   bool       // its frames are read, and no sums
}

// least returns the weight that a sender must have in the burst to be blamed.
func (b *burst) least() int64 { return max(min(b.weight, burstLeast)/2, 1) }

// gravestFirst sorts removals before other bursts, and then by weight.
func gravestFirst(a, b *burst) int {
	share := func(b *burst, part int64) float64 {
		if b.weight < burstLeast {
			return 0
		}
		return float64(b.weight) * float64(part) / float64(b.kind.all.weight)
	}
	return cmp.Or(cmp.Compare(share(b, b.kind.all.removed), share(a, a.kind.all.removed)),
		cmp.Compare(share(b, b.kind.all.harm), share(a, a.kind.all.harm)), cmp.Compare(b.weight, a.weight))
}

// findBursts returns the bursts within the span, and gives each kind its own.
func (s *survey) findBursts() (all []*burst) {
	s.findRushes()
	for _, k := range s.kinds {
		if k.cause != log.ByClient || k.event != "" || k.renews || k.all.changes == 0 {
			continue
		}
		for _, b := range append(s.burstsOf(k), s.newMachinesOf(k)...) {
			if !b.machine.IsValid() {
				b.rate = s.rateBefore(k, b.first)
			}
			b.began = b.first
			b.kind, b.span = k, b.within(s.span)
			all = append(all, s.splitAtUndos(b)...)
		}
	}

	slices.SortStableFunc(all, gravestFirst)
	all = all[:min(len(all), mostBursts)]
	for _, b := range all {
		b.kind.bursts = append(b.kind.bursts, b)
	}
	return all
}

// burstsOf returns the times in which a kind is new or far above its usual weight, oldest first.
func (s *survey) burstsOf(k *kind) (bursts []burst) {
	if s.onlyKeepsCaps(k) {
		return nil
	}

	// The batches of a script are one burst.
	for _, b := range s.withoutHabits(k, s.risesOf(k)) {
		n := len(bursts) - 1
		if n < 0 || b.last <= bursts[n].last || b.first-bursts[n].last > pause {
			bursts = append(bursts, b)
			continue
		}
		bursts[n].last = b.last
		bursts[n].weight += b.weight
	}

	outside := k.all.weight
	for _, b := range bursts {
		outside -= s.sumIn(k.buckets, b.span)
	}
	if len(bursts) > 0 && bursts[0].has(k.all.first) && k.buckets[0] == 0 {
		bursts[0].reason = New
	} else if s.isNew(k, outside) {
		bursts = slices.Insert(bursts, 0, burst{span: k.all.span, reason: New, weight: outside})
	}
	return bursts
}

// onlyKeepsCaps reports whether a kind is small trims that keep pace with the new entries of its
// streams. BullMQ sends XTRIM from its start, but the log has none until the stream is full.
func (s *survey) onlyKeepsCaps(k *kind) bool {
	if k.family != familyOfEffect[effect.XTrim] || k.all.weight > k.all.changes {
		return false
	}
	adds := s.byShape[class{db: k.db, family: familyOfEffect[effect.XAdd], cause: k.cause}][k.shape]
	if adds == nil || s.sumIn(adds.buckets, k.all.widen(s.bucketMS)) < k.all.weight {
		return false
	}

	// A trim may fall into the bucket after that of its entry.
	for i := 1; i < len(k.buckets); i++ {
		if k.buckets[i] > adds.buckets[i-1]+adds.buckets[i]+riseLeast {
			return false
		}
	}
	return true
}

// newMachinesOf returns a burst for each new host that has done harm to a kind, however busy the
// kind is. The hosts of a deploy are new too, but they stay, and write as much as they remove.
func (s *survey) newMachinesOf(k *kind) (bursts []burst) {
	for host, t := range k.hosts {
		ip := host.Addr.Addr()
		all := s.machines[ip]
		if !ip.IsValid() || all == nil || t.harm < burstLeast || all.first < max(s.span.first, s.recorded.first+second) {
			continue
		}
		hasLeft := s.span.last-all.last > pause && all.length() < minute
		if hasLeft || float64(all.removed) > cleanerShare*float64(all.weight) {
			bursts = append(bursts, burst{span: t.span, reason: New, weight: t.weight, machine: ip})
		}
	}
	return bursts
}

// splitAtUndos divides a burst where undos began. Somebody makes a mistake, undoes it, and makes it
// again at once. These are two accidents.
func (s *survey) splitAtUndos(b burst) (parts []*burst) {
	for b.length() > 0 {
		part := b
		part.span = b.within(s.betweenUndos(b.first))
		parts, b.first = append(parts, &part), part.last+1
	}
	return parts
}

type rateKey struct {
	kind   *kind
	bucket int
}

// rateBefore returns the usual weight of a kind in a millisecond, before a time. The median of a
// rare kind is 0, so this is a mean, in which rises count little.
func (s *survey) rateBefore(k *kind, ms int64) float64 {
	key := rateKey{k, min(max(s.bucketOf(ms), 0), len(k.buckets))}
	rate, known := s.rates[key]
	if known || key.bucket == 0 {
		return rate
	}
	before := k.buckets[max(0, key.bucket-2*usualBuckets):key.bucket]
	calm := riseFactor*median(before) + riseLeast
	for _, n := range before {
		rate += float64(min(n, calm)) / float64(int64(len(before))*s.bucketMS)
	}
	s.rates[key] = rate
	return rate
}

// risesOf returns the times in which a kind is above its usual rate, oldest first.
func (s *survey) risesOf(k *kind) (rises []burst) {
	buckets := s.withoutRushes(k)
	from := 0 // the buckets before this one say nothing about the usual rate
	for i := 1; i < len(buckets); i++ {
		if buckets[i] <= riseLeast {
			continue
		}
		usual := median(buckets[max(from, i-usualBuckets):i])
		calm := riseFactor*usual + riseLeast
		if buckets[i] <= calm {
			continue
		}
		last, weight := endOfRise(buckets, i, calm)

		// An application that starts soon after the server, and keeps running, sets the usual rate.
		during := s.timeOf(i, last)
		if s.mayBeStartup(k, span{during.first, s.span.last}) && median(buckets[i:]) > calm {
			from = i
			continue
		}

		// The first and the last changes may be too few to raise their buckets.
		rise := burst{span: during.widen(s.bucketMS), weight: weight, peak: slices.Max(buckets[i : last+1])}

		// A long rise becomes the usual rate, and an accident may happen on top of it.
		early := buckets[i : min(last, i+earlyBuckets)+1]
		if isSteep(early, usual) {
			rise.reason = Burst
			i = min(last, i+usualBuckets)
		} else {
			i += len(early) - 1
		}
		rises = append(rises, rise)
	}
	return rises
}

// isSteep reports whether the early buckets of a rise make it a burst. A script that zeroes 150
// prices in 8 seconds fills no single bucket, so their sum counts too.
func isSteep(early []uint32, usual uint32) bool {
	var excess int64
	for _, n := range early {
		excess += max(int64(n)-burstFactor*int64(usual), 0)
	}
	return slices.Max(early) >= burstFactor*usual+burstLeast || excess >= Mass
}

// endOfRise returns the last bucket of a rise that begins at first, and the rise's weight. A rise
// ends before two buckets in a row that weigh at most calm.
func endOfRise(buckets []uint32, first int, calm uint32) (last int, weight int64) {
	last = first
	for i := first; i < len(buckets) && i <= last+2; i++ {
		if buckets[i] > calm {
			last = i
			weight += int64(buckets[i])
		}
	}
	return last, weight
}

func median(counts []uint32) uint32 {
	sorted := slices.Clone(counts)
	slices.Sort(sorted)
	return sorted[(len(sorted)-1)/2]
}

// withoutHabits returns the bursts among the rises, except those that have recurred for as long as
// the log tells. Low rises count too, because 20 changes fall into one bucket only now and then.
// The batches of a script that has begun lately are no habit, however regular they are.
func (s *survey) withoutHabits(k *kind, rises []burst) (rest []burst) {
	for _, b := range rises {
		if b.reason == "" {
			continue
		}
		var alike int64
		var starts span
		for _, other := range rises {
			if alikeFactor*other.weight >= b.weight && alikeFactor*other.peak >= b.peak {
				alike++
				starts = starts.union(span{other.first, other.first})
			}
		}
		period := starts.length() / max(alike-1, 1)
		lately := starts.first-s.recorded.first > habitPeriods*period || (k.all.removes() && starts.length() < minute)
		if alike < habitBursts || lately {
			rest = append(rest, b)
		}
	}
	return rest
}

// isNew reports whether a kind has begun within the span, after a silence that is no chance.
// weight is that of its changes outside bursts.
func (s *survey) isNew(k *kind, weight int64) bool {
	silence := k.all.first - s.recorded.first
	switch {
	case k.all.first < s.span.first:
		return false
	case k.all.weight < burstLeast: // every application has rare writes, but one DEL can lose a record
		return k.family == del && silence >= max(minute, rareFactor*k.all.length()) && !s.isHeartbeat(k)
	case silence < second && !k.all.removes(): // the first writes of a store
		return false
	}
	missed := silence * weight / k.all.length() // in the silence, at the kind's rate
	return missed >= burstLeast/2 && !s.mayBeStartup(k, k.all.span)
}

// isHeartbeat reports whether some DELs seem to remove what a transaction has just written with a
// TTL. Sidekiq replaces its hash of running jobs like that every five seconds. The log has the
// UNLINK only if the hash existed, which is rare with short jobs.
func (s *survey) isHeartbeat(k *kind) bool {
	var writes, ttls tally
	ttlsBy := map[history.Sender]int64{}
	for _, other := range s.kinds {
		switch {
		case other.shape != k.shape || other.db != k.db:
		case other.all.written > 0:
			writes.add(&other.all)
		case other.family == expire:
			ttls.add(&other.all)
			for host, t := range other.hosts {
				ttlsBy[host] += t.changes
			}
		}
	}

	// A worker deletes only what it has written itself.
	for host, t := range k.hosts {
		if t.changes > ttlsBy[host] {
			return false
		}
	}

	// MSET and "DEL a b" are grouped too. Only a grouped EXPIRE is a sure sign of a program.
	before := span{k.all.first - minute, k.all.first}
	recent := before.has(writes.first) && before.has(ttls.first)
	return recent && !k.all.lone && !ttls.lone && writes.changes >= k.all.changes
}

// mayBeStartup reports whether a kind still goes on, and the log has too little time before it for
// a comparison.
func (s *survey) mayBeStartup(k *kind, during span) bool {
	early := during.first-s.recorded.first < min(during.length(), minute)
	return early && !s.hasStopped(k) && !s.drains(k)
}

// drains reports whether a kind deletes keys that were written before it, and that nobody writes
// any more. An application can't keep doing that.
func (s *survey) drains(k *kind) bool {
	refills := func(other *kind) bool {
		return other.shape == k.shape && other.db == k.db && other.all.written > 0 && other.all.overlaps(k.all.span)
	}
	return k.family == del && !slices.ContainsFunc(s.kinds, refills) && s.hadKeys(k, k.all.first-moment)
}

// hasStopped reports whether a kind has been silent for far longer than its changes are apart.
func (s *survey) hasStopped(k *kind) bool {
	return s.span.last-k.all.last > stall+k.all.length()/stallShare+burstLeast*k.all.length()/k.all.changes
}

// burstOf returns the shortest burst of a kind that has a change, or nil.
func (k *kind) burstOf(c *change) (found *burst) {
	for _, b := range k.bursts {
		switch {
		case !b.has(c.ms):
			// The burst is of another time.
		case b.machine.IsValid():
			if b.machine == c.by.Addr.Addr() {
				return b
			}
		case found == nil || b.length() < found.length():
			found = b
		}
	}
	return found
}
