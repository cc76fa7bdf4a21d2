package log

import (
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
)

// timesOf returns the times of all frames, in milliseconds since start.
func timesOf(t *testing.T, l *Log, start int64, feed bool) (times []int64) {
	t.Helper()
	r, err := l.NewReader(l.Oldest(), ReaderOptions{Feed: feed})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for {
		f, err := r.Next()
		if errors.Is(err, io.EOF) {
			return times
		}
		if err != nil {
			t.Fatal(err)
		}
		times = append(times, f.TimeMS-start)
	}
}

// TestClockSetBack: after the clock was ahead for a moment, frames soon carry its time again, also
// after a restart. Consumers never see a time decrease, and retention by age does not wait until
// the time that was ahead has come.
func TestClockSetBack(t *testing.T) {
	const start, ahead = int64(1_800_000_000_000), int64(365 * 24 * 3600 * 1000)
	now := start
	o := testOptions(vfs.NewMem())
	o.Now, o.KeepTime = func() int64 { return now }, time.Hour
	d, _ := mustOpen(t, o)
	l := d.Log(0)
	write := func() {
		t.Helper()
		l.Begin(now, ByClient, 0, 0)
		l.Append(set("a", "b"))
		l.End()
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	write()
	now += ahead
	write()
	now -= ahead
	write()
	wait.For(t, "the clock has caught up", func() bool { return !l.setBack.Load() })
	now += 10
	write()
	if err := d.Close(true); err != nil {
		t.Fatal(err)
	}
	d, _ = mustOpen(t, o)
	l = d.Log(0)
	now += 10
	write()

	for _, feed := range []bool{false, true} {
		times := timesOf(t, l, start, feed)
		want := []int64{0, ahead, ahead, 10, 20}
		if feed {
			want = []int64{0, ahead, ahead, ahead, ahead}
		}
		if !slices.Equal(times, want) {
			t.Fatalf("feed %v: times %v, want %v", feed, times, want)
		}
	}

	if err := d.Close(true); err != nil {
		t.Fatal(err)
	}
	o.Window = 1
	d, _ = mustOpen(t, o)
	l = d.Log(0)
	now += 2 * time.Hour.Milliseconds()
	if err := d.SetSnapshot("s", []Cursor{l.Tail()}); err != nil {
		t.Fatal(err)
	}
	if n, err := d.DropUnneeded(); n != 1 || err != nil {
		t.Fatalf("%d segments dropped: %v", n, err)
	}
}
