package engine

import (
	"math"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// shard is one independent log and the keyspaces folded from it.
type shard struct {
	id int

	mu       lockorder.Mutex[lockorder.Shard]
	dbs      keyspaces.Shard         // guarded by mu; replaced when the state is loaded again
	first    []*state.Keyspace       // Engine.keyspaces
	lg       atomic.Pointer[log.Log] // append side guarded by mu; replaced with all shard locks held
	watched  map[dbKey]*watchedKey
	changes  *shardChanges // nil outside a replica group
	unsafe   pendingKeys   // takes the place of changes there
	lastTxn  uint64        // newest transaction with a part here
	markedMS int64         // time of the newest marker; no later frame is older, whatever the clock says
	dirty    uint64        // effects since the last snapshot

	oldBuffer []byte // memory for an old value: see oldOf

	grownBefore int64  // what grown returned when the log had grownMark bytes
	grownMark   int64  // see grownBefore
	expired     uint64 // keys expired since start or ResetStats
	tidied      uint64 // large values freed off the request path since start or ResetStats
	moved       uint64 // blocks moved out of sparse pages since start or ResetStats

	waits      waits          // clients that wait for keys
	readyClock *atomic.Uint64 // the engine's clock that orders ready keys over all shards
	markers    *markers       // the engine's

	used atomic.Int64 // UsedBytes after the last change; see Engine.UsedNow

	// flushedMS is the time of the newest flush that TakeFlush has not seen yet, or 0. The
	// greatest time stands for a flush since the start.
	flushedMS atomic.Int64
	// unseenLoss is the worst loss by a full copy that TakeFlush has not seen yet, or nil.
	unseenLoss atomic.Pointer[keyspaces.CopyLoss]

	// cap is where the log's visible watermark is capped, in generation capGen. Guarded by txns.mu.
	cap, capGen uint64

	harm harm.Counters // guarded by mu

	_ [64]byte // keep neighbours' locks off this cache line
}

func (sh *shard) log() *log.Log { return sh.lg.Load() }

// dbKey is a key in a database.
type dbKey struct {
	db  uint16
	key string
}

// use makes k the keyspaces of the shard. REQUIRES: sh.mu held.
func (sh *shard) use(k *keyspaces.Shard) {
	sh.dbs = *k
	sh.first[sh.id] = sh.dbs.First()
	sh.markers.dropped.Store(false)
	sh.showMarker()
	sh.showCopy()
}

// showCopy passes on whether the shard is between the marks of a full copy, and what finished
// copies have removed. REQUIRES: sh.mu held.
func (sh *shard) showCopy() {
	sh.markers.copying.Store(sh.dbs.BeforeCopy() != log.Cursor{})
	if loss := sh.dbs.TakeLoss(); loss != nil {
		sh.unseenLoss.Store(keyspaces.WorseLoss(sh.unseenLoss.Load(), loss))
	}
}

// fold applies one effect to the keyspaces. Before that it marks the watches of the effect's keys,
// and marks the keys as ready for waiters. REQUIRES: sh.mu held.
func (sh *shard) fold(e *effect.Effect) error {
	if len(sh.watched) > 0 {
		sh.touchWatched(e)
	}
	if len(sh.waits.queues) > 0 {
		sh.noteReady(e)
	}
	sh.dirty++
	err := sh.dbs.Fold(e)
	switch {
	case e.Op == effect.SwapDB:
		sh.first[sh.id] = sh.dbs.First()
	case isFlush(e.Op):
		sh.flushedMS.Store(math.MaxInt64)
	case e.Op == effect.Marker && err == nil:
		sh.marked()
	case e.Op == effect.CopyMark:
		sh.showCopy()
	}
	return err
}

// reclaim calls Reclaim of one of the shard's keyspaces, and reports whether there is more to do.
// REQUIRES: sh.mu held, and no command is between its plan and its fold.
func (sh *shard) reclaim(ks *state.Keyspace, blocks int, now int64) (more bool) {
	defer endIfPanicked()
	moved, more := ks.Reclaim(blocks, now)
	sh.moved += uint64(moved)
	return more
}

// grown returns the bytes of log since the newest snapshot. REQUIRES: sh.mu held.
func (sh *shard) grown() int64 { return sh.grownBefore + sh.log().Bytes() - sh.grownMark }

// setGrown makes grown return n plus what the log grows by from now on. REQUIRES: sh.mu held.
func (sh *shard) setGrown(n int64) { sh.grownBefore, sh.grownMark = n, sh.log().Bytes() }

// isFlush reports whether an effect empties a database.
func isFlush(op effect.Op) bool { return op == effect.FlushAll || op == effect.FlushDB }
