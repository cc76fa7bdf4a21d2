package engine

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// Watch is one client's set of watched keys (WATCH). Its methods must not be called concurrently,
// except Dirty.
type Watch struct {
	e     *Engine
	dirty atomic.Bool

	mu   sync.Mutex // taken after a shard lock
	keys map[dbKey]*watchedKey
	size int // bytes of the keys' names
}

type watchedKey struct {
	shard int
	// The key was past its deadline when it was watched, so its removal does not count as a change.
	// Guarded by the shard's lock.
	expired bool
}

// NewWatch returns an empty watch.
func (e *Engine) NewWatch() *Watch { return &Watch{e: e} }

// Dirty reports whether a watched key has changed since it was added.
func (w *Watch) Dirty() bool { return w.dirty.Load() }

// Spoil makes the next EXEC refuse, as if a watched key had changed.
func (w *Watch) Spoil() { w.dirty.Store(true) }

// Empty reports whether no key is watched.
func (w *Watch) Empty() bool { return len(w.keys) == 0 }

// Memory returns the bytes that the watched keys take: for each its name and perKey.
func (w *Watch) Memory(perKey int) int { return w.size + perKey*len(w.keys) }

// Add watches a key of a database.
func (w *Watch) Add(db int, key []byte) {
	_, sh := w.e.lockShardOf(key)
	defer sh.mu.Unlock()
	w.add(sh, db, key, w.e.now())
}

// add watches a key from the time now on. REQUIRES: sh is the key's shard, and its lock is held.
func (w *Watch) add(sh *shard, db int, key []byte, now int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	name := dbKey{uint16(db), string(key)}
	if _, has := w.keys[name]; has {
		return
	}
	k := &watchedKey{shard: sh.id}
	if e, ok := sh.In(db).Lookup(key); ok {
		ms, has := e.Deadline()
		k.expired = has && ms <= now
	}

	if sh.watched == nil {
		sh.watched = make(map[dbKey][]*Watch)
	}
	sh.watched[name] = append(sh.watched[name], w)
	if w.keys == nil {
		w.keys = make(map[dbKey]*watchedKey)
	}
	w.keys[name] = k
	w.size += len(key)
}

// Clear forgets all keys and the dirty mark (UNWATCH, EXEC, DISCARD, disconnect).
func (w *Watch) Clear() {
	w.mu.Lock()
	keys := w.keys
	w.keys, w.size = nil, 0
	w.mu.Unlock()
	for name, k := range keys {
		sh := w.e.shards[k.shard]
		sh.locked(func() {
			list := slices.DeleteFunc(sh.watched[name], func(o *Watch) bool { return o == w })
			if len(list) == 0 {
				delete(sh.watched, name)
			} else {
				sh.watched[name] = list
			}
		})
	}
	w.dirty.Store(false)
}

// dirtyAt reports whether EXEC must refuse, because a key has changed or passed its deadline since
// it was watched. REQUIRES: the locks of the watched keys' shards are held.
func (w *Watch) dirtyAt(now int64) bool {
	if w.dirty.Load() {
		return true
	}
	for name, k := range w.keys {
		if !w.e.Serves([]byte(name.key)) {
			return true // the target of a move may have changed the key
		}
		if k.expired {
			continue
		}
		if e, ok := w.e.shards[k.shard].In(int(name.db)).Lookup([]byte(name.key)); ok {
			if ms, has := e.Deadline(); has && ms <= now {
				return true
			}
		}
	}
	return false
}

func (w *Watch) mask() (m log.ShardSet) {
	for _, k := range w.keys {
		m.Add(k.shard)
	}
	return m
}

// touchWatched marks the watches of the keys that an effect is about to change. A FLUSHALL or
// FLUSHDB changes the keys that exist. REQUIRES: sh.mu held.
func (sh *shard) touchWatched(e *effect.Effect) {
	if e.Op.Keys() == effect.NoKeys {
		for key, list := range sh.watched {
			if other, ok := SwappedWith(e, key.db); ok {
				sh.touchSwapped(key, list, int(other))
			} else if _, there := sh.In(int(key.db)).Lookup([]byte(key.key)); there && flushes(e, key.db) {
				markDirty(list, key, true)
			}
		}
		return
	}
	e.EachKey(func(key []byte) {
		if list := sh.watched[dbKey{e.DB, string(key)}]; len(list) > 0 {
			markDirty(list, dbKey{e.DB, string(key)}, e.Op == effect.Del)
		}
	})
}

// touchSwapped marks the watches of a key whose database is about to get the keys of the database
// other. A key that neither of them has does not change. Neither does one that clients don't see
// before and after, because its deadline has passed. REQUIRES: sh.mu held.
func (sh *shard) touchSwapped(key dbKey, list []*Watch, other int) {
	_, was := sh.In(int(key.db)).Lookup([]byte(key.key))
	next, is := sh.In(other).Lookup([]byte(key.key))
	if !was && !is {
		return
	}
	for _, w := range list {
		past := false
		if is {
			ms, has := next.Deadline()
			past = has && ms <= w.e.now()
		}
		w.mu.Lock()
		k := w.keys[key]
		if unseen := k.expired || !was; unseen && (!is || past) {
			k.expired = past
		} else {
			w.dirty.Store(true)
		}
		w.mu.Unlock()
	}
}

// markDirty marks the watches in list, those of key. removed says that the key is being removed:
// then a watch that saw the key expired already is not marked, but later changes of the key will
// mark it.
func markDirty(list []*Watch, key dbKey, removed bool) {
	for _, w := range list {
		if removed && w.forgetExpired(key) {
			continue
		}
		w.dirty.Store(true)
	}
}

// forgetExpired reports whether key was past its deadline when it was watched. From now on the
// watch treats the key as absent. REQUIRES: the key's shard lock is held.
func (w *Watch) forgetExpired(key dbKey) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	k := w.keys[key]
	if k == nil || !k.expired {
		return false
	}
	k.expired = false
	return true
}
