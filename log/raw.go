package log

import (
	"fmt"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/log/effect"
)

// AppendRaw appends whole groups of frames that another log of the same shard has at the same
// offsets, as bytes. It returns the offset after them. Frames that do not begin at the tail are
// refused with an error, and nothing changes.
//
// REQUIRES:
//   - the shard's lock, and no open group;
//   - Reserve(len(raw)) succeeded;
//   - a Stream at c has decoded all of raw, which checks shard, generation and offsets;
//   - raw consists of whole groups, and a group over several shards comes in a call of its own;
//   - Dir.Allow has succeeded for the Features of all frames.
func (l *Log) AppendRaw(c Cursor, raw []byte) (next uint64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at := (Cursor{l.gen.Load().id, l.enc.next}); c != at {
		return at.Offset, fmt.Errorf("log: shard %d: frames from %v on do not continue the log, which ends at %v",
			l.shard, c, at)
	}
	bytes := l.bytes.Load()
	if err := l.enc.AppendRaw(raw); err != nil {
		return c.Offset, err
	}
	l.winMark = l.win.mark()
	for at, off := 0, c.Offset; at < len(raw); off++ {
		size, _ := frameSize(raw[at:])
		l.filters.addStored(Cursor{c.Generation, off}, raw[at:at+size])
		l.win.add(off, bytes+int64(at), int64(size), raw[at+posFlags]&flagFirst != 0)
		at += size
	}
	return l.ended(), nil
}

// AppendRaw appends whole groups of encoded frames. It copies raw. After an error nothing has
// changed.
//
// REQUIRES: no open group; the frames were encoded for this place and checked as for Log.AppendRaw.
func (e *Encoder) AppendRaw(raw []byte) error {
	first, start, last, time := e.next, len(e.Buf), 0, e.time
	for at := 0; at < len(raw); e.next++ {
		size, err := frameSize(raw[at:])
		if err != nil || size > len(raw)-at {
			e.next = first
			return corruptf("raw frames from offset %d on: byte %d of %d", first, at, len(raw))
		}
		last, time = start+at, timeOf(raw[at:])
		at += size
	}

	// The state afterwards is that after an End, with all of raw as one group.
	e.start, e.first, e.last, e.frames, e.time = start, first, last, int(e.next-first), time
	e.txn, e.mask = 0, 0
	if raw[posFlags]&flagTxn != 0 {
		e.txn, e.mask = le.Uint64(raw[posTxn:]), le.Uint64(raw[posTxnMask:])
	}
	e.Buf = longcopy.Append(e.Buf, raw)
	return nil
}

// PeekAlone reports whether raw begins with a whole frame that is a group by itself, on this shard
// only. It also returns the frame's op. It checks nothing else.
func PeekAlone(raw []byte) (op effect.Op, alone bool) {
	if len(raw) < frameHeader || raw[posFlags]&(flagFirst|flagLast|flagTxn) != flagFirst|flagLast {
		return 0, false
	}
	size, err := frameSize(raw)
	return effect.Op(raw[posOp]), err == nil && size <= len(raw)
}

// PeekKey returns the key and the length of the frame with which raw begins. The key is nil if the
// frame's effect does not have a single key (see Frame.Single). The length is 0 if raw does not
// hold the whole frame. PeekKey checks nothing else. It is for callers that want to know early
// which keys are coming.
func PeekKey(raw []byte) (key []byte, size int) {
	if len(raw) < frameHeader {
		return nil, 0
	}
	size, err := frameSize(raw)
	if err != nil || size > len(raw) {
		return nil, 0
	}
	key, _ = frameKey(raw[:size])
	return key, size
}
