package replica

import (
	"context"
	"time"
)

// The longest pauses between two batches, while a snapshot has taken the spare memory. The commits
// of a replica group wait for its members, and a member that is 5 seconds behind is removed. A
// large round has over a hundred batches, so its pauses get shorter once it is late. They still
// let the pacer look, and give the snapshot up. Pacer.Pause adds a second if they don't suffice.
const (
	replicaMemoryPause = time.Second
	nodeMemoryPause    = 50 * time.Millisecond
	lateMemoryPause    = 5 * time.Millisecond
	lateRound          = time.Second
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

// pauseInReply is awaitMemory between the batches of one reply. These pauses can add up to minutes,
// so it has the link acknowledge. Otherwise the primary would count the replica as lost.
func (r *Replica) pauseInReply(ctx context.Context, kick chan<- struct{}) {
	if r.o.Engine.Pacer().Paces() {
		signal(kick)
		r.awaitMemory(ctx)
	}
}

// pauseInRound is awaitMemory between the batches of a round.
func (x *receiver) pauseInRound(ctx context.Context) {
	if ctx.Err() == nil {
		x.r.o.Engine.Pacer().Pause(roundPause(time.Since(x.steppedAt)))
	}
}

// roundPause returns the longest pause in a round that has taken so long already.
func roundPause(taken time.Duration) time.Duration {
	if taken >= lateRound {
		return lateMemoryPause
	}
	return nodeMemoryPause
}
