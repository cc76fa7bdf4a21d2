package history

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// NoMatch begins the error for a command that is not in the log. Tools look for it in replies.
const NoMatch = "no change in the log matches"

// match is a group that a pattern matches.
type match struct {
	shard  int
	at     log.Cursor // of the group's first frame
	frame  log.Cursor // of the first frame that matches
	timeMS int64
	txn    uint64
	mask   log.ShardSet
	parts  uint // those of the pattern that were found

	lastTxn uint64 // of the shard's last group over several shards, up to and including this group
}

// earlier reports whether a was logged before b. Within a millisecond, only groups over several
// shards order the changes of different shards. Where the log has no order, the shard's number
// decides, so that every search finds the same group.
func (a *match) earlier(b *match) bool {
	return cmp.Or(
		cmp.Compare(a.timeMS, b.timeMS),
		cmp.Compare(a.lastTxn, b.lastTxn),
		cmp.Compare(b.txn, a.txn), // the group with that id comes before the groups with the id 0
		cmp.Compare(a.shard, b.shard),
	) < 0
}

// search looks for the newest group that a pattern matches. With sinceMS > 0, it looks for the
// first one at or after that time.
type search struct {
	h         *History
	pattern   *Pattern
	sinceMS   int64
	allowRare bool // unusual outcomes of the command match too; see Pattern.match
	m         *Meter

	mu   sync.Mutex
	best *match // of all shards, so far
	// divided has, by id, groups over several shards of which only some parts have been found.
	divided map[uint64]*match
}

// find returns the newest group that p matches. With sinceMS > 0, it returns the first such group
// at or after that time. It returns nil if there is none.
func (h *History) find(p Pattern, sinceMS int64, m *Meter) (*match, error) {
	// Unusual outcomes of the command match only in a second pass, if the first finds nothing in the
	// whole history.
	for _, rare := range []bool{false, true} {
		m.Begin("looking for "+p.String(), 0)
		s := &search{h: h, pattern: &p, sinceMS: sinceMS, allowRare: rare, m: m}
		if x, err := s.run(); err != nil || x != nil || h.partial {
			return x, err
		}
	}
	return nil, nil
}

// run searches all shards. It returns nil if no group matches.
func (s *search) run() (*match, error) {
	s.divided = map[uint64]*match{}
	if err := s.h.parallel(s.shard); err != nil || s.best == nil {
		return nil, err
	}
	s.h.fromFirstGroup(s.best)
	return s.best, nil
}

// shard searches the segments of a shard from the newest back or, with sinceMS > 0, forward from
// that time.
func (s *search) shard(i int) error {
	list := s.h.segments(i)
	for n := range list {
		at := n
		if s.sinceMS == 0 {
			at = len(list) - 1 - n
		}
		seg := &list[at]
		if seg.LastMS < s.sinceMS || s.pattern.onlyFlushAll() && !s.endsWithFlush(i, list, at) {
			continue
		}
		if s.sinceMS == 0 && s.beats(seg) {
			return nil
		}
		var lastTxn uint64
		if at > 0 {
			lastTxn = list[at-1].LastTxn
		}
		if found, err := s.segment(i, seg, lastTxn); found || err != nil {
			return err
		}
	}
	return nil
}

// beats reports whether the best group is newer than everything up to the end of a segment.
func (s *search) beats(seg *log.SegmentInfo) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.best == nil || s.best.timeMS <= seg.LastMS {
		return false
	}
	// The parts of a group may have different times. Their ids grow in every shard.
	return !s.pattern.HasSeveralParts() || s.best.txn > seg.LastTxn
}

// endsWithFlush reports whether the last frame of a segment is a FLUSHALL. Only the last frame of a
// generation can be one. If the frame can't be read, the answer is yes: then the search finds the
// damage.
func (s *search) endsWithFlush(shard int, list []log.SegmentInfo, n int) (is bool) {
	seg := &list[n]
	if n+1 < len(list) && list[n+1].Start.Generation == seg.Start.Generation || seg.End == seg.Start.Offset {
		return false
	}
	last := log.Cursor{Generation: seg.Start.Generation, Offset: seg.End - 1}
	err := s.h.frameAt(shard, last, func(f *log.Frame) error {
		is = f.Op == effect.FlushAll
		return nil
	})
	return is || err != nil
}

// segment searches a segment. found reports whether it has a group that matches, all in this shard.
// lastTxn is the id of the shard's last group over several shards before the segment.
func (s *search) segment(shard int, seg *log.SegmentInfo, lastTxn uint64) (found bool, err error) {
	if !s.mayHaveMatch(shard, seg) {
		return false, nil
	}
	t := tick{m: s.m}
	defer t.end()
	var amounts *Amounts
	if !s.allowRare {
		amounts = s.pattern.Amounts(shard, s.h)
		defer amounts.Release()
	}

	// A command may have logged several frames, and its pattern has a part for each. So the parts are
	// collected until the group ends.
	var e effect.Effect
	var group, newest match
	all := s.pattern.Parts()
	q := &Query{
		Wants:   func(_ *summary.Slice, r *summary.Row) bool { return s.pattern.MayMatchRow(r) },
		Skipped: func(x *summary.Slice, _ *summary.Row) { lastTxn = max(lastTxn, x.LastTxn) }, WholeSlices: true,
	}
	_, err = s.h.scanParts(shard, []part{wholeOf(seg)}, q, func(f *log.Frame, _ uint64) error {
		t.one()
		if f.GroupFirst {
			lastTxn = max(lastTxn, f.Txn)
			group = match{
				shard: shard, at: f.Cursor, timeMS: f.TimeMS, txn: f.Txn, mask: log.ShardSet(f.Mask), lastTxn: lastTxn,
			}
		}
		otherAmount, err := amounts.Differs(f)
		if err != nil {
			return err
		}
		if f.TimeMS >= s.sinceMS && !otherAmount && s.pattern.mayMatch(f) && group.parts != all {
			if err := f.Effect(&e); err != nil {
				return err
			}
			var parts uint
			if s.h.keeps(&e) {
				parts = s.pattern.match(f, &e, s.allowRare)
			}
			if group.parts == 0 && parts != 0 {
				group.frame = f.Cursor
			}
			group.parts |= parts
		}

		// A segment is read forward, so its newest match is known only at its end. With sinceMS
		// the oldest match is wanted, so the first one ends the search.
		switch {
		case !f.GroupLast || group.parts == 0:
		case group.parts != all:
			s.addPart(&group, all)
		default:
			found, newest = true, group
			if s.sinceMS > 0 {
				return ErrStop
			}
		}
		return nil
	})
	if found && err == nil {
		s.add(&newest)
	}
	return found, err
}

// mayHaveMatch looks only at the frames of the pattern's keys in a sealed segment, which are quick
// to find. Every slice has rows that may match "HSET account:7", and few segments have that key.
func (s *search) mayHaveMatch(shard int, seg *log.SegmentInfo) (may bool) {
	p := s.pattern
	if !seg.Sealed || len(p.keys) == 0 || len(p.keys) > mostPrefixes {
		return true
	}
	q := &Query{Prefixes: p.keys, Wants: func(_ *summary.Slice, r *summary.Row) bool { return p.MayMatchRow(r) }}
	var e effect.Effect
	_, err := s.h.scanParts(shard, []part{wholeOf(seg)}, q, func(f *log.Frame, _ uint64) error {
		may = p.mayMatch(f) && (f.Effect(&e) != nil || p.match(f, &e, s.allowRare) != 0)
		if may {
			return ErrStop
		}
		return nil
	})
	return may || err != nil
}

// add records a group that matches.
func (s *search) add(x *match) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.better(x)
}

// better makes a group the best one if it is. REQUIRES: s.mu held.
func (s *search) better(x *match) {
	if s.best == nil || s.prefers(x, s.best) {
		s.best = new(*x)
	}
}

// prefers reports whether a is a better result than b.
func (s *search) prefers(a, b *match) bool { return b.earlier(a) == (s.sinceMS == 0) }

// addPart records what one shard has of a group. Other shards may have the other parts.
func (s *search) addPart(x *match, all uint) {
	if x.txn == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	whole := s.divided[x.txn]
	if whole == nil {
		s.divided[x.txn] = new(*x)
		return
	}

	// The same share stands for the group, whichever shard is searched first.
	parts := whole.parts | x.parts
	if s.prefers(x, whole) {
		*whole = *x
	}
	if whole.parts = parts; parts == all {
		delete(s.divided, x.txn)
		s.better(whole)
	}
}

// found says which frame a pattern has matched.
func (h *History) found(p Pattern, x *match) (note string) {
	return fmt.Sprintf("the %s is frame %s of shard %d, logged %s: %s", p, x.frame, x.shard, FormatMS(x.timeMS),
		h.describeMatch(&p, x))
}

// describeMatch returns the frame that a pattern has matched as a command line. It leaves out what
// the pattern's viewer may not read.
func (h *History) describeMatch(p *Pattern, x *match) (what string) {
	err := h.frameAt(x.shard, x.frame, func(f *log.Frame) error {
		var e effect.Effect
		if err := f.Effect(&e); err != nil {
			return err
		}
		if !p.viewer.restrict(&e, true) {
			e.Args = nil
		}
		what = describe(&e)
		if f.Command == flushDB { // its effect may be FLUSHALL
			what = flushDB.String()
		}
		if f.Cause != log.ByClient {
			what += " (" + f.Cause.String() + ")"
		}
		return nil
	})
	if err != nil {
		return "a frame that can't be read again"
	}
	return what
}
