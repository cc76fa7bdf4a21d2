package log

import (
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/log/effect"
)

const (
	preallocStep   = 4 << 20
	keepBuffer     = 4 << 20                // a larger append buffer is not kept
	largeAppend    = 16 << 10               // before a group of this size, the append buffer is written
	writeEarly     = 256 << 10              // if it has this many bytes
	fullPause      = 100 * time.Millisecond // how long after a refusal the disk is tried again
	zeroPause      = time.Second            // how long after a refusal zeros are written ahead again
	writeBackEvery = 512 << 10              // after this many bytes the system is asked to begin writing to the disk
	pageBytes      = 4 << 10                // size of a page in the system's file cache
	closedLimit    = -1 << 62               // a limit that admits no frame
)

// Overhead is the most bytes that a frame takes in the log beyond its payload and its trailer.
const Overhead = frameHeader + txnExtension

// Reserve makes room for n more bytes of frames: for each frame its payload, its trailer and
// Overhead. Call it before a group is begun. It returns nil, or an error that matches ErrDiskFull,
// or the sticky error. After ErrDiskFull the caller may try again later; the log also keeps trying
// by itself. A group for which there is room may still be aborted.
//
// Without the shard's lock, another writer may take the room first.
func (l *Log) Reserve(n int) error {
	if n < largeAppend && l.hasRoom(n) {
		return nil
	}

	// A pipeline of large values is written in parts, while they are in the processor's cache. So the
	// buffer stays small enough to be kept. The caller's Flush meets the same error.
	if l.unwritten() >= writeEarly {
		_ = l.Flush()
	}
	if l.hasRoom(n) {
		return nil
	}

	l.wmu.Lock()
	defer l.wmu.Unlock()
	return l.makeRoom(n)
}

func (l *Log) hasRoom(n int) bool { return l.bytes.Load()+int64(n) <= l.limit.Load() }

// makeRoom is Reserve for when the reserved disk space is used up, or writes are refused.
//
// REQUIRES: wmu.
func (l *Log) makeRoom(n int) error {
	if err := l.Err(); err != nil {
		return err
	}

	// Frames written before may not have reached the disk. The committer writes them again.
	if why := l.suspect.Load(); why != nil {
		l.kick() // the committer makes it good
		return *why
	}
	if why := l.refusing.Load(); why != nil && time.Now().Before(l.w.retryAt) {
		return *why
	}

	if l.w.full {
		if err := l.flush(); err != nil {
			return err
		}
	}

	return l.grow(int64(n))
}

// unwritten returns the bytes in the encoder's buffer.
func (l *Log) unwritten() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.enc.Buf)
}

// Begin opens a group. No reader sees its frames before End. timeMS is the group's time in unix ms;
// if the log's newest frame is later, the group gets the time of that frame.
//
// A group over several shards has a transaction id txn, which must be greater than all before, and
// mask has a bit for each of its shards. Each of these shards must get a part of the group with at
// least one frame, and no other shard may. For a group on this shard alone txn is 0.
//
// REQUIRES: the shard's lock, kept until End or Abort.
func (l *Log) Begin(timeMS int64, cause FrameCause, txn, mask uint64) {
	l.mu.Lock()
	l.winMark = l.win.mark()
	l.noteClock(timeMS)
	l.enc.Begin(timeMS, cause, txn, mask)
}

// SetCause changes the cause of the frames that follow in the open group.
func (l *Log) SetCause(cause FrameCause) { l.enc.SetCause(cause) }

// SetAuthor names the author of the frames that follow in the open group: see Encoder.SetAuthor.
//
// REQUIRES: the directory allows the names and the address of a; Reserve has counted a.Size() for
// each frame.
func (l *Log) SetAuthor(a Author) { l.enc.SetAuthor(a) }

// Expect makes room in memory for about n bytes of frames. Without that, the buffer of a large
// group grows in many steps, and each step copies it. REQUIRES: an open group.
func (l *Log) Expect(n int) { l.enc.Buf = longcopy.Grow(l.enc.Buf, n) }

// Append encodes one frame into the open group. It copies what it needs from e.
//
// REQUIRES: an open group; e.Validate() == nil; e.DB is 0 or Dir.AllowDatabases has succeeded.
func (l *Log) Append(e *effect.Effect) {
	at, off := len(l.enc.Buf), l.enc.next
	l.enc.Append(e)
	l.filters.add(Cursor{l.gen.Load().id, off}, e, len(l.enc.Buf)-at)
	l.win.add(off, l.bytes.Load()+int64(at-l.enc.start), int64(len(l.enc.Buf)-at), off == l.enc.first)
}

// End closes the group and returns the offset after it. A group without frames leaves nothing in
// the log.
func (l *Log) End() (next uint64) {
	next = l.enc.End()
	if l.enc.frames > 0 {
		l.ended()
	}
	l.mu.Unlock()
	return next
}

// ended records the group that is now at the end of the encoder's buffer, and returns the offset
// after it. Storing that offset as appended is what makes the group a part of the log.
//
// REQUIRES: mu.
func (l *Log) ended() (next uint64) {
	e := &l.enc
	l.crc = e.lastCRC()
	if e.txn != 0 {
		l.lastTxn.Store(max(e.txn, l.lastTxn.Load()))
		l.needs.add(e.txn, e.mask)
	}

	if n, start := len(l.groups), int64(l.queuedBytes+e.start); n == 0 || start >= l.groups[n-1].pos+seekGranule {
		l.groups = append(l.groups, indexEntry{e.first, start})
	}

	bytes := l.bytes.Load() + int64(len(e.Buf)-e.start)
	l.bytes.Store(bytes)
	if l.win.mark() != l.winMark { // the index has grown
		l.win.trim(bytes)
	}
	l.gen.Load().appended.Store(e.next)
	return e.next
}

// Abort drops the open group.
func (l *Log) Abort() {
	l.enc.Abort()
	l.filters.filter = keyFilter{}
	l.keys.dropFrom(Cursor{l.gen.Load().id, l.enc.next})
	l.win.reset(l.winMark)
	l.mu.Unlock()
}

// Flush writes all appended frames to the segment's file, so that they survive the end of the
// process. It costs two atomic loads when there is nothing to do. If the write can't be done for
// now, the error matches ErrDiskFull and the frames stay in the buffer. After a failure it is the
// sticky error.
func (l *Log) Flush() error {
	g := l.gen.Load()
	if appended := g.appended.Load(); g.written.Load() >= appended {
		return l.Err()
	}
	l.wmu.Lock()
	defer l.wmu.Unlock()
	return l.flush()
}

// flush writes what an earlier write left over, then the encoder's buffer.
//
// REQUIRES: wmu.
func (l *Log) flush() error {
	if err := l.Err(); err != nil {
		return err
	}
	if len(l.w.out) > 0 {
		if why := l.refusing.Load(); why != nil && l.w.full && time.Now().Before(l.w.retryAt) {
			return *why
		}
		if err := l.writeOut(); err != nil {
			return err
		}
	}

	l.swapBuffer()
	if len(l.w.out) == 0 {
		return nil
	}
	return l.writeOut()
}

// swapBuffer swaps the encoder's buffer for an empty one.
//
// REQUIRES: wmu, and out is empty.
func (l *Log) swapBuffer() {
	w := &l.w
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.enc.Buf) == 0 {
		return
	}
	w.out, l.enc.Buf = l.enc.Buf, w.spare[:0]
	w.outGroups, l.groups = l.groups, w.spareGrps[:0]
	w.spare, w.spareGrps = nil, nil
	w.outNext = l.enc.next
	end := w.seg.end.Load() + int64(l.queuedBytes+len(w.out))
	w.tail = tailState{end, w.outNext, l.crc, l.enc.time, l.lastTxn.Load()}
	w.outQueued, l.queued, l.queuedBytes = l.queued, nil, 0
}

// write writes out at pos, and returns the time of its first frame.
func (w *fileSide) write(pos int64) (firstMS int64, err error) {
	first := w.out
	if len(w.outQueued) > 0 {
		first = w.outQueued[0]
	}
	for _, b := range w.outQueued {
		if _, err := w.file.WriteAt(b, pos); err != nil {
			return 0, err
		}
		pos += int64(len(b))
	}
	_, err = w.file.WriteAt(w.out, pos)
	return timeOf(first), err
}

// writeOut writes out to the file and advances the written watermark.
//
// REQUIRES: wmu.
func (l *Log) writeOut() error {
	w := &l.w
	pos := w.seg.end.Load()
	firstMS, err := w.write(pos)
	if err != nil {
		if !passes(err) {
			return l.fail("write of "+w.seg.path(), err)
		}
		l.diskFull(err)
		return waiting(err)
	}

	// The order matters: readers that see the new watermark must find the segment's end and the
	// transaction id that belong to it.
	g := l.gen.Load()
	if pos == headerBytes {
		w.seg.firstMS.Store(firstMS)
	}
	l.indexOut(pos)
	w.bytes += w.tail.pos - pos
	l.writtenBytes.Store(w.bytes)
	w.seg.end.Store(w.tail.pos)
	w.seg.noteEnd(w.tail.off, w.tail.timeMS)
	w.alloc = max(w.alloc, w.tail.pos) // see TryReserve
	l.writtenTxn.Store(w.tail.txn)
	g.written.Store(w.outNext)

	// Keep the buffers for the next swap, except very large ones.
	if cap(w.out) <= keepBuffer {
		w.spare = w.out
	}
	w.spareGrps = w.outGroups[:0]
	w.out, w.outQueued, w.outGroups = nil, nil, nil

	if w.full {
		w.full = false
		l.spaceAgain()
	}

	l.admit()
	l.marks.advance(g)

	// Wake the committer if the segment is long enough, or if space, zeros or disk writes are due.
	if w.tail.pos >= l.segmentBytes || l.needsSpace() || l.needsZeros() || l.needsWriteBack() {
		l.kick()
	}
	return nil
}

// copyWritten copies the bytes of seg at pos into dst, if the buffer of the last write has them.
// It does not wait for a write that is under way.
func (l *Log) copyWritten(dst []byte, seg *segment, pos int64) bool {
	if !l.wmu.TryLock() {
		return false
	}
	defer l.wmu.Unlock()
	from := int64(len(l.w.spare)) - (seg.end.Load() - pos)
	return seg == l.w.seg && from >= 0 && copy(dst, l.w.spare[from:]) == len(dst)
}

// indexOut adds some of the groups just written at pos to the segment's index.
func (l *Log) indexOut(pos int64) {
	w := &l.w
	for _, g := range w.outGroups {
		if at := pos + g.pos; at >= w.nextIdx {
			w.seg.note(g.off, at)
			w.nextIdx = at + seekGranule
		}
	}
}

// diskFull records that err has stopped a write. Nothing is admitted until a write succeeds.
//
// REQUIRES: wmu.
func (l *Log) diskFull(err error) {
	l.w.full = true
	l.noSpace(err)
	l.suspectWrites(err)
	l.limit.Store(closedLimit)
}

// noSpace records that the log takes no more frames for now because of err.
//
// REQUIRES: wmu.
func (l *Log) noSpace(err error) {
	l.w.retryAt = time.Now().Add(fullPause)
	why := waiting(err)
	if l.refusing.Swap(&why) == nil {
		l.logger.Warn("writes are refused until the cause is gone", "shard", l.shard, "err", err)
	}
}

// spaceAgain records that the log takes frames again.
//
// REQUIRES: wmu.
func (l *Log) spaceAgain() {
	if l.suspect.Load() == nil && l.refusing.Swap(nil) != nil {
		l.logger.Info("writes are accepted again", "shard", l.shard)
	}
}

// admit allows appends up to the end of the reserved disk space.
//
// REQUIRES: wmu.
func (l *Log) admit() {
	if l.w.full {
		return
	}
	l.limit.Store(l.w.bytes + l.w.alloc - l.w.seg.end.Load())

	// A failure may have closed the limit a moment ago: don't open it again.
	if l.failed.Load() != nil || l.suspect.Load() != nil {
		l.limit.Store(closedLimit)
	}
}

// grow reserves disk space for everything appended and n more bytes. It also tries to reserve a
// step ahead.
//
// REQUIRES: wmu.
func (l *Log) grow(n int64) error {
	w := &l.w
	need := w.seg.end.Load() + l.bytes.Load() - w.bytes + n

	// Try with the step ahead first. If the disk has no room for that, try without.
	var refused error
	for _, ahead := range [...]int64{l.step, 0} {
		to := need + ahead
		// While writes are refused, ask for more than there is, to find out whether the disk has
		// space again.
		if ahead > 0 && l.refusing.Load() != nil {
			to = max(to, w.alloc+ahead)
		}
		if to <= w.alloc {
			break
		}

		err := w.file.Preallocate(w.alloc, to-w.alloc)
		refused = err
		if err == nil {
			w.alloc = to
			if ahead > 0 && !w.full {
				l.spaceAgain()
			}
			break
		}
		if !passes(err) {
			return l.fail("preallocation of "+w.seg.path(), err)
		}
	}

	if need > w.alloc {
		l.noSpace(refused)
		return waiting(refused)
	}
	l.admit()
	return nil
}

// needsSpace reports whether half of the space that was reserved ahead is used.
//
// REQUIRES: wmu.
func (l *Log) needsSpace() bool { return l.w.alloc-l.w.seg.end.Load() < min(l.step, l.w.alloc)/2 }

// zeros is the most that writeAhead keeps written ahead of the segment's end.
var zeros [512 << 10]byte

// needsZeros reports whether writeAhead has something to do.
//
// REQUIRES: wmu.
func (l *Log) needsZeros() bool {
	return l.zeroAhead && l.w.zeroed-l.w.seg.end.Load() < int64(len(zeros))/2 && l.Policy() == Always &&
		!time.Now().Before(l.w.zeroAt)
}

// needsBack reports whether writeBack has something to do.
//
// REQUIRES: wmu.
func (l *Log) needsWriteBack() bool {
	return l.wholePages()-l.w.writeBack >= writeBackEvery && l.Policy() != Always
}

// wholePages returns how many bytes of the newest segment lie in full pages. The last page is still
// being written to.
//
// REQUIRES: wmu.
func (l *Log) wholePages() int64 { return l.w.seg.end.Load() &^ (pageBytes - 1) }

// writeAhead writes zeros to the file for some distance beyond its end. A sync of bytes that
// replace others leaves the file's metadata alone. A sync of bytes in space that was only reserved
// changes the metadata, because an extent becomes a written one, and takes twice as long.
//
// REQUIRES: wmu.
func (l *Log) writeAhead() error { return l.writeZeros(int64(len(zeros))) }

// writeZeros writes more zeros, up to ahead bytes beyond the end and at most len(zeros) of them.
//
// REQUIRES: wmu.
func (l *Log) writeZeros(ahead int64) error {
	w := &l.w
	end := w.seg.end.Load()
	from := max(w.zeroed, end)
	to := min(end+ahead, from+int64(len(zeros)), w.alloc)
	if to <= from {
		return nil
	}
	_, err := w.file.WriteAt(zeros[:to-from], from)
	switch {
	case err == nil:
		w.zeroed = to
		return nil
	case !passes(err):
		return l.fail("writing ahead in "+w.seg.path(), err)
	}

	// The log can do without the zeros. But the error may be about frames written before: see
	// resync.go.
	w.zeroAt = time.Now().Add(zeroPause)
	l.suspectWrites(err)
	return waiting(err)
}
