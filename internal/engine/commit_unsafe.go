package engine

import (
	"slices"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

const (
	// fewUnsafe is how many changes a read compares one by one. A turn seldom has more.
	fewUnsafe = 128
	// maxPendingKeys bounds the memory of a shard's list. Beyond it all keys count as changed.
	maxPendingKeys = 1 << 17
)

// pendingKeys lists the changes of a shard that may not be safe yet, outside a replica group. With
// it, a read of another key does not wait for the disk. It is guarded by the shard's lock.
type pendingKeys struct {
	safe       *safety
	log        *log.Log
	generation uint64

	changes []keyChange // the oldest first
	all     uint64      // any key may have changed in a group that begins before this offset

	// Reads index a long list, so that writers never pay for a map.
	hashes  map[uint64]bool
	indexed int // so many of changes
}

// keyChange is the hash of a key, in any database, and the offset of the group that changes it.
type keyChange struct{ hash, group uint64 }

// follow resets the list when the generation changes. All frames of an ended generation are safe.
func (u *pendingKeys) follow(l *log.Log) {
	if generation := l.Generation(); u.log != l || u.generation != generation {
		*u = pendingKeys{safe: u.safe, log: l, generation: generation}
	}
}

// safeEnd returns the offset of the first unsafe group. Visible stops at a transaction whose other
// parts are unsafe.
func (u *pendingKeys) safeEnd() uint64 { return min(u.safe.tail(u.log), u.log.Visible()) }

// add records that the next group of l changes a key.
func (u *pendingKeys) add(l *log.Log, key []byte) {
	u.follow(l)
	if len(u.changes)%fewUnsafe == 0 {
		u.trim(u.safeEnd())
	}
	if len(u.changes) == maxPendingKeys {
		u.addAll(l)
	}
	if group := l.Appended(); group >= u.all {
		u.changes = append(u.changes, keyChange{state.Hash(0, key), group})
	}
}

// addAll records that the next group of l may change any key.
func (u *pendingKeys) addAll(l *log.Log) {
	u.follow(l)
	u.all = l.Appended() + 1
	u.trim(u.all)
}

// trim forgets the groups before an offset.
func (u *pendingKeys) trim(end uint64) {
	if len(u.changes) == 0 || u.changes[0].group >= end {
		return
	}
	u.changes = slices.DeleteFunc(u.changes, func(c keyChange) bool { return c.group < end })
	u.hashes, u.indexed = nil, 0
	if len(u.changes) == 0 && cap(u.changes) > 32*fewUnsafe {
		u.changes = nil
	}
}

// has reports whether a key may have an unsafe change.
func (u *pendingKeys) has(l *log.Log, key []byte) bool {
	u.follow(l)
	end, hash := u.safeEnd(), state.Hash(0, key)
	if u.trim(end); u.all > end {
		return true
	}
	if len(u.changes)-u.indexed > fewUnsafe {
		if u.hashes == nil {
			u.hashes = make(map[uint64]bool, len(u.changes))
		}
		for _, c := range u.changes[u.indexed:] {
			u.hashes[c.hash] = true
		}
		u.indexed = len(u.changes)
	}
	return u.hashes[hash] || slices.ContainsFunc(u.changes[u.indexed:], func(c keyChange) bool { return c.hash == hash })
}

// sawOnlySafeKeys reports whether a command has read nothing but keys without an unsafe change.
// REQUIRES: the locks of mask, the command's shards, are held.
func (e *Engine) sawOnlySafeKeys(c *command.Ctx, mask log.ShardSet) bool {
	isUnsafe := func(sh *shard, key []byte) bool { return !e.isSafe(sh) && sh.unsafe.has(sh.log(), key) }
	if c.Cmd.Scope != command.ScopeKeys {
		return false
	}
	if at := c.OnlyKey(); at != 0 {
		return !isUnsafe(e.shards[mask.First()], c.Args[at])
	}
	return !slices.ContainsFunc(c.KeyPositions(), func(i int) bool {
		return isUnsafe(e.shards[c.ShardOf(c.Args[i])], c.Args[i])
	})
}
