package engine

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
)

// Locks of several shards are taken in ascending order. Commands release their locks with finish,
// which also serves the clients that wait for keys.

// lockFor locks the shards that the function returns; with wide as lockWide does. A full copy from
// a primary may move the keys to other shards before these are locked. Then lockFor begins again.
func (e *Engine) lockFor(c *command.Ctx, wide bool, shards func() log.ShardSet) (mask, locked log.ShardSet) {
	for {
		c.Seed = e.Seed()
		mask = shards()
		locked = mask
		if wide {
			locked = e.lockWide(mask)
		} else {
			e.lock(mask)
		}
		if c.Seed == e.Seed() {
			return mask, locked
		}
		e.unlock(locked)
	}
}

// lockOne does what lockFor does in the usual case: the command has one key, and nobody who waits
// on its shard needs another shard. In other cases lockOne locks nothing and returns 0.
func (e *Engine) lockOne(c *command.Ctx) log.ShardSet {
	at := c.OnlyKey()
	if at == 0 {
		return 0
	}
	c.Seed = e.Seed()
	i := c.Route(at)
	sh, one := e.shards[i], log.OneShard(i)
	sh.mu.Lock()
	if sh.waits.mask&^one == 0 && c.Seed == e.Seed() {
		return one
	}
	sh.mu.Unlock()
	return 0
}

// lock locks the shards of mask. unlock releases them.
func (e *Engine) lock(mask log.ShardSet) {
	for m := mask; m != 0; m = m.Rest() {
		e.shards[m.First()].mu.Lock()
	}
}

func (e *Engine) unlock(mask log.ShardSet) {
	for m := mask; m != 0; m = m.Rest() {
		e.shards[m.First()].mu.Unlock()
	}
}

// lockWide locks the shards of mask, and those that the commands of waiters on these shards need.
// It returns the shards it has locked.
func (e *Engine) lockWide(mask log.ShardSet) log.ShardSet {
	for {
		e.lock(mask)
		need := e.needs(mask)
		if need == mask {
			return mask
		}

		// Locks are taken in ascending order, so begin again with all shards that are needed.
		e.unlock(mask)
		mask = need
	}
}

// needs returns mask and the shards that the commands of waiters there need. REQUIRES: the locks of
// mask are held.
func (e *Engine) needs(mask log.ShardSet) (need log.ShardSet) {
	need = mask
	for m := mask; m != 0; m = m.Rest() {
		need |= e.shards[m.First()].waits.mask
	}
	return need
}

// finish serves the waiters of keys that became ready and releases the locks of mask. Commands that
// change keys take their locks with lockWide, so that nobody comes between the change and the
// waiters.
func (e *Engine) finish(mask log.ShardSet, now int64) {
	if e.firstReady(mask) == nil {
		e.unlock(mask)
		return
	}
	e.serveAndUnlock(mask, now)
}

// serveAndUnlock is finish when a key has become ready.
func (e *Engine) serveAndUnlock(mask log.ShardSet, now int64) {
	if e.needs(mask) != mask {
		// A read locks only its own shards, but it has deleted a key past its deadline.
		e.unlock(mask)
		mask = e.lockWide(mask)
	}

	done := make([]*Waiter, 0, 4)
	defer func() {
		e.unlock(mask)
		for _, w := range done {
			w.Done(w)
		}
	}()

	for {
		sh := e.firstReady(mask)
		if sh == nil {
			return
		}
		q := sh.waits.takeReady()
		// A transaction or script may have taken so long that the key is past its deadline.
		done = e.serveKey(sh, q, max(now, e.now()), done)
	}
}

// lockShardOf locks the shard of a key. If a full copy from a primary moves the key to another
// shard before the lock is held, lockShardOf tries again.
func (e *Engine) lockShardOf(key []byte) (int, *shard) {
	for {
		seed := e.Seed()
		i := e.shardOf(key)
		sh := e.shards[i]
		sh.mu.Lock()
		if e.Seed() == seed {
			return i, sh
		}
		sh.mu.Unlock()
	}
}
