package engine

import (
	"math"
	"slices"
)

// SetReached records that a replica has all frames that its primary has from before the time ms, by
// the primary's clock. A rewind or a full copy voids that.
func (e *Engine) SetReached(ms int64) { e.primaryPoint.reachedMS.Store(ms) }

// ReachedMS returns the time before which the log lacks no frame. A replica may still get frames of
// that time or a later one. A primary has reached every time.
func (e *Engine) ReachedMS() int64 {
	if !e.IsReplica() {
		return math.MaxInt64
	}
	newest := make([]int64, len(e.shards))
	tails := e.written()
	for i := range newest {
		for _, s := range e.Dir().Log(i).SegmentList() {
			if s.End > s.Start.Offset {
				newest[i] = s.LastMS
			}
		}
	}

	// The newest frame of one shard speaks for the others only at a consistent point. The logs of a
	// node are at one whenever it serves reads.
	byFrames := slices.Min(newest)
	if point, _ := e.PrimaryPoint(); e.InGroup() || slices.Equal(point, tails) {
		byFrames = slices.Max(newest)
	}
	return max(byFrames, e.primaryPoint.reachedMS.Load())
}
