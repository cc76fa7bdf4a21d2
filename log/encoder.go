package log

import (
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/log/effect"
)

// Encoder encodes groups of frames into a buffer. It is the only code that makes frames. A group is
// Begin, Append for each effect, then End or Abort. The buffer grows as needed; its owner may take
// or empty it between groups.
//
// Not safe for concurrent use.
type Encoder struct {
	Buf []byte // the encoded frames; whole groups only, unless a group is open

	seed  uint32
	next  uint64 // offset of the next frame
	time  int64  // time of the newest frame; the next frame is never older
	cause FrameCause
	txn   uint64
	mask  uint64

	// These go into the next frame: see trailer.go.
	link      Link
	command   uint32 // with the step, as stored
	condition Condition
	author    Author
	undo, old []byte

	open      bool   // a group is open
	start     int    // where the open group starts in Buf
	first     uint64 // offset of the group's first frame
	last      int    // where the group's newest frame starts in Buf
	frames    int    // how many frames the group has
	startTime int64  // time before the group
}

// NewEncoder returns an encoder for the frames of one shard from cursor c on. Its frames are not
// older than timeMS.
func NewEncoder(shard int, c Cursor, timeMS int64) *Encoder {
	e := &Encoder{}
	e.reset(shard, c, timeMS)
	return e
}

func (e *Encoder) reset(shard int, c Cursor, timeMS int64) {
	e.seed = frameSeed(shard, c.Generation)
	e.next = c.Offset
	e.time = timeMS
}

// Next returns the offset of the next frame.
func (e *Encoder) Next() uint64 { return e.next }

// Begin opens a group. Its frames get the time timeMS (unix ms), or the time of the newest frame if
// that is later. A group over several shards has a transaction id txn, and mask has a bit for each
// of its shards. For a group on this shard alone txn is 0.
func (e *Encoder) Begin(timeMS int64, cause FrameCause, txn, mask uint64) {
	e.start, e.first, e.frames, e.startTime = len(e.Buf), e.next, 0, e.time
	e.time = min(max(e.time, timeMS), maxTime)
	e.cause, e.txn, e.mask, e.open = cause, txn, mask, true
	e.link, e.command, e.author, e.undo, e.old = Unlinked, 0, Author{}, nil, nil
	e.condition = NoCondition
}

// SetAuthor names the author of the frames that follow in the open group. Frames of expiry and
// eviction get no author, because the store makes them by itself.
func (e *Encoder) SetAuthor(a Author) { e.author = a }

// SetCause changes the cause of the frames that follow in the open group.
func (e *Encoder) SetCause(cause FrameCause) { e.cause = cause }

// Append encodes one frame into the open group.
//
// REQUIRES: x.Validate() == nil, and its payload with the trailer is at most MaxPayload bytes.
func (e *Encoder) Append(x *effect.Effect) {
	// The first frame of a group may carry the transaction. For any other frame the one before it
	// is now known not to be the last, so that one is final and gets its checksum.
	flags := byte(e.link)
	if e.frames == 0 {
		flags |= flagFirst
		if e.txn != 0 {
			flags |= flagTxn
		}
	} else {
		e.checksum(e.last, e.next-1)
	}

	at := len(e.Buf)
	b := append(e.Buf, zeroHeader[:]...)
	if flags&flagTxn != 0 {
		b = append(b, zeroHeader[:txnExtension]...)
		le.PutUint64(b[at+posTxn:], e.txn)
		le.PutUint64(b[at+posTxnMask:], e.mask)
	}

	payload := len(b)
	b, keyPos := effect.AppendPayload(b, x)
	b, trailer, cause := e.appendTrailer(b)
	flags |= trailer

	// Time, op and flags lie next to each other and are stored with one write. So are cause,
	// database, and the position and length of the key.
	h := b[at : at+frameHeader]
	rest := uint64(cause) | uint64(x.DB)<<16
	if key, ok := x.SingleKey(); ok && keyPos <= maxKeyPos {
		flags |= flagSingle
		rest |= uint64(keyPos)<<8 | uint64(len(key))<<32
	}
	le.PutUint32(h[posLength:], uint32(len(b)-payload))
	le.PutUint64(h[posTime:], uint64(e.time)|uint64(x.Op)<<48|uint64(flags)<<56)
	le.PutUint64(h[posCause:], rest)
	e.Buf, e.last = b, at
	e.next++
	e.frames++
}

var zeroHeader [frameHeader]byte

// End closes the open group and returns the offset after it. A group without frames leaves nothing
// in the buffer.
func (e *Encoder) End() (next uint64) {
	e.open = false
	if e.frames == 0 {
		e.time = e.startTime
		return e.next
	}
	e.Buf[e.last+posFlags] |= flagLast
	e.checksum(e.last, e.next-1)
	return e.next
}

// Sealed returns how many bytes of Buf are final. The name has nothing to do with sealed segments.
// While a group is open its newest frame is not final.
func (e *Encoder) Sealed() int {
	if e.open && e.frames > 0 {
		return e.last
	}
	return len(e.Buf)
}

// Drop removes the first n bytes of Buf, for callers that write very large groups in pieces. If a
// group is open, it can't be aborted any more.
//
// REQUIRES: n <= Sealed().
func (e *Encoder) Drop(n int) {
	e.Buf = e.Buf[:longcopy.Copy(e.Buf, e.Buf[n:])]
	e.last, e.start = e.last-n, max(0, e.start-n)
}

// Abort removes the open group from the buffer.
func (e *Encoder) Abort() {
	e.open = false
	e.Buf, e.next, e.time = e.Buf[:e.start], e.first, e.startTime
}

// checksum sets the checksum of the newest frame, which starts at byte at of Buf and ends where Buf
// ends.
func (e *Encoder) checksum(at int, offset uint64) {
	b := e.Buf[at:]
	le.PutUint32(b, frameCRC(e.seed, offset, b))
}

// lastCRC returns the checksum of the newest frame of the group just ended.
func (e *Encoder) lastCRC() uint32 { return le.Uint32(e.Buf[e.last:]) }
