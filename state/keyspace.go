package state

import (
	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log/effect"
)

// Keyspace is the keyspace of one shard. REQUIRES for every method: the shard's lock.
//
// Invariant: every record is in the index once and in the key order once. A record with a deadline
// is also in the deadline index once. Between BeginBulk and EndBulk the order and the deadlines may
// lack new records.
type Keyspace struct {
	// Limits are used only by OBJECT ENCODING and by planners, never by a fold; see type Limits.
	Limits Limits

	seed      uint64
	a         *arena.Arena
	idx       index
	ord       order
	dl        deadlines
	fields    deadlines // hashes with field deadlines, by the earliest one
	bytes     int64     // capacity of all records' blocks and all values' blocks
	bulk      bool
	arrived   arrivals // records created since BeginBulk
	scratch   []byte
	ordered   hashOrder   // of the effect that is being folded
	lastPlace lastPlace   // where elements were found last
	clock     int64       // set by SetClock; not state
	access    access      // not state
	idle      idleIndexes // not state
	trash     []trash     // large values that lost their record and are still to be freed
	libs      *Libraries
	slots     slots

	compaction compaction

	places, headers arena.Places // memory for prefetching; empty between calls
}

// perKey is what UsedBytes counts for a key's places in the index and the order, perDeadline for a
// place in a deadline index. Both are averages over the fill of the blocks.
const (
	perKey      = 18
	perDeadline = 24
)

// New returns an empty keyspace whose keys are hashed with seed.
func New(seed uint64) *Keyspace { return newIn(arena.New(), seed) }

// NewSmall is New for a caller that may need thousands of keyspaces. The keyspace maps less memory
// in advance. NewSmall returns ErrNoMemory if the system refuses the memory.
func NewSmall(seed uint64) (*Keyspace, error) {
	a, err := arena.NewSmall()
	if err != nil {
		return nil, err
	}
	return newIn(a, seed), nil
}

func newIn(a *arena.Arena, seed uint64) *Keyspace {
	ks := &Keyspace{seed: seed, Limits: DefaultLimits(), access: access{rnd: seed}}
	ks.reset(a)
	return ks
}

// reset makes ks an empty keyspace in the empty arena a.
func (ks *Keyspace) reset(a *arena.Arena) {
	ks.a = a
	ks.idx = newIndex(ks.a, ks.seed)
	ks.ord = newOrder(ks.a)
	ks.dl = newDeadlines(ks.a)
	ks.fields = newDeadlines(ks.a)
	ks.bytes, ks.trash, ks.lastPlace, ks.idle = 0, nil, lastPlace{}, idleIndexes{}
	ks.arrived = arrivals{sorted: true}
	ks.compaction = compaction{}
	ks.recount()
	ks.hideDeadlines()
}

// Release frees the memory in the background, after the last view is closed. The keyspace must not
// be used afterwards.
func (ks *Keyspace) Release() {
	ks.a.Retire()
	ks.idx, ks.ord, ks.dl, ks.fields = index{}, order{}, deadlines{}, deadlines{}
}

// Lookup finds a key. A key whose deadline has passed is found too: the caller compares the
// deadline with the clock.
func (ks *Keyspace) Lookup(key []byte) (Entry, bool) {
	return ks.LookupHash(Hash(ks.seed, key), key)
}

// Hash returns the hash of a key with the keyspace's seed.
func (ks *Keyspace) Hash(key []byte) uint64 { return Hash(ks.seed, key) }

// LookupHash is Lookup with h == Hash(seed, key) computed by the caller.
func (ks *Keyspace) LookupHash(h uint64, key []byte) (Entry, bool) {
	r := ks.idx.find(h, key)
	return Entry{ks.a, r}, r != 0
}

// Len returns the number of keys, including those whose deadline has passed.
func (ks *Keyspace) Len() int { return ks.idx.n }

// LenWithDeadline returns the number of keys with a deadline, including those whose deadline has
// passed.
func (ks *Keyspace) LenWithDeadline() int { return ks.dl.n }

// UsedBytes returns the memory accounted to the keys, which is what maxmemory limits. Only the
// records count: the number shrinks when they are removed, even while a view still keeps their
// blocks.
func (ks *Keyspace) UsedBytes() int64 {
	return ks.bytes + perKey*int64(ks.Len()) + perDeadline*int64(ks.LenWithDeadline()+ks.fields.n)
}

// Memory returns the sizes of the arena's memory.
func (ks *Keyspace) Memory() arena.Stats { return ks.a.Stats() }

// NextDeadline returns the earliest deadline of all keys and all fields of hashes. During a move it
// leaves out the hidden keys that Due and DueFields have passed, and may be any time before the
// earliest deadline of the other keys.
func (ks *Keyspace) NextDeadline() (ms int64, ok bool) {
	if ks.dl.next != NoDeadline {
		ms, ok = max(ks.dl.next, ks.dl.shown.ms), true
	}
	if f := max(ks.fields.next, ks.fields.shown.ms); ks.fields.next != NoDeadline && (!ok || f < ms) {
		return f, true
	}
	return ms, ok
}

// Due calls f with up to limit keys whose deadline is at or before nowMS, in deadline order. It
// leaves out hidden keys, and may end early after many of them. f must not fold.
func (ks *Keyspace) Due(nowMS int64, limit int, f func(key []byte)) {
	if ks.dl.next == NoDeadline || ks.dl.next > nowMS || limit <= 0 {
		return
	}
	ks.dl.ascendShown(func(d due) bool {
		if d.ms > nowMS {
			return false
		}
		f(keyOf(ks.a, d.ref))
		limit--
		return limit > 0
	})
}

// DueFields calls f with up to limit fields whose deadline is at or before nowMS. Each call has the
// fields of one hash. Hashes come in the order of their earliest deadlines. Hidden keys
// are left out, as by Due. f must not fold.
func (ks *Keyspace) DueFields(nowMS int64, limit int, f func(key []byte, names [][]byte)) {
	if ks.fields.next == NoDeadline || ks.fields.next > nowMS {
		return
	}
	ks.fields.ascendShown(func(d due) bool {
		if d.ms > nowMS || limit <= 0 {
			return false
		}
		names := dueFields(valueAt(ks.a, d.ref), nowMS, limit)
		f(keyOf(ks.a, d.ref), names)
		limit -= len(names)
		return true
	})
}

// AscendPrefix calls f with the keys that start with prefix, in key order, until f returns false. f
// must not fold.
func (ks *Keyspace) AscendPrefix(prefix []byte, f func(Entry) bool) {
	ks.ord.ascendPrefix(prefix, func(r arena.Ref) bool { return f(Entry{ks.a, r}) })
}

// AscendFrom calls f with the keys from start on (inclusive), in key order, until f returns false.
// f must not fold.
func (ks *Keyspace) AscendFrom(start []byte, f func(Entry) bool) {
	ks.ord.ascend(start, func(r arena.Ref) bool { return f(Entry{ks.a, r}) })
}

// Stats counts the keys that start with prefix, are live at now and are not hidden. The cost grows
// with the number of keys that have the prefix. For the empty prefix the cost grows only with the
// number of expired keys.
func (ks *Keyspace) Stats(prefix []byte, now int64) PrefixStats {
	if len(prefix) > 0 {
		return stats(&ks.ord, prefix, now, ks.Hides)
	}
	var s PrefixStats
	s.Keys, s.WithDeadline = ks.Shown()
	ks.dl.ascend(func(d due) bool {
		if d.ms <= now && !ks.Hides(keyOf(ks.a, d.ref)) {
			s.Keys--
			s.WithDeadline--
		}
		return d.ms <= now
	})
	return s
}

func stats(o *order, prefix []byte, now int64, hides func(key []byte) bool) (s PrefixStats) {
	o.eachPrefix(prefix, func(r arena.Ref) {
		switch ms := deadlineOf(o.a.Tail(r)); {
		case hides(keyOf(o.a, r)):
		case ms == NoDeadline:
			s.Keys++
		case ms > now:
			s.Keys++
			s.WithDeadline++
		}
	})
	return s
}

// Rebuild emits the effects that create the key with its value and deadline on a keyspace without
// the key.
func (ks *Keyspace) Rebuild(e Entry, emit func(effect.Effect)) {
	// Nobody asks which effect is the last, so a collection's pieces need not be held back.
	if o := e.Type().ops(); o != nil && deadlineOf(e.a.Tail(e.ref)) == NoDeadline {
		o.rebuild(valueAt(e.a, e.ref), e.Key(), func(x *effect.Effect) bool { emit(*x); return true })
		return
	}
	rebuild(e.a, e.ref, func(x *effect.Effect, _ bool) bool { emit(*x); return true })
}

// maxEmbedded is the longest string whose encoding Redis calls embstr.
const maxEmbedded = 44

// Encoding returns Redis's name of the value's encoding. For strings this is int, embstr or raw.
func (ks *Keyspace) Encoding(e Entry) string {
	if k := e.Type().ops(); k != nil {
		return k.encoding(valueAt(e.a, e.ref), hintOf(e.a.Tail(e.ref)))
	}
	if e.a.Tail(e.ref)[offFlags]&flagRaw != 0 {
		return "raw"
	}
	v := e.Value()
	if _, ok := decimal.Int(v); ok {
		return "int"
	}
	if len(v) <= maxEmbedded {
		return "embstr"
	}
	return "raw"
}
