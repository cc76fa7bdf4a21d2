package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/resp"
)

// sender sends frames that the other side has not asked for one by one. Push and roundSender decide
// which frames. It belongs to one goroutine, except for window, compress and what writing guards.
type sender struct {
	frames   Link // reads the log; it is not one of Primary.links
	window   window
	compress atomic.Bool // the receiver has found that the link is the limit

	// known is nil for a node that takes rounds only as RESP, without chunks.
	known []shardState
	w     resp.Writer // the message so far

	writing sync.Mutex         // held while a message is written
	write   func([]byte) error // keeps no reference to the bytes
	wrote   bool               // since keepAlive last looked
	chunks  chunkWriter
}

// sendParts sends a message: the numbers, the gathered parts, and tail.
func (s *sender) sendParts(numbers [3]uint64, tail []byte) (err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	out := Output{&s.w, func() error { return s.flush(0) }}
	if s.known == nil {
		writeHeader(&s.w, numbers)
		err = s.frames.writeParts(out)
	} else {
		s.w.Buf = appendNumbers(s.w.Buf, numbers[:]...)
		err = s.writeShortParts(out)
	}
	if err != nil {
		return err
	}
	s.w.Buf = append(s.w.Buf, tail...)
	return s.flush(chunkLast)
}

// writeHeader writes what a message in RESP has before its parts.
func writeHeader(w *resp.Writer, numbers [3]uint64) {
	w.Array(4)
	for _, n := range numbers {
		w.Uint(n)
	}
}

// flush writes what s.w has. The last chunk gets the given flags. REQUIRES: s.writing held.
func (s *sender) flush(lastFlags byte) error {
	rest := s.w.Buf
	s.w.Buf, s.wrote = rest[:0], true
	if cap(rest) > maxPiece {
		s.w.Buf = nil
	}
	if s.known == nil {
		return s.write(rest)
	}
	return s.writeChunks(rest, lastFlags)
}

// writeChunks sends bytes of a message in at least one chunk. REQUIRES: s.writing held.
func (s *sender) writeChunks(rest []byte, lastFlags byte) error {
	for {
		data, flags := rest[:min(len(rest), chunkBytes)], byte(0)
		if rest = rest[len(data):]; len(rest) == 0 {
			flags = lastFlags
		}
		if len(data) >= minCompressed && s.compress.Load() {
			flags |= chunkCompressed
		}
		if err := s.write(s.chunks.encode(data, flags)); err != nil || len(rest) == 0 {
			return err
		}
	}
}

// keepAlive gives signs of life while no message is sent. Reading one large frame from the log can
// take longer than the receiver waits, which would then ask for that frame again and again.
func (s *sender) keepAlive(ctx context.Context) {
	tick := time.NewTicker(roundsSilence / 3)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		s.writing.Lock()
		if !s.wrote {
			if s.known == nil {
				writeHeader(&s.w, [3]uint64{})
				s.w.Array(0)
			}
			_ = s.flush(0) // the next message fails too
		}
		s.wrote = false
		s.writing.Unlock()
	}
}
