package engine

import (
	"slices"

	"github.com/kevydb/kevy/log"
)

// roundEnd is where and when a round has ended.
type roundEnd struct {
	round uint64
	tails []log.Cursor
	ms    int64 // all frames up to this time are before the tails
}

// roundEnds has the ends of the rounds that this node has ended as the primary.
type roundEnds struct {
	committed roundEnd   // the newest one
	pending   []roundEnd // ascending by round
}

// noteRoundEnd records the end of a round on a primary. REQUIRES: all shard locks are held.
func (e *Engine) noteRoundEnd(round uint64, tails []log.Cursor) {
	if e.IsReplica() {
		return
	}
	r := &e.rounds
	r.mu.Lock()
	defer r.mu.Unlock()

	// Rounds without frames must not pile up while the members are down.
	if n := len(r.ends.pending); n > 0 && slices.Equal(r.ends.pending[n-1].tails, tails) {
		return
	}
	ms := e.Now() - 1 // the next round can have frames of this millisecond
	r.ends.pending = append(r.ends.pending, roundEnd{round, tails, ms})
}

// commit records that a round and the rounds before it are committed.
func (r *roundEnds) commit(round uint64) {
	n := 0
	for ; n < len(r.pending) && r.pending[n].round <= round; n++ {
		r.committed = r.pending[n]
	}
	r.pending = slices.Delete(r.pending, 0, n)
}

// CommittedPoint returns the newest consistent point that this process has committed as the primary
// of a replica group, or nil. All writes that it acknowledged, and all frames up to the time
// ms, are before the point. CommittedPoint waits for no other node, and syncs nothing.
func (e *Engine) CommittedPoint() (point []log.Cursor, ms int64) {
	r := &e.rounds
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ends.committed.tails, r.ends.committed.ms
}
