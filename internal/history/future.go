package history

import (
	"fmt"
	"time"

	"github.com/kevydb/kevy/log"
)

// The clock of a server may be ahead for a while. Frames written in that time carry times that are
// too late. So do all frames that follow in the same segment, because times don't decrease within a
// segment. The next segment has the clock's time again (log/clock.go). So the point of a time is
// after the last frame with that time or an earlier one. It is not before the first frame with a
// later time.

// cursorAfter returns the cursor after a shard's last group with the time ms or an earlier one.
// Everything before a segment that was begun by that time is included, whatever times its frames
// have. ok is false if the log on disk has nothing from that time or before.
func (h *History) cursorAfter(shard int, ms int64) (at log.Cursor, ok bool) {
	list := h.segments(shard)
	for n := len(list) - 1; n >= 0; n-- {
		s := &list[n]
		if s.CreatedMS > ms && (s.FirstMS == 0 || s.FirstMS > ms) {
			continue
		}
		if h.quick {
			if end, ok := h.endInSegment(shard, s, ms); ok {
				return end, true
			}
		}
		return h.readEnd(shard, s, ms), true
	}
	return at, false
}

// endInSegment is cursorAfter within a segment. It reads only a few frames, because times don't
// decrease within a segment, and all frames of a group have the same time there. ok is false if one
// of these frames can't be read.
func (h *History) endInSegment(shard int, s *log.SegmentInfo, ms int64) (at log.Cursor, ok bool) {
	at = log.Cursor{Generation: s.Start.Generation, Offset: s.End}
	if s.LastMS <= ms {
		return at, true
	}

	// The segment may have grown beyond the end of this history.
	near, ok := h.dir.Log(shard).NearTime(s.Start, ms)
	if !ok || near.Offset >= s.End {
		return at, ok
	}
	err := h.run(shard, near, at, func(f *log.Frame) bool {
		if f.TimeMS > ms {
			at = f.Cursor
		}
		return f.TimeMS <= ms
	})
	return at, err == nil
}

// readEnd is cursorAfter within a segment that may be damaged. It reads the frames up to the
// damage.
func (h *History) readEnd(shard int, s *log.SegmentInfo, ms int64) log.Cursor {
	at := s.Start
	r, err := h.dir.Log(shard).NewReader(s.Start, log.ReaderOptions{
		Limit: log.LimitEnd, End: log.Cursor{Generation: s.Start.Generation, Offset: s.End},
	})
	if err != nil {
		return at // whoever reads from there gets the error
	}
	defer r.Close()

	for {
		f, err := r.Next()
		if err != nil {
			return at
		}
		if f.GroupLast && f.TimeMS <= ms {
			at = log.Cursor{Generation: f.Cursor.Generation, Offset: f.Cursor.Offset + 1}
		}
	}
}

// positionAfter returns the position after what a shard has from the time ms or before, or 0 if it
// has nothing.
func (h *History) positionAfter(shard int, ms int64) uint64 {
	at, ok := h.cursorAfter(shard, ms)
	end, err := h.chains[shard].pos(at)
	if !ok || err != nil {
		return 0
	}
	return end
}

// upTo reports whether the cursor c is at the position end or before it.
func (h *History) upTo(shard int, c log.Cursor, end uint64) bool {
	pos, err := h.chains[shard].pos(c)
	return err == nil && pos <= end
}

// futureFrames returns notes on frames that a point in time leaves out because their times have not
// come yet.
func (h *History) futureFrames(shards []ShardPlan) (notes []string) {
	now := time.Now().UnixMilli()
	for i, s := range shards {
		tail := h.chains[i].tail()
		if s.To == tail {
			continue
		}
		first, ok := h.timeAt(i, s.To)
		if !ok || first <= now {
			continue
		}

		from, err := h.chains[i].pos(s.To)
		end, err2 := h.chains[i].pos(tail)
		if err != nil || err2 != nil {
			continue
		}

		notes = append(notes, fmt.Sprintf("shard %d: %d frames from %s on are NOT in this state: they carry the time %s, "+
			"which has not come yet, because the clock was ahead when or before they were written. --latest takes all of "+
			"them, --at a part", i, end-from, s.To, FormatMS(first)))
	}
	return notes
}
