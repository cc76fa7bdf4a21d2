package engine

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// changeSlots is the size of a shard's table of changed keys. Keys that share a slot wait for each
// other's commits, so the table is much larger than the number of writes that are under way.
const changeSlots = 1 << 14

// shardChanges says in which rounds a shard and its keys were changed last. With it, a read of an
// unchanged key waits for no commit. A change is recorded before its frame is appended, because
// readers of the log take no lock. It is guarded by the shard's lock.
type shardChanges struct {
	rounds *rounds
	any    uint64              // round of the last change
	all    uint64              // round of the last change that may concern every key
	keys   [changeSlots]uint32 // by hash of the key, in any database: the low bits of the round
}

func slotOf(key []byte) uint64 { return state.Hash(0, key) % changeSlots }

// touch records a change of the shard, and returns its round.
func (c *shardChanges) touch() uint64 {
	open := c.rounds.open.Load()
	if c.any != open {
		c.any = open
		c.rounds.changed.Store(open)
	}
	return open
}

// noteChange records the keys of an effect, for the reads that must wait for it. REQUIRES: sh.mu
// held, and the effect's group has not ended.
func (sh *shard) noteChange(ef *effect.Effect) {
	keys := 0
	ef.EachKey(func(key []byte) {
		sh.noteChangeOf(key)
		keys++
	})
	if keys == 0 {
		sh.noteChangeOfAll()
	}
}

func (sh *shard) noteChangeOf(key []byte) {
	if c := sh.changes; c != nil {
		c.keys[slotOf(key)] = uint32(c.touch()) //nolint:gosec // roundOf restores the high bits
	} else {
		sh.unsafe.add(sh.log(), key)
	}
}

func (sh *shard) noteChangeOfAll() {
	if c := sh.changes; c != nil {
		c.all = c.touch()
	} else {
		sh.unsafe.addAll(sh.log())
	}
}

// roundOf returns a round that is not before the last change of key.
func (c *shardChanges) roundOf(key []byte) uint64 {
	age := uint32(c.any) - c.keys[slotOf(key)] //nolint:gosec // an entry that has wrapped only looks newer
	return max(c.all, c.any-uint64(age))
}

// changeAll records a change of any key on the shards of mask. REQUIRES: their locks are held.
func (e *Engine) changeAll(mask log.ShardSet) {
	for i := range mask.Each() {
		e.shards[i].noteChangeOfAll()
	}
}

// noteKeys makes the reply of a read wait for the uncommitted changes of its keys. REQUIRES: the
// store is in a replica group, and the locks of mask, the command's shards, are held.
func (e *Engine) noteKeys(c *command.Ctx, mask log.ShardSet, t *Ticket) {
	r := &e.rounds
	switch at := c.OnlyKey(); {
	case r.changed.Load() <= r.committed.Load():
	case c.Cmd.Scope != command.ScopeKeys:
		e.noteRead(mask, t)
	case at != 0:
		r.note(t, e.shards[mask.First()].changes.roundOf(c.Args[at]))
	default:
		for _, i := range c.KeyPositions() {
			r.note(t, e.shards[c.ShardOf(c.Args[i])].changes.roundOf(c.Args[i]))
		}
	}
}

// showDue sets the clock of a read back, so that it hides nothing whose TTL has passed and whose
// deletion is not logged. A successor with a slower clock would show such a key again. REQUIRES:
// the store is in a replica group, and the locks of mask, the command's shards, are held.
func (e *Engine) showDue(c *command.Ctx, mask log.ShardSet) {
	before := func(ms int64, ok bool) {
		if ok {
			c.Now = min(c.Now, ms-1)
		}
	}
	switch {
	case c.Cmd.Flags&command.Write != 0:
	case c.Cmd.Scope != command.ScopeKeys:
		for i := range mask.Each() {
			before(c.Shards[i].NextDeadline())
		}
	default:
		for _, i := range c.KeyPositions() {
			if entry, ok := c.Shards[c.ShardOf(c.Args[i])].Lookup(c.Args[i]); ok {
				before(entry.Deadline())
				before(entry.FieldDeadline())
			}
		}
	}
}

// viewClock returns the time by which views of all shards hide keys: see showDue. REQUIRES: all
// shard locks are held.
func (e *Engine) viewClock() int64 {
	now := e.now()
	for _, sh := range e.shards {
		if ms, ok := sh.dbs.NextDeadline(); ok && e.rounds.on {
			now = min(now, ms-1)
		}
	}
	return now
}
