package snapshot

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Keep says which snapshot sets are kept.
type Keep struct {
	Count int           // this many of the newest; the newest is always kept
	Time  time.Duration // all sets up to this age
	// LogTime and LogBytes are the window of the log within which every point must stay restorable.
	// The window is as old as LogTime and has at least LogBytes of log.
	LogTime  time.Duration
	LogBytes int64
	// History is a second window of time, with a limit on disk space. Two things count against the
	// limit: the log before the newest set, and the sets that are kept only for this window.
	// Together they take at most Most bytes. If that is too little for the whole time, the window
	// is shorter.
	History time.Duration
	Most    int64
	// Flushes lets the History window begin with a set that is BeforeFlush, whatever Most says.
	Flushes bool
}

// thin is the number of parts into which the sets within the log's window divide it, at most. More
// sets would only make restores shorter.
const thin = 8

// mostGenerations is the most generations that the History window can hold. Each generation is a
// file in every shard and a line in the manifest, however little it holds. The engine takes a
// snapshot set after half as many generations, so there is always a set at which the window can
// begin.
const mostGenerations = 512

// Candidate is a set for which Plan decides. The first one may have no ID: then it stands for the
// empty store, to which all of the log on disk can be applied.
type Candidate struct {
	Set
	InUse bool // the manifest names it as the newest set
	// Reachable says that the log from the set's cursors on is on disk. LogBytes is its length on
	// the shard where it is shortest, and AllBytes its length on all shards together.
	Reachable bool
	LogBytes  int64
	AllBytes  int64
	// Generations is how many generations have begun after the set.
	Generations int
	// BeforeFlush says that a FLUSHALL or FLUSHDB follows the set, before the next one. A full copy
	// that removes most keys counts too.
	BeforeFlush bool
}

// Decision says whether one set is kept, and why.
type Decision struct {
	ID     string `json:"id" resp:"id"`
	TimeMS int64  `json:"time_ms" resp:"time"`
	Keys   uint64 `json:"keys" resp:"keys"`
	Bytes  int64  `json:"bytes" resp:"bytes"`
	Keep   bool   `json:"keep" resp:"keep"`
	Reason string `json:"reason" resp:"reason"`
}

// Plan decides which sets are kept, in the order of sets. After the decisions are carried out, the
// same call decides the same again.
//
// window is the index of the set at which the restorable window begins. The log from its cursors on
// is needed. -1 means that no window is asked for, or that no set leads into the log. short means
// that no set is old enough for Keep.LogTime and Keep.LogBytes. Then the caller should also keep
// the log before the window's set, as far as that log can be restored.
//
// REQUIRES: sets are in the order of their ids.
//
// Deprecated: kevy no longer decides with Plan, which keeps no steps and no moments when History
// does not fit. Use "kevy snapshot prune".
func Plan(sets []Candidate, k Keep, nowMS int64) (plan []Decision, window int, short bool) {
	window, short = windowStart(sets, k.LogTime, k.LogBytes, nowMS)
	left := int64(math.MaxInt64) // bytes that sets within the window may take
	if start, rest := historyStart(sets, k, nowMS); start >= 0 && (window < 0 || start < window) {
		window, left = start, rest
	}

	last := int64(0) // time of the newest set kept for the window
	for i := range sets {
		s := &sets[i]
		if s.ID == "" {
			last = s.TimeMS
			continue
		}

		age := time.Duration(nowMS-s.TimeMS) * time.Millisecond
		d := Decision{ID: s.ID, TimeMS: s.TimeMS, Keys: s.Keys(), Bytes: s.Bytes(), Keep: true}
		switch {
		case s.InUse:
			d.Reason = "the next start loads it"
		case k.counts(i, len(sets)):
			d.Reason = fmt.Sprintf("one of the newest %d", max(k.Count, 1))
		case k.Time > 0 && age <= k.Time:
			d.Reason = "not older than " + k.Time.String()
		case window >= 0 && i == window:
			d.Reason = "the window of the log begins with it"
		case window >= 0 && i > window && s.Reachable && s.Bytes() <= left &&
			(s.TimeMS-last)*thin >= nowMS-sets[window].TimeMS:
			d.Reason = "within the window of the log"
			left -= s.Bytes()
		default:
			d.Keep, d.Reason = false, "not needed"
		}

		if d.Keep && i >= window {
			last = s.TimeMS
		}
		plan = append(plan, d)
	}
	return plan, window, short
}

// counts reports whether the set with index i is one of the newest, which are always kept.
func (k *Keep) counts(i, sets int) bool { return i >= sets-max(k.Count, 1) }

// windowStart returns the index of the newest set that is old enough to begin the window of the
// log. If there is none yet, it returns the oldest set from which the log is on disk, and short. -1
// means that no window is asked for, or that there is no such set.
func windowStart(sets []Candidate, age time.Duration, bytes, nowMS int64) (window int, short bool) {
	if age <= 0 && bytes <= 0 {
		return -1, false
	}
	for i, s := range slices.Backward(sets) {
		old := nowMS-s.TimeMS >= age.Milliseconds() && s.LogBytes >= bytes
		if s.Reachable && old {
			return i, false
		}
	}
	return slices.IndexFunc(sets, func(s Candidate) bool { return s.Reachable }), true
}

// historyStart returns the index of the set at which the History window begins, and how many bytes
// of its limit are left. -1 means that no such window is asked for, or that no set fits the limit.
func historyStart(sets []Candidate, k Keep, nowMS int64) (start int, left int64) {
	start, _ = windowStart(sets, k.History, 0, nowMS)
	if start < 0 {
		return -1, 0
	}

	// The log from the set in use on is needed anyway and does not count.
	needed := sets[start].AllBytes
	if inUse := slices.IndexFunc(sets, func(s Candidate) bool { return s.InUse }); inUse >= 0 {
		needed = sets[inUse].AllBytes
	}

	for ; start < len(sets); start++ {
		s := &sets[start]
		cost := s.AllBytes - needed
		if !s.InUse && !k.counts(start, len(sets)) {
			cost += s.Bytes()
		}
		if s.Reachable && (cost <= k.Most || k.Flushes && s.BeforeFlush) && s.Generations <= mostGenerations {
			return start, max(0, k.Most-cost)
		}
	}
	return -1, 0
}
