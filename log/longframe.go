package log

import (
	"hash/crc32"
	"io"
)

// NextLong is NextRaw for a frame of least bytes or more, which it does not hold in memory. It adds
// the rest of the frame's group, up to about most bytes. It checks the frames, and returns their
// part of the file, valid until the next call of the reader.
//
// For any other frame it returns nil without an error: call NextRaw then. That includes a damaged
// frame, and one in a sealed segment, which must be decompressed as a whole. NextLong is for kevy's
// own replication.
func (r *Reader) NextLong(least, most int) (frames *io.SectionReader, first Cursor, err error) {
	s := &r.s
	for h := []byte(nil); h == nil; {
		if err := r.ready(); err != nil {
			s.rest() // a primary has a reader for each shard of each replica, and most of them are idle
			return nil, first, err
		}
		h, err = s.header()
		if err := r.stopped(err); err != nil {
			return nil, first, err
		}
	}

	first, begin := s.Cursor(), s.pos
	if r.handle.view != nil || !s.passLong(least) {
		return nil, first, nil
	}
	for more := true; more && s.inGroup && s.off < r.limit && s.pos-begin < int64(most); {
		if !s.passLong(least) {
			_, err := s.run(r.limit, 0)
			more = err == nil // the next call meets the error again
		}
	}
	return io.NewSectionReader(s.src, begin, s.pos-begin), first, nil
}

// passLong passes the next frame if it has least bytes or more, and is sound.
func (s *Stream) passLong(least int) bool {
	h, err := s.header()
	if err != nil {
		return false
	}
	size, err := frameSize(h)
	return err == nil && size >= least && !s.misplaced(h) &&
		s.hasChecksum(io.NewSectionReader(s.src, s.pos, int64(size)), le.Uint32(h)) && s.skip() == nil
}

// hasChecksum reads the stream's next frame piece by piece, and compares its frameCRC.
func (s *Stream) hasChecksum(frame *io.SectionReader, want uint32) bool {
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	crc := crcUint64(s.seed, s.off)
	for pos := int64(4); pos < frame.Size(); pos += bufferBytes {
		piece := (*buf)[:min(bufferBytes, frame.Size()-pos)]
		if n, _ := frame.ReadAt(piece, pos); n < len(piece) { // NextRaw will meet the error too
			return false
		}
		crc = crc32.Update(crc, castagnoli, piece)
	}
	return crc == want
}
