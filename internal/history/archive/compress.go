package archive

import (
	"context"
	"errors"

	"github.com/kevydb/kevy/log"
)

// rawID identifies a segment of the own history.
type rawID struct {
	shard  int
	number uint64
}

// rawSegment is a segment of the own history, with the directory's segment that has its frames.
type rawSegment struct {
	rawID
	info log.SegmentInfo
}

// compressBatch is how many compressed segments are collected before the manifest is published.
const compressBatch = 32

// compress compresses the segments that have ended, and replaces their raw parts by the compressed
// files. New frames are more urgent: if it is time to copy the logs, compress does so between two
// segments.
func (a *Archiver) compress(ctx context.Context) error {
	// Each publish sends the whole head, so results are collected. They are applied to the history
	// as it is at that time, because uploadLogs may have extended it meanwhile.
	var done []shardUpload
	var segments []segment
	b := a.newBatch(ctx)
	defer b.close()
	publish := func() error {
		if err := b.wait(ctx); err != nil || len(done) == 0 {
			return err
		}
		h, gone := a.own.clone(), []object(nil)
		for i, s := range done {
			if g := h.Shards[s.shard].find(segments[i].Number); g != nil {
				*g, gone = segments[i], append(gone, s.gone...)
			}
		}
		done, segments = nil, nil
		return a.publish(ctx, h, gone)
	}

	for _, x := range a.uncompressed() {
		if len(done) >= compressBatch || a.logsDue() {
			if err := errors.Join(publish(), a.uploadLogsIfDue(ctx)); err != nil {
				return err
			}
		}

		// Compress in a copy of the segment: a.own must stay what was published. Each flush ends a
		// segment, so there may be thousands, and a step must not cost more with their number.
		s := shardUpload{a: a, batch: b, id: a.own.ID, shard: x.shard, log: a.dir.Log(x.shard), part: &a.own.Shards[x.shard]}
		g := s.part.find(x.number)
		if g == nil {
			continue
		}
		g = new(*g)

		if err := s.compress(ctx, g, &x.info); err != nil {
			return err
		}
		a.raw[x.rawID] = g.Sealed == nil // don't try again, or the pin would keep this segment for ever
		if len(s.gone) > 0 {
			done, segments = append(done, s), append(segments, *g)
		}
	}

	if err := publish(); err != nil {
		return err
	}
	return a.setPin(a.own)
}

// find returns the segment with a number, or nil if there is none.
func (s *shardPart) find(number uint64) *segment {
	if i := number - s.Segments[0].Number; i < uint64(len(s.Segments)) {
		return &s.Segments[i]
	}
	return nil
}

// uncompressed returns the segments that are on disk, have ended and may still be compressed.
// It forgets the segments that have left the disk, or a.raw would grow with each flush.
func (a *Archiver) uncompressed() (all []rawSegment) {
	raw := make(map[rawID]bool)
	for i := range a.own.Shards {
		for _, info := range a.dir.Log(i).SegmentList() {
			switch g := a.own.Shards[i].starting(info.Start); {
			case g == nil: // not uploaded yet, or moved to a page
			case a.mayCompress(i, g):
				all = append(all, rawSegment{rawID{i, g.Number}, info})
			case a.raw[rawID{i, g.Number}]:
				raw[rawID{i, g.Number}] = true
			}
		}
	}
	a.raw = raw
	return all
}

// starting returns the segment that begins at c, or nil if there is none.
func (s *shardPart) starting(c log.Cursor) *segment {
	if i := s.indexOf(c); i < len(s.Segments) && s.Segments[i].Start == c {
		return &s.Segments[i]
	}
	return nil
}

// mayCompress reports whether a segment is complete and raw, and is not known to be unsuitable for
// compression.
func (a *Archiver) mayCompress(shard int, g *segment) bool {
	return g.Whole && g.Sealed == nil && !a.raw[rawID{shard, g.Number}]
}

// toCompress reports whether the segment that begins at c is still to be compressed.
func (a *Archiver) toCompress(shard int, p *shardPart, c log.Cursor) bool {
	g := p.starting(c)
	return g != nil && a.own != nil && a.mayCompress(shard, g)
}

// compress compresses a segment on disk and uploads the file in place of the parts. If the segment
// is too small for compression, its parts become one part. If it cannot be read any more, the parts
// stay as they are.
func (s *shardUpload) compress(ctx context.Context, g *segment, info *log.SegmentInfo) error {
	// The archive has all frames of the segment already. So a segment that can't be sealed or read
	// costs only space, and does not fail the pass.
	if err := s.a.dir.SealSegment(s.shard, info.Number); err != nil {
		s.a.o.Logger.Warn("a segment stays in the archive as it is: it can't be sealed", "shard", s.shard,
			"segment", info.Number, "error", err)
		return nil
	}

	w, err := s.open(g, info)
	if errors.Is(err, ErrCorrupt) || errors.Is(err, log.ErrGone) {
		return nil
	}
	if err != nil {
		return err
	}
	defer w.Close()

	src, _ := w.Sealed()
	if src == nil && len(g.Parts) == 1 {
		return nil
	}

	// Good parts must not be replaced by a file that is damaged, or that has other frames because
	// another directory ended the archive's segment elsewhere.
	switch end, sum, err := w.Check(g.Start, log.HeaderBytes, info.End); {
	case errors.Is(err, ErrCorrupt) || err == nil && end != g.bytes():
		return nil
	case err != nil:
		return err
	case src == nil:
		return s.mergeParts(ctx, g, w, sum)
	}

	if err = s.uploadSealed(ctx, g, w); errors.Is(err, ErrCorrupt) {
		s.a.o.Logger.Warn("a segment stays in the archive as it is", "shard", s.shard, "segment", info.Number, "error", err)
		return nil
	}
	return err
}

// mergeParts replaces all parts of a segment by one.
func (s *shardUpload) mergeParts(ctx context.Context, g *segment, w *window, sum uint32) error {
	old := *g
	merged := segment{Number: g.Number, Start: g.Start, FirstMS: g.FirstMS, BeganMS: g.BeganMS, Whole: true}
	var err error
	w.head, err = s.headFor(ctx, g, w)
	if errors.Is(err, ErrCorrupt) {
		return nil // the parts stay
	}
	if err != nil {
		return err
	}
	if err := s.addPart(ctx, &merged, w, part{End: old.end(), Sum: sum}, old.bytes(), false); err != nil {
		return err
	}
	s.gone = append(s.gone, old.objects()...)
	*g = merged
	return nil
}
