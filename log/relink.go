package log

import (
	"errors"
	"fmt"
	"io"
	"slices"
)

// SumBefore returns the checksum of the frame before c. If two logs of a shard have the same
// checksum there, they have the same history up to c: the checksum covers the frame's place, time
// and content, and a writer never rewrites earlier frames. The error is ErrGone if the frame is not
// on disk, and a *CorruptError if it is damaged.
//
// REQUIRES: c is in the log's lineage, and c.Offset is not 0.
func (l *Log) SumBefore(c Cursor) (uint32, error) {
	for _, s := range l.segments() {
		if s.start() == c && s.prevCRC != 0 {
			return s.prevCRC, nil
		}
	}
	last := Cursor{c.Generation, c.Offset - 1}
	r, err := l.NewReader(last, ReaderOptions{Limit: LimitWritten})
	if err != nil {
		return 0, err
	}
	defer r.Close()
	switch f, err := r.Next(); {
	case errors.Is(err, io.EOF):
		return 0, fmt.Errorf("%w: frame %s", ErrGone, last)
	case err != nil:
		return 0, err
	case f.Cursor != last:
		return 0, fmt.Errorf("%w: frame %s", ErrGone, last)
	}
	return le.Uint32(r.Raw()), nil
}

// Predecessor is what the header of a segment says about the frames before it.
type Predecessor struct {
	sum    uint32
	txn    uint64
	timeMS int64
}

// Predecessors describes the end of each shard, for Options.Predecessors. It is for kevy's own
// packages.
func (d *Dir) Predecessors() (all []Predecessor) {
	for _, l := range d.logs {
		l.wmu.Lock()
		all = append(all, Predecessor{l.w.tail.crc, l.w.tail.txn, l.w.tail.timeMS})
		l.wmu.Unlock()
	}
	return all
}

// Place says where a segment stands in a log, as its header has it. Frames don't depend on it. So a
// segment with another place can continue the log of another directory, if its frames continue that
// log.
type Place struct {
	Number        uint64
	Previous      uint64 // number of the segment before; 0: none
	PreviousBytes int64  // raw bytes of that segment
}

// HeaderInfo is what the header of a segment's file says.
type HeaderInfo struct {
	Place
	Start       Cursor
	PreviousSum uint32 // checksum of the last frame of the segment before; 0: none
	RawBytes    int64  // of a sealed segment: length of the raw one; else 0
}

// ReadHeader decodes the first HeaderBytes of a segment's file, raw or sealed.
func ReadHeader(b []byte) (HeaderInfo, error) {
	h, err := decodeHeader(b)
	if err != nil {
		return HeaderInfo{}, err
	}
	info := HeaderInfo{Place: Place{h.number, h.prev, h.prevSize}, Start: h.start(), PreviousSum: h.prevCRC}
	if h.seal != nil {
		info.RawBytes = h.seal.rawSize
	}
	return info, nil
}

// RawHeader returns the header that a segment with the header b had before it was sealed. It is for
// kevy's own packages.
func RawHeader(b []byte) ([]byte, error) {
	h, err := decodeHeader(b)
	if err != nil {
		return nil, err
	}
	h.seal = nil
	return h.encode(), nil
}

// MoveHeader returns the header b, of a raw or sealed segment, with another place.
func MoveHeader(b []byte, to Place) ([]byte, error) {
	h, err := decodeHeader(b)
	if err != nil {
		return nil, err
	}
	h.number, h.prev, h.prevSize = to.Number, to.Previous, to.PreviousBytes
	if err := h.validate(); err != nil {
		return nil, err
	}
	return h.encode(), nil
}

// Moved returns the content and the size that the sealed file must have at another Place. The
// checksums of the blocks cover the segment's number. So if the number changes, Moved reads the
// whole file to compute them again.
//
// REQUIRES: the segment was sealed when c was opened.
func (c *Copy) Moved(to Place) (io.ReaderAt, int64, error) {
	file, size := c.Sealed()
	old := make([]byte, headerBytes)
	if err := readFull(file, old, 0); err != nil {
		return nil, 0, err
	}
	head, err := MoveHeader(old, to)
	if err != nil {
		return nil, 0, err
	}

	p := &patched{src: file, head: head}
	was, err := decodeHeader(old)
	if err != nil || was.number == to.Number {
		return p, size, err
	}

	// Check each block with the old number, and compute its checksum with the new one.
	is := was
	is.number = to.Number
	var block []byte
	for pos := int64(headerBytes); pos < size; pos += int64(len(block)) {
		if block, err = readBlock(file, block, pos); err != nil {
			return nil, 0, err
		}
		if sum := (BlockPlace{was.blockFile(), pos}).sum(block); sum != le.Uint32(block) {
			return nil, 0, &CorruptError{
				File: c.h.name, Position: pos, Err: corruptf("checksum of the block is %08x, computed %08x", le.Uint32(block), sum),
			}
		}
		p.at = append(p.at, pos)
		p.sums = append(p.sums, BlockPlace{is.blockFile(), pos}.sum(block))
	}
	return p, size, nil
}

// readBlock reads the block at pos into b, which may be too short, and returns the block.
func readBlock(file io.ReaderAt, b []byte, pos int64) ([]byte, error) {
	b = slices.Grow(b[:0], BlockHeader)[:BlockHeader]
	if err := readFull(file, b, pos); err != nil {
		return nil, err
	}
	n, _, err := BlockSize(b)
	if err != nil {
		return nil, err
	}
	b = slices.Grow(b[:0], n)[:n]
	return b, readFull(file, b, pos)
}

// patched is a file with another header and other checksums of its blocks.
type patched struct {
	src  io.ReaderAt
	head []byte
	at   []int64 // positions of the blocks, ascending
	sums []uint32
}

func (f *patched) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.src.ReadAt(b, off)
	overlay(b[:n], off, f.head, 0)
	i, _ := slices.BinarySearch(f.at, off-3)
	for ; i < len(f.at) && f.at[i] < off+int64(n); i++ {
		overlay(b[:n], off, le.AppendUint32(nil, f.sums[i]), f.at[i])
	}
	return n, err
}

// overlay copies what, whose position is at, into b, whose position is off, as far as the two
// overlap.
func overlay(b []byte, off int64, what []byte, at int64) {
	if skip := off - at; skip > 0 {
		what, at = what[min(skip, int64(len(what))):], off
	}
	if at-off < int64(len(b)) {
		copy(b[at-off:], what)
	}
}

// Check verifies a range of frames. The range begins at the cursor "from", whose frame is at raw
// position pos. The range ends before the offset "to". Check returns the raw position after the
// range, and the checksum of the last frame, or 0 for an empty range. Damage is a *CorruptError.
func (c *Copy) Check(from Cursor, pos int64, to uint64) (end int64, sum uint32, err error) {
	st := NewStream(c.raw, c.h.name, c.s.shard, from, pos, c.s.end.Load())
	defer st.Close()
	for st.off < to {
		if _, err := st.Next(); err != nil {
			if errors.Is(err, io.EOF) {
				err = st.located(corruptf("the segment ends before frame %d", to))
			}
			return 0, 0, c.s.noteDamage(err)
		}
	}
	return st.pos, st.lastCRC, nil
}

// FrameSum returns the checksum of a frame, which is in its first bytes, or 0 if frame is too
// short.
func FrameSum(frame []byte) uint32 {
	if len(frame) < 4 {
		return 0
	}
	return le.Uint32(frame)
}
