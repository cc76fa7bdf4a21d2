package activity

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// A survey counts the rows of the log's summaries in place of their frames, where these rows are
// exact enough. A row has the times of its changes only by ticks, and no count for each port.

// exactChanges is how many changes around bursts are read in any case.
const exactChanges = 200_000

// query returns what a reading needs of the log, and passes the other changes to visit as sums.
func (r *logReader) query(visit func(*change)) *history.Query {
	// A row does not say which of its keys a restricted user may read.
	asked := [][]byte{r.Prefix}
	restricted := !r.Viewer.SeesAll()
	counts := func(row *summary.Row) bool {
		return row.Cause != log.ByMove && row.MayHave(asked) && (r.MayUseDB == nil || r.MayUseDB(int(row.DB)))
	}
	return &history.Query{
		Wants: func(x *summary.Slice, row *summary.Row) bool {
			vague := restricted || row.Scope == summary.AnyKey || !row.Within(r.Prefix)
			return counts(row) && (vague || r.needsFrames(r.sum(x, row)))
		},
		Skipped: func(x *summary.Slice, row *summary.Row) {
			if counts(row) {
				visit(r.sum(x, row))
			}
		},
	}
}

// sum returns the changes of a row as one.
func (r *logReader) sum(x *summary.Slice, row *summary.Row) *change {
	by := history.SenderIn(row, 0)
	if len(row.Ports) == 1 {
		by = history.SenderIn(row, row.Ports[0])
	}
	c := r.describe(&log.Frame{TimeMS: row.FirstMS, Cause: row.Cause, Command: row.Command, Op: row.Op, DB: row.DB}, by)
	if c.prefix == nil {
		r.prefix = append(r.prefix[:0], row.Prefix...)
		c.prefix = r.prefix
		if first := summary.FirstPart(r.prefix); len(first) > 0 { // a prefix that was cut has no colon
			c.prefix = first
		}
	}
	c.slice, c.row = x, row
	return c
}

// during returns the time of a change, or of a sum.
func (c *change) during() span {
	if c.row == nil {
		return span{c.ms, c.ms}
	}
	return span{c.ms, c.row.LastMS}
}

// divides reports whether only a part of another span is within s.
func (s span) divides(o span) bool { return s.overlaps(o) && s.within(o) != o }

// needsFrames reports whether a sum is too vague for the present reading.
func (s *survey) needsFrames(c *change) bool {
	during := c.during()
	if s.span.divides(during) || s.recorded.divides(during) {
		return true
	}
	if !s.closeUp {
		return s.mayHideBurst(c) || (c.event == Evictions && during.length() > minute)
	}

	if slices.ContainsFunc(s.exact, during.overlaps) {
		return true
	}
	k := s.kindOf(c)
	if slices.ContainsFunc(k.bursts, func(b *burst) bool { return b.divides(during) }) {
		return true
	}
	b := k.burstAt(c.ms)
	return b != nil && b.led && len(c.row.Ports) != 1
}

// mayHideBurst reports whether a tick of a sum is longer than a bucket, and has enough changes
// above the mean to triple one bucket.
func (s *survey) mayHideBurst(c *change) bool {
	tick := c.slice.TickMS()
	if tick <= s.bucketMS {
		return false
	}
	most := c.row.Changes*(tick+2*s.bucketMS)/(c.slice.LastMS-c.slice.FirstMS+1) + 2
	for t := range c.slice.Ticks(c.row) {
		if t.Changes > most {
			return true
		}
	}
	return false
}

// spread adds a sum to the buckets of its kind, evenly within each tick.
func (s *survey) spread(k *kind, c *change) {
	// A pool's connections share the work, and are not many.
	pooled := !c.row.Has(summary.Led) && !c.row.Has(summary.ManyPorts)
	if pooled && k.byPools == nil {
		k.byPools = make([]uint32, len(k.buckets))
	}

	for t := range c.slice.Ticks(c.row) {
		rest, left := span{t.FirstMS, t.LastMS}, t.Changes
		for i := s.bucketOf(t.FirstMS); left > 0; i++ {
			part := rest.within(s.timeOf(i, i))
			n := (left*part.length() + rest.length()/2) / rest.length()
			k.buckets[i] += uint32(n)
			if pooled {
				k.byPools[i] += uint32(n)
			}
			rest.first, left = part.last+1, left-n
		}
	}
}

// sumIn returns the sum of the buckets that overlap a span. buckets may be nil.
func (s *survey) sumIn(buckets []uint32, during span) (n int64) {
	during = during.within(s.recorded)
	for i := s.bucketOf(during.first); i < len(buckets) && i <= s.bucketOf(during.last); i++ {
		n += int64(buckets[i])
	}
	return n
}

// beginCloseUp decides how exactly the second reading looks at the spans. The shortest ones get all
// their frames read. In the others, only a burst that may have a culprit needs its own frames: a
// deploy that adds a kind of change makes a burst of many hours.
func (s *survey) beginCloseUp(spans []span) {
	all := make([]uint32, s.bucketOf(s.recorded.last)+1)
	for _, k := range s.kinds {
		for i, n := range k.buckets {
			all[i] += n
		}
		for _, b := range k.bursts {
			b.led = 2*s.sumIn(k.byPools, b.span) <= s.sumIn(k.buckets, b.span)
		}
	}

	left := int64(exactChanges)
	for _, one := range slices.SortedFunc(slices.Values(spans), func(a, b span) int {
		return cmp.Compare(a.length(), b.length())
	}) {
		around := one.widen(margin).within(s.recorded)
		if n := s.sumIn(all, around); n <= left && around.length() > 0 {
			left -= n
			s.exact = append(s.exact, one.widen(margin))
			clear(all[s.bucketOf(around.first) : s.bucketOf(around.last)+1]) // they are paid for
		}
	}
	s.closeUp = true
}
