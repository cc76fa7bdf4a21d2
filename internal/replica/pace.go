package replica

import (
	"context"
	"time"
)

// The longest pauses between two batches, while a snapshot has taken the spare memory. The commits
// of a replica group wait for its members, so a node's pause is far below what would get it
// removed.
const (
	replicaMemoryPause = time.Second
	nodeMemoryPause    = 50 * time.Millisecond
)

// pacedRound is the size from which a node applies a round in steps while memory is short. A few
// megabytes of SETRANGEs can make a view keep all old values.
const pacedRound = 256 << 10

// awaitMemory is the replica's form of a write that waits for memory. See package pace.
func (r *Replica) awaitMemory(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	longest := replicaMemoryPause
	if r.o.Node != nil {
		longest = nodeMemoryPause
	}
	r.o.Engine.Pacer().Pause(longest)
}
