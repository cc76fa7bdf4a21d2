package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/kevydb/kevy/log"
)

// uploadLogs copies new frames up to a consistent point, publishes them, and releases the part of
// the log that the archive has. Segments that have ended are copied as they are on disk; compress
// replaces them later.
func (a *Archiver) uploadLogs(ctx context.Context) error {
	a.logsAt, a.renewedAt = time.Now(), time.Now()

	// Read the clock before the ends: then the archive has every frame up to this time.
	now := a.src.Now()
	if a.upToDate() {
		a.noteComplete(now)
		if err := a.recordComplete(ctx, now); err != nil {
			return err
		}
		return a.setPin(a.own)
	}

	ends, err := a.src.ConsistentPoint()
	if err != nil {
		return err
	}
	return a.uploadInSteps(ctx, ends, now)
}

// uploadUpTo copies and publishes the frames before a consistent point. All frames up to the time
// cutMS are before that point.
func (a *Archiver) uploadUpTo(ctx context.Context, ends []log.Cursor, cutMS int64) error {
	// Work on a copy and publish all shards together, so that the archive always ends at a consistent
	// point.
	defer a.draft()()
	b, began := a.newBatch(ctx), time.Now()
	defer b.close()
	h := a.own.clone()
	h.Gaps = a.gaps()
	var gone []object
	for i := range h.Shards {
		replaced, err := a.uploadShard(ctx, b, h, i, ends[i])
		if err != nil {
			return fmt.Errorf("archive: shard %d: %w", i, err)
		}
		gone = append(gone, replaced...)
	}
	if err := b.wait(ctx); err != nil {
		return err
	}
	added := max(0, size(h.objects())-size(a.own.objects()))
	a.noteRate(added, time.Since(began))

	h.CutMS, h.LastTxn = cutMS, a.dir.LastTxn()
	h.LogBytes += added
	h.Activity = a.activityAfter(h)
	if err := a.publish(ctx, h, gone); err != nil {
		return err
	}
	return a.setPin(a.own) // only now may the directory drop what was sent
}

// uploadShard copies a shard's frames before end into h, which is a clone of a.own. It returns the
// objects that h no longer uses.
//
// The directory may at any time drop a segment whose frames are all in the archive. If that segment
// is missed, the upload begins again with the segments that are left.
func (a *Archiver) uploadShard(ctx context.Context, b *batch, h *history, shard int, end log.Cursor) ([]object, error) {
	l := a.dir.Log(shard)
	for {
		oldest := l.Oldest()
		s := shardUpload{a: a, batch: b, id: h.ID, shard: shard, log: l, part: &h.Shards[shard]}
		err := s.uploadTo(ctx, end)
		if missed := errors.Is(err, log.ErrGone) || errors.Is(err, fs.ErrNotExist); !missed || l.Oldest() == oldest {
			return s.gone, err
		}
		h.Shards[shard] = a.own.clone().Shards[shard]
	}
}

// uploadLogsIfDue calls uploadLogs if its time has come. Long operations call it in between.
func (a *Archiver) uploadLogsIfDue(ctx context.Context) error {
	if !a.logsDue() {
		return nil
	}
	return a.uploadLogs(ctx)
}

func (a *Archiver) logsDue() bool { return time.Since(a.logsAt) >= a.interval() }

// upToDate reports whether the archive has all frames, and knows of all gaps.
func (a *Archiver) upToDate() bool {
	for i := range a.own.Shards {
		if p := &a.own.Shards[i]; p.End != a.dir.Log(i).Tail() || a.needsBoundary(i, p, p.End) {
			return false
		}
	}
	return a.isPublished() && slices.Equal(a.own.Gaps, a.gaps())
}

// shardUpload copies the new frames of one shard into a history.
type shardUpload struct {
	a     *Archiver
	batch *batch // nil: each upload ends before the next one
	id    int    // id of the history
	shard int
	log   *log.Log
	part  *shardPart
	gone  []object // objects that the history no longer uses

	onDisk []log.SegmentInfo // read once, by hasStart
}

// last returns the newest segment in the archive, or nil if there is none.
func (s *shardUpload) last() *segment {
	if n := len(s.part.Segments); n > 0 {
		return &s.part.Segments[n-1]
	}
	return nil
}

// uploadTo copies the frames before the cursor end. Only cursors decide where a frame belongs in
// the archive. The numbers and lengths of segments differ between directories.
func (s *shardUpload) uploadTo(ctx context.Context, end log.Cursor) error {
	if last := s.last(); last != nil && last.Start == end && s.part.End == end && len(last.Parts) > 0 {
		return nil // the archive ends with an empty segment, which the directory need not have
	}
	lineage := s.log.Lineage()
	list := s.log.SegmentList()
	for i := range list {
		info := &list[i]
		g, err := s.follow(info, lineage)
		if err != nil {
			return err
		}
		if g == nil {
			continue
		}
		if info.Start == g.Start {
			g.FirstMS = info.FirstMS
			g.BeganMS = min(info.CreatedMS, cmp.Or(info.FirstMS, info.CreatedMS), cmp.Or(g.BeganMS, info.CreatedMS))
		}

		// The segment that contains end is sent only up to there, even if it has ended since. Its later
		// frames may belong to groups that the other shards have not sent.
		boundary := info.Start != end && endOf(info) == end && i+1 < len(list) && s.a.needsBoundary(s.shard, s.part, end)
		if info.Start.Generation == end.Generation && end.Offset <= info.End && !boundary {
			if err := s.uploadPart(ctx, g, info, end.Offset); err != nil {
				return err
			}
			s.part.End, s.part.Lineage = end, mergeLineage(s.part, lineage, end.Generation)
			return nil
		}

		if err := s.uploadWhole(ctx, g, info); err != nil {
			return err
		}
		s.part.End = endOf(info)
	}
	return fmt.Errorf("%w: %s is in no segment", log.ErrGone, end)
}

// follow returns the archive's segment to which a segment of the directory belongs. If the archive
// has everything before it, follow adds a new segment. It returns nil if the archive has all of it.
func (s *shardUpload) follow(info *log.SegmentInfo, lineage []log.Lineage) (*segment, error) {
	last := s.last()
	if last == nil {
		s.part.Segments = append(s.part.Segments, segment{Number: info.Number, Start: info.Start})
		return s.last(), nil
	}

	switch at, end := s.part.End, endOf(info); {
	case !last.Whole && info.Start == last.Start && !end.Less(at):
		return last, nil // the usual case: the segment that the last pass has sent in part
	case end.Less(at) || (last.Whole || last.Start == at) && end == at && info.Start != at:
		return nil, nil // all of it is in the archive, unless it is an empty segment that begins at the end
	case !last.Whole && info.Start.Less(at):
		return last, nil // another directory has begun last, and this segment has the next frames
	case !follows(lineage, at, info.Start):
		return nil, fmt.Errorf("%w: the frames from %s on are not on disk any more", errMoved, at)
	}

	last.Whole = true
	s.part.Segments = append(s.part.Segments, segment{Number: last.Number + 1, Start: info.Start})
	return s.last(), nil
}

// endOf returns the cursor after a segment's last frame.
func endOf(info *log.SegmentInfo) log.Cursor {
	return log.Cursor{Generation: info.Start.Generation, Offset: info.End}
}

// mergeLineage adds the directory's generations up to upTo to the archive's lineage. If the lineage
// becomes long, generations older than all segments are removed.
func mergeLineage(p *shardPart, lineage []log.Lineage, upTo uint64) []log.Lineage {
	const most = 256
	all := slices.Clone(p.Lineage)
	for _, l := range lineage {
		if l.Generation <= upTo && (len(all) == 0 || l.Generation > all[len(all)-1].Generation) {
			all = append(all, l)
		}
	}
	for len(all) > most && all[0].Generation < p.Segments[0].Start.Generation {
		all = all[1:]
	}
	return all
}

// uploadPart copies the frames of a segment before the offset to.
func (s *shardUpload) uploadPart(ctx context.Context, g *segment, info *log.SegmentInfo, to uint64) error {
	w, err := s.open(g, info)
	if err != nil {
		return err
	}
	defer w.Close()
	end, sum, err := w.Check(g.tail(), w.local(g.bytes()), to)
	if err != nil {
		return err
	}
	return s.addPart(ctx, g, w, part{From: g.bytes(), End: to, Sum: sum}, end-w.by, true)
}

// uploadWhole copies the rest of a segment that has ended. If the segment is sealed on disk and the
// sealed file is not larger than the rest, it copies the sealed file.
func (s *shardUpload) uploadWhole(ctx context.Context, g *segment, info *log.SegmentInfo) error {
	w, err := s.open(g, info)
	if errors.Is(err, ErrCorrupt) {
		return s.uploadUnread(ctx, g, info, err)
	}
	if err != nil {
		return err
	}
	defer w.Close()

	// A sealed file replaces all parts, so all of its frames are checked. It can be used only if the
	// archive's segment begins with the same frame.
	src, size := w.Sealed()
	asSealed := src != nil && info.Start == g.Start && size <= info.RawBytes-g.bytes()
	from, pos := g.tail(), w.local(g.bytes())
	if asSealed {
		from, pos = g.Start, log.HeaderBytes
	}

	end, sum, err := w.Check(from, pos, info.End)
	g.Whole = true
	switch {
	case errors.Is(err, ErrCorrupt):
		return s.uploadDamaged(ctx, g, info, w, err)
	case err != nil:
		return err
	case asSealed:
		return s.uploadSealed(ctx, g, w)
	}
	return s.addPart(ctx, g, w, part{From: g.bytes(), End: info.End, Sum: sum}, end-w.by, false)
}

// uploadDamaged copies a segment that is damaged on disk. INFO and kevy verify report the damage.
// The states after the segment can still be restored from a newer snapshot set.
//
// What the archive already has of the segment was sound when it was sent, and stays. The rest is
// copied as it is. The rest of a sealed segment cannot be copied alone, so the whole file is
// copied, unless the archive already has more of it than can be read here.
func (s *shardUpload) uploadDamaged(
	ctx context.Context, g *segment, info *log.SegmentInfo, w *window, cause error,
) error {
	s.a.o.Logger.Error("the archive gets a damaged log segment, as it is", "shard", s.shard, "segment", info.Number,
		"error", cause)

	// rest is nil if the frames that the archive lacks can be read: the damage is before them.
	_, rest := w.End(g.tail(), w.local(g.bytes()), info.End)
	g.Damaged = rest != nil
	src, _ := w.Sealed()
	switch bad, _ := errors.AsType[*log.CorruptError](cause); {
	case src == nil || rest == nil || info.Start != g.Start:
		return s.addPart(ctx, g, w, part{From: g.bytes(), End: info.End}, info.RawBytes-w.by, true)
	case len(g.Parts) > 0 && bad != nil && bad.Cursor.Offset <= g.end():
		return nil // the parts reach at least as far as the sealed file can be read
	}

	if err := s.uploadSealed(ctx, g, w); !errors.Is(err, ErrCorrupt) {
		return err
	}
	return s.uploadUnread(ctx, g, info, cause) // its checksums cannot be changed to another segment number
}

// uploadUnread copies a sealed segment whose header or index is unreadable, byte by byte. If the
// archive already has parts of the segment, these stay and nothing is copied.
func (s *shardUpload) uploadUnread(ctx context.Context, g *segment, info *log.SegmentInfo, cause error) error {
	s.a.o.Logger.Error("the archive gets a log segment that can't be read, as it is", "shard", s.shard,
		"segment", info.Number, "error", cause)
	g.Whole, g.Damaged = true, g.end() < info.End
	if len(g.Parts) > 0 {
		return nil
	}

	f, err := s.a.src.FS.Open(info.File)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // only read
	size, err := f.Size()
	if err != nil {
		return err
	}
	return s.replace(ctx, g, f, size)
}

// uploadSealed copies a sealed file in place of the parts. The file gets the segment number that it
// has in the archive.
func (s *shardUpload) uploadSealed(ctx context.Context, g *segment, w *window) error {
	to, err := s.placeOf(ctx, g, w)
	if err != nil {
		return err
	}
	src, size, err := w.Moved(to)
	if err != nil {
		return err
	}
	if err := s.replace(ctx, g, src, size); err != nil {
		return err
	}
	return s.uploadGuide(ctx, g, w, src)
}

// replace uploads a sealed file without changes, in place of the parts.
func (s *shardUpload) replace(ctx context.Context, g *segment, src io.ReaderAt, size int64) error {
	o, err := s.a.upload(ctx, s.batch, s.id, segmentFile(s.shard, g.Number, sealedSuffix), src, size)
	if err != nil {
		return err
	}
	s.gone = append(s.gone, g.objects()...)
	g.Sealed, g.Parts = &o, nil
	return nil
}

// addPart uploads the raw bytes from p.From to end. p describes their frames. With merge, the new
// part may also replace the parts before it: see partsToKeep.
func (s *shardUpload) addPart(ctx context.Context, g *segment, w *window, p part, end int64, merge bool) error {
	if end == p.From {
		return nil
	}
	n := len(g.Parts)
	if n > 0 && p.Sum == 0 {
		p.Sum = g.Parts[n-1].Sum // no checked frame is added, so the last known checksum stays
	}

	keep := n
	if merge {
		keep = s.a.partsToKeep(g.Parts, p.End, end)
	}
	for n > keep && s.unchanged(ctx, g, w, &g.Parts[n-1]) {
		n--
		p.From = g.Parts[n].From
	}

	// The first part begins with a header, which must fit the segment's place in the archive.
	if p.From == 0 && w.head == nil {
		var err error
		if w.head, err = s.headFor(ctx, g, w); err != nil {
			return err
		}
	}

	raw := io.NewSectionReader(w, p.From, end-p.From)
	o, err := s.a.upload(ctx, s.batch, s.id, partObject(s.shard, g.Number, p.From, end), raw, raw.Size())
	if err != nil {
		return err
	}

	// The merged parts are retired, not deleted: the published manifest still names them.
	for _, old := range g.Parts[n:] {
		s.gone = append(s.gone, old.object)
	}
	p.object = o
	g.Parts = append(g.Parts[:n:n], p)
	return nil
}

// partRent is the cost of a part in each pass, in bytes: its entry in the manifest, which is sent
// each time, and an allowance for the request that a restore needs for it.
const partRent = 1 << 10

// partsToKeep returns how many parts of a segment stay when a new one is added, which ends at a
// frame's offset and at a position. The others are merged into the new part.
//
// A merge sends bytes again, so it happens only when the parts have cost as much in rent. A quiet
// shard, whose parts are hardly larger than their entries, then has few parts. A busy one reaches
// the end of its segment first, and sends each byte once. 64 MB have at most about 360 parts.
func (a *Archiver) partsToKeep(parts []part, endOffset uint64, end int64) int {
	keep, now := len(parts), a.src.Now()
	var paid, resent int64
	for i, p := range slices.Backward(parts) {
		// A pass without new frames sends no manifest.
		_, from, _ := splitName(p.Name)
		passes := min((now-from.ms)/max(1, a.interval().Milliseconds()), int64(endOffset-p.End))
		paid += partRent * max(passes, int64(len(parts)-i))
		resent += p.Size

		// Each merge at least doubles the first part, which bounds how often its bytes are sent.
		if resent <= paid && 2*p.Size <= end-p.From {
			keep = i
		}
	}
	return keep
}

// unchanged reports whether the directory still has the bytes of a part. If not, the archived part
// stays as it is.
func (s *shardUpload) unchanged(ctx context.Context, g *segment, w *window, p *part) bool {
	if w.by != 0 && w.local(p.From) < log.HeaderBytes || p.From == 0 && w.by != 0 {
		return false // another directory had these frames in a segment that begins elsewhere
	}
	if p.From == 0 && w.head == nil {
		head, err := s.a.headerBytes(ctx, g) // another directory may have written it
		if err != nil {
			return false
		}
		w.head = head
	}

	n, crc, err := sum(io.NewSectionReader(w, p.From, p.Size))
	if err == nil && n == p.Size && crc == p.CRC {
		return true
	}
	s.a.o.Logger.Error("a log segment was damaged after it was archived; the archive has the good copy", "object", p.Name,
		"error", err)
	return false
}
