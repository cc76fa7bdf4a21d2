package archive

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// history-max-age shortens the archiver's delays. From its cutoff, a sixteenth of the limit is left
// for a pass, the grace time and another pass.
func (a *Archiver) interval() time.Duration {
	return max(a.atMost(a.o.Interval, 64), min(a.o.Interval, 10*time.Millisecond))
}
func (a *Archiver) grace() time.Duration { return a.atMost(a.o.Grace, 128) }
func (a *Archiver) stale() time.Duration { return a.atMost(a.o.Stale, 2) }

// atMost shortens a delay to one of so many parts of history-max-age.
func (a *Archiver) atMost(delay, parts time.Duration) time.Duration {
	if a.age.Limit == 0 {
		return delay
	}
	return min(delay, time.Duration(a.age.Limit)/parts)
}

// firstMS returns the time of a segment's first frame. An older kevy has not recorded that time.
// Then the result is the latest time that is known to be earlier.
func (h *history) firstMS(shard int, g *segment) (ms int64) {
	if g.FirstMS != 0 {
		return g.FirstMS
	}
	for _, l := range h.Shards[shard].Lineage {
		if l.Generation == g.Start.Generation {
			ms = l.TimeMS
		}
	}
	for _, set := range h.Sets {
		if !g.Start.Less(set.Cursors[shard]) {
			ms = max(ms, set.TimeMS)
		}
	}
	return ms
}

// dateSegments sets BeganMS where an older kevy has not.
func (h *history) dateSegments() {
	for i := range h.Shards {
		for j := range h.Shards[i].Segments {
			if g := &h.Shards[i].Segments[j]; g.BeganMS == 0 {
				g.BeganMS = h.firstMS(i, g)
			}
		}
	}
}

// oldestFrom returns the time of the first frame in the segments that a set at the cursors needs.
func (h *history) oldestFrom(at []log.Cursor) int64 {
	ms := int64(math.MaxInt64)
	for i, c := range at {
		list := h.Shards[i].Segments
		for n := h.Shards[i].indexOf(c); n < len(list); n++ {
			if list[n].hasFrames() {
				ms = min(ms, h.firstMS(i, &list[n]))
				break
			}
		}
	}
	return ms
}

func (s *segment) hasFrames() bool { return s.Sealed != nil || s.end() > s.Start.Offset }

// afterAged returns the point after the segments in the head that have a frame from before a time.
// found is false if neither the head nor a page has such a segment.
func (h *history) afterAged(ms int64) (point []log.Cursor, found bool) {
	point = make([]log.Cursor, len(h.Shards))
	for i := range h.Shards {
		end := h.Shards[i].End
		for _, g := range slices.Backward(h.Shards[i].Segments) {
			if g.hasFrames() && h.firstMS(i, &g) < ms {
				point[i], found = end, true
				break
			}
			end = g.Start
		}
	}
	return point, found || (h.Begins != nil && h.Begins.OldestMS < ms)
}

// agedHistories returns the histories of own's store that may have a value which was deleted before
// a time. The last keys of an ended history count too: its successor may have deleted them.
func (m *manifest) agedHistories(own *history, ms, nowMS int64) (aged []*history) {
	for i := range m.Histories {
		h := &m.Histories[i]
		if _, found := h.afterAged(ms); (found || m.endMS(h, nowMS) < ms) && h.to(own) != stranger {
			aged = append(aged, h)
		}
	}
	return aged
}

// limitAge removes what history-max-age does not allow, from all histories of this store. The
// directory takes the snapshots that this needs. What has to stay shows as Status.Overdue.
func (a *Archiver) limitAge(ctx context.Context) error {
	if a.age.Limit == 0 {
		return nil
	}
	now := a.src.Now()
	cutoff := a.age.Limit.CutoffMS(now)
	for _, h := range a.man.agedHistories(a.own, cutoff, now) {
		// The server of a history that is in use would send it again in each pass.
		isOwn, endMS := h.ID == a.own.ID, a.man.endMS(h, now)
		inUse := now-endMS <= min(silence.Milliseconds(), a.age.Limit.StepMS())
		point, _ := h.afterAged(cutoff)
		first := a.pages.firstSet(h, func(s *setPart) bool { return h.isHorizon(s, point) && h.logOf(s).OldestMS >= cutoff })
		if (isOwn && first == nil) || (!isOwn && inUse) {
			continue
		}

		// A rival's last state has keys that nobody has deleted, and stays until a person has chosen.
		isRival := !isOwn && a.man.isRival(h)
		if isRival && (first == nil || endMS < cutoff) {
			first = a.pages.setAt(h, math.MaxInt64, 0)
			if first == nil || !h.from(first).isShorter(h) {
				continue
			}
		}

		horizonMS := endMS
		if first != nil {
			horizonMS = first.TimeMS
		}
		if a.age.Spares(horizonMS, now) {
			continue
		}

		err := a.shorten(ctx, removal.MaxAge, func(m *manifest) *manifest {
			if !isOwn && !isRival && (first == nil || endMS < cutoff) {
				return m.without(h, now)
			}
			return m.withRest(h, h.from(first), now)
		})
		if err != nil && !errors.Is(err, errLocked) {
			return err
		}
	}
	return nil
}

// isOverdue reports whether the archive may have a value that history-max-age has ended.
func (m *manifest) isOverdue(own *history, limit removal.AgeLimit, nowMS int64) bool {
	undeleted := func(r retired) bool { return nowMS-r.AtMS > time.Duration(limit).Milliseconds()/16 }
	return m.agedHistories(own, limit.OverdueMS(nowMS), nowMS) != nil || slices.ContainsFunc(m.Retired, undeleted)
}

// Retained describes the archived sets of this store, with the empty store before them. Until the
// manifest has been read, all history since bornMS counts as one segment.
func (s *Status) Retained(bornMS int64) retention.Sets {
	first := retention.Set{OldestMS: bornMS, Reachable: true}
	if s.own == nil {
		return retention.Sets{first}
	}
	begins := s.own.beginning()
	first.Reachable, first.OldestMS = begins.FirstFrame, begins.OldestMS

	// The sets in pages count as one step, and as the longest of them.
	if !s.own.paged()[setList].isEmpty() && len(s.own.Sets) > 0 {
		first.Reachable, first.OldestMS = true, max(begins.OldestMS, s.own.Sets[0].TimeMS-begins.LongestStepMS)
	}
	return slices.Insert(s.own.retained(), 0, first)
}

// Remembers reports whether the archive may have something that history-max-age forbids, or that
// lies before a forgotten point. The point may be nil, and so may s.
func (s *Status) Remembers(before []log.Cursor) bool {
	if s == nil {
		return false
	}
	cancelled := s.own != nil && s.man.isCancelled(s.own, before) // then nothing is left to wait for
	return s.Overdue || (before != nil && !cancelled && !log.AtOrAfter(s.Forgotten, before))
}
