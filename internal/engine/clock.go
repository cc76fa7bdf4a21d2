package engine

import (
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/command"
)

// clock is the store's time in unix ms. An event loop reads the system's clock only once a turn. If
// it kept that reading for itself, a TTL could grow from a command of one loop to the next command
// of another. So every reading is shared, and a command takes the newest one under its locks.
type clock struct {
	source func() int64
	_      [64]byte
	newest atomic.Int64 // changes once a millisecond at most
	_      [64]byte

	setBackFrom atomic.Int64 // see Engine.SetBackFrom
}

// read reads the source. newest is loaded first, so it falls only if the source was set back.
func (k *clock) read() int64 {
	for {
		old := k.newest.Load()
		now := k.source()
		if now < old {
			k.noteSetBack(old)
		}
		if now == old || k.newest.CompareAndSwap(old, now) {
			return now
		}
	}
}

func (k *clock) noteSetBack(from int64) {
	for known := k.setBackFrom.Load(); known < from; known = k.setBackFrom.Load() {
		k.setBackFrom.CompareAndSwap(known, from)
	}
}

// SetBackFrom returns the greatest time, in unix ms, from which the clock was set back since Open,
// or 0. Up to that time, the times of frames don't tell which of two shards was written first.
func (e *Engine) SetBackFrom() int64 { return e.clock.setBackFrom.Load() }

func (e *Engine) now() int64 { return e.clock.read() }

// setNow gives a command its time. REQUIRES: its locks are held.
func (e *Engine) setNow(c *command.Ctx) {
	if c.ClockRead {
		c.Now = e.clock.newest.Load()
	} else {
		c.Now = e.now()
	}
}

// Time returns the reply of TIME in unix µs, from a reading of the clock. group is the context of
// the transaction or script that asks, or nil. There the time stands still, within the millisecond
// by which TTLs go.
func (e *Engine) Time(group *command.Ctx, reading time.Time) int64 {
	if group == nil {
		e.now() // no later command may have an earlier time
		return reading.UnixMicro()
	}
	if group.Micros == 0 {
		group.Micros = min(max(reading.UnixMicro(), group.Now*1000), group.Now*1000+999)
	}
	return group.Micros
}
