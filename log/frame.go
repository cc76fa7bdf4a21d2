package log

import (
	"github.com/kevydb/kevy/log/effect"
)

// A frame, little-endian:
//
//	off size
//	  0   4  CRC32C: seed(shard, generation), then the frame's offset as u64, then bytes 4..end
//	  4   4  length of payload and trailer, 4..MaxPayload
//	  8   6  unix ms, never decreasing within a segment
//	 14   1  op (log/effect)
//	 15   1  flags
//	 16   1  bits 0..3 the cause, bits 4..5 the condition, bits 6..7 the kind of address
//	 17   1  position of the key in the payload (flag single)
//	 18   2  database number
//	 20   4  key length (flag single)
//	 24  16  flag transaction only: transaction id u64, mask of the shards that have a part u64
//	 ..   n  payload: the effect's argv as RESP
//	 ..   t  trailer: the author, the typed command, attachments and the address (trailer.go)
//
// The offset is not stored. Frames are contiguous, and the checksum binds each frame to its offset.
// A frame header of zeros means that nothing was written there.
const (
	frameHeader   = 24
	txnExtension  = 16
	minPayload    = 4
	maxKeyPos     = 255
	maxTime       = 1<<48 - 1
	flagFirst     = 1
	flagLast      = 2
	flagSingle    = 4
	flagTxn       = 8
	flagAuthor    = 16
	flagCommand   = 32
	flagContinues = 64
	flagContinued = 128
	posLength     = 4
	posTime       = 8
	posOp         = 14
	posFlags      = 15
	posCause      = 16
	posKey        = 17
	posDatabase   = 18
	posKeyLength  = 20
	posTxn        = 24
	posTxnMask    = 32
)

// The parts of the byte at posCause.
const (
	causeMask      = 15
	conditionShift = 4
	conditionMask  = 3
	withIPv4       = 64
	withIPv6       = 128
)

// MaxPayload is the largest payload of a frame in bytes. A key, a field and a value of 512 MiB each
// fit, and a whole frame stays below 2 GiB.
const MaxPayload = 2000 << 20

// Frame is one decoded frame. Its slices point into the reader's buffer: they are valid until the
// reader's next call. CONTRIBUTING.md lists what a new field needs.
type Frame struct {
	Cursor  Cursor // position of this frame
	Payload []byte // the effect's argv as RESP
	Key     []byte // the key, if Single
	TimeMS  int64  // unix ms
	Sum     uint32 // checksum of the frame's place, time and content
	Txn     uint64 // id of the group over several shards; 0: the group has only this shard
	Mask    uint64 // the shards of that group, one bit each
	// Group is the offset of the first frame of this frame's group.
	Group      uint64
	Op         effect.Op
	Cause      FrameCause
	DB         uint16 // number of the database whose keys the effect changes
	Single     bool   // the effect has one key at a known place: only such frames may be filtered by prefix
	GroupFirst bool
	GroupLast  bool

	// A transaction or script that writes after a FLUSHALL logs two groups. Continues marks the frames
	// of the first one, which ends the generation on all shards. Continued marks those of the second
	// one, which begins the next generation on the shards that have a part of it.
	Continues, Continued bool
	// Command is the command that the client has typed, or that a script has called.
	Command Command
	// Condition is the condition under which the command has written.
	Condition Condition
	// Step is 0 for a command that ran on its own. The commands of a transaction or script that write
	// are counted from 1. The frames of one command have the same step on all shards.
	Step uint32
	// Undo is the selection of an undo: which changes of the frame's key it has taken back. It is nil
	// for most frames. Package undo defines its content; in other frames, package harm does.
	Undo []byte
	// Old is what the effect has replaced or removed. It is nil if that was not recorded. Package
	// internal/feed/oldvalue defines its content.
	Old []byte

	author  []byte // as stored; empty: the frame names nobody
	address []byte // as stored; nil: the frame has none
}

// Database returns the number of the database to select before the effect's command is run. It is 0
// for effects that belong to no database: FLUSHALL, SWAPDB, FUNCTION and markers.
func (f *Frame) Database() int {
	if f.Op == effect.SwapDB || f.Op == effect.FlushAll {
		return 0
	}
	return int(f.DB)
}

// Effect decodes the frame's effect into e, with its database, and reuses e.Args. The arguments
// point into the frame's payload.
func (f *Frame) Effect(e *effect.Effect) error {
	e.DB = f.DB
	return effect.Decode(f.Payload, e)
}

// frameSize returns the size in bytes of the frame that begins with h, which has at least
// frameHeader bytes. It returns an error if h can't be the start of a frame.
func frameSize(h []byte) (int, error) {
	n := le.Uint32(h[posLength:])
	if n < minPayload || n > MaxPayload {
		return 0, corruptf("payload length %d", n)
	}
	size := frameHeader + int(n)
	if h[posFlags]&flagTxn != 0 {
		size += txnExtension
	}
	return size, nil
}

func timeOf(h []byte) int64 { return int64(le.Uint64(h[posTime:]) & maxTime) }

// decode fills f from b, the bytes of one whole frame. It checks everything except the order of
// first and last frames in a group. Group, Txn and Mask are set by the first frame of a group; the
// following frames of the group keep them.
//
// REQUIRES: b is exactly frameSize long.
func (f *Frame) decode(seed uint32, generation, offset uint64, b []byte) error {
	flags, err := checkFrame(seed, offset, b)
	if err != nil {
		return err
	}
	f.Cursor = Cursor{generation, offset}
	f.Op = effect.Op(b[posOp])
	f.Cause = FrameCause(b[posCause] & causeMask)
	f.Condition = Condition(b[posCause] >> conditionShift & conditionMask)
	f.DB = le.Uint16(b[posDatabase:])
	f.TimeMS, f.Sum = timeOf(b), le.Uint32(b)
	f.GroupFirst = flags&flagFirst != 0
	f.GroupLast = flags&flagLast != 0
	f.Continues, f.Continued = flags&flagContinues != 0, flags&flagContinued != 0

	if f.GroupFirst {
		f.Group, f.Txn, f.Mask = offset, 0, 0
		if flags&flagTxn != 0 {
			f.Txn, f.Mask = le.Uint64(b[posTxn:]), le.Uint64(b[posTxnMask:])
		}
	}

	if !f.decodeBody(b) {
		return corruptf("the trailer does not fit a frame of %d bytes", len(b))
	}
	if f.Key, f.Single = frameKey(b); f.Single && f.Key == nil {
		return corruptf("key of %d bytes at %d in a payload of %d", le.Uint32(b[posKeyLength:]), b[posKey], len(f.Payload))
	}
	return nil
}

// checkFrame checks the checksum and the flags of a whole frame, and returns the flags.
func checkFrame(seed uint32, offset uint64, b []byte) (flags byte, err error) {
	if sum := frameCRC(seed, offset, b); sum != le.Uint32(b) {
		return 0, corruptf("checksum of the frame is %08x, computed %08x", le.Uint32(b), sum)
	}
	flags = b[posFlags]
	if flags&(flagTxn|flagFirst) == flagTxn || flags&(flagContinues|flagContinued) == flagContinues|flagContinued {
		return 0, corruptf("frame flags %#x", flags)
	}
	return flags, nil
}

// frameKey returns the key of a whole frame whose effect has a single key. single is false for
// other frames. The key is nil if it would lie outside the payload, which is damage.
func frameKey(b []byte) (key []byte, single bool) {
	flags := b[posFlags]
	if flags&flagSingle == 0 {
		return nil, false
	}
	payload := b[frameHeader:]
	if flags&flagTxn != 0 {
		payload = payload[txnExtension:]
	}
	pos, n := int(b[posKey]), uint64(le.Uint32(b[posKeyLength:]))
	if uint64(pos)+n > uint64(len(payload)) {
		return nil, true
	}
	return payload[pos : pos+int(n) : pos+int(n)], true
}
