package log

import (
	"errors"
	"path"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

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
	h.generation, h.base = g.Generation, 0
	h.cause, h.createdMS = g.Cause, g.TimeMS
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
	seg := &segment{number: number, fs: fsys, dir: dir}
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
	old, oldHandle := w.seg, w.handle
	end := old.end.Load()
	little := w.alloc == firstAlloc && w.zeroed == 0

	handle := next.seg.adopt(next.file)
	next.seg.genPos, next.seg.cache = genPos, &l.dir.cache
	next.seg.noteEnd(next.seg.base, w.tail.timeMS)

	l.segMu.Lock()
	l.segs = append(l.segs, next.seg)
	l.segMu.Unlock()

	w.seg, w.handle = next.seg, handle
	w.file, w.alloc = next.file, next.alloc
	w.writeBack, w.zeroed = 0, next.second
	w.nextIdx = headerBytes + seekGranule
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
