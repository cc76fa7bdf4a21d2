package log

import (
	"errors"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestHoldWindow: a burst that is larger than the window is served while a consumer advances in it.
func TestHoldWindow(t *testing.T) {
	o := testOptions(vfs.NewMem())
	o.Window, o.SegmentBytes = 16<<10, 32<<10
	d, _ := mustOpen(t, o)
	l, start := d.Log(0), d.Log(0).Tail()
	end := l.HoldWindow(time.Hour)
	for i := range 1000 {
		if err := l.Reserve(300); err != nil {
			t.Fatal(err)
		}
		l.Begin(1, ByRestore, 0, 0)
		l.Append(set("key", string(make([]byte, 100))))
		l.End()
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
		if i%200 == 0 {
			if err := l.roll(); err != nil {
				t.Fatal(err)
			}
		}
	}
	end()
	if err := d.SetSnapshot("s", []Cursor{l.Tail()}); err != nil {
		t.Fatal(err)
	}

	hold := l.win.holds[0]
	from := start
	for range 2 {
		from.Offset++
		if _, err := d.DropUnneeded(); err != nil {
			t.Fatal(err)
		}
		if n, _ := readAll(t, l, from, ReaderOptions{Feed: true}); n != 1000-int(from.Offset) {
			t.Fatalf("the feed serves %d frames", n)
		}
		l.expireHold(hold, time.Hour)
	}

	// The hold is not prolonged by a consumer at the tail, nor by one that repeats its position.
	readAll(t, l, from, ReaderOptions{Feed: true})
	readAll(t, l, l.Tail(), ReaderOptions{Feed: true})
	l.expireHold(hold, time.Hour)
	var resync *ResyncError
	if _, err := l.NewReader(from, ReaderOptions{Feed: true}); !errors.As(err, &resync) {
		t.Errorf("after the hold: %v", err)
	}
}

// TestHoldKeepsNoClosedLog: a program's tests may open and close thousands of stores in a minute.
func TestHoldKeepsNoClosedLog(t *testing.T) {
	d, _, err := Open(testOptions(vfs.NewMem()))
	if err != nil {
		t.Fatal(err)
	}
	l := weak.Make(d.Log(0))
	d.Log(0).HoldWindow(time.Hour)()
	if err := d.Close(true); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the log is collected", func() bool {
		runtime.GC()
		return l.Value() == nil
	})
}
