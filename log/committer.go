package log

import (
	"errors"
	"time"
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
	pace, began := &l.dir.pace, uptime()
	l.enter(stepSync)
	pace.working[l.shard].Store(began)
	defer pace.working[l.shard].Store(0)
	defer pace.ended(began, slowCommitter)

	g, policy := l.gen.Load(), l.Policy()
	asked := l.asked.Swap(false)
	due := asked || policy == Always || (policy == EverySec && second)
	if l.suspect.Load() != nil || (due && g.durable.Load() < g.appended.Load()) {
		if l.Sync() != nil && asked {
			l.asked.Store(true) // the disk is full: try again in a second
		}
	}

	if policy != Always { // a sync under always may hold smu
		l.enter(stepWriteBack)
		l.writeBack()
	}
	l.enter(stepRelease)
	l.releaseCache()
	l.enter(stepWrite)
	l.housekeep(second)
	if l.shard == 0 {
		l.enter(stepGenerations)
		l.dir.maintainGenerations(second)
		if second && policy == No {
			l.enter(stepSync)
			l.probe()
		}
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
	l.enter(stepRoll)
	if mayTry && mayRoll && (size >= l.segmentBytes || l.setBack.Load()) && l.Err() == nil && l.roll() == nil &&
		l.onRoll != nil {
		l.onRoll()
	}
}
