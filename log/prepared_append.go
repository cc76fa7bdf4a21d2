package log

import "github.com/kevydb/kevy/internal/base/longcopy"

// AppendPrepared appends the frames of p that are not omitted, as one group, and returns the offset
// after it. The other arguments are as for Begin. p is empty afterwards.
//
// REQUIRES: the shard's lock, and no open group; p.Len() > 0; Reserve(p.Size()) succeeded; what
// Append and SetAuthor require of databases and authors.
func (l *Log) AppendPrepared(p *Prepared, timeMS int64, txn, mask uint64) (next uint64) {
	p.endBuffer()
	l.Begin(timeMS, p.cause, txn, mask)
	defer l.mu.Unlock()

	e := &l.enc
	end, pos, seen := e.next+uint64(p.Len()), l.bytes.Load(), 0
	for _, b := range p.full {
		b, seen = p.arrange(b, seen, e), seen+b.frames
		if b.frames == 0 {
			continue
		}

		// The new buffer takes the place of the encoder's. The group's start is counted from there.
		if len(e.Buf) > 0 {
			l.queued, l.queuedBytes = append(l.queued, e.Buf), l.queuedBytes+len(e.Buf)
		}
		e.Buf, e.start = b.buf, e.start-len(e.Buf)
		l.indexPrepared(b, pos)
		e.stamp(end)
		pos += int64(len(b.buf))
	}
	e.open = false
	*p = Prepared{}
	return l.ended()
}

// arrange returns a buffer with only the bytes that continue the open group of e. It closes the
// gaps of omitted frames in place, and gives the group's first frame the transaction id. first is
// the number of the buffer's first frame in p.
func (p *Prepared) arrange(b preparedBuffer, first int, e *Encoder) preparedBuffer {
	if p.omitsAny(first, b.frames) {
		end := txnExtension
		for i, at := first, txnExtension; at < len(b.buf); i++ {
			frame := firstFrame(b.buf[at:])
			if at += len(frame); p.omitted(i) {
				b.frames--
			} else {
				end += longcopy.Copy(b.buf[end:], frame)
			}
		}
		b.buf = b.buf[:end]
	}
	if b.frames == 0 || e.frames > 0 || e.txn == 0 {
		b.buf = b.buf[txnExtension:]
		return b
	}

	// The header moves forward, to make room for the id.
	copy(b.buf, b.buf[txnExtension:txnExtension+frameHeader])
	le.PutUint64(b.buf[posTxn:], e.txn)
	le.PutUint64(b.buf[posTxnMask:], e.mask)
	b.buf[posFlags] |= flagTxn
	return b
}

// firstFrame returns the frame with which buf begins. REQUIRES: an encoder has written buf.
func firstFrame(buf []byte) []byte {
	size := frameHeader + int(le.Uint32(buf[posLength:]))
	if buf[posFlags]&flagTxn != 0 {
		size += txnExtension
	}
	return buf[:size]
}

// indexPrepared adds the next frames of the open group to the feed's window and the key index. They
// begin at byte pos of the generation.
//
// REQUIRES: mu.
func (l *Log) indexPrepared(b preparedBuffer, pos int64) {
	c := Cursor{l.gen.Load().id, l.enc.next}

	// The window needs to know only the first frame of a group, and where the group ends.
	if l.enc.frames == 0 {
		l.win.add(c.Offset, pos, int64(len(firstFrame(b.buf))), true)
	}
	l.win.add(c.Offset+uint64(b.frames)-1, pos, int64(len(b.buf)), false)

	if b.oneKey {
		key, _ := frameKey(b.buf)
		l.filters.addSeveral(c, key, b.frames, len(b.buf))
		return
	}
	for rest := b.buf; len(rest) > 0; c.Offset++ {
		frame := firstFrame(rest)
		l.filters.addStored(c, frame)
		rest = rest[len(frame):]
	}
}

// stampBatch is how many bytes of frames get their headers before they get their checksums. A
// checksum of bytes that were stored a moment ago would have to wait for the store.
const stampBatch = 16 << 10

// stamp makes the prepared frames in Buf the next ones of the open group: it fills in their times,
// flags and checksums. end is the offset after the group.
func (e *Encoder) stamp(end uint64) {
	buf := e.Buf
	for at := 0; at < len(buf); {
		to := at
		for off := e.next; to < min(at+stampBatch, len(buf)); off++ {
			frame := firstFrame(buf[to:])
			flags := frame[posFlags] &^ (flagFirst | flagLast)
			if off == e.first {
				flags |= flagFirst
			}
			if off == end-1 {
				flags |= flagLast
			}
			le.PutUint64(frame[posTime:], uint64(e.time)|uint64(frame[posOp])<<48|uint64(flags)<<56)
			to += len(frame)
		}

		for ; at < to; e.next++ {
			frame := firstFrame(buf[at:])
			le.PutUint32(frame, frameCRC(e.seed, e.next, frame))
			e.last, at = at, at+len(frame)
		}
	}
	e.frames = int(e.next - e.first)
}
