package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/kevydb/kevy/internal/client"
)

// Pushed messages travel in chunks. doc.go has their layout.
const (
	chunkBytes    = 128 << 10 // of a message, at most
	minCompressed = 512

	chunkCompressed = 1 << 0
	chunkLast       = 1 << 1 // of its message
)

var errChunk = errors.New("the primary has sent a message that can't be read")

// All links share the encoder and the decoder. Frames have their own checksums.
var (
	chunkEncoder = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(false),
			zstd.WithWindowSize(chunkBytes), zstd.WithAllLitEntropyCompression(true)) // the options are valid
		return e
	})
	chunkDecoder = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(2*chunkBytes)) // the options are valid
		return d
	})
)

// epoch is the zero of the steady clock whose readings go over a link.
var epoch = time.Now()

var crlf = []byte("\r\n")

// chunkWriter has the memory for making chunks.
type chunkWriter struct{ body, out []byte }

// encode returns a chunk, which is valid until the next call.
func (w *chunkWriter) encode(data []byte, flags byte) []byte {
	w.body = binary.AppendUvarint(append(w.body[:0], flags), uint64(time.Since(epoch).Milliseconds()))
	if flags&chunkCompressed != 0 {
		w.body, data = chunkEncoder().EncodeAll(data, w.body), nil
	}

	// Plain data goes straight into the bulk string, which saves a copy.
	w.out = strconv.AppendInt(append(w.out[:0], '$'), int64(len(w.body)+len(data)), 10)
	for _, piece := range [][]byte{crlf, w.body, data, crlf} {
		w.out = append(w.out, piece...)
	}
	return w.out
}

// chunkReader reads the bytes of messages. It keeps its first error, and then reads zeros.
type chunkReader struct {
	conn *client.Conn
	// arrived is called for each chunk, with whether the sender should compress.
	arrived func(now time.Time, compress bool) error

	err        error
	rest       []byte // of the present chunk
	wire, raw  []byte // memory
	congestion congestion
}

// fill reports whether r.rest has bytes, for which it waits.
func (r *chunkReader) fill() bool {
	for r.err == nil && len(r.rest) == 0 {
		r.err = r.nextChunk()
	}
	return r.err == nil
}

func (r *chunkReader) nextChunk() (err error) {
	began := time.Now()
	if r.wire, err = r.conn.BulkInto(r.wire); err != nil {
		return err
	}
	now := time.Now()
	stamp, n := binary.Uvarint(r.wire[min(1, len(r.wire)):])
	if n <= 0 {
		return errChunk
	}

	r.rest = r.wire[1+n:]
	if r.wire[0]&chunkCompressed != 0 {
		if r.raw, err = chunkDecoder().DecodeAll(r.rest, r.raw[:0]); err != nil {
			return fmt.Errorf("%w: %w", errChunk, err)
		}
		r.rest = r.raw
	}
	transit := now.Sub(epoch) - time.Duration(stamp)*time.Millisecond
	return r.arrived(now, r.congestion.note(arrival{now, transit, now.Sub(began), len(r.wire), len(r.rest)}))
}

// hasMessage reports whether all of the next message has arrived. REQUIRES: r is between messages.
func (r *chunkReader) hasMessage() bool {
	chunk := r.conn.PeekBulk()
	return r.err == nil && len(chunk) > 0 && chunk[0]&chunkLast != 0
}

// ReadByte implements io.ByteReader.
func (r *chunkReader) ReadByte() (b byte, err error) {
	if r.fill() {
		b, r.rest = r.rest[0], r.rest[1:]
	}
	return b, r.err
}

func (r *chunkReader) uint() (n uint64) {
	if n, r.err = binary.ReadUvarint(r); r.err != nil {
		return 0
	}
	return n
}

// below reads a number that must be less than limit.
func (r *chunkReader) below(limit int) int {
	n := r.uint()
	if n >= uint64(limit) {
		n, r.err = 0, errChunk
	}
	return int(n)
}

// step reads the difference to a number, and returns the sum.
func (r *chunkReader) step(from uint64) uint64 {
	var by int64
	by, r.err = binary.ReadVarint(r)
	return from + uint64(by)
}

// read fills b.
func (r *chunkReader) read(b []byte) {
	for len(b) > 0 && r.fill() {
		n := copy(b, r.rest)
		b, r.rest = b[n:], r.rest[n:]
	}
}
