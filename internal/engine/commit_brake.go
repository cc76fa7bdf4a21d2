package engine

import (
	"sync/atomic"
	"time"
)

// longestBrake bounds one pause. The other clients of an event loop wait for it too.
const longestBrake = 20 * time.Millisecond

// brake slows writers down at the end of their turn. See SlowWriters.
type brake struct {
	perWrite atomic.Int64
	debt     atomic.Int64 // time that writers have not waited yet
}

// SlowWriters makes Settle wait for the given time for each write. 0 ends that. The source of a
// move uses it when its target can't follow the writes.
func (e *Engine) SlowWriters(perWrite time.Duration) { e.brake.perWrite.Store(int64(perWrite)) }

// apply makes the caller wait for its writes. A sleep is too coarse for a few writes, so their time
// is added to that of later ones. REQUIRES: the caller holds no locks.
func (b *brake) apply(writes int32) {
	perWrite := b.perWrite.Load()
	if perWrite <= 0 {
		return
	}
	if debt := b.debt.Add(perWrite * int64(writes)); debt > int64(time.Millisecond) && b.debt.CompareAndSwap(debt, 0) {
		time.Sleep(min(time.Duration(debt), longestBrake))
	}
}
