package log

import (
	"bytes"
	"io"
	"math/bits"
	"runtime"

	"github.com/kevydb/kevy/log/effect"
)

// Prepared has the frames of one shard's part of a large group, encoded before their place in the
// log is known. Making them needs no lock. Log.AppendPrepared then only fills in times, flags and
// checksums, and takes the memory over instead of copying it.
//
// Not safe for concurrent use.
type Prepared struct {
	cause   FrameCause
	author  Author
	command Command
	enc     Encoder // fills the last buffer; each buffer is a group of its own from offset 0 on
	key     []byte  // of the first frame in that buffer
	mixed   bool    // that buffer has frames of several keys
	full    []preparedBuffer
	frames  int
	bytes   int64
	omit    []uint64 // one bit for each frame
}

// preparedBuffer is a full buffer of a Prepared.
type preparedBuffer struct {
	buf    []byte
	frames int
	oneKey bool // all frames have the same key
}

// Sizes of the buffers of a Prepared. Each is twice as large as the one before.
const (
	leastPrepared = 16 << 10
	mostPrepared  = 1 << 20
)

// NewPrepared returns an empty Prepared whose frames get the given cause and author.
func NewPrepared(cause FrameCause, author Author) *Prepared {
	return &Prepared{cause: cause, author: author}
}

// SetCommand names the command of the frames, with step 0.
//
// REQUIRES: no frame was appended yet; c is NoCommand or Dir.AllowCommands has succeeded.
func (p *Prepared) SetCommand(c Command) { p.command = c }

// Append encodes one more frame. It returns the frame's copy of the key, which is valid until
// Log.AppendPrepared.
//
// REQUIRES: as for Encoder.Append; the effect has a single key; Effects has not been called.
func (p *Prepared) Append(e *effect.Effect) (key []byte) { return p.appendWith(e, nil, nil) }

// AppendWithUndo encodes one more frame, with the field Undo. It may follow Effects and Omit.
//
// REQUIRES: as for Encoder.Append and Encoder.Attach; AttachOld is not called afterwards.
func (p *Prepared) AppendWithUndo(e *effect.Effect, undo []byte) {
	p.appendWith(e, undo, nil)
	if p.omit != nil && 64*len(p.omit) < p.frames {
		p.omit = append(p.omit, 0)
	}
}

// AttachOld encodes the frames again, frame number i with olds[i] as its field Old. The keys that
// Append has returned stay valid.
//
// REQUIRES: olds has an element for each frame; Dir.AllowCommands has succeeded.
func (p *Prepared) AttachOld(olds [][]byte) error {
	next, again := p.Effects(), Prepared{cause: p.cause, author: p.author, command: p.command, omit: p.omit}
	var e effect.Effect
	for i := range p.frames {
		if err := next(&e); err != nil {
			return err
		}
		again.appendWith(&e, nil, olds[i])
	}
	*p = again
	return nil
}

// appendWith is Append for a frame with the fields Undo and Old.
func (p *Prepared) appendWith(e *effect.Effect, undo, old []byte) (key []byte) {
	const perArgument = 24 // more than the RESP around an argument, and than a verb
	most := frameHeader + 2*perArgument + p.author.Size() + CommandSize + AttachmentSize(undo, old)
	for _, a := range e.Args {
		most += len(a) + perArgument
	}

	// A buffer never grows: that would copy it. It begins with room for the transaction id.
	if size := cap(p.enc.Buf); size-len(p.enc.Buf) < most {
		p.endBuffer()
		size = max(min(max(2*size, leastPrepared), mostPrepared), most+leastPrepared)
		p.enc.Buf = make([]byte, txnExtension, size)
		p.enc.reset(0, Cursor{}, 0)
		p.enc.Begin(0, p.cause, 0, 0)
		p.enc.SetAuthor(p.author)
		p.enc.SetCommand(p.command, 0)
	}

	at := len(p.enc.Buf)
	p.enc.Attach(undo, old)
	p.enc.Append(e)
	p.frames++
	p.bytes += int64(len(p.enc.Buf) - at)
	if key, _ = frameKey(p.enc.Buf[at:]); at == txnExtension {
		p.key, p.mixed = key, false
	}
	p.mixed = p.mixed || key == nil || !bytes.Equal(key, p.key)
	return key
}

// endBuffer adds the encoder's buffer to the full ones.
func (p *Prepared) endBuffer() {
	if p.enc.Buf != nil {
		frames := int(p.enc.End())
		p.full, p.enc.Buf = append(p.full, preparedBuffer{p.enc.Buf, frames, !p.mixed}), nil
	}
}

// Size returns the most bytes that the frames take in the log.
func (p *Prepared) Size() int64 { return p.bytes + txnExtension }

// Len returns the number of frames that are not omitted.
func (p *Prepared) Len() int {
	n := p.frames
	for _, w := range p.omit {
		n -= bits.OnesCount64(w)
	}
	return n
}

// Omit keeps n frames out of the log. The first of them is frame number first, counted from 0.
func (p *Prepared) Omit(first, n int) {
	if p.omit == nil {
		p.omit = make([]uint64, (p.frames+63)/64)
	}
	for i := first; i < first+n; i++ {
		p.omit[i/64] |= 1 << (i % 64)
	}
}

func (p *Prepared) omitted(i int) bool { return p.omit != nil && p.omit[i/64]>>(i%64)&1 != 0 }

// omitsAny reports whether one of n frames from number first on is omitted.
func (p *Prepared) omitsAny(first, n int) bool {
	for i, end := first, first+n; i < end && p.omit != nil; i += 64 - i%64 {
		if w := p.omit[i/64] >> (i % 64); w != 0 {
			return i+bits.TrailingZeros64(w) < end
		}
	}
	return false
}

// Effects returns a function that decodes the next frame's effect into e, omitted frames included.
// After the last frame the function returns io.EOF. It may be used until Log.AppendPrepared.
func (p *Prepared) Effects() (next func(e *effect.Effect) error) {
	p.endBuffer()
	left, st := p.full, &Stream{}
	return func(e *effect.Effect) error {
		if st.pos == st.end {
			if len(left) == 0 {
				return io.EOF
			}
			st, left = NewRawStream(left[0].buf[txnExtension:], "prepared frames", 0, Cursor{}), left[1:]
		}
		f, err := st.Next()
		if err != nil {
			return err
		}
		return f.Effect(e)
	}
}

// WarmUp prepares the file for a group of n bytes: it writes zeros there, in steps between which
// other frames are written. Overwriting pages in the system's cache takes a fraction of the time
// that new pages take, and all writers of the shard wait while a group is written. Reserve reports
// what keeps WarmUp from doing that.
func (l *Log) WarmUp(n int64) {
	step := func() bool {
		l.wmu.Lock()
		defer l.wmu.Unlock()
		return l.Err() == nil && l.refusing.Load() == nil && l.suspect.Load() == nil &&
			l.grow(n) == nil && l.writeZeros(n) == nil
	}
	for left := n; l.zeroAhead && left > 0 && step(); left -= int64(len(zeros)) {
		runtime.Gosched() // a writer that waits for wmu gets it
	}
}
