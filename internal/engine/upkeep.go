package engine

import (
	"math"
	"time"

	"github.com/kevydb/kevy/internal/engine/diskbudget"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/engine/pace"
	"github.com/kevydb/kevy/internal/engine/snapwriter"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// Snapshots returns the part of the store that takes snapshots.
func (e *Engine) Snapshots() *upkeep.Snapshotter { return e.keeper.Snapshots }

// Pruner returns the part of the store that keeps history, and removes what nobody needs.
func (e *Engine) Pruner() *upkeep.Pruner { return e.keeper.Pruner }

// Eraser returns the part of the store that removes history which must not stay.
func (e *Engine) Eraser() *upkeep.Eraser { return e.keeper.Eraser }

// MemorySets returns the snapshot sets of a store in memory, or nil if it keeps none there.
func (e *Engine) MemorySets() *upkeep.MemorySets { return e.keeper.Memory }

// Disk returns the budget that admits and throttles writes when the disk fills.
func (e *Engine) Disk() *diskbudget.Budget { return e.disk }

// Pacer returns the part of the store that slows writes down when views take the spare memory.
func (e *Engine) Pacer() *pace.Pacer { return e.pacer }

// ForgetHoles lets compaction free the memory that snapshots have left unused. It is for a server
// that is short of memory. See state.Keyspace.ForgetHoles.
func (e *Engine) ForgetHoles() {
	for _, sh := range e.shards {
		sh.locked(func() {
			for _, ks := range sh.dbs.All() {
				ks.ForgetHoles()
			}
		})
	}
}

// shardMemory returns what the pacer observes. It locks each shard for a moment.
func (e *Engine) shardMemory() []pace.Shard {
	all := make([]pace.Shard, len(e.shards))
	for i, sh := range e.shards {
		sh.locked(func() {
			s := &all[i]
			s.Keys = sh.dbs.UsedBytes()
			for _, ks := range sh.dbs.All() {
				m := ks.Memory()
				s.Allocated += m.Allocated
				s.Kept += m.Deferred
				s.Holes += m.Spans - m.Allocated
			}
		})
	}
	return all
}

// setUpKeeper connects the housekeeping to the engine. The log need not be open yet.
func (e *Engine) setUpKeeper() {
	o := &e.opt
	e.gate = removal.NewGate(e.logger)
	e.disk = diskbudget.New(diskbudget.Options{
		FS: e.fs, Dir: o.Log.Dir, Logger: e.logger, Now: e.now,
		Ahead: func() int64 { return e.Dir().Ahead() },
		Poll:  func() { e.keeper.Poll() },
	})
	e.writer = &snapwriter.Writer{FS: e.fs, InMemory: e.InMemory(), Check: e.consistency.checkShard, Allow: e.allow}
	e.pacer = pace.New(e.shardMemory, e.logger)
	e.keeper = upkeep.New(upkeepStore{e}, upkeep.Options{
		FS: e.fs, Logger: e.logger, Gate: e.gate, Disk: e.disk, Writer: e.writer, Pacer: e.pacer,
		InMemory: e.InMemory(), ReadOnly: o.readOnly, InGroup: o.Rounds,
		Policy: o.Snapshots, Chosen: o.Chosen, AuditHold: o.AuditHold, DigestSets: o.DigestSets, AfterSave: e.collect,
	})
}

// upkeepStore implements upkeep.Store, which documents the methods. It is all that housekeeping
// does with shards.
type upkeepStore struct{ *Engine }

func (e upkeepStore) State() upkeep.State {
	return upkeep.State{
		Replica: e.IsReplica(), Copying: e.Copying(), Failed: e.broken.Load() != nil, Bursting: e.bursts.Load() > 0,
	}
}

func (e upkeepStore) Usage() (u upkeep.Usage) {
	for _, sh := range e.shards {
		sh.locked(func() {
			u.Keys += sh.dbs.Len()
			u.KeyBytes += sh.dbs.UsedBytes()
			u.Changes += sh.dirty
			u.LogBytes += sh.grown()
		})
	}
	return u
}

func (e upkeepStore) TakeFlush() (ms int64) {
	ms = e.shards[0].flushedMS.Swap(0) // every shard logs every flush, so one shard is enough
	if emptiedByCopy(e.shards) {
		return math.MaxInt64
	}
	return ms
}

// emptiedByCopy reports whether a full copy since the last call has left less than half the keys.
// Such a copy counts as a flush. It need not leave none: when Redis comes back empty, applications
// write to it before kevy has its copy.
func emptiedByCopy(shards []*shard) bool {
	var sum keyspaces.CopyLoss
	for _, sh := range shards {
		if loss := sh.unseenLoss.Swap(nil); loss != nil {
			sum.Had += loss.Had
			sum.Lost += loss.Lost
		}
	}
	return 2*sum.Lost > sum.Had
}

// Capture takes the views and cursors of all shards at one instant. No append runs then, so a group
// over several shards is in all of them or in none.
func (e upkeepStore) Capture() *upkeep.Frozen {
	e.lock(e.all())
	defer e.unlock(e.all())
	began := time.Now()
	f := &upkeep.Frozen{Copying: e.Copying()}
	f.TimeMS = max(e.now(), e.shards[0].markedMS) // like a frame, a set is not older than the last marker
	covered := make([]logSize, len(e.shards))
	for i, sh := range e.shards {
		f.Cursors = append(f.Cursors, sh.log().Tail())
		f.Views = append(f.Views, sh.dbs.View())
		covered[i] = logSize{frames: sh.dirty, bytes: sh.grown()}
	}

	f.Close = func(i int) time.Duration { return e.shards[i].close(f.Views[i]) }
	f.Saved = func() {
		for i, sh := range e.shards {
			sh.locked(func() {
				sh.dirty -= min(sh.dirty, covered[i].frames)
				sh.setGrown(max(0, sh.grown()-covered[i].bytes))
			})
		}
	}
	f.Locked = time.Since(began)
	return f
}

func (e upkeepStore) EndSegments() error {
	e.lock(e.all())
	defer e.unlock(e.all())
	return e.Dir().EndSegments()
}

func (e upkeepStore) Resume(next *log.Dir, rec *log.Recovery) {
	e.useLogs(e.Dir(), next)
	e.logTruncated(rec)
}

func (e upkeepStore) PrimaryPoint() ([]log.Cursor, error) {
	if e.IsReplica() {
		return nil, ErrReplica
	}
	return e.ConsistentPoint()
}
