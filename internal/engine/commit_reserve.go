package engine

import (
	"fmt"
	"runtime/debug"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

// A change of a shard, of its log and its keyspace, is made completely or not begun. So what a
// change needs is asked for before: disk space by room, memory by memory. A panic within a change
// would leave half of it, so it ends the process: see endIfPanicked. Any other panic under a
// shard's lock, for instance in a planner or a listener, has changed nothing, and the lock is
// released.

// endIfPanicked is deferred by functions that change a shard. After a panic in them the process
// ends. The next start folds the state from the log, which has all of a group or nothing.
func endIfPanicked() {
	if p := recover(); p != nil {
		crash(fmt.Errorf("engine: panic amid a change of the state: %v\n%s", p, debug.Stack()))
	}
}

// locked calls f while it holds the shard's lock.
func (sh *shard) locked(f func()) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	f()
}

// close closes views of the shard and returns how long that has held the lock.
func (sh *shard) close(v interface{ Close() }) (held time.Duration) {
	sh.locked(func() {
		defer endIfPanicked()
		began := time.Now()
		v.Close()
		held = time.Since(began)
	})
	return held
}

// memory asks for the memory that folding the planned effects takes, before anything changes. size
// is an upper bound for the bytes of their arguments. REQUIRES: the locks of mask, the shards of
// the effects, are held.
func (e *Engine) memory(planned []command.Planned, mask log.ShardSet, size int) error {
	n, later := state.Need{Bytes: size}, false
	for i := range planned {
		ef := &planned[i].Effect
		n.Add(e.shards[max(planned[i].Shard, 0)].In(int(ef.DB)), ef)
		later = later || ef.IsLater()
	}
	if later {
		return e.memoryElsewhere(planned, &n)
	}
	for m := mask; m != 0; m = m.Rest() {
		if err := e.shards[m.First()].ks.Reserve(&n); err != nil {
			return err
		}
	}
	return nil
}

// memoryElsewhere is memory for effects of which some are not in database 0, or are others that the
// first version of data directories lacks. It also raises the directory's version.
func (e *Engine) memoryElsewhere(planned []command.Planned, n *state.Need) error {
	if err := e.Dir().AllowDatabases(); err != nil {
		return err
	}
	for i := range planned {
		p, shards := &planned[i], e.shards
		if p.Shard != command.AllShards {
			shards = shards[p.Shard : p.Shard+1]
		}
		for _, sh := range shards {
			if err := sh.reserve(&p.Effect, n); err != nil {
				return err
			}
		}
	}
	return nil
}

// memory asks for the memory that the effects of the group's next command take, and that a rollback
// of the group would take.
func (g *group) memory(planned []command.Planned) error {
	mask, size := g.e.extent(planned)
	return g.e.memory(planned, mask, size+g.undo.bytes)
}

// room asks for room in the log of a shard and for memory, before a group of the primary is
// applied. REQUIRES: the shard's lock is held.
func (g *primaryGroup) room(a *Applier, sh *shard) error {
	e := a.e
	if err := a.takeRoom(g); err != nil {
		return err
	}
	if err := e.room(log.OneShard(sh.id), len(g.raw)+log.Overhead); err != nil {
		return err
	}
	if err := e.allow(g.features); err != nil {
		return err
	}
	n, later := state.Need{Bytes: len(g.raw)}, false
	for i := range g.n {
		n.Add(sh.In(int(g.effects[i].DB)), &g.effects[i])
		later = later || g.effects[i].IsLater()
	}
	if !later {
		return sh.ks.Reserve(&n)
	}

	for i := range g.n {
		if err := sh.reserve(&g.effects[i], &n); err != nil {
			return err
		}
	}
	return nil
}

// noMemory returns the error reply for a write that got no memory.
func noMemory(err error) string {
	return "OOM The system refuses more memory: nothing was changed. Delete keys, or raise the limit of the process. " +
		"Cause: " + err.Error()
}
