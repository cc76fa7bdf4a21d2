package engine

import "sync/atomic"

// Waiters are goroutines that have nothing to do until their tickets are safe, such as the callers
// of an embedded store. The zero value is ready for use.
type Waiters struct {
	count atomic.Int32 // of those that wait for the sync of one shard
}

// Await is Engine.Await, but a goroutine that waits alone syncs the log itself. That saves a timer
// and two switches between goroutines. Those that come meanwhile share the syncs of the group
// commit.
//
// REQUIRES: the caller holds no lock of e, and e stays open.
func (w *Waiters) Await(e *Engine, t *Ticket) error {
	oneShard := t.mask != 0 && t.mask.Rest() == 0 // committers can sync several logs in parallel
	if !oneShard || !e.safe.waits() {
		return e.Await(t)
	}

	alone := w.count.Add(1) == 1
	defer w.count.Add(-1)
	i := t.mask.First()
	if l := e.shards[i].log(); alone && !e.safe.reached(l, t.marks[i]) {
		_ = l.Sync() // Engine.Await finds the log's error, or waits for what is missing
	}
	return e.Await(t)
}
