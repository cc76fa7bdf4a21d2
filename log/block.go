package log

import (
	"fmt"
	"hash/crc32"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/kevydb/kevy/internal/base/longcopy"
)

// A block is a piece of a file that is compressed and checked by itself. Sealed segments and
// snapshots consist of blocks.
//
//	off size (little-endian)
//	  0   4  CRC32C: file as u64, position as u64, then bytes 4..end
//	  4   4  raw length, 1..MaxBlock
//	  8   4  stored length, 1..raw length: if less, a zstd frame; if equal, the raw bytes
//	 12   n  stored bytes
//
// File and position (BlockPlace) are not stored, but the checksum covers them. So a block that was
// copied from another file or place is found to be wrong.
const (
	// BlockHeader is the length of a block's header in bytes.
	BlockHeader = 12
	// MaxBlock is the most raw bytes that a block can have.
	MaxBlock = 4 << 20
)

// BlockPlace says where a block is stored.
type BlockPlace struct {
	File uint64 // an identity of the file that its reader knows beforehand
	Pos  int64  // position of the block's first byte in the file
}

func (p BlockPlace) sum(block []byte) uint32 {
	return crc32.Update(crcUint64(crcUint64(0, p.File), uint64(p.Pos)), castagnoli, block[4:])
}

// BlockEncoder makes blocks. It is safe for concurrent use. Calls beyond its concurrency wait.
type BlockEncoder struct {
	enc     *zstd.Encoder
	largest int
}

// NewBlockEncoder returns an encoder for blocks of at most largest raw bytes. Up to concurrency
// calls can run at a time (0: one per CPU), and the encoder holds memory for each of them. dense
// makes smaller blocks in about twice the time.
//
// REQUIRES: largest is a power of two and at most MaxBlock.
func NewBlockEncoder(dense bool, concurrency, largest int) *BlockEncoder {
	level := zstd.SpeedFastest
	if dense {
		level = zstd.SpeedDefault
	}
	o := []zstd.EOption{
		zstd.WithEncoderLevel(level), zstd.WithEncoderCRC(false), zstd.WithSingleSegment(true),
		zstd.WithWindowSize(largest), zstd.WithLowerEncoderMem(true),
	}
	if concurrency > 0 {
		o = append(o, zstd.WithEncoderConcurrency(concurrency))
	}
	enc, err := zstd.NewWriter(nil, o...)
	if err != nil {
		panic("log: block encoder: " + err.Error()) // of the options, which are constants
	}
	return &BlockEncoder{enc, largest}
}

// Append appends raw to dst as one block, and returns dst. It keeps neither.
//
// REQUIRES: raw is not empty, and not longer than the largest block of the encoder.
func (e *BlockEncoder) Append(dst, raw []byte, at BlockPlace) []byte {
	if len(raw) < 1 || len(raw) > e.largest {
		panic(fmt.Sprintf("log: block of %d bytes", len(raw)))
	}
	start := len(dst)
	var head [BlockHeader]byte
	dst = e.enc.EncodeAll(raw, append(dst, head[:]...))
	if len(dst)-start-BlockHeader >= len(raw) {
		dst = longcopy.Append(dst[:start+BlockHeader], raw)
	}
	b := dst[start:]
	le.PutUint32(b[4:], uint32(len(raw)))
	le.PutUint32(b[8:], uint32(len(b)-BlockHeader))
	le.PutUint32(b, at.sum(b))
	return dst
}

// BlockSize reads the first BlockHeader bytes of a block. It returns how long the block is in the
// file, header included, and how many raw bytes it holds. It checks that both lengths are possible.
// Whether they are right is checked by DecodeBlock.
func BlockSize(head []byte) (stored, raw int, err error) {
	if len(head) < BlockHeader {
		return 0, 0, corruptf("block header of %d bytes", len(head))
	}
	r, n := le.Uint32(head[4:]), le.Uint32(head[8:])
	if r < 1 || r > MaxBlock || n < 1 || n > r {
		return 0, 0, corruptf("block of %d raw bytes in %d", r, n)
	}
	return BlockHeader + int(n), int(r), nil
}

var blockDecoder = sync.OnceValue(func() *zstd.Decoder {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(MaxBlock),
		zstd.WithDecoderMaxWindow(MaxBlock), zstd.WithDecodeAllCapLimit(true))
	if err != nil {
		panic("log: block decoder: " + err.Error()) // of the options, which are constants
	}
	return d
})

// decodeSlack is the room after its output with which zstd's decoder uses its faster copies.
const decodeSlack = 64

// DecodeBlock appends the raw bytes of block to dst, and returns dst. block must be exactly one
// whole block. DecodeBlock allocates little more than the raw length, and only after the checksum
// was right. After an error, which matches ErrCorrupt, dst is unchanged. Safe for concurrent use.
func DecodeBlock(dst, block []byte, at BlockPlace) ([]byte, error) {
	stored, raw, err := BlockSize(block)
	if err != nil {
		return dst, err
	}
	if len(block) != stored {
		return dst, corruptf("block of %d bytes, %d are there", stored, len(block))
	}
	if sum := at.sum(block); sum != le.Uint32(block) {
		return dst, corruptf("checksum of the block is %08x, computed %08x", le.Uint32(block), sum)
	}

	n := len(dst)
	if cap(dst)-n < raw {
		dst = longcopy.Append(make([]byte, 0, n+raw+decodeSlack), dst)
	}
	if stored-BlockHeader == raw {
		return longcopy.Append(dst, block[BlockHeader:]), nil
	}
	// The decoder writes at most up to the capacity, so a wrong block can't make it use more
	// memory. It decodes in place only if its destination is empty.
	out, err := blockDecoder().DecodeAll(block[BlockHeader:], dst[n:n:min(cap(dst), n+raw+decodeSlack)])
	if err != nil {
		return dst, corruptf("block: %v", err)
	}
	if len(out) != raw {
		return dst, corruptf("block of %d raw bytes holds %d", raw, len(out))
	}
	return dst[:n+raw], nil // the bytes of out, with all the room that dst had
}
