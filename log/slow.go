package log

import (
	"sync/atomic"
	"time"
)

// A write to the page cache takes microseconds, so event loops do it themselves. But it waits while
// a segment ends, and ext4 blocks it while its journal waits for the disk. The committers
// usually meet a slow disk first, because they sync. The loops then keep away from the files. A
// write within slowCommitter of the stall's start can still block, and its loop must then leave it.
const (
	// slowCommitter limits one round of a committer's work. A round includes an fsync, which takes
	// tens of milliseconds on a sound but busy disk, and no loop waits for it. So it is the longest.
	slowCommitter = 250 * time.Millisecond
	// slowReserve is how long a loop waits in TryReserve. A reservation changes the journal and may
	// follow a write, so it gets twice the time of a write.
	slowReserve = 100 * time.Millisecond
	// slowWrite is far above a copy into the page cache, even of megabytes or with a thread that was
	// preempted. A false alarm would keep the loops from writing for slowMemory.
	slowWrite = 50 * time.Millisecond
	// lockPatience is how long a loop waits for another writer. It is the shortest, because giving up
	// costs little: another goroutine writes these frames, and the disk does not count as slow.
	lockPatience = 20 * time.Millisecond
	slowMemory   = 10 * time.Second // a disk that was slow is likely to be so again
)

// step is a part of a committer's round.
type step = uint32

const (
	stepSync step = iota
	stepWriteBack
	stepRelease
	stepWrite
	stepRoll
	stepGenerations
)

var stepCalls = [...]string{
	stepSync: "fsync", stepWriteBack: "writeback", stepRelease: "release of the page cache",
	stepWrite: "write or fallocate", stepRoll: "new segment", stepGenerations: "update of the manifest",
}

// pace records how the disk of a directory keeps up. Its times are readings of uptime.
type pace struct {
	slowAt  atomic.Int64             // the end of the last slow call, or 0
	working [MaxShards]atomic.Int64  // since when each committer works, or 0
	step    [MaxShards]atomic.Uint32 // what it does meanwhile
	probed  int64                    // the logs' bytes at the last probe; it belongs to the first committer
}

var processStart = time.Now()

func uptime() int64 { return int64(time.Since(processStart)) }

// ended records the end of a call to the disk.
func (p *pace) ended(began int64, limit time.Duration) {
	if now := uptime(); now-began > int64(limit) {
		p.slowAt.Store(now)
	}
}

// Stalled returns for how long the logs have been waiting for the disk, or 0.
func (d *Dir) Stalled() (longest time.Duration) {
	longest, _, _ = d.LongestStall()
	return longest
}

// LongestStall is Stalled, and also names the shard that has waited that long and the call that
// it waits in. The name of the call is for people, and may change.
func (d *Dir) LongestStall() (longest time.Duration, shard int, call string) {
	for i := range d.logs {
		if since := d.pace.working[i].Load(); since != 0 {
			if waited := time.Duration(uptime() - since); waited > longest {
				longest, shard = waited, i
				call = stepCalls[d.pace.step[i].Load()]
			}
		}
	}
	return longest, shard, call
}

// enter records the step that the log's committer begins.
func (l *Log) enter(s step) { l.dir.pace.step[l.shard].Store(s) }

// Slow reports whether a write may have to wait for the disk.
func (d *Dir) Slow() bool {
	at := d.pace.slowAt.Load()
	return (at != 0 && uptime()-at < int64(slowMemory)) || d.Stalled() > slowCommitter
}

// Unwritten returns the bytes of the frames that are appended and not yet in their files.
func (d *Dir) Unwritten() (bytes int64) {
	for _, l := range d.logs {
		if g := l.gen.Load(); g.written.Load() < g.appended.Load() {
			bytes += max(l.bytes.Load()-l.writtenBytes.Load(), 0)
		}
	}
	return bytes
}

// TryFlush is Flush for a caller that must not wait for the disk. If it might have to, TryFlush
// writes nothing and returns false. It can still block if it is the first to meet a stall.
func (l *Log) TryFlush() (done bool, err error) {
	g := l.gen.Load()
	if appended := g.appended.Load(); g.written.Load() >= appended {
		return true, l.Err()
	}
	if l.dir.Slow() {
		return false, nil
	}

	l.trying.Lock()
	defer l.trying.Unlock()
	if !l.wmu.TryLock() && !l.lockSoon() {
		return false, nil
	}
	defer l.wmu.Unlock()
	defer l.dir.pace.ended(uptime(), slowWrite)
	return true, l.flush()
}

// Ready reports whether Reserve(n) has its answer without asking the disk for space: the space is
// reserved already, or the log refuses writes.
func (l *Log) Ready(n int) bool { return l.hasRoom(n) || l.refuses() }

func (l *Log) refuses() bool {
	return l.limit.Load() == closedLimit || l.refusing.Load() != nil || l.Err() != nil
}

// TryReserve is Reserve for a caller that knows the disk to have room. Rather than wait for a slow
// disk, it admits the frames without reserved space. If the disk is full after all, Flush says so,
// and the frames are written later.
//
// REQUIRES: the shard's lock.
func (l *Log) TryReserve(n int) error {
	if n < largeAppend && l.hasRoom(n) {
		return nil
	}
	if l.refuses() {
		return l.Reserve(n)
	}
	if l.dir.Slow() || (l.unwritten() < writeEarly && l.hasRoom(n)) {
		return nil
	}

	// The early write of Reserve, or the reservation, may be the first call that meets a stall.
	done := make(chan error, 1)
	go func() { done <- l.reserveUnlessSlow(n) }()
	select {
	case err := <-done:
		return err
	case <-time.After(slowReserve):
		l.dir.pace.slowAt.Store(uptime())
		return nil
	}
}

// reserveUnlessSlow is the part of TryReserve that calls the disk.
func (l *Log) reserveUnlessSlow(n int) error {
	if l.unwritten() >= writeEarly {
		_, _ = l.TryFlush() // as in Reserve
	}
	if l.hasRoom(n) || l.dir.Slow() {
		return nil
	}
	l.wmu.Lock()
	defer l.wmu.Unlock()
	return l.makeRoom(n)
}

// lockSoon locks wmu, unless that takes longer than lockPatience. Only one caller spends that time
// on the same holder.
func (l *Log) lockSoon() bool {
	if l.lockAwaited.Swap(true) {
		return false
	}
	locked, gaveUp := make(chan struct{}), make(chan struct{})
	go func() {
		l.wmu.Lock()
		l.lockAwaited.Store(false)
		select {
		case locked <- struct{}{}:
		case <-gaveUp:
			l.wmu.Unlock()
		}
	}()
	select {
	case <-locked:
		return true
	case <-time.After(lockPatience):
		close(gaveUp)
		return false
	}
}

// probe syncs the durable mark if the directory has grown. Under the policy No, nothing else would
// notice a stall before a write blocks.
func (l *Log) probe() {
	var bytes int64
	for _, other := range l.dir.logs {
		bytes += other.bytes.Load()
	}
	if bytes == l.dir.pace.probed {
		return
	}
	l.dir.pace.probed = bytes
	l.syncMark()
}

// syncMark makes the disk do an fsync on which nothing depends.
func (l *Log) syncMark() {
	l.smu.Lock()
	defer l.smu.Unlock()
	if l.Err() == nil && l.durableEarlier.Load() == nil && l.writeMark(mark{l.DurableTail(), l.w.seg.number}) == nil {
		_ = l.markFile.Sync() // recovery can do without the mark
	}
}

// touch returns when the log's calls to the disk have ended, and the file system has taken one
// more. It reserves a byte that the segment has already.
func (l *Log) touch() {
	l.smu.Lock()
	defer l.smu.Unlock()
	l.wmu.Lock()
	defer l.wmu.Unlock()
	if l.flush() == nil {
		_ = l.w.file.Preallocate(0, 1) // only the wait matters
	}
}
