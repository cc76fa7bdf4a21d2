package history

import (
	"cmp"
	"math"
	"slices"

	"github.com/kevydb/kevy/log"
)

// timeEnds returns where the state of a time ends in each shard. It reads only a few frames. ok is
// false if these ends may divide a group over several shards: then findRegions must read the log.
//
// REQUIRES: h.quick. Elsewhere frames may be damaged or missing, and only reading all of
// them shows that.
func (h *History) timeEnds(ms int64, m *Meter) (ends []log.Cursor, ok bool) {
	m.Begin("finding the point", 0)
	ends = make([]log.Cursor, h.Shards())
	err := h.eachShard(func(i int) error {
		end, found := h.cursorAfter(i, ms)
		if !found {
			return log.ErrGone
		}
		ends[i] = end
		return nil
	})
	return ends, err == nil && h.dividesNone(ends)
}

// dividesNone reports whether every group over several shards is completely before the ends, or
// completely after them. Ids of such groups grow in every shard. So no group is divided if the
// newest id before the ends is smaller than the oldest one after them. dividesNone returns false if
// it can't tell.
func (h *History) dividesNone(ends []log.Cursor) bool {
	if h.Shards() == 1 {
		return true
	}
	before, after := make([]uint64, len(ends)), make([]uint64, len(ends))
	err := h.eachShard(func(i int) (err error) {
		after[i], err = h.groupAfter(i, ends[i])
		after[i] = cmp.Or(after[i], math.MaxUint64)
		return err
	})
	if err != nil {
		return false
	}

	// A shard that has the oldest of these groups has only older ones before its end. So the time just
	// before a FLUSHALL is found without reading back through a whole segment.
	oldest := slices.Min(after)
	err = h.eachShard(func(i int) (err error) {
		if after[i] != oldest {
			before[i], err = h.groupBefore(i, ends[i])
		}
		return err
	})
	return err == nil && slices.Max(before) < oldest
}

// groupBefore returns the id of the newest group over several shards before a cursor, or 0. It
// reads back from the cursor, in steps of growing length.
func (h *History) groupBefore(shard int, end log.Cursor) (id uint64, err error) {
	list := h.segments(shard)
	for n := len(list) - 1; n >= 0; n-- {
		s, before := &list[n], uint64(0)
		if s.Start.Generation != end.Generation || s.Start.Offset > end.Offset {
			continue
		}
		if n > 0 {
			before = list[n-1].LastTxn
		}

		// A segment that did not raise the id has no such group, and need not be read.
		if s.LastTxn == before {
			return before, nil
		}

		for from, step := end, uint64(256); from.Offset > s.Start.Offset; step *= 8 {
			to := from
			from.Offset -= min(step, from.Offset-s.Start.Offset)
			if id, err = h.groupIn(shard, from, to, false); id != 0 || err != nil {
				return id, err
			}
		}
		return before, nil
	}
	return 0, log.ErrGone
}

// groupAfter returns the id of the oldest group over several shards from a cursor on, or 0.
func (h *History) groupAfter(shard int, from log.Cursor) (id uint64, err error) {
	at, err := h.chains[shard].pos(from)
	if err != nil {
		return 0, err
	}
	before := uint64(0) // newest id before the segment
	for _, s := range h.segments(shard) {
		end := log.Cursor{Generation: s.Start.Generation, Offset: s.End}
		pos, err := h.chains[shard].pos(end)
		if err == nil && pos > at && s.LastTxn != before {
			first := s.Start
			if first.Generation == from.Generation {
				first.Offset = max(first.Offset, from.Offset)
			}
			if id, err = h.groupIn(shard, first, end, true); id != 0 || err != nil {
				return id, err
			}
		}
		before = s.LastTxn
	}
	return 0, nil
}

// groupIn returns the id of the oldest or the newest group over several shards that begins between
// two cursors of one generation, or 0.
func (h *History) groupIn(shard int, from, to log.Cursor, oldest bool) (id uint64, err error) {
	err = h.run(shard, from, to, func(f *log.Frame) bool {
		if !f.GroupFirst || f.Txn == 0 {
			return true
		}
		id = f.Txn
		return !oldest
	})
	return id, err
}

// shortlyBefore returns a consistent point that suits as a base for a point near
// a time, or nil. The search for that point can begin there, and need not read the hours since the
// last snapshot.
func (h *History) shortlyBefore(ms int64, suits func(*base) bool) *base {
	for earlier := int64(10); h.quick && earlier <= 10_000; earlier *= 10 {
		ends, ok := h.timeEnds(ms-earlier, nil)
		if b := (&base{cursors: ends, timeMS: ms - earlier}); ok && suits(b) {
			return b
		}
	}
	return nil
}

// planNear is planRules for one base, with a search from a result of shortlyBefore. After an error
// it returns nil: the search from the base then explains what is in the way.
func (h *History) planNear(b, near *base, rules []stopFunc, exact log.ShardSet) *Plan {
	regions, err := h.findExactRegions(near, rules, exact, nil)
	if err != nil {
		return nil
	}
	pl, _ := h.planRegions(b, regions) // nil after an error
	return pl
}
