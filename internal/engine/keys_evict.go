package engine

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Eviction says which keys are deleted when memory is short: maxmemory-policy and its settings.
type Eviction struct {
	Volatile bool // only keys with a deadline
	By       EvictBy
	Samples  int           // keys looked at for each key that is deleted
	Slice    time.Duration // how long one Evict may take; 0 means no limit
	// LogFactor and DecayTime configure the access counters, which exist only with EvictFrequency.
	LogFactor, DecayTime int
}

// EvictBy says which keys are deleted first.
type EvictBy int

// Orders in which keys are deleted.
const (
	EvictNothing   EvictBy = iota
	EvictIdle              // the one not accessed for longest
	EvictFrequency         // the one accessed least
	EvictRandom
	EvictDeadline // the one that is due first
)

// settings returns the configuration that a new keyspace gets.
func (e *Engine) settings() keyspaces.Settings {
	s := keyspaces.Settings{
		Limits: *e.limits.Load(), CountSlots: e.markers.counted.Load(),
		Clock: uint32(e.now() / 1000), // Redis's clock has 32 bits too
	}
	if p := e.evictor.by.Load(); p != nil {
		s.LFU = p.By == EvictFrequency
		s.LogFactor, s.DecayTime = p.LogFactor, p.DecayTime
	}
	return s
}

// SetEviction changes which keys are evicted. REQUIRES: the caller holds no shard's lock.
func (e *Engine) SetEviction(p Eviction) {
	e.evictor.mu.Lock()
	defer e.evictor.mu.Unlock()
	e.evictor.pool = e.evictor.pool[:0]

	e.lock(e.all())
	defer e.unlock(e.all())
	e.evictor.by.Store(&p)
	for _, sh := range e.shards {
		sh.dbs.Configure(func(ks *state.Keyspace) { ks.SetLFU(p.By == EvictFrequency, p.LogFactor, p.DecayTime) })
	}
}

// MeasureMemory switches the measurement for UsedNow on or off.
func (e *Engine) MeasureMemory(on bool) {
	e.lock(e.all())
	defer e.unlock(e.all())
	e.evictor.measured.Store(on)
	for _, sh := range e.shards {
		sh.used.Store(sh.dbs.UsedBytes())
	}
}

// UsedNow returns what UsedBytes returns, but takes no locks. REQUIRES: MeasureMemory(true).
func (e *Engine) UsedNow() (n int64) {
	for _, sh := range e.shards {
		n += sh.used.Load()
	}
	return n
}

// measure updates the value of UsedNow after a change. REQUIRES: the locks of mask are held.
func (e *Engine) measure(mask log.ShardSet) {
	if !e.evictor.measured.Load() {
		return
	}
	for ; mask != 0; mask = mask.Rest() { // without another variable the compiler can inline this function
		sh := e.shards[mask.First()]
		sh.used.Store(sh.dbs.UsedBytes())
	}
}

// Evicted returns how many keys have been evicted since the start or ResetStats.
func (e *Engine) Evicted() uint64 { return e.evictor.evicted.Load() }

// poolSize is how many candidates are kept from one eviction to the next. The more there are, the
// closer the choice comes to the best of all keys.
// The pool and its size are Salvatore Sanfilippo's design for Redis.
const poolSize = 16

// victim is a candidate for eviction. The one with the highest score is deleted first.
type victim struct {
	shard int
	db    int
	key   []byte
	score int64
}

// Outcome is the result of Evict.
type Outcome int

// Results of Evict.
const (
	EvictDone    Outcome = iota
	EvictRunning         // the time was over before there was room
	EvictFailed          // no key is left that may be deleted
)

// evictor chooses keys. Lock order: mu, then shard locks. So nobody may evict who holds a shard's
// lock.
type evictor struct {
	mu    lockorder.Mutex[lockorder.Eviction]
	pool  []victim // ascending by score
	spare []byte   // memory for the key of the next candidate
	next  int      // shard that was sampled last

	// The DEL that is being logged. As local variables these would be garbage after each eviction.
	del  [1]command.Planned
	args [1][]byte

	by       atomic.Pointer[Eviction]
	measured atomic.Bool // UsedNow is up to date
	evicted  atomic.Uint64
}

// Evict deletes keys as long as over reports that too much memory is used. Each key is deleted by a
// DEL frame of its own with the cause "evicted". Evict adds what it has logged to t. REQUIRES: the
// caller holds no shard's lock; MeasureMemory(true).
func (e *Engine) Evict(t *Ticket, over func() bool) Outcome {
	p := e.evictor.by.Load()
	if p == nil || p.By == EvictNothing {
		return EvictFailed
	}
	v := &e.evictor
	v.mu.Lock()
	defer v.mu.Unlock()

	began := time.Now()
	for n := 1; over(); n++ {
		if n%16 == 0 && p.Slice > 0 && time.Since(began) > p.Slice {
			return EvictRunning
		}
		if e.Housekeep(evictHousekeep) {
			// The values deleted so far had memory left to give back.
			continue
		}
		if over() && !e.evictOne(p, t) {
			return EvictFailed
		}
	}
	return EvictDone
}

// evictHousekeep is how many slices of deleted large values are freed on each shard between two
// looks at the memory.
const evictHousekeep = 32

// evictReclaim is how many blocks are visited after each eviction, while pages are sparse.
const evictReclaim = 16

// Housekeep frees up to n slices of deleted large values on each shard, and reports whether it
// freed any.
func (e *Engine) Housekeep(n int) (some bool) {
	for _, sh := range e.shards {
		sh.locked(func() {
			defer endIfPanicked()
			for _, ks := range sh.dbs.All() {
				if before := ks.Trash(); before > 0 {
					some = true
					ks.Housekeep(n)
					sh.tidied += uint64(before - ks.Trash())
					e.measure(log.OneShard(sh.id))
				}
			}
		})
	}
	return some
}

// evictOne deletes one key and reports whether it found one. REQUIRES: evictor.mu held.
func (e *Engine) evictOne(p *Eviction, t *Ticket) bool {
	for range 2 * len(e.shards) {
		if p.By == EvictRandom || p.By == EvictDeadline {
			if v, ok := e.direct(p); ok && e.evictKey(v, p, t) {
				return true
			}
			continue
		}

		e.fill(p)
		for len(e.evictor.pool) > 0 {
			last := len(e.evictor.pool) - 1
			v := e.evictor.pool[last]
			e.evictor.pool, e.evictor.spare = e.evictor.pool[:last], v.key
			if e.evictKey(v, p, t) {
				return true
			}
		}
	}
	return false
}

// direct chooses a key without the pool: a random key of the next shard, or the key on any shard
// that is due first.
func (e *Engine) direct(p *Eviction) (v victim, ok bool) {
	if p.By == EvictRandom {
		sh := e.nextShard()
		sh.mu.Lock()
		defer sh.mu.Unlock()
		db, ks := sh.dbs.Draw()
		if entry, has := sample(ks, p); has {
			return victim{shard: sh.id, db: db, key: bytes.Clone(entry.Key())}, true
		}
		return v, false
	}
	for _, sh := range e.shards {
		sh.locked(func() {
			for db, ks := range sh.dbs.All() {
				entry, has := ks.Soonest()
				if !has && ks.Hidden() > 0 {
					entry, has = sample(ks, p)
				}
				if has {
					if ms, _ := entry.Deadline(); !ok || ms < v.score {
						v, ok = victim{shard: sh.id, db: db, key: bytes.Clone(entry.Key()), score: ms}, true
					}
				}
			}
		})
	}
	return v, ok
}

// nextShard returns the shard to sample next. REQUIRES: evictor.mu held.
func (e *Engine) nextShard() *shard {
	e.evictor.next = (e.evictor.next + 1) % len(e.shards)
	return e.shards[e.evictor.next]
}

// mayEvict reports whether p allows to delete a key. Hidden keys are never deleted.
func mayEvict(ks *state.Keyspace, entry state.Entry, p *Eviction) bool {
	if p.Volatile {
		if _, has := entry.Deadline(); !has {
			return false
		}
	}
	return !ks.Hides(entry.Key())
}

// hiddenDraws is how many keys sample draws if they are hidden.
const hiddenDraws = 256

// sample returns a random key that p allows to delete.
func sample(ks *state.Keyspace, p *Eviction) (state.Entry, bool) {
	draw := ks.Random
	shown, withDeadline := ks.Shown()
	if p.Volatile {
		draw, shown = ks.RandomVolatile, withDeadline
	}
	for range min(shown, 1) * hiddenDraws {
		if entry, ok := draw(rand.Uint64()); !ok || mayEvict(ks, entry, p) {
			return entry, ok
		}
	}
	return state.Entry{}, false
}

// fill adds samples of the next shard to the pool, of each of its databases.
func (e *Engine) fill(p *Eviction) {
	sh := e.nextShard()
	now := e.now() / 1000
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for db, ks := range sh.dbs.All() {
		// Neighbours are the cheapest samples. Single draws replace those that may not be deleted.
		samples := slices.DeleteFunc(ks.Sample(make([]state.Entry, 0, 16), p.Samples, rand.Uint64()),
			func(entry state.Entry) bool { return !mayEvict(ks, entry, p) })
		for range p.Samples - len(samples) {
			if entry, ok := sample(ks, p); ok {
				samples = append(samples, entry)
			}
		}
		for _, entry := range samples {
			score := max(0, now-int64(entry.Access()))
			if p.By == EvictFrequency {
				score = 255 - int64(ks.Freq(entry, uint32(now))) // a clock of 32 bits
			}
			e.evictor.add(victim{sh.id, db, entry.Key(), score})
		}
	}
}

// add puts a candidate into the pool, unless the pool has it already or is full of better ones. It
// copies the key.
func (v *evictor) add(c victim) {
	if len(v.pool) == poolSize && c.score <= v.pool[0].score {
		return
	}
	at := 0
	for i := range v.pool {
		x := &v.pool[i]
		if x.shard == c.shard && x.db == c.db && bytes.Equal(x.key, c.key) {
			return
		}
		if x.score < c.score {
			at++
		}
	}

	// The candidate takes the memory of the one that has left the pool last.
	if len(v.pool) == poolSize {
		v.spare = v.pool[0].key
		v.pool = slices.Delete(v.pool, 0, 1)
		at--
	}
	c.key, v.spare = append(v.spare[:0], c.key...), nil
	v.pool = slices.Insert(v.pool, at, c)
}

// evictKey deletes a key if it still exists and may be deleted, and reports whether it did.
// REQUIRES: evictor.mu held.
func (e *Engine) evictKey(v victim, p *Eviction, t *Ticket) bool {
	sh := e.shards[v.shard]
	now := e.now()
	locked := e.lockWide(log.OneShard(sh.id))
	defer e.finish(locked, now)
	entry, ok := sh.dbs.In(v.db).Lookup(v.key)
	if !ok || !mayEvict(sh.dbs.First(), entry, p) {
		return false
	}

	planned, args := &e.evictor.del, &e.evictor.args
	args[0] = v.key
	planned[0] = command.Planned{Shard: sh.id, Effect: effect.Effect{Op: effect.Del, DB: uint16(v.db), Args: args[:]}}
	if e.commit(planned[:], now, log.ByEviction, t) != nil {
		return false
	}
	e.evictor.evicted.Add(1)

	// A cache can replace all its keys between two rounds of the expirer.
	sh.reclaim(sh.dbs.In(v.db), evictReclaim, now)
	return true
}
