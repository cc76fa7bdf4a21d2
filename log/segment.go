package log

import (
	"errors"
	"io"
	"io/fs"
	"path"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/vfs"
)

// segment is one file of a shard's log. Its end grows while it is the newest segment. Its header
// changes only once, when a sealed file takes the place of the raw one.
type segment struct {
	segmentHeader // header of the raw segment; its field seal is nil
	fs            vfs.FS
	dir           string // directory of the shard
	cache         *chunkCache
	end           atomic.Int64           // raw position after the last byte written; stored before the watermark
	firstMS       atomic.Int64           // time of the first frame, 0: not known
	sealed        atomic.Bool            // the segment's file is a sealed one; set once, under mu
	sealedBytes   atomic.Int64           // size of the sealed file
	dropped       atomic.Bool            // it has left the log; set before its file is removed
	damage        atomic.Pointer[error]  // the first damage that was found in it
	summary       atomic.Pointer[[]byte] // if it has no file: see summary.go
	lastCRC       uint32                 // checksum of its last frame, 0: not known
	genPos        int64                  // where its frames start, in bytes of the current generation (see window)
	absent        bool                   // a placeholder without a file: see endAtStart
	mayBeLonger   bool                   // it is the newest of a read-only Dir: another process may append after end

	// While it is the newest segment: the offset after the frames written, and the time of the last.
	endOff atomic.Uint64
	endMS  atomic.Int64

	mu     sync.Mutex // guards the rest
	open   *handle    // nil: not open
	index  seekIndex
	places [numPlaces]place // where readers have stopped, by offset modulo leftPlaces
}

// noteEnd records where the written frames end, for those who must not wait for a write.
func (s *segment) noteEnd(off uint64, timeMS int64) {
	s.endMS.Store(timeMS)
	s.endOff.Store(off)
}

// path returns the name of the segment's file.
func (s *segment) path() string {
	if s.sealed.Load() {
		return path.Join(s.dir, sealedName(s.number))
	}
	return path.Join(s.dir, segmentName(s.number))
}

// diskBytes returns how many bytes the segment takes on disk, without space reserved ahead.
func (s *segment) diskBytes() int64 {
	if s.sealed.Load() {
		return s.sealedBytes.Load()
	}
	return s.end.Load()
}

// handle is an open file of a segment, shared by its readers. If the segment is sealed while
// readers use the raw file, they keep that handle, and later readers get a new one for the sealed
// file.
type handle struct {
	seg  *segment
	file vfs.File
	src  io.ReaderAt // reads at raw positions, also from a sealed file
	name string
	view *sealedView // nil: the file is a raw one
	refs int         // number of readers, plus one while the segment is the newest; guarded by seg.mu
}

// numPlaces is how many places a segment remembers. A consumer that reads a little at a time
// continues at its place. Without it, each read would skip all frames from the nearest entry of the
// index on.
const numPlaces = 64

// place is the end of a frame inside a segment. It may lie within a group: a consumer reads a large
// group in many parts.
type place struct {
	indexEntry
	crc uint32 // checksum of the frame before it

	// These are as in Stream and Frame, for the frame before the place.
	inGroup          bool
	group, txn, mask uint64
}

// notePlace remembers where a reader has stopped, and where its last frame begins. A consumer that
// looks one frame ahead continues there.
func (s *segment) notePlace(st *Stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := &st.frame
	s.places[st.off%numPlaces] = place{indexEntry{st.off, st.pos}, st.lastCRC, st.inGroup, f.Group, f.Txn, f.Mask}
	if last := f.Cursor; last == (Cursor{s.generation, st.off - 1}) && last.Offset >= s.base {
		begin := indexEntry{last.Offset, st.pos - int64(len(st.whole))}
		s.places[last.Offset%numPlaces] = place{begin, 0, !f.GroupFirst, f.Group, f.Txn, f.Mask}
	}
}

// acquire opens the segment's file for reading, or shares the open one. Each acquire needs a
// release. The error is ErrGone if the segment was dropped after the caller had found it.
func (s *segment) acquire() (*handle, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		h, err := s.openFile()
		if errors.Is(err, fs.ErrNotExist) && !s.sealed.Load() {
			// This process may only be reading a directory that a server uses. The server may have
			// replaced the raw file by the sealed one since the segments were listed.
			s.sealed.Store(true)
			if h, err = s.openFile(); errors.Is(err, fs.ErrNotExist) {
				s.sealed.Store(false)
			}
		}
		if err != nil && s.dropped.Load() {
			return nil, ErrGone
		}
		if err != nil {
			return nil, err
		}
		s.open = h
	}
	s.open.refs++
	return s.open, nil
}

// openFile opens the segment's file for reading.
func (s *segment) openFile() (*handle, error) {
	name := s.path()
	f, err := s.fs.Open(name)
	if err != nil {
		return nil, err
	}
	h := &handle{seg: s, file: f, src: f, name: name}
	if s.sealed.Load() {
		if h.view, err = s.openView(f, name, s.cache); err != nil {
			_ = f.Close() // opened for reading only
			return nil, err
		}
		h.src = h.view
	}
	return h, nil
}

// openView opens f as the segment's sealed file. It returns a *CorruptError if f was not made from
// this segment.
func (s *segment) openView(f vfs.File, name string, cache *chunkCache) (*sealedView, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	head, _, err := readHeader(f, name, size)
	if err != nil {
		return nil, err
	}
	raw := head
	raw.seal = nil
	if head.seal == nil || raw != s.segmentHeader || !s.hasRawSize(head.seal.rawSize) {
		return nil, &CorruptError{
			File: name, Position: 0, Cursor: s.start(), Err: corruptf("this is not segment %d sealed", s.number),
		}
	}
	v, err := openSealed(f, name, &head, cache)
	if err != nil {
		return nil, err
	}
	s.sealedBytes.Store(size)
	s.firstMS.Store(v.index.chunks[0].timeMS)
	return v, nil
}

// hasRawSize reports whether the segment may have had so many bytes when it was sealed.
func (s *segment) hasRawSize(size int64) bool {
	end := s.end.Load()
	return size == end || (s.mayBeLonger && size > end)
}

// share adds one use of the handle, which needs a release.
func (h *handle) share() *handle {
	h.seg.mu.Lock()
	defer h.seg.mu.Unlock()
	h.refs++
	return h
}

// release ends one use of the handle. The last one closes the file.
func (h *handle) release() {
	h.seg.mu.Lock()
	defer h.seg.mu.Unlock()
	if h.refs--; h.refs == 0 {
		// Nothing was written through a handle that only reads, and the writer syncs before it
		// lets go: an error of Close carries no news.
		_ = h.file.Close()
		if h.seg.open == h {
			h.seg.open = nil
		}
	}
}

// adopt makes f, which is open for writing, the handle that readers share. The writer holds one use
// of it until release.
func (s *segment) adopt(f vfs.File) *handle {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = &handle{seg: s, file: f, src: f, name: s.path(), refs: 1}
	return s.open
}

// becomeSealed makes the sealed file, which must be in its place, the segment's file. Readers that
// have the raw file open continue with that.
func (s *segment) becomeSealed(size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sealedBytes.Store(size)
	s.sealed.Store(true)
	s.open = nil
}

// seekIndex is a sparse index of a segment: the positions of some frames that start a group. It
// covers the file from its start to the newest entry.
type seekIndex struct {
	entries []indexEntry
}

type indexEntry struct {
	off uint64
	pos int64
}

// seekGranule is the most bytes between two indexed groups, unless one group is longer.
const seekGranule = 32 << 10

// wants reports whether a group that starts at pos is far enough from the newest entry to get one.
func (x *seekIndex) wants(pos int64) bool {
	n := len(x.entries)
	if n == 0 {
		return pos >= headerBytes+seekGranule
	}
	return pos >= x.entries[n-1].pos+seekGranule
}

func (x *seekIndex) add(off uint64, pos int64) {
	if x.wants(pos) {
		x.entries = append(x.entries, indexEntry{off, pos})
	}
}

// end drops the entries at or after pos, where the segment ends.
func (x *seekIndex) end(pos int64) {
	for n := len(x.entries); n > 0 && x.entries[n-1].pos >= pos; n-- {
		x.entries = x.entries[:n-1]
	}
}

// find returns the newest entry at or before off, or the zero entry if there is none.
func (x *seekIndex) find(off uint64) indexEntry {
	i := sort.Search(len(x.entries), func(i int) bool { return x.entries[i].off > off })
	if i == 0 {
		return indexEntry{}
	}
	return x.entries[i-1]
}

// note offers the start of a group to the index.
func (s *segment) note(off uint64, pos int64) {
	s.mu.Lock()
	s.index.add(off, pos)
	s.mu.Unlock()
}

// seek opens st on the segment so that its next frame is the one at offset off. h is an acquired
// handle, and end says how far the file may be read. known is the start of a group at or before
// off, if the caller knows one, else zero.
//
// REQUIRES: the segment has frames up to off; off may be the offset after its last frame.
func (s *segment) seek(st *Stream, h *handle, off uint64, end int64, known indexEntry) error {
	return s.seekIn(h.src, st, h, off, end, known)
}

// seekIn is seek with another source of the handle's bytes.
func (s *segment) seekIn(src io.ReaderAt, st *Stream, h *handle, off uint64, end int64, known indexEntry) error {
	s.mu.Lock()
	e, left := s.index.find(off), s.places[off%numPlaces]
	s.mu.Unlock()

	// A reader has stopped exactly here.
	if left.pos != 0 && left.off == off {
		st.open(src, h.name, s.shard, Cursor{s.generation, off}, left.pos, end)
		st.lastCRC, st.inGroup = left.crc, left.inGroup
		st.frame.Group, st.frame.Txn, st.frame.Mask = left.group, left.txn, left.mask
		return nil
	}

	// Else start at the nearest known group before off, and skip the frames between.
	if h.view != nil {
		if x := h.view.index.find(off); x.pos > e.pos {
			e = x
		}
	}
	if known.pos > e.pos {
		e = known
	}
	if e.pos == 0 {
		e = indexEntry{s.base, headerBytes}
	}

	st.open(src, h.name, s.shard, Cursor{s.generation, e.off}, e.pos, end)
	for st.off < off {
		if h.view == nil && !st.inGroup && st.pos >= e.pos+seekGranule {
			s.note(st.off, st.pos)
			e.pos = st.pos
		}
		if err := st.skip(); err != nil {
			return err
		}
	}
	return nil
}
