package log

import (
	"testing"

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
