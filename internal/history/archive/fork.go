package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/log"
)

// begin begins a new history. The new history shares the objects of the old one with which it has
// the most in common.
func (a *Archiver) begin(ctx context.Context) error {
	h := &history{
		ID: a.man.nextID(), HashSeed: a.dir.HashSeed(), BeganMS: a.src.Now(), Writer: a.o.Writer,
		Shards: make([]shardPart, a.dir.Shards()), Activity: &activity{},
	}

	if heir := a.inherit(h); heir != nil {
		return a.adopt(heir)
	}

	// Only a history with the same hash seed and shards can have frames of this directory.
	var from *history
	for i := range a.man.Histories {
		old := &a.man.Histories[i]
		if old.HashSeed != h.HashSeed || len(old.Shards) != len(h.Shards) {
			continue
		}
		shared, err := a.shared(ctx, h, old)
		if err != nil {
			return err
		}
		if from == nil || endsAfter(shared, h) {
			from, h = old, shared
		}
	}

	a.logNewHistory(h, from)
	return a.adopt(h)
}

// adopt makes a history that is not published yet the own one.
func (a *Archiver) adopt(h *history) error {
	a.own = h
	// Keep all of the log, because another archive may have had a part of it.
	return a.dir.SetPin(Pin, make([]log.Cursor, a.dir.Shards()))
}

// shared returns h with the part that the directory has in common with an old history. The ends of
// the shards are where the histories part.
func (a *Archiver) shared(ctx context.Context, h, old *history) (*history, error) {
	old, err := a.reopen(ctx, old)
	if old == nil {
		return h, err
	}
	c := h.clone()
	c.contents = old.contents
	c.Activity = &activity{Promotion: old.activity().Promotion}
	for i := range old.Shards {
		if c.Shards[i], err = a.sharedShard(ctx, c.ID, i, &old.Shards[i]); err != nil {
			return nil, fmt.Errorf("archive: shard %d: %w", i, err)
		}
	}

	// The pages lead up to the shared segments only if each shard has some.
	c.Pages, c.Begins = old.Pages, old.Begins
	if slices.ContainsFunc(c.Shards, func(p shardPart) bool { return len(p.Segments) == 0 }) {
		c.Pages, c.Begins = nil, nil
	}
	c.Choices = slices.DeleteFunc(slices.Clone(old.Choices), func(l log.Lineage) bool {
		return l.Generation > c.Shards[0].End.Generation
	})

	// A set is useful only if it lies before the point where the histories part, and if the frames
	// after it are in the shared segments or on disk.
	c.Sets = slices.DeleteFunc(slices.Clone(old.Sets), func(s setPart) bool {
		if s.Log != nil { // its log begins in the pages
			return c.Pages == nil || a.checked.hurts(s.Files)
		}
		for i, at := range s.Cursors {
			p := &c.Shards[i]
			isShared := len(p.Segments) > 0 && !at.Less(p.Segments[0].Start)
			if p.End.Less(at) || (!isShared && !a.hasFramesAfter(i, at)) {
				return true
			}
		}
		return a.checked.hurts(s.Files)
	})
	return c, nil
}

// reopen returns a copy of a history whose head goes back as far as the directory's log. The two
// may part anywhere there. It returns nil if a page of that time can't be read.
func (a *Archiver) reopen(ctx context.Context, h *history) (*history, error) {
	var oldest []log.Cursor
	for i := range a.dir.Shards() {
		oldest = append(oldest, a.dir.Log(i).Oldest())
	}
	p := newPager(ctx, a.o.Store)
	s := p.spanSince(h, oldest)

	// One more segment gives the new history something to continue. The head loses nothing.
	for i := range h.Shards {
		v := &s[firstShard+i]
		v.From = min(max(v.From, 1)-1, h.Shards[i].Segments[0].Number)
	}
	s[setList].From = min(s[setList].From, h.paged()[setList].To)

	c := p.unfold(h, s)
	if c.Pages = p.recount(h.Pages.within(s.before())); len(c.Pages) > 0 {
		c.Begins = h.Begins
	}
	if p.err != nil || len(p.lost) > 0 {
		return nil, p.err
	}
	for i := range c.Sets {
		if set := &c.Sets[i]; c.hasLogAfter(set) {
			set.Log = nil // the new history may divide that log differently
		}
	}
	if len(h.Pages) > 0 {
		a.checked.atMS = 0 // the last check has not seen what was in pages
	}
	return c, nil
}

// sharedShard returns the segments of an old history that the directory's log continues. It looks
// for the last common cursor, beginning with the newest segment.
func (a *Archiver) sharedShard(ctx context.Context, id, shard int, old *shardPart) (p shardPart, err error) {
	local := a.dir.Log(shard).SegmentList()

	// Nothing is shared from a lost object on.
	newest := slices.IndexFunc(old.Segments, func(g segment) bool { return a.checked.hurts(g.objects()) })
	if newest < 0 {
		newest = len(old.Segments) - 1
	}
	for k := newest; k >= 0; k-- {
		g := &old.Segments[k]

		// The directory has a segment that begins at the same cursor, so it can send this one itself.
		// If the frame before it is the same too, all older segments can be shared.
		if slices.ContainsFunc(local, func(s log.SegmentInfo) bool { return s.Start == g.Start }) {
			same, err := a.same(shard, g.Start, func() (uint32, error) {
				head, err := a.header(ctx, g)
				return head.PreviousSum, err
			})
			if err != nil {
				return p, err
			}
			if same {
				return old.upTo(k, g.Start), nil
			}
			continue
		}

		// The directory's segments begin elsewhere, as those of a replica do. The histories then part
		// within this segment, and its common frames are copied into an object of the new history.
		c, ok := a.lastCommon(shard, old, k)
		if !ok {
			continue
		}
		own, same, err := a.copyUpTo(ctx, id, shard, g, c)
		if err != nil && !errors.Is(err, ErrCorrupt) {
			return p, err
		}
		if same {
			p = old.upTo(k, c)
			p.Segments = append(p.Segments, own)
			return p, nil
		}
	}
	return p, nil
}

// upTo returns the first n segments. end is where they end.
func (s *shardPart) upTo(n int, end log.Cursor) shardPart {
	return shardPart{
		End: end, Segments: slices.Clone(s.Segments[:n]),
		Lineage: slices.DeleteFunc(slices.Clone(s.Lineage), func(l log.Lineage) bool {
			return l.Generation > end.Generation
		}),
	}
}

// lastCommon returns the last cursor in segment k of an old history that the directory may have
// too. It compares generations and offsets, not checksums. It returns false if the two share no
// frame, or if the frames after the cursor are not on disk.
func (a *Archiver) lastCommon(shard int, old *shardPart, k int) (log.Cursor, bool) {
	g := &old.Segments[k]
	generation := g.Start.Generation
	theirs, ok := endOfGeneration(old.Lineage, old.End, generation)
	own, ok2 := endOfGeneration(a.dir.Lineage(shard), a.dir.Log(shard).Tail(), generation)
	if k+1 < len(old.Segments) && old.Segments[k+1].Start.Generation == generation {
		theirs = old.Segments[k+1].Start.Offset
	}
	c := log.Cursor{Generation: generation, Offset: min(theirs, own)}
	return c, ok && ok2 && c.Offset > g.Start.Offset && a.hasFramesAfter(shard, c)
}

// endOfGeneration returns the offset where a generation ends, in the history that ends at tail.
func endOfGeneration(lineage []log.Lineage, tail log.Cursor, generation uint64) (uint64, bool) {
	if generation == tail.Generation {
		return tail.Offset, true
	}
	i := slices.IndexFunc(lineage, func(l log.Lineage) bool { return l.Parent == generation })
	if i < 0 {
		return 0, false
	}
	return lineage[i].ParentOffset, true
}

// copyUpTo copies the frames of a segment before c into a new object for the history id. It returns
// false if the directory has other frames there.
func (a *Archiver) copyUpTo(
	ctx context.Context, id, shard int, g *segment, c log.Cursor,
) (own segment, same bool, err error) {
	// The segment may be sealed or in parts. As a file of an FS, package log can read both.
	f := newFS(a.o.Store, newCache(ctx, a.o.Store))
	defer f.Close()
	f.addSegment(shard, g, 0)
	src, err := log.OpenSegment(f, f.dir, shard, g.Number)
	if err != nil {
		return own, false, err
	}
	defer src.Close()

	end, sum, err := src.Check(g.Start, log.HeaderBytes, c.Offset)
	if err != nil {
		return own, false, err
	}
	if same, err = a.same(shard, c, func() (uint32, error) { return sum, nil }); err != nil || !same {
		return own, false, err
	}

	o, err := a.upload(ctx, nil, id, partObject(shard, g.Number, 0, end), src, end)
	return segment{Number: g.Number, Start: g.Start, Parts: []part{{object: o, End: c.Offset, Sum: sum}}}, true, err
}

// logNewHistory logs that the archive gets a new history. The reason may be a disk that is not
// mounted, or a wrong archive URL.
func (a *Archiver) logNewHistory(h, from *history) {
	place := a.o.Store.String()

	// A retention pin beyond the start shows that an archive has taken frames of this directory
	// before.
	oldest := make([]log.Cursor, a.dir.Shards())
	held := false
	for i := range oldest {
		oldest[i] = a.dir.Log(i).Oldest()
		if floors := a.dir.Pins()[Pin]; floors != nil {
			held = held || floors[i] != log.Cursor{}
		}
	}

	switch {
	case from != nil && a.isBroken(from):
		a.o.Logger.Warn("the archive has lost objects of the newest state, so this directory is sent again as a new "+
			"history", "archive", place, "history", h.ID, "damaged_history", from.ID)
	case from != nil && endsAfter(h, &history{Shards: make([]shardPart, len(h.Shards))}): // h shares frames
		a.o.Logger.Warn("this directory does not continue what is in the archive: it was replaced by a copy, or another "+
			"server has written since. The archive keeps both histories", "archive", place, "history", h.ID,
			"in_common_with", from.ID, "up_to", fmt.Sprint(h.ends()))
	case len(a.man.Histories) > 0:
		a.o.Logger.Warn("the archive has the history of another directory; it keeps that, and this one next to it",
			"archive", place, "history", h.ID)
	case held:
		a.o.Logger.Warn("a new archive begins, although this directory was archived before. It lacks what the log no "+
			"longer has. Was the old one here, on a disk that is not mounted?", "archive", place, "from", fmt.Sprint(oldest))
	default:
		a.o.Logger.Info("a new archive begins", "archive", place, "from", fmt.Sprint(oldest))
	}
}
