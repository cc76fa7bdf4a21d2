package stats

import (
	"testing"
	"time"
)

// TestStopwatchWithWrongTicks: whatever the counter does, a stopwatch is never further from the
// system's clock than trustedTicks, unless time has passed that the counter has missed.
func TestStopwatchWithWrongTicks(t *testing.T) {
	for _, jump := range []int64{0, 1000, 1 << 50, -1 << 50} {
		w := NewStopwatch(time.Now())
		for range 3 {
			time.Sleep(calibration)
			w.Sync()
		}
		if ticks() != 0 && w.tickNanos <= 0 {
			t.Fatalf("a tick takes %v ns", w.tickNanos)
		}

		before := w.Sync()
		w.read.ticks -= jump
		got := w.Now()
		if after := time.Since(w.start); got < before || got > after+trustedTicks {
			t.Errorf("jump by %d: %v, the clock says %v to %v", jump, got, before, after)
		}
	}
}
