package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/log"
)

// window shows a segment of the directory at the positions that its frames have in the archive. The
// positions differ if another directory has begun the archive's segment, because its segments end
// elsewhere.
type window struct {
	*log.Copy
	number uint64 // of the directory's segment
	by     int64  // position in the directory's segment minus position in the archive's segment
	head   []byte // header of the archive's segment; nil if not needed yet
}

// shift says where a segment of the directory lies in a segment of the archive.
type shift struct {
	local, number uint64
	by            int64
}

// open opens the segment of the directory that continues the archive's segment g.
func (s *shardUpload) open(g *segment, info *log.SegmentInfo) (*window, error) {
	c, err := s.log.OpenCopy(info.Number)
	if err != nil {
		return nil, err
	}
	w := &window{Copy: c, number: info.Number}
	if info.Start == g.Start {
		return w, nil
	}

	// The segments begin at different frames. To find the distance, the directory's segment is read up
	// to the archive's end. The distance is the same in later passes, so it is remembered.
	known, ok := s.a.shifts[s.shard]
	if !ok || known.local != info.Number || known.number != g.Number {
		at, err := c.End(info.Start, log.HeaderBytes, g.end())
		if err != nil {
			c.Close()
			return nil, err
		}
		known = shift{info.Number, g.Number, at - g.bytes()}
		s.a.shifts[s.shard] = known
	}
	w.by = known.by
	return w, nil
}

// local returns the position in the directory's segment of the frame at pos in the archive's
// segment.
func (w *window) local(pos int64) int64 { return max(pos, log.HeaderBytes) + w.by }

// ReadAt reads raw bytes. off is a position in the archive's segment.
func (w *window) ReadAt(p []byte, off int64) (n int, err error) {
	if off < log.HeaderBytes {
		if w.head == nil || w.by != 0 {
			return 0, fmt.Errorf("archive: the header of a segment is not known at byte %d", off)
		}
		if n = copy(p, w.head[off:]); n == len(p) {
			return n, nil
		}
	}
	m, err := w.Copy.ReadAt(p[n:], off+int64(n)+w.by)
	return n + m, err
}

// headFor returns the header for a raw segment in the archive.
func (s *shardUpload) headFor(ctx context.Context, g *segment, w *window) ([]byte, error) {
	b := make([]byte, log.HeaderBytes)
	if _, err := w.Copy.ReadAt(b, 0); err != nil {
		return nil, err
	}
	to, err := s.placeOf(ctx, g, w)
	if err != nil {
		return nil, err
	}
	return log.MoveHeader(b, to)
}

// placeOf returns the place of a segment in the archive. The archive's numbers may come from
// another directory.
func (s *shardUpload) placeOf(ctx context.Context, g *segment, w *window) (log.Place, error) {
	b := make([]byte, log.HeaderBytes)
	if _, err := w.Copy.ReadAt(b, 0); err != nil {
		return log.Place{}, err
	}
	info, err := log.ReadHeader(b)
	if err != nil {
		return log.Place{}, err
	}

	// The predecessor may be in a page, or dropped. The link to it is in the archived header.
	before := s.part.find(g.Number - 1)
	if before == nil {
		if len(g.objects()) == 0 {
			return info.Place, nil
		}
		archived, err := s.header(ctx, g)
		if errors.Is(err, ErrCorrupt) && g.Number == info.Number {
			return info.Place, nil
		}
		return archived.Place, err
	}

	// A header records the size of the segment before it. The directory's value is right only if that
	// segment begins at the same frame in both places.
	to := log.Place{Number: g.Number, Previous: before.Number, PreviousBytes: info.PreviousBytes}
	if !s.hasStart(info.Previous, before.Start) {
		if to.PreviousBytes = before.bytes(); before.Sealed != nil {
			head, err := s.header(ctx, before)
			if errors.Is(err, ErrCorrupt) { // that segment is lost, and the archive must go on
				to.PreviousBytes = info.PreviousBytes
				return to, nil
			}
			if err != nil {
				return log.Place{}, err
			}
			to.PreviousBytes = head.RawBytes
		}
	}
	return to, nil
}

// header reads the header of an archived segment, whose upload may still be under way.
func (s *shardUpload) header(ctx context.Context, g *segment) (log.HeaderInfo, error) {
	if err := s.batch.wait(ctx); err != nil {
		return log.HeaderInfo{}, err
	}
	return s.a.header(ctx, g)
}

// hasStart reports whether the directory's segment with a number begins at c.
func (s *shardUpload) hasStart(number uint64, c log.Cursor) bool {
	if s.onDisk == nil {
		s.onDisk = s.log.SegmentList()
	}
	i, found := slices.BinarySearchFunc(s.onDisk, number, func(info log.SegmentInfo, n uint64) int {
		return cmp.Compare(info.Number, n)
	})
	return found && s.onDisk[i].Start == c
}
