package log

import (
	"fmt"
	"io"
	"sync"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/vfs"
)

// Copy is a segment held open to be copied elsewhere. Its bytes are those of the raw segment, even
// if the segment is sealed. To keep the segment from being dropped before it is opened, set a
// retention pin (SetPin). Only ReadAt is safe for concurrent use.
type Copy struct {
	s   *segment
	h   *handle
	raw io.ReaderAt // the bytes after the header
}

// newCopy returns the Copy of an open segment. A copy reads a sealed segment once and in order, so
// it leaves the readers' cache alone.
func newCopy(s *segment, h *handle) *Copy {
	if h.view == nil {
		return &Copy{s, h, h.src}
	}
	return &Copy{s, h, &sharedChunkReader{r: chunkReader{view: h.view, memory: new(chunkMemory)}}}
}

// sharedChunkReader is a chunkReader that is safe for concurrent use.
type sharedChunkReader struct {
	mu sync.Mutex
	r  chunkReader
}

func (s *sharedChunkReader) ReadAt(p []byte, pos int64) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.r.ReadAt(p, pos)
}

// OpenCopy opens a segment for copying. ErrGone means that it is not on disk, or not any more.
func (l *Log) OpenCopy(number uint64) (*Copy, error) {
	for _, s := range l.segments() {
		if s.number == number {
			h, err := s.acquire()
			if err != nil {
				return nil, fmt.Errorf("log: opening segment %d of shard %d: %w", number, l.shard, s.noteDamage(err))
			}
			return newCopy(s, h), nil
		}
	}
	return nil, fmt.Errorf("%w: segment %d of shard %d", ErrGone, number, l.shard)
}

// OpenSegment opens a segment by its file alone, raw or sealed. The directory need not be complete.
// Only the header is checked: it must name the given shard and number.
func OpenSegment(fsys vfs.FS, dir string, shard int, number uint64) (*Copy, error) {
	s := &shardScan{fs: fsys, shard: shard, dir: shardDir(dir, shard), man: &shardManifest{}}
	if _, err := s.numbers(); err != nil {
		return nil, err
	}
	name, err := s.fileOf(number)
	if err != nil {
		return nil, err
	}
	seg, _, err := s.openHeader(name, number)
	if err != nil {
		return nil, err
	}
	seg.cache = &chunkCache{}
	h, err := seg.acquire()
	if err != nil {
		return nil, err
	}
	return newCopy(seg, h), nil
}

// Size returns the length of the segment in raw bytes.
func (c *Copy) Size() int64 { return c.s.end.Load() }

// Close ends the use of c.
func (c *Copy) Close() { c.h.release() }

// Start returns the cursor of the segment's first frame, which begins at raw position HeaderBytes.
func (c *Copy) Start() Cursor { return c.s.start() }

// HeaderBytes is the length of a raw segment's header. The first frame begins there.
const HeaderBytes = headerBytes

// ReadAt reads raw bytes, including the header.
func (c *Copy) ReadAt(p []byte, off int64) (n int, err error) {
	if off < headerBytes {
		if n = copy(p, c.s.encode()[off:]); n == len(p) {
			return n, nil
		}
	}
	m, err := c.raw.ReadAt(p[n:], off+int64(n))
	return n + m, err
}

// End does what Check does, but returns no checksum.
func (c *Copy) End(from Cursor, pos int64, to uint64) (end int64, err error) {
	end, _, err = c.Check(from, pos, to)
	return end, err
}

// Sealed returns the content and the size of the sealed file. It returns nil if the segment was not
// sealed when it was opened.
func (c *Copy) Sealed() (io.ReaderAt, int64) {
	if c.h.view == nil {
		return nil, 0
	}
	return c.h.file, c.s.sealedBytes.Load()
}

// Tables returns the parts of the sealed file that have no frames: the header, the table of each
// chunk, and the index. It is for kevy's own packages.
//
// REQUIRES: the segment was sealed when c was opened.
func (c *Copy) Tables() []vfs.Range {
	ranges := []vfs.Range{{Size: headerBytes + frameHeader}} // as readHeader reads it
	for _, k := range c.h.view.index.chunks {
		ranges = append(ranges, vfs.Range{Off: k.pos + int64(k.blocks), Size: int64(k.table)})
	}
	index := c.h.view.head.seal.indexPos
	return append(ranges, vfs.Range{Off: index, Size: c.s.sealedBytes.Load() - index})
}

// SealSegment seals one segment that has ended, whatever SealAfter says. It does nothing if the
// segment is too small, damaged or already sealed.
func (d *Dir) SealSegment(shard int, number uint64) error {
	d.sealing.Lock()
	defer d.sealing.Unlock()
	l := d.logs[shard]
	for s := range l.sealable() {
		if s.number == number {
			return d.sealSegment(l, s)
		}
	}
	return nil
}

// Outline is the content of a manifest for a copy of a log that ends at given places. The copy
// counts as closed cleanly.
type Outline struct {
	HashSeed  uint64
	LastTxn   uint64   // at least the highest transaction id in the frames
	Databases bool     // the frames and the set may have keys in other databases than 0
	Authors   bool     // the frames may name their authors
	Markers   bool     // the frames and the set may have the markers of a cluster
	Commands  bool     // the frames may have commands, attachments and links
	Set       string   // newest snapshot set; "": none
	SetCursor []Cursor // cursors of that set
	Shards    []ShardOutline
	// Features has what the frames and the set may have, in addition to the four fields above.
	Features dataformat.Features
}

// ShardOutline is one shard of an Outline.
type ShardOutline struct {
	FirstLive uint64    // number of the oldest segment
	Newest    uint64    // number of the segment in which the log ends
	Size      int64     // raw bytes of that segment
	Tail      Cursor    // the end of the log
	Lineage   []Lineage // oldest first, up to the generation of Tail
}

// Manifest returns the bytes of the MANIFEST file for a directory with the copied segments.
func (o *Outline) Manifest() ([]byte, error) {
	m := &manifest{HashSeed: o.HashSeed, Clean: true, LastTxn: o.LastTxn}
	m.allow(o.Features | dataformat.Databases.If(o.Databases) | dataformat.Authors.If(o.Authors) |
		dataformat.Markers.If(o.Markers) | dataformat.Commands.If(o.Commands))
	if o.Set != "" {
		m.Snapshot = &snapshotRef{o.Set, o.SetCursor}
	}
	for _, s := range o.Shards {
		m.Shards = append(m.Shards, shardManifest{
			FirstLive: s.FirstLive, End: &shardEnd{s.Newest, s.Size, s.Tail}, Lineage: s.Lineage,
		})
	}
	return m.encode()
}
