package server

import (
	"strings"
	"testing"
	"time"
)

// TestStopwatchWithWrongTicks: whatever the counter does, a stopwatch is never further from the
// system's clock than trustedTicks, unless time has passed that the counter has missed.
func TestStopwatchWithWrongTicks(t *testing.T) {
	for _, jump := range []int64{0, 1000, 1 << 50, -1 << 50} {
		w := stopwatch{start: time.Now()}
		for range 3 {
			time.Sleep(calibration)
			w.sync()
		}
		if ticks() != 0 && w.tickNanos <= 0 {
			t.Fatalf("a tick takes %v ns", w.tickNanos)
		}

		before := w.sync()
		w.read.ticks -= jump
		got := w.now()
		if after := time.Since(w.start); got < before || got > after+trustedTicks {
			t.Errorf("jump by %d: %v, the clock says %v to %v", jump, got, before, after)
		}
	}
}

// TestStatsWithinPipeline: INFO counts the commands before it in the same pipeline, and CONFIG
// RESETSTAT forgets them.
func TestStatsWithinPipeline(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.do("CLIENT PAUSE 50") // so that the requests arrive before any of them runs
	for _, line := range []string{"SET a 1", "CONFIG RESETSTAT", "GET a", "GET b", "INFO all"} {
		c.send(line)
	}
	for range 4 {
		c.read()
	}
	info := c.read()
	for _, want := range []string{"cmdstat_get:calls=2,", "latency_percentiles_usec_get:", "keyspace_hits:1"} {
		if !strings.Contains(info, want) {
			t.Errorf("INFO lacks %s", want)
		}
	}
	if strings.Contains(info, "cmdstat_set:") {
		t.Error("INFO has a command from before CONFIG RESETSTAT")
	}
}
