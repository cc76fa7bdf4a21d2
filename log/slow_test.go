package log

import (
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
)

// An event loop lists the segments for the archive's lag in INFO. A stalled write must not stop it.
func TestSegmentListPassesAStalledWrite(t *testing.T) {
	disk := faultfs.New(vfs.NewMem())
	d, _ := mustOpen(t, testOptions(disk))
	l := d.Log(0)
	putBy(t, l, ByClient, Author{}, "written")
	written := l.Tail().Offset

	stall := disk.Stall()
	defer stall.End()
	l.Begin(2000, ByClient, 0, 0)
	l.Append(set("k", "waits"))
	l.End()
	flushed := make(chan error, 1)
	go func() { flushed <- l.Flush() }()
	wait.For(t, "the write", stall.Met)

	listed := make(chan SegmentInfo, 1)
	go func() { listed <- l.SegmentList()[0] }()
	wait.For(t, "the list", func() bool { return len(listed) > 0 })
	if s := <-listed; s.End != written {
		t.Errorf("the segment ends at %d, want %d", s.End, written)
	}

	stall.End()
	if err := <-flushed; err != nil {
		t.Fatal(err)
	}
	if s := l.SegmentList()[0]; s.End != written+1 || s.LastMS != 2000 {
		t.Errorf("after the write the segment ends at %d, with the time %d", s.End, s.LastMS)
	}
}

// appendOnly appends a frame, and does not write it.
func appendOnly(t *testing.T, l *Log) {
	t.Helper()
	if err := l.TryReserve(100); err != nil {
		t.Fatal(err)
	}
	l.Begin(2000, ByClient, 0, 0)
	l.Append(set("k", "v"))
	l.End()
}

// TestLockSoon covers both ends of the hand-over: the lock reaches a caller that still waits, and
// is released for one that has given up.
func TestLockSoon(t *testing.T) {
	var l Log
	l.wmu.Lock()
	if l.lockSoon() {
		t.Fatal("got a lock that is held")
	}
	if !l.lockAwaited.Load() || l.lockSoon() {
		t.Fatal("a second caller must give up on the same holder")
	}
	l.wmu.Unlock()
	wait.For(t, "the abandoned lock is released", func() bool { return !l.lockAwaited.Load() && l.wmu.TryLock() })

	go func() {
		for !l.lockAwaited.Load() {
			runtime.Gosched()
		}
		l.wmu.Unlock()
	}()
	synctest.Test(t, func(t *testing.T) { // its clock stands still while a goroutine waits for a mutex
		if !l.lockSoon() || l.wmu.TryLock() || l.lockAwaited.Load() {
			t.Error("the lock was not handed over")
		}
	})
}

func TestTryFlushLeavesFramesRatherThanWait(t *testing.T) {
	d, _ := mustOpen(t, testOptions(vfs.NewMem()))
	l := d.Log(0)
	appendOnly(t, l)

	l.wmu.Lock()
	done, err := l.TryFlush()
	written := l.gen.Load().written.Load() == l.Tail().Offset
	l.wmu.Unlock()
	if done != written || err != nil { // the committer may have written the frame before the lock
		t.Errorf("behind another writer: done is %v, written is %v, error %v", done, written, err)
	}

	wait.For(t, "a flush on a disk that is well", func() bool {
		d.pace.slowAt.Store(0) // a busy machine can look like a slow disk
		done, err := l.TryFlush()
		return done && err == nil
	})
	if n := d.Unwritten(); n != 0 {
		t.Errorf("%d bytes are not written", n)
	}
}

func TestTryReservePassesAStalledDisk(t *testing.T) {
	disk := faultfs.New(vfs.NewMem())
	d, _ := mustOpen(t, testOptions(disk))
	l := d.Log(0)
	stall := disk.Stall()
	defer stall.End()

	const more = 16 << 20
	if l.Ready(more) {
		t.Fatal("the space is reserved already")
	}
	if err := l.TryReserve(more); err != nil || !d.Slow() {
		t.Fatalf("error %v, and slow is %v", err, d.Slow())
	}
	appendOnly(t, l)
	if done, err := l.TryFlush(); done || err != nil || d.Unwritten() == 0 {
		t.Errorf("on a slow disk: done is %v, error %v, %d bytes are not written", done, err, d.Unwritten())
	}

	stall.End()
	if err := l.Sync(); err != nil || l.DurableTail() != l.Tail() {
		t.Errorf("after the stall: error %v, durable until %v of %v", err, l.DurableTail(), l.Tail())
	}
}

func TestLongestStallNamesShardAndCall(t *testing.T) {
	disk := faultfs.New(vfs.NewMem())
	o := testOptions(disk)
	o.Shards = 2
	d, _ := mustOpen(t, o)
	stall := disk.Stall(faultfs.OpSync)
	defer stall.End()
	put(t, d.Log(1), 1)
	wait.For(t, "the fsync of shard 1", func() bool {
		waited, shard, call := d.LongestStall()
		return stall.Met() && waited > 0 && shard == 1 && call == "fsync"
	})
}
