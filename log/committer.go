package log

import (
	"errors"
	"path"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

// Sync makes everything durable that was appended when it was called. After a temporary failure the
// error matches ErrDiskFull. After a permanent failure Sync returns the sticky error.
func (l *Log) Sync() error {
	g := l.gen.Load()
	target := g.appended.Load()
	full := l.Flush()
	if full != nil && !errors.Is(full, ErrDiskFull) {
		return full
	}
	if err := l.dir.syncGenerations(); err != nil {
		return err
	}
	if g.durable.Load() >= target {
		return nil
	}

	l.smu.Lock()
	defer l.smu.Unlock()
	if l.suspect.Load() != nil {
		l.wmu.Lock()
		err := l.rewriteSuspect()
		l.wmu.Unlock()
		if err != nil {
			return err
		}
	}

	if err := l.sync(); err != nil {
		return err
	}
	return full
}

// sync makes everything written durable, and writes the durable mark.
//
// REQUIRES: smu.
func (l *Log) sync() error {
	if err := l.Err(); err != nil {
		return err
	}
	if err := l.dir.syncGenerations(); err != nil {
		return err
	}

	g := l.gen.Load()
	// Load written first: then txn is not older than written.
	written, txn, bytes := g.written.Load(), l.writtenTxn.Load(), l.writtenBytes.Load()
	if g.durable.Load() >= written {
		return nil
	}
	if why := l.suspect.Load(); why != nil {
		return *why
	}
	// The file can't change, because that needs smu. Writes that end while the sync runs are not
	// counted.
	began := time.Now()
	if err := l.w.file.Sync(); passes(err) {
		l.suspectWrites(err)
		return waiting(err)
	} else if err != nil {
		return l.fail("sync", &syncError{l.w.seg.path(), err})
	}
	if why := l.suspect.Load(); why != nil { // a write was refused meanwhile
		return *why
	}

	// syncTime is a moving average: the new value counts one eighth.
	l.syncTime.Store((7*l.syncTime.Load() + int64(time.Since(began))) / 8)
	l.durableTxn.Store(txn)
	l.durableBytes.Store(bytes)
	g.durable.Store(written)
	l.marks.advance(g)
	return l.writeMark(mark{Cursor{g.id, written}, l.w.seg.number})
}

// writeMark writes m as the durable mark, unless the last mark is recent enough.
//
// REQUIRES: smu; m is durable.
func (l *Log) writeMark(m mark) error {
	end, now := l.w.seg.end.Load(), time.Now()
	if m.segment == l.marked.segment && m.cursor.Generation == l.marked.cursor.Generation &&
		end-l.markedEnd < markEvery && now.Sub(l.markedAt) < markPause {
		return nil
	}
	m.put(&l.markBuf)
	if _, err := l.markFile.WriteAt(l.markBuf[:], 0); err != nil && !passes(err) {
		return l.fail("write of the durable mark", err)
	}
	l.marked, l.markedEnd, l.markedAt = m, end, now
	return nil
}

// SyncTime returns how long a sync takes, as a moving average; 0 before the first sync.
func (l *Log) SyncTime() time.Duration { return time.Duration(l.syncTime.Load()) }

// SyncThrough asks the committer to make everything below off durable, whatever the policy is. It
// returns at once.
func (l *Log) SyncThrough(off uint64) {
	if l.Durable() < off {
		l.asked.Store(true)
		l.kick()
	}
}

// SyncTo makes everything before c durable in the background, also the earlier generations. It
// calls fn once when that is done or the log has failed. fn must not block.
func (l *Log) SyncTo(c Cursor, fn func()) {
	l.OnDurableTo(c, func() {
		if l.durableEarlier.Load() == nil {
			fn()
			return
		}
		go func() {
			_ = l.dir.syncGenerations() // an error is sticky
			fn()
		}()
	})
	l.SyncThrough(c.Offset)
}

// kick wakes the committer. Several calls while the committer works wake it once.
func (l *Log) kick() {
	select {
	case l.kicked <- struct{}{}:
	default:
	}
}

// commit is the committer's goroutine. It does the work that requests must not wait for.
func (l *Log) commit() {
	defer close(l.done)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		second := false
		select {
		case <-l.quit:
			return
		case <-l.kicked:
		case <-tick.C:
			second = true
		}
		l.maintain(second)
	}
}

// maintain syncs if the policy or SyncThrough asks for that, and then keeps house. Its errors are
// not returned to anybody: those that matter are sticky.
func (l *Log) maintain(second bool) {
	if l.Err() != nil {
		return
	}
	g, policy := l.gen.Load(), l.Policy()
	asked := l.asked.Swap(false)
	due := asked || policy == Always || (policy == EverySec && second)
	if l.suspect.Load() != nil || (due && g.durable.Load() < g.appended.Load()) {
		if l.Sync() != nil && asked {
			l.asked.Store(true) // the disk is full: try again in a second
		}
	}

	if policy == EverySec { // only then: a sync under always may hold smu
		l.writeBack()
	}
	l.releaseCache()
	l.housekeep(second)
	if l.shard == 0 {
		l.dir.maintainGenerations(second)
	}
}

// writeBack asks the system to begin writing to the disk what the next sync would have to write. A
// sync that finds a whole second's frames holds a CPU for milliseconds. Requests, and readers that
// wait for their frames, would be late.
func (l *Log) writeBack() {
	l.smu.Lock() // smu keeps the file in place
	defer l.smu.Unlock()
	l.wmu.Lock()
	due, back, end := l.needsWriteBack(), l.w.writeBack, l.wholePages()
	if due {
		l.w.writeBack = end
	}
	l.wmu.Unlock()
	if due {
		l.w.file.WriteBack(back, end-back)
	}
}

// housekeep tries again after a full disk, reserves space ahead, and begins a new segment if the
// newest one is long enough or the clock was set back. second says that a second has passed.
func (l *Log) housekeep(second bool) {
	l.wmu.Lock()
	// Frames may be appended without a Flush, or left over from a full disk. An error is either
	// sticky or comes again.
	if second {
		_ = l.flush()
	}

	size := l.w.seg.end.Load()
	mayTry := l.Err() == nil && time.Now().After(l.w.retryAt)
	if mayTry && (l.needsSpace() || l.refusing.Load() != nil && l.suspect.Load() == nil) {
		_ = l.grow(0) // an error is sticky, or Reserve will find the same one
	}
	if mayTry && l.needsZeros() {
		_ = l.writeAhead() // an error is sticky, or the next sync deals with it
	}

	mayRoll := time.Now().After(l.w.rollAt)
	l.wmu.Unlock()
	if mayTry && mayRoll && (size >= l.segmentBytes || l.setBack.Load()) && l.Err() == nil && l.roll() == nil &&
		l.onRoll != nil {
		l.onRoll()
	}
}

// errIncompleteGroup postpones a new segment: a group over several shards is not yet in all of
// their logs.
var errIncompleteGroup = errors.New("log: group over several shards is being appended")

// roll ends the newest segment and continues in a new one.
//
// If a cause that may pass, or an unfinished group over several shards, stands in the way, roll
// changes nothing. The segment then grows beyond its size until a later roll succeeds. roll also
// does nothing if the newest segment has no frames, because a generation has begun since the roll
// was decided. Segments of one generation must differ by their cursors, and the file may hold what
// a Bridge has written.
//
// Recovery truncates only the newest segment. It may have to do so before a group over several
// shards whose parts are not all there, or before a group that follows such a group on any of its
// shards, and so on. So a segment may end only when it is durable itself and all those groups are
// durable everywhere.
func (l *Log) roll() error {
	l.dir.rolling.Lock()
	defer l.dir.rolling.Unlock()
	// Do most of the syncing before the locks are taken, so that writers don't wait.
	if err := l.Sync(); err != nil {
		return err
	}
	if err := l.syncSiblings(); err != nil {
		return err
	}

	// With the locks held, only what was written since then is left to sync.
	l.smu.Lock()
	defer l.smu.Unlock()
	l.wmu.Lock()
	defer l.wmu.Unlock()
	if err := l.flushAndSync(); err != nil {
		return err
	}
	if err := l.syncSiblings(); err != nil {
		return err
	}

	if l.w.seg.end.Load() == headerBytes {
		l.resumeClock()
		return nil
	}

	next, err := l.createNext(l.continued())
	if err != nil {
		return err
	}
	err = l.use(next, l.w.seg.genPos+l.w.seg.end.Load()-headerBytes)
	l.resumeClock()
	if err != nil {
		return err
	}

	// With this mark, recovery does not mistake a damaged header for that of an unsynced generation.
	return l.writeMark(mark{next.seg.start(), next.seg.number})
}

// syncSiblings makes all parts durable of the groups over several shards that the groups written
// here depend on. Such a group was appended to all of its shards, under their locks, before the
// next group was appended to any of them. So the logs already know the ids of all these groups.
//
// REQUIRES: Dir.rolling. The result lasts only while wmu is held, because then nothing more is
// written here.
func (l *Log) syncSiblings() error {
	var need needs
	for _, other := range l.dir.logs {
		other.mu.Lock()
		for i, txn := range other.needs {
			need[i] = max(need[i], txn)
		}
		other.mu.Unlock()
	}
	for i, other := range l.dir.logs {
		if other == l || other.durableTxn.Load() >= need[i] {
			continue
		}
		if err := other.Sync(); err != nil {
			return err
		}
		if other.durableTxn.Load() < need[i] {
			return errIncompleteGroup
		}
	}
	return nil
}

// flushAndSync flushes and syncs.
//
// REQUIRES: smu and wmu.
func (l *Log) flushAndSync() error {
	if err := l.flush(); err != nil {
		return err
	}
	if err := l.rewriteSuspect(); err != nil {
		return err
	}
	return l.sync()
}

// continued returns the header of the segment that will follow the newest one in the same
// generation.
//
// REQUIRES: wmu, everything flushed.
func (l *Log) continued() segmentHeader {
	s, t := l.w.seg, &l.w.tail
	return segmentHeader{
		shard: l.shard, number: s.number + 1, generation: s.generation, base: t.off,
		parent: s.generation, parentOff: t.off, cause: s.cause, createdMS: l.now(),
		prev: s.number, prevSize: t.pos, prevCRC: t.crc, lastTxn: t.txn, lastTimeMS: max(s.lastTimeMS, t.timeMS),
	}
}

// forked returns the header of the first segment of the new generation g.
//
// REQUIRES: as continued.
func (l *Log) forked(g Lineage) segmentHeader {
	h := l.continued()
	h.parent, h.parentOff = l.w.seg.generation, h.base
	h.generation, h.base, h.cause, h.createdMS = g.Generation, 0, g.Cause, g.TimeMS
	return h
}

// nextSegment is a segment file that is made but not yet part of the log. It gets its header from
// complete.
type nextSegment struct {
	seg   *segment
	file  vfs.File
	alloc int64
	// second is the end of what a Bridge has already written to the file; 0: nothing. These bytes
	// must stay as they are until the same frames are appended.
	second int64
}

// createNext makes the file of the next segment, durably. After an error that matches ErrDiskFull
// nothing is left of the file.
//
// REQUIRES: wmu.
func (l *Log) createNext(h segmentHeader) (*nextSegment, error) {
	next, err := l.openNext()
	if err != nil {
		return nil, err
	}
	if err = l.complete(next, h); !errors.Is(err, ErrDiskFull) || l.Err() != nil {
		return next, err
	}
	return nil, l.removeHalfMade(next.seg.number, err)
}

// openNext makes the file of the next segment without a header. It reserves at least as much space
// as is admitted now. After an error that matches ErrDiskFull nothing is left of the file.
//
// REQUIRES: wmu.
func (l *Log) openNext() (*nextSegment, error) {
	return l.openNextWith(headerBytes + max(l.step, l.w.alloc-l.w.seg.end.Load()))
}

// openNextWith is openNext with the given bytes of reserved space.
func (l *Log) openNextWith(alloc int64) (*nextSegment, error) {
	number := l.w.seg.number + 1
	next, err := openSegment(l.fs, l.path, number, alloc)
	switch {
	case err == nil:
		return next, nil
	case !passes(err):
		return nil, l.fail("new segment", err)
	}
	return nil, l.removeHalfMade(number, waiting(err))
}

// complete writes the header of next, durably. The error of a cause that may pass matches
// ErrDiskFull.
//
// REQUIRES: wmu.
func (l *Log) complete(next *nextSegment, h segmentHeader) error {
	err := next.complete(h)
	switch {
	case err == nil:
		return nil
	case !passes(err):
		return l.fail("new segment", err)
	}
	return waiting(err)
}

// removeHalfMade removes a segment file that could not be completed for now, and returns err, the
// reason.
//
// REQUIRES: wmu.
func (l *Log) removeHalfMade(number uint64, err error) error {
	if err := l.dropNext(path.Join(l.path, segmentName(number))); err != nil {
		return l.fail("removal of a half-made segment", err)
	}
	l.w.rollAt = time.Now().Add(fullPause)
	return err
}

// dropNext durably removes a segment file that did not become part of the log. The file must not
// come back after a crash, because by then the segment before it may have grown.
func (l *Log) dropNext(name string) error {
	if err := removal.Discard(removal.Unfinished, l.fs, name); err != nil {
		return err
	}
	return l.fs.SyncDir(l.path)
}

// createSegment makes a segment file with its header. Both, and the directory entry, are durable.
func createSegment(fsys vfs.FS, dir string, h segmentHeader) (*nextSegment, error) {
	next, err := openSegment(fsys, dir, h.number, headerBytes)
	if err != nil {
		return nil, err
	}
	return next, next.complete(h)
}

// openSegment makes an empty segment file and reserves space for it. After a crash recovery removes
// the file.
func openSegment(fsys vfs.FS, dir string, number uint64, alloc int64) (*nextSegment, error) {
	f, err := fsys.Create(path.Join(dir, segmentName(number)))
	if err != nil {
		return nil, err
	}
	if err := f.Preallocate(0, alloc); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	seg := &segment{segmentHeader: segmentHeader{number: number}, fs: fsys, dir: dir}
	return &nextSegment{seg: seg, file: f, alloc: alloc}, nil
}

// complete writes the segment's header and makes it durable. After an error the file is closed.
// Nothing refers to the file yet. So if the sync fails for lack of space, nothing is lost: the file
// can be removed and another one made.
func (n *nextSegment) complete(h segmentHeader) error {
	err := n.writeHeader(h)
	if err != nil {
		return err
	}
	if err = n.file.Sync(); err != nil && !passes(err) {
		err = &syncError{n.seg.path(), err}
	}
	if err == nil {
		if err = n.seg.fs.SyncDir(n.seg.dir); err != nil {
			err = &syncError{n.seg.dir, err}
		}
	}
	if err != nil {
		_ = n.file.Close() // the failed sync is what the caller must know
	}
	return err
}

// writeHeader writes the segment's header. After an error the file is closed.
func (n *nextSegment) writeHeader(h segmentHeader) error {
	err := h.validate()
	if err == nil {
		_, err = n.file.WriteAt(h.encode(), 0)
	}
	if err != nil {
		return errors.Join(err, n.file.Close())
	}
	n.seg.segmentHeader = h
	n.seg.end.Store(headerBytes)
	return nil
}

// use makes next the newest segment of the log. genPos is where its frames start in the
// generation's bytes.
//
// REQUIRES: smu and wmu; everything is synced, or recorded as unsynced.
func (l *Log) use(next *nextSegment, genPos int64) error {
	w := &l.w
	old, oldHandle, end := w.seg, w.handle, w.seg.end.Load()
	little := w.alloc == firstAlloc && w.zeroed == 0

	handle := next.seg.adopt(next.file)
	next.seg.genPos, next.seg.cache = genPos, &l.dir.cache

	l.segMu.Lock()
	l.segs = append(l.segs, next.seg)
	l.segMu.Unlock()

	w.seg, w.handle, w.file, w.alloc = next.seg, handle, next.file, next.alloc
	w.writeBack, w.zeroed, w.nextIdx = 0, next.second, headerBytes+seekGranule
	w.spare = w.spare[:0]
	w.tail.pos = headerBytes
	w.tail.crc = 0
	l.admit()

	// Give back the space reserved ahead in the old segment. If that fails for now, it only costs
	// space.
	defer oldHandle.release()
	if little {
		return nil
	}
	if err := oldHandle.file.Truncate(end); err != nil && !passes(err) {
		return l.fail("truncation of "+old.path(), err)
	}
	return nil
}
