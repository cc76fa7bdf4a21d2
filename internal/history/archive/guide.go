package archive

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/vfs"
)

// A guide lets a question skip most of a sealed segment. It has copies of the parts of the sealed
// file that say where keys are (log.Copy.Tables), and the file of the segment's summary:
//
//	u32        CRC32C of the sealed object
//	u32        number of copies
//	i64, i64   for each copy: its position in the sealed object, and its size
//	           the copies; the first is the header, and the last is the index
//	           the summary, which may be empty
//
// Numbers are little-endian. No restore depends on a guide: without it, the segment is read.
const (
	guideSuffix   = ".guide"
	summarySuffix = ".summary.tmp" // as in package log
	mostSummary   = 2 << 20
	// leastGuided is the size from which a segment without a summary is worth a guide.
	leastGuided = 1 << 20
)

type guideHeader struct{ SealedCRC, Copies uint32 }

func isGuide(o object) bool { return strings.Contains(o.Name, guideSuffix) }

// uploadGuide gives a segment the guide to its sealed object, whose bytes are in sealed.
func (s *shardUpload) uploadGuide(ctx context.Context, g *segment, w *window, sealed io.ReaderAt) error {
	// An older kevy would not erase a guide, which has parts of keys.
	if !s.a.mayPage() {
		return nil
	}
	name := path.Join(s.a.dir.Path(), segmentFile(s.shard, w.number, summarySuffix))
	summary, _ := vfs.ReadFile(s.a.src.FS, name, mostSummary) // not every segment has one
	if summary == nil && g.Sealed.Size < leastGuided {
		return nil
	}

	var b bytes.Buffer
	tables := w.Tables()
	header := guideHeader{g.Sealed.CRC, uint32(len(tables))}
	err := errors.Join(binary.Write(&b, binary.LittleEndian, header), binary.Write(&b, binary.LittleEndian, tables))
	for i := 0; i < len(tables) && err == nil; i++ {
		_, err = b.ReadFrom(io.NewSectionReader(sealed, tables[i].Off, tables[i].Size))
	}
	if err != nil {
		return err
	}
	b.Write(summary)

	o, err := s.a.upload(ctx, s.batch, s.id, segmentFile(s.shard, g.Number, guideSuffix), bytes.NewReader(b.Bytes()),
		int64(b.Len()))
	if err == nil {
		g.Guide = &o
	}
	return err
}

// guide is a guide that a reader has fetched. Most of its bytes are in the cache.
type guide struct {
	object
	cache  *cache
	copies []vfs.Range // in the sealed object
	starts []int64     // of the copies in the guide, and of the summary
	ends   pieces      // the header and the index, which are read whenever the segment is opened
}

// openGuide fetches the guide of a segment. It returns nil if the guide can't be used.
func openGuide(c *cache, s *segment) *guide {
	x, err := c.get(*s.Guide)
	if err != nil {
		return nil
	}
	defer c.release(x)

	var header guideHeader
	r := io.NewSectionReader(x.data, 0, x.Size)
	err = binary.Read(r, binary.LittleEndian, &header)
	pos := int64(binary.Size(header)) + int64(header.Copies)*int64(binary.Size(vfs.Range{}))
	if err != nil || header.SealedCRC != s.Sealed.CRC || header.Copies == 0 || pos > x.Size {
		return nil
	}
	g := &guide{object: x.object, cache: c, copies: make([]vfs.Range, header.Copies), starts: []int64{pos}}
	if binary.Read(r, binary.LittleEndian, g.copies) != nil {
		return nil
	}
	for _, copied := range g.copies {
		if copied.Size < 0 || copied.Size > x.Size-pos {
			return nil
		}
		pos += copied.Size
		g.starts = append(g.starts, pos)
	}

	for _, i := range []int{0, len(g.copies) - 1} {
		end := piece{g.copies[i].Off, make([]byte, g.copies[i].Size)}
		if !g.fill(end.bytes, g.starts[i]) {
			return nil
		}
		g.ends = append(g.ends, end)
	}
	return g
}

// fill reads bytes of the guide itself, and reports whether it could.
func (g *guide) fill(p []byte, pos int64) bool {
	x, err := g.cache.get(g.object)
	if err != nil {
		return false
	}
	defer g.cache.release(x)
	n, _ := x.data.ReadAt(p, pos) // an error leaves n short
	return n == len(p)
}

// read fills p with bytes of the sealed object, if the guide has a copy of them.
func (g *guide) read(p []byte, off int64) bool {
	if g.ends.read(p, off) {
		return true
	}
	i := slices.Index(g.copies, vfs.Range{Off: off, Size: int64(len(p))})
	return i >= 0 && g.fill(p, g.starts[i])
}

// summary returns the file of the segment's summary, or nil.
func (g *guide) summary() []byte {
	start := g.starts[len(g.copies)]
	b := make([]byte, g.Size-start)
	if len(b) == 0 || !g.fill(b, start) {
		return nil
	}
	return b
}
