package selfaudit

import (
	"time"

	"github.com/kevydb/kevy/internal/base/process"
	"github.com/kevydb/kevy/internal/history"
)

const (
	// The audit may take one part in so many of the server's CPU time, or of the time that passes.
	busyShare = 100
	idleShare = 500
	// mostSaved is how much the budget saves beyond the next step. So a quiet week does not pay for
	// minutes of work without a pause.
	mostSaved = time.Second

	// Each side of a step may take leastRange, or one part in memoryShare of the snapshot's data.
	// Each step reads its shard's log again, so the number of steps must not grow with the data.
	// A single key may take leastKey, so that the audit also covers a small store's largest key.
	leastRange  = 512 << 10
	leastKey    = 16 << 20
	memoryShare = 32
)

// clocks is a reading of a monotonic clock, and of the CPU time of the process.
type clocks struct{ wall, cpu time.Duration }

var clockStart = time.Now()

func readClocks() clocks {
	used := process.CPU()
	return clocks{wall: time.Since(clockStart), cpu: used.User + used.System}
}

// budget is the CPU time that the audit may use.
type budget struct {
	read   func() clocks
	last   clocks
	credit time.Duration // negative after a step that took more than its estimate
	needed time.Duration // the estimate of the next step
}

// passed returns the times since its last call.
func (b *budget) passed() clocks {
	before := b.last
	b.last = b.read()
	return clocks{wall: b.last.wall - before.wall, cpu: b.last.cpu - before.cpu}
}

// earn adds the audit's share of the time since the last earn or pay.
func (b *budget) earn() {
	d := b.passed()
	b.credit = min(b.credit+max(d.cpu/busyShare, d.wall/idleShare), b.needed+mostSaved)
}

// pay takes the cost of the work since the last earn. Go has no CPU time of a goroutine, so the
// cost is an upper bound: a step runs on at most two goroutines.
func (b *budget) pay() {
	d := b.passed()
	b.credit -= min(d.cpu, 2*d.wall)
}

// allows reports whether the next step may run.
func (b *budget) allows() bool { return b.credit >= b.needed }

// memoryOf returns the memory for each side of a step.
func memoryOf(c *history.Comparison) history.Room {
	var data int64
	for _, s := range c.Set.Shards {
		data += s.FrameBytes
	}
	return history.Room{Range: max(leastRange, data/memoryShare), Key: max(leastKey, data/memoryShare)}
}

// estimate returns about how much CPU time a step takes. A wrong estimate moves a step in time, and
// does not change the audit's share.
func estimate(c *history.Comparison, shard int) time.Duration {
	const perSetByte = 8 * time.Nanosecond
	return logCost(c, shard) + time.Duration(min(c.Set.Shards[shard].FrameBytes, 2*memoryOf(c).Range))*perSetByte
}

// logCost is the part of estimate that reads the log.
func logCost(c *history.Comparison, shard int) time.Duration {
	const perFrame = time.Microsecond
	return time.Duration(c.Plan.Shards[shard].Frames) * perFrame
}
