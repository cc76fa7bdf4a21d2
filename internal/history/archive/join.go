package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/kevydb/kevy/log"
)

// join sets a.own to the history that the directory continues. If there is none, it begins a new
// one.
//
// a.own stays nil if the directory is still empty and the archive is not. Then the directory may
// soon belong to a replica, or a disk may not be mounted.
func (a *Archiver) join(ctx context.Context) error {
	if a.own != nil {
		return nil
	}

	// Write an empty manifest first: objects without one would look like an archive that has lost
	// it.
	if a.version == "" {
		version, err := swapManifest(ctx, a.o.Store, &manifest{}, "")
		if errors.Is(err, ErrChanged) {
			err = errMoved
		}
		if err != nil {
			return err
		}
		a.version = version
	}

	a.warnUnguarded(ctx)

	// These notes were about the history that the directory continued before.
	a.skipped, a.raw, a.shifts = make(map[string]bool), make(map[rawID]bool), make(map[int]shift)

	a.checked.unmended = true

	for i := range a.man.Histories {
		h := &a.man.Histories[i]
		goesOn, err := a.canContinue(ctx, h)
		if err != nil {
			return err
		}
		if goesOn && a.prefers(h, a.own) {
			a.own = h
		}
	}

	if a.own != nil {
		a.noteManifest()
		return nil
	}

	// An empty directory gets no history of its own yet. It keeps its whole log until it does.
	if len(a.man.Histories) > 0 && isNew(a.dir) {
		a.noteManifest()
		return a.setPin(nil)
	}
	return a.begin(ctx)
}

// isNew reports whether a directory is new and has no frames.
func isNew(dir *log.Dir) bool {
	for i := range dir.Shards() {
		lineage := dir.Lineage(i)
		if dir.Log(i).Tail().Offset > 0 || len(lineage) > 1 || lineage[0].Cause != log.CauseCreate {
			return false
		}
	}
	return true
}

// endsAfter reports whether h ends after than on some shard.
func endsAfter(h, than *history) bool {
	for i := range h.Shards {
		if than.Shards[i].End.Less(h.Shards[i].End) {
			return true
		}
	}
	return false
}

// canContinue reports whether the directory continues the history h. It must have all frames at the
// end of h, and the frames after them must still be on disk. The checksums of the last frames
// decide this: a directory that was replaced by an older copy has the same generations with other
// frames.
func (a *Archiver) canContinue(ctx context.Context, h *history) (bool, error) {
	if h.HashSeed != a.dir.HashSeed() || len(h.Shards) != a.dir.Shards() || h.mixed() || a.isBroken(h) {
		return false, nil
	}
	for i := range h.Shards {
		p := &h.Shards[i]
		if same, err := a.same(i, p.End, func() (uint32, error) { return a.lastSum(ctx, i, p) }); err != nil || !same ||
			!a.hasFramesAfter(i, p.End) {
			return false, err
		}
	}
	return a.prove(ctx, h)
}

// same reports whether the directory and the archive have the same history of a shard up to c.
// theirs returns the archive's checksum of the frame before c.
func (a *Archiver) same(shard int, c log.Cursor, theirs func() (uint32, error)) (bool, error) {
	l := a.dir.Log(shard)
	tail := l.Tail() // read before the lineage, which then contains its generation
	if !within(a.dir.Lineage(shard), tail, c) {
		return false, nil
	}
	if c.Offset == 0 { // a generation has only one beginning
		return true, nil
	}

	// Without the frame nothing can be proven. Damage on this disk is different: the frame is there,
	// and a new history would have to send the whole log again, with the damage.
	own, err := l.SumBefore(c)
	if errors.Is(err, log.ErrGone) {
		return false, nil
	}
	if errors.Is(err, ErrCorrupt) {
		a.o.Logger.Error("the last change that the archive has is damaged on this disk; the archive is continued all the "+
			"same", "shard", shard,
			"error", err)
		return true, nil
	}
	if err != nil {
		return false, err
	}

	// A history with a damaged end is not continued: no restore could get past that place.
	sum, err := theirs()
	if errors.Is(err, ErrCorrupt) {
		a.o.Logger.Error("the newest part of the archive is damaged", "archive", a.o.Store.String(), "error", err)
		return false, nil
	}
	return sum == own, err
}

// hasFramesAfter reports whether the frames after c are on disk.
func (a *Archiver) hasFramesAfter(shard int, c log.Cursor) bool {
	lineage := a.dir.Lineage(shard)
	return slices.ContainsFunc(a.dir.Log(shard).SegmentList(), func(s log.SegmentInfo) bool {
		return s.Start.Generation == c.Generation && s.Start.Offset <= c.Offset && c.Offset <= s.End ||
			follows(lineage, c, s.Start)
	})
}

// follows reports whether a segment that starts at start directly continues one that ends at end.
func follows(lineage []log.Lineage, end, start log.Cursor) bool {
	return end == start || start.Offset == 0 && slices.ContainsFunc(lineage, func(l log.Lineage) bool {
		return l.Generation == start.Generation && l.Parent == end.Generation && l.ParentOffset == end.Offset
	})
}

// lastSum returns the checksum of the last frame that the archive has of a shard.
func (a *Archiver) lastSum(ctx context.Context, shard int, p *shardPart) (uint32, error) {
	last := &p.Segments[len(p.Segments)-1]
	if last.end() > last.Start.Offset {
		return a.sumAtEnd(ctx, shard, last, len(last.Parts)-1)
	}
	head, err := a.header(ctx, last)
	return head.PreviousSum, err
}

// sumAtEnd returns the checksum of the last frame in part n of a segment. Manifests of version 1 do
// not have it: then the part is read.
func (a *Archiver) sumAtEnd(ctx context.Context, shard int, s *segment, n int) (uint32, error) {
	if n < 0 {
		return 0, nil
	}
	p := &s.Parts[n]
	if p.Sum != 0 {
		return p.Sum, nil
	}

	from := s.Start
	if n > 0 {
		from.Offset = s.Parts[n-1].End
	}
	if from.Offset == p.End { // no frame in it
		return a.sumAtEnd(ctx, shard, s, n-1)
	}

	// A part begins in the middle of its segment, and the stream expects positions in the segment.
	c := newCache(ctx, a.o.Store)
	defer c.close()
	x, err := c.get(p.object)
	if err != nil {
		return 0, err
	}
	defer c.release(x)
	src := &shifted{src: x.data, by: -p.From}
	st := log.NewStream(src, p.Name, shard, from, max(p.From, log.HeaderBytes), p.From+p.Size)
	defer st.Close()

	var last []byte
	for {
		_, err := st.Next()
		if errors.Is(err, io.EOF) {
			return log.FrameSum(last), nil
		}
		if err != nil {
			return 0, err
		}
		last = append(last[:0], st.Raw()[:4]...) // a frame begins with its checksum
	}
}

// shifted shows the bytes of src at other positions.
type shifted struct {
	src io.ReaderAt
	by  int64
}

func (s *shifted) ReadAt(p []byte, off int64) (int, error) { return s.src.ReadAt(p, off+s.by) }

// begin begins a new history. The new history shares the objects of the old one with which it has
// the most in common.
func (a *Archiver) begin(ctx context.Context) error {
	h := &history{
		ID: a.man.nextID(), HashSeed: a.dir.HashSeed(), BeganMS: a.src.Now(), Writer: a.o.Writer,
		Shards: make([]shardPart, a.dir.Shards()), Activity: &activity{},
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
	a.own = h
	// Keep all of the log, because another archive may have had a part of it.
	return a.dir.SetPin(Pin, make([]log.Cursor, a.dir.Shards()))
}

// shared returns h with the part that the directory has in common with an old history. The ends of
// the shards are where the histories part.
func (a *Archiver) shared(ctx context.Context, h, old *history) (*history, error) {
	c := h.clone()
	c.contents = old.contents
	c.Activity = &activity{Promotion: old.activity().Promotion}
	for i := range old.Shards {
		var err error
		if c.Shards[i], err = a.sharedShard(ctx, c.ID, i, &old.Shards[i]); err != nil {
			return nil, fmt.Errorf("archive: shard %d: %w", i, err)
		}
	}

	// A set is useful only if it lies before the point where the histories part, and if the frames
	// after it are in the shared segments or on disk.
	c.Sets = slices.DeleteFunc(slices.Clone(old.Sets), func(s setPart) bool {
		for i, at := range s.Cursors {
			p := &c.Shards[i]
			if p.End.Less(at) || (len(p.Segments) == 0 || at.Less(p.Segments[0].Start)) && !a.hasFramesAfter(i, at) {
				return true
			}
		}
		return a.checked.hurts(s.Files)
	})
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

// header reads the header of a segment in the archive.
func (a *Archiver) header(ctx context.Context, s *segment) (log.HeaderInfo, error) {
	b, err := a.headerBytes(ctx, s)
	if err != nil {
		return log.HeaderInfo{}, err
	}
	return log.ReadHeader(b)
}

// headerBytes reads the raw header of a segment in the archive.
func (a *Archiver) headerBytes(ctx context.Context, s *segment) ([]byte, error) {
	c := newCache(ctx, a.o.Store)
	defer c.close()
	b := make([]byte, log.HeaderBytes)
	_, err := c.read(s.objects()[0], b, 0)
	return b, err
}

// lastCommon returns the last cursor in segment k of an old history that the directory may have
// too. It compares generations and offsets, not checksums. It returns false if there is no common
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

	o, err := a.upload(ctx, id, partObject(shard, g.Number, 0, end), src, end)
	return segment{Number: g.Number, Start: g.Start, Parts: []part{{object: o, End: c.Offset, Sum: sum}}}, true, err
}

// equal reports whether two histories have the same content.
func equal(a, b *history) bool {
	if a == nil || b == nil {
		return a == b
	}
	x, err := json.Marshal(a)
	y, err2 := json.Marshal(b)
	return err == nil && err2 == nil && bytes.Equal(x, y)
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

// warnUnguarded warns once if two writers can overwrite each other's manifest in this store.
func (a *Archiver) warnUnguarded(ctx context.Context) {
	if a.guarded {
		return
	}
	ok, err := a.o.Store.Guarded(ctx)
	if a.guarded = err == nil; a.guarded && !ok {
		a.o.Logger.Warn("this store can't keep two servers from overwriting each other's archive (no locks, or no support "+
			"for If-Match and If-None-Match): let only one server archive there",
			"archive", a.o.Store.String())
	}
}
