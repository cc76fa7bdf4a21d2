// Package diskwatch reports a disk that does not keep up. Under appendfsync everysec, a power
// failure loses a second of writes only while fsyncs end in time.
package diskwatch

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/log"
)

const (
	period = time.Second
	// overdue is the wait that counts as one delay, as in Redis's aof_delayed_fsync.
	overdue = 2 * time.Second
	// calm is how long the disk must keep up until it is well again, and the time between warnings.
	calm        = 30 * time.Second
	mostSamples = 64
)

// Watch observes the logs of a server. The zero value is ready.
type Watch struct {
	delays atomic.Int64
	oldest atomic.Pointer[time.Time]

	// These belong to Run.
	dir             *log.Dir
	unsynced        [][]sample // by shard, the oldest first
	counted, warned time.Time
}

// sample is the tail of a log at a time.
type sample struct {
	tail log.Cursor
	at   time.Time
}

// Status is what a Watch has seen.
type Status struct {
	Delays   int64
	Unsynced time.Duration // the age of the oldest write that is not durable, up to a second short
}

// Status may be called by any goroutine.
func (w *Watch) Status() Status {
	s := Status{Delays: w.delays.Load()}
	if at := w.oldest.Load(); at != nil {
		s.Unsynced = time.Since(*at)
	}
	return s
}

// Run watches until ctx ends. It needs its own goroutine, because other periodic work may wait for
// the disk.
func (w *Watch) Run(ctx context.Context, dir func() *log.Dir, logger *slog.Logger) {
	for {
		select {
		case <-cadence.After(period):
			w.sample(dir(), time.Now())
			w.judge(time.Now(), logger)
		case <-ctx.Done():
			return
		}
	}
}

// sample finds the oldest write that is not durable.
func (w *Watch) sample(dir *log.Dir, now time.Time) {
	if w.dir != dir {
		w.dir, w.unsynced = dir, make([][]sample, dir.Shards())
	}
	var oldest *time.Time
	for i, samples := range w.unsynced {
		tail, durable := dir.Log(i).Tail(), dir.Log(i).DurableTail()
		if len(samples) < mostSamples {
			samples = append(samples, sample{at: now})
		}
		samples[len(samples)-1].tail = tail
		samples = slices.DeleteFunc(samples, func(s sample) bool { return !durable.Less(s.tail) })
		if len(samples) > 0 && (oldest == nil || samples[0].at.Before(*oldest)) {
			oldest = new(samples[0].at)
		}
		w.unsynced[i] = samples
	}
	w.oldest.Store(oldest)
}

// judge counts and logs delays.
func (w *Watch) judge(now time.Time, logger *slog.Logger) {
	stalled, shard, call := w.dir.LongestStall()
	switch since := now.Sub(w.counted).Round(period); {
	case stalled >= overdue && since >= overdue:
		w.delays.Add(1)
		if w.counted = now; now.Sub(w.warned) >= calm {
			w.warned = now
			logger.Warn("the disk is slow: writes may wait, and a power failure would lose those that are not synced",
				"shard", shard, "call", call,
				"waiting_for", stalled.Round(period), "oldest_unsynced_write", w.Status().Unsynced.Round(period))
		}
	case since >= calm && !w.warned.IsZero():
		w.warned = time.Time{}
		logger.Info("the disk keeps up again")
	}
}
