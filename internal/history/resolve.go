package history

import (
	"slices"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/log"
)

// Resolved says how a point was understood.
type Resolved struct {
	Cursors []log.Cursor // for each shard, the first frame that is not part of the state
	TimeMS  int64        // the time that the point names, or that of the change that it names; else 0
	Change  string       // the change that a point before a command has found, as a command line
	Latest  bool         // the point is the newest state
	Import  bool         // the point was earlier, and has moved to the copy from Redis that begins the log
}

// Resolve finds a point in the log. The point "empty" has no cursors.
func (h *History) Resolve(p Point) (Resolved, error) {
	if p.kind == empty {
		return Resolved{}, nil
	}
	pl, err := h.Plan(p, nil)
	if err != nil {
		return Resolved{}, err
	}
	r := Resolved{Latest: p.kind == latest}
	for _, s := range pl.Shards {
		r.Cursors = append(r.Cursors, s.To)
	}
	switch {
	case pl.match != nil:
		r.TimeMS, r.Change = pl.match.timeMS, h.describeMatch(&p.before, pl.match)
	case p.kind == atTime:
		r.TimeMS = p.timeMS
	}
	return r, nil
}

// ResolveSince is Resolve for an end of a span of changes. If the log goes back to the first frame,
// the point "empty" and all earlier times stand for the beginning of the log.
func (h *History) ResolveSince(p Point) (Resolved, error) {
	if err := h.checkNoCopySince(p); err != nil {
		return Resolved{}, err
	}
	first := slices.IndexFunc(h.bases, func(b base) bool { return b.set == nil })
	switch {
	case first >= 0 && (p.kind == empty || p.kind == atTime && p.timeMS < h.bases[first].timeMS):
		return Resolved{Cursors: slices.Clone(h.bases[first].cursors), TimeMS: p.timeMS}, nil
	case p.kind == empty:
		return Resolved{}, noPointf("the log does not go back to the empty store: it begins at %s", FormatMS(h.oldestMS()))
	}
	r, err := h.Resolve(p)
	if err != nil {
		return r, err
	}
	return r, h.checkLogFrom(r.Cursors)
}

// ResolveStart is ResolveSince for the start of an undo. If the log goes back to the copy from
// Redis that has filled the store, an earlier time stands for the state after that copy.
func (h *History) ResolveStart(p Point) (Resolved, error) {
	b := h.importBase()
	if b == nil || p.kind != atTime || p.timeMS >= b.timeMS {
		return h.ResolveSince(p)
	}
	if err := h.checkNoCopySince(p); err != nil {
		return Resolved{}, err
	}
	return Resolved{Cursors: slices.Clone(b.cursors), TimeMS: b.timeMS, Import: true}, nil
}

// importBase returns the copy from Redis that has filled the store. It returns nil if there is
// none, or if some of the log after it has been removed. Only a replica's copy counts: an import
// writes its keys into the log, so its snapshot is not at the first cursor.
func (h *History) importBase() *base {
	if len(h.bases) == 0 {
		return nil
	}
	b := &h.bases[0]
	for i, c := range h.chains {
		first := log.Cursor{Generation: c[0].Generation}
		if c[0].Parent != dataformat.ImportParent || b.cursors[i] != first || h.dir.Log(i).Oldest() != first {
			return nil
		}
	}
	return b
}

// Newest finds the newest group that a pattern matches. It returns the points before and after the
// group. In shards without a part of the group, both are the end of the history.
func (h *History) Newest(p Pattern) (before Resolved, after []log.Cursor, err error) {
	s := &search{h: h, pattern: &p}
	x, err := s.run()
	if err != nil {
		return before, nil, err
	}

	// Before the first set of an excerpt, another shard may have a newer match that is not shown.
	if x == nil || (h.partial && len(h.bases) > 0 && x.at.Less(h.bases[0].cursors[x.shard])) {
		err = noPointf(NoMatch+" %s: the log goes back to %s", p, FormatMS(h.oldestMS()))
		return before, nil, h.withAsideDirs(Point{}, err)
	}

	before = Resolved{TimeMS: x.timeMS, Change: h.describeMatch(&p, x)}
	for i, c := range h.chains {
		from, to := c.tail(), c.tail()
		if i == x.shard || x.txn != 0 && x.mask.Has(i) {
			if from, to, err = h.partOfGroup(i, x); err != nil {
				return before, nil, err
			}
			to = h.afterSecondGroup(i, to)
		}
		before.Cursors, after = append(before.Cursors, from), append(after, to)
	}
	return before, after, nil
}

// partOfGroup returns the cursors before and after the part of a group that one shard has.
func (h *History) partOfGroup(shard int, x *match) (from, to log.Cursor, err error) {
	list := h.segments(shard)
	n := slices.IndexFunc(list, func(s log.SegmentInfo) bool {
		if shard == x.shard {
			return s.Start.Generation == x.at.Generation && x.at.Offset < s.End
		}
		return s.LastTxn >= x.txn // ids grow in every shard
	})
	if n < 0 {
		return from, to, log.ErrGone
	}
	start, end := list[n].Start, log.Cursor{Generation: list[n].Start.Generation, Offset: list[n].End}
	switch {
	case shard == x.shard:
		start = x.at
	case h.isLastFrame(shard, end, x):
		start.Offset = end.Offset - 1
	}

	err = h.run(shard, start, end, func(f *log.Frame) bool {
		if f.Txn != x.txn {
			return true
		}
		from, to = log.Cursor{Generation: start.Generation, Offset: f.Group}, f.Cursor
		to.Offset++
		return !f.GroupLast
	})
	if err == nil && to == (log.Cursor{}) {
		err = noPointf("the log of shard %d no longer has the change of %s", shard, FormatMS(x.timeMS))
	}
	return from, to, err
}

// isLastFrame reports whether the frame before a cursor is all that a shard has of a group. A
// FLUSHALL is found this way without reading its segment.
func (h *History) isLastFrame(shard int, end log.Cursor, x *match) (is bool) {
	end.Offset--
	err := h.frameAt(shard, end, func(f *log.Frame) error {
		is = f.GroupFirst && f.Txn == x.txn
		return nil
	})
	return is && err == nil
}

// Until returns the history that ends at the cursors, or at its own end if that comes first. Do not
// close it. REQUIRES: the cursors and h are of one history.
func (h *History) Until(ends []log.Cursor) *History {
	short := *h
	short.chains, short.shortened = nil, true
	for i, c := range h.chains {
		switch end := ends[i]; {
		case end.Generation < c[0].Generation: // nothing of this shard is left
			c = chain{{Lineage: c[0].Lineage}}
		case end.Less(c.tail()):
			c = slices.Clone(c[:c.index(end.Generation)+1])
			c[len(c)-1].End = end.Offset
		}
		short.chains = append(short.chains, c)
	}
	return &short
}
