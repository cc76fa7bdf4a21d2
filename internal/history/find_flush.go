package history

import (
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// A transaction or script that writes after a FLUSHALL logs two groups. The first group ends the
// generation in all shards, and the second one begins the next generation. No client has seen the
// state between them, so a search takes the two groups as one.
//
// The frames say that they belong together (log.Frame.Continued). Frames of older formats don't.
// They count as one if a script has logged both groups, with the same time and author.

// scriptFrame is what the frames of one run of a script have in common within a shard.
type scriptFrame struct {
	timeMS       int64
	user, client string
}

// asScriptFrame returns the common part of a frame. ok is false unless a script has logged the
// frame in an older format.
func asScriptFrame(f *log.Frame) (s scriptFrame, ok bool) {
	s.timeMS = f.TimeMS
	s.user, s.client = f.Author()
	return s, f.Cause == log.ByScript && !f.NeedsCommands()
}

// divided is what one shard has of a transaction or script with two groups.
type divided struct {
	begin log.Cursor // of the first frame of the first group
	txn   uint64     // id of the first group
	mask  log.ShardSet
	end   log.Cursor // after the last frame of the second group
}

// dividedAt returns the transaction or script whose second group begins generation number n of a
// shard's chain. The result ok is false if the generation begins with no such group. A read error
// makes ok false too.
func (h *History) dividedAt(shard, n int) (s divided, ok bool) {
	c := h.chains[shard]
	if n < 1 || n >= len(c) || c[n].Cause != log.CauseFlush || c[n].End == 0 || c[n-1].End == 0 {
		return s, false
	}

	// Most generations begin with no such group, so their first frame is read first. A group that has
	// a FLUSHALL of its own is the first group of another script.
	var second scriptFrame
	var linked bool
	start, end := log.Cursor{Generation: c[n].Generation}, log.Cursor{Generation: c[n].Generation, Offset: c[n].End}
	err := h.run(shard, start, end, func(f *log.Frame) bool {
		if f.GroupFirst {
			second, ok = asScriptFrame(f)
			linked, ok = f.Continued, ok || f.Continued
		}
		ok = ok && f.Op != effect.FlushAll
		s.end = log.Cursor{Generation: f.Cursor.Generation, Offset: f.Cursor.Offset + 1}
		return ok && !f.GroupLast
	})
	if err != nil || !ok {
		return s, false
	}

	flush := log.Cursor{Generation: c[n-1].Generation, Offset: c[n-1].End - 1}
	err = h.frameAt(shard, flush, func(f *log.Frame) error {
		first, byScript := asScriptFrame(f)
		ok = linked || byScript && first == second
		s.begin, s.txn, s.mask = log.Cursor{Generation: flush.Generation, Offset: f.Group}, f.Txn, log.ShardSet(f.Mask)
		return nil
	})
	return s, ok && err == nil
}

// fromFirstGroup moves a match from the second group of a transaction or script to the first one.
func (h *History) fromFirstGroup(x *match) {
	if x.at.Offset != 0 {
		return
	}
	if s, ok := h.dividedAt(x.shard, h.chains[x.shard].index(x.at.Generation)); ok {
		x.at, x.txn, x.mask = s.begin, s.txn, s.mask
	}
}

// afterSecondGroup takes the cursor after a group. It returns the cursor after the second group of
// the same transaction or script, or the same cursor if the shard has no such group.
func (h *History) afterSecondGroup(shard int, after log.Cursor) log.Cursor {
	n := h.chains[shard].index(after.Generation)
	if n < 0 || after.Offset != h.chains[shard][n].End {
		return after
	}
	if s, ok := h.dividedAt(shard, n+1); ok {
		return s.end
	}
	return after
}
