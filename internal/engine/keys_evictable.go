package engine

import (
	"runtime"

	"github.com/kevydb/kevy/state"
)

// Eviction returns the policy of SetEviction.
func (e *Engine) Eviction() Eviction {
	if p := e.evictor.by.Load(); p != nil {
		return *p
	}
	return Eviction{}
}

// Shortfall returns by how many bytes the keys would exceed Host.KeyLimit if they grew by so many,
// or 0. It takes no locks.
func (e *Engine) Shortfall(grow int64) int64 {
	if e.large.host.KeyLimit == nil {
		return 0
	}
	limit, limited := e.large.host.KeyLimit()
	if !limited {
		return 0
	}
	return max(e.UsedNow()+grow-limit, 0)
}

// evictableStep is about how many keys Evictable looks at while it holds a shard's lock.
const evictableStep = 512

// Evictable counts keys that the policy may delete, and their memory. It stops when it has found
// enough bytes. It takes the keys in the order of their hashes, from all shards and databases in
// turn, so they are a sample. REQUIRES: the caller holds no shard's lock.
func (e *Engine) Evictable(enough int64) (bytes, keys int64) {
	p := e.Eviction()
	if p.By == EvictNothing {
		return 0, 0
	}
	type scan struct {
		sh     *shard
		db     int
		cursor uint64
	}
	var queue []scan
	for _, sh := range e.shards {
		sh.locked(func() {
			for db, ks := range sh.dbs.All() {
				if _, withDeadline := ks.Shown(); withDeadline > 0 || !p.Volatile {
					queue = append(queue, scan{sh: sh, db: db})
				}
			}
		})
	}

	for ; len(queue) > 0 && bytes < enough; queue = queue[1:] {
		s := queue[0]
		s.sh.locked(func() {
			ks := s.sh.dbs.In(s.db)
			s.cursor = ks.Scan(s.cursor, evictableStep, func(entry state.Entry) {
				if mayEvict(ks, entry, &p) {
					bytes, keys = bytes+ks.UsedBy(entry), keys+1
				}
			})
		})
		if s.cursor != 0 {
			queue = append(queue, s)
		}
		runtime.Gosched() // a client that waits for the lock gets it
	}
	return bytes, keys
}
