package archive

import (
	"slices"
	"sort"

	"github.com/kevydb/kevy/log"
)

// logStart says where a part of the log begins.
type logStart struct {
	Numbers  []uint64     `json:"numbers"`   // of the first segment of each shard
	Starts   []log.Cursor `json:"starts"`    // of these segments
	OldestMS int64        `json:"oldest_ms"` // unix ms of the oldest frame from there on
}

// beginning describes the oldest part of a history. It is never changed in place.
type beginning struct {
	logStart
	FromMS     int64 `json:"from_ms"`               // the oldest time that can be restored, or 0
	FirstFrame bool  `json:"first_frame,omitempty"` // the log goes back to the empty store
	// RestoredFrom is the point that was restored, if the oldest state is the result of a restore.
	RestoredFrom []log.Cursor `json:"restored_from,omitempty"`
	// LongestStepMS is the longest time in the pages from the oldest frame that a set needs to the
	// next set.
	LongestStepMS int64 `json:"longest_step_ms,omitempty"`
}

// beginning describes the oldest part of the history, without reading a page.
func (h *history) beginning() (b beginning) {
	if h.Begins != nil {
		return *h.Begins
	}
	for _, p := range h.Shards {
		b.Numbers, b.Starts = append(b.Numbers, p.Segments[0].Number), append(b.Starts, p.Segments[0].Start)
	}
	b.OldestMS, b.FirstFrame = h.oldestFrom(b.Starts), h.fromFirstFrame()
	if b.FirstFrame {
		b.FromMS = h.Shards[0].Lineage[0].TimeMS
	} else if len(h.Sets) > 0 {
		b.FromMS, b.RestoredFrom = h.Sets[0].TimeMS, h.restoredFrom(h.Sets[0].Cursors)
	}
	return b
}

// fromMS returns the oldest time that a history can restore, or 0 if it can restore none.
func (h *history) fromMS() int64 { return h.beginning().FromMS }

// restoredFrom returns the point whose restore has given the state at some cursors, or nil.
func (h *history) restoredFrom(at []log.Cursor) (point []log.Cursor) {
	for i, c := range at {
		lineage := h.Shards[i].Lineage
		n, found := findGeneration(lineage, c.Generation)
		if !found || lineage[n].Cause != log.CauseRestore || c.Offset > 0 {
			return nil
		}
		point = append(point, log.Cursor{Generation: lineage[n].Parent, Offset: lineage[n].ParentOffset})
	}
	return point
}

// logOf returns where the segments begin that lead on from a set.
func (h *history) logOf(set *setPart) logStart {
	if set.Log != nil {
		return *set.Log
	}
	start := logStart{OldestMS: h.oldestFrom(set.Cursors)}
	for i, c := range set.Cursors {
		g := &h.Shards[i].Segments[h.Shards[i].indexOf(c)]
		start.Numbers, start.Starts = append(start.Numbers, g.Number), append(start.Starts, g.Start)

		// A set that is older than the log must not pass for one after a forgotten point.
		if c.Less(g.Start) {
			start.Starts[i] = c
		}
	}
	return start
}

// indexOf returns the index of the last segment that begins at c or before, or else 0.
func (s *shardPart) indexOf(c log.Cursor) int {
	return max(0, sort.Search(len(s.Segments), func(n int) bool { return c.Less(s.Segments[n].Start) })-1)
}

// hasLogAfter reports whether no segment that leads on from a set is in a page.
func (h *history) hasLogAfter(set *setPart) bool {
	for i := 0; set.Log != nil && i < len(h.Shards); i++ {
		if set.Log.Numbers[i] < h.Shards[i].Segments[0].Number {
			return false
		}
	}
	return true
}

// spanFrom returns the span of a set and of all later states.
func (h *history) spanFrom(set *setPart) span {
	s := span{pageList: from(0), setList: from(setNumber(set.ID))}
	for _, number := range h.logOf(set).Numbers {
		s = append(s, from(number))
	}
	return s
}

// from returns the history without the sets and segments before one of its sets.
func (h *history) from(set *setPart) *history {
	rest, c := h.content().within(h.spanFrom(set)), *h
	c.Pages, c.Shards = rest.Pages, rest.Shards
	c.Sets = slices.DeleteFunc(rest.Sets, func(s setPart) bool { return !log.AtOrAfter(s.Cursors, set.Cursors) })
	if len(c.Pages) == 0 {
		c.Begins = nil
		return &c
	}

	was, start := h.Begins, h.logOf(set)
	sameStates := slices.Equal(start.Numbers, was.Numbers) && (was.FirstFrame || set.TimeMS == was.FromMS)
	if !sameStates {
		c.Begins = &beginning{logStart: start, FromMS: set.TimeMS, LongestStepMS: was.LongestStepMS}
	}
	return &c
}

// isShorter reports whether h lacks a set or a segment of the history that it was made from.
func (h *history) isShorter(than *history) bool {
	return len(h.objects()) < len(than.objects()) || !slices.Equal(h.paged(), than.paged())
}
