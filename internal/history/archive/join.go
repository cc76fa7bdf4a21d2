package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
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
	if !a.continues(h) || h.mixed() || a.isBroken(h) {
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
	if !lineOf(a.dir).shards[shard].passes(c) {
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

	// A history with a damaged end is not continued: no restore could get past that place. A closed
	// end can't show that the frames are the same.
	sum, err := theirs()
	if errors.Is(err, ErrCorrupt) {
		a.o.Logger.Error("the newest part of the archive can't be read", "archive", a.o.Store.String(), "error", err)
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

// equal reports whether two histories have the same content.
func equal(a, b *history) bool {
	if a == nil || b == nil {
		return a == b
	}
	x, err := json.Marshal(a)
	y, err2 := json.Marshal(b)
	return err == nil && err2 == nil && bytes.Equal(x, y)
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
