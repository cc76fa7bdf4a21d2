package log

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/kevydb/kevy/internal/base/longcopy"
)

// sealSizes are the sizes with which a sealed segment is made. They are not part of the format.
//
// A read with a prefix decodes about one bucket of each chunk. A read of one place decodes a whole
// chunk. So large chunks and small buckets are good for prefixes, but small buckets compress less.
// BenchmarkSealed measures what a change of these sizes does.
type sealSizes struct {
	chunk    int // raw bytes of a chunk
	bucket   int // a bucket ends at the first change of key after this many raw bytes, or after four times as many
	bigFrame int // a frame of at least this size gets a chunk of its own
	part     int // the most raw bytes of a plain chunk
	least    int // a segment with fewer raw bytes stays raw
}

var defaultSealSizes = sealSizes{chunk: 2 << 20, bucket: 16 << 10, bigFrame: 512 << 10, part: 1 << 20, least: 64 << 10}

// sealMemory has the encoder and the buffers for sealing. A directory uses the same ones for all
// segments, so sealing takes a fixed amount of memory: three or four times a chunk.
type sealMemory struct {
	enc *BlockEncoder

	chunkMemory // raw has the frames of the chunk that is being filled, or read back

	frames    []sealFrame
	sorter    keySorter
	addresses addressLister
	out       []byte // blocks that are not written yet
	scratch   []byte
}

// newSealMemory returns the memory for sealing at zstd's fastest level. For JSON, the next level
// takes a third more time and saves 3% of the disk.
func newSealMemory(sizes sealSizes) *sealMemory {
	m := &sealMemory{enc: NewBlockEncoder(false, 1, MaxBlock)}
	m.raw = make([]byte, 0, sizes.chunk)
	return m
}

// sealer encodes the body of a sealed segment: it takes frames and writes finished chunks. Not safe
// for concurrent use.
type sealer struct {
	*sealMemory
	sizes  sealSizes
	dst    io.WriterAt
	err    error  // the first error of dst
	file   uint64 // BlockPlace.File
	outAt  int64  // position of out in the file
	index  sealedIndex
	listed bool // a chunk lists addresses

	cur   chunk
	table []bucket
}

// sealFrame is a frame of the chunk that is being filled.
type sealFrame struct {
	key      []byte
	at, size int32 // its place in raw
	single   bool
}

func newSealer(m *sealMemory, sizes sealSizes, h *segmentHeader, dst io.WriterAt) *sealer {
	m.raw, m.frames, m.out = m.raw[:0], m.frames[:0], m.out[:0]
	m.addresses.reset()
	return &sealer{
		sealMemory: m, sizes: sizes, dst: dst, file: h.blockFile(), outAt: headerBytes,
		cur: chunk{raw: headerBytes, off: h.base},
	}
}

// blockFile returns the identity of the sealed segment that the checksums of its blocks cover.
func (h *segmentHeader) blockFile() uint64 {
	return uint64(frameSeed(h.shard, h.generation))<<32 | uint64(crcUint64(0, h.number))
}

// add adds the next frame. raw has all bytes of the frame. add keeps neither f nor raw.
func (s *sealer) add(f *Frame, raw []byte) error {
	if len(raw) >= s.sizes.bigFrame {
		s.flush()
		s.addBig(f, raw)
		return s.err
	}

	if len(s.frames) > 0 && (len(s.raw)+len(raw) > s.sizes.chunk || len(s.frames) == maxChunkFrames) {
		s.flush()
	}

	s.begin(f)

	at := len(s.raw)
	s.raw = longcopy.Append(s.raw, raw)
	if f.address != nil {
		s.addresses.replace(s.raw[at:], len(f.address))
		s.listed = true
	}

	x := sealFrame{at: int32(at), size: int32(len(raw)), single: f.Single}
	if f.Single {
		x.key, _ = frameKey(s.raw[at:]) // remains valid when s.raw is reallocated: the old bytes stay
	}
	if len(s.frames) == cap(s.frames) {
		s.frames = slices.Grow(s.frames, len(s.frames)) // the small steps of append leave much garbage
	}
	s.frames = append(s.frames, x)
	return s.err
}

// begin records what the index says about frame f, which is the next one of the chunk.
func (s *sealer) begin(f *Frame) {
	if len(s.frames) == 0 {
		s.cur.timeMS = f.TimeMS
	}
	if f.GroupFirst && !s.cur.group {
		s.cur.group, s.cur.groupOff, s.cur.groupPos = true, f.Cursor.Offset, s.cur.raw+int64(len(s.raw))
	}
}

// addBig writes a frame as one or more plain chunks.
func (s *sealer) addBig(f *Frame, raw []byte) {
	s.begin(f)
	for len(raw) > 0 {
		part := raw[:min(len(raw), s.sizes.part)]
		raw = raw[len(part):]
		s.cur.plain, s.cur.timeMS = true, f.TimeMS
		k := bucket{always: !f.Single, lo: keyBound(f.Key), hi: keyBound(f.Key)}
		if s.cur.off == f.Cursor.Offset {
			k.frames = 1
		}
		s.block(&k, part)
		s.finish(len(part), k.frames)
	}
}

// block appends raw to out, as the block of bucket k.
func (s *sealer) block(k *bucket, raw []byte) {
	start := len(s.out)
	s.out = s.enc.Append(s.out, raw, BlockPlace{s.file, s.outAt + int64(start)})
	k.stored = len(s.out) - start
	s.table = append(s.table, *k)
}

// flush writes the chunk that is being filled.
func (s *sealer) flush() {
	if len(s.frames) == 0 {
		return
	}

	for rest := s.sorter.sort(s.frames); len(rest) > 0; {
		n := s.nextBucket(rest)
		s.bucket(rest[:n])
		rest = rest[n:]
	}
	s.finish(len(s.raw), len(s.frames))
	s.raw, s.frames = s.raw[:0], s.frames[:0]
}

// nextBucket returns how many of the frames in order belong to the next bucket.
func (s *sealer) nextBucket(order []int32) int {
	size := 0
	for i, at := range order {
		f := &s.frames[at]
		if i > 0 {
			last := &s.frames[order[i-1]]
			switch {
			case f.single != last.single, size >= 4*s.sizes.bucket:
				return i
			case size >= s.sizes.bucket && !bytes.Equal(f.key, last.key):
				return i
			}
		}
		size += int(f.size)
	}
	return len(order)
}

// bucket appends the block of one bucket. It puts the given frames into their order in the log.
func (s *sealer) bucket(frames []int32) {
	first, last := &s.frames[frames[0]], &s.frames[frames[len(frames)-1]]
	k := bucket{frames: len(frames), always: !first.single, lo: keyBound(first.key), hi: keyBound(last.key)}
	slices.Sort(frames)
	bm := roaring.New()
	for _, i := range frames {
		bm.Add(uint32(i))
	}
	bm.RunOptimize()
	bits, err := bm.ToBytes()
	if err != nil {
		panic("log: bitmap: " + err.Error()) // can't happen: the buffer is in memory
	}
	s.scratch = binary.AppendUvarint(s.scratch[:0], uint64(len(bits)))
	s.scratch = append(s.scratch, bits...)
	for _, i := range frames {
		f := &s.frames[i]
		s.scratch = longcopy.Append(s.scratch, s.raw[f.at:f.at+f.size])
	}
	s.block(&k, s.scratch)
}

// finish appends the chunk's table, adds the chunk to the index, and writes it.
func (s *sealer) finish(rawLen, frames int) {
	c := s.cur
	c.rawLen, c.frames = rawLen, frames
	for i := range s.table {
		c.blocks += s.table[i].stored
	}
	s.scratch = append(appendTable(s.scratch[:0], s.table), s.addresses.encoded...)
	start := len(s.out)
	s.out = s.enc.Append(s.out, s.scratch, BlockPlace{s.file, s.outAt + int64(start)})
	c.table = len(s.out) - start
	s.index.chunks = append(s.index.chunks, c)
	s.table = s.table[:0]
	s.addresses.reset()
	s.cur = chunk{raw: c.raw + int64(rawLen), off: c.end()}
	s.write()
}

// write writes what is in out.
func (s *sealer) write() {
	if s.err == nil {
		_, s.err = s.dst.WriteAt(s.out, s.outAt)
	}
	s.outAt += int64(len(s.out))
	s.out = s.out[:0]
}

// end writes the last chunk and the index. It returns the position of the index and the size of the
// file.
func (s *sealer) end() (indexPos, size int64, err error) {
	s.flush()
	indexPos = s.outAt
	index := s.index.append(nil)
	if len(index) > MaxBlock {
		return 0, 0, fmt.Errorf("log: a segment of %d chunks is too long to be sealed", len(s.index.chunks))
	}
	s.out = s.enc.Append(s.out, index, BlockPlace{s.file, indexPos})
	s.write()
	return indexPos, s.outAt, s.err
}
