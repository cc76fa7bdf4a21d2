package state

import "github.com/kevydb/kevy/internal/arena"

// Every record has an access clock (unix seconds) and an access counter. OBJECT IDLETIME and OBJECT
// FREQ show them, and eviction uses them to choose keys. Neither is part of the state: they are in
// no digest and in no snapshot, and may change under an open view. A record that is created or
// overwritten counts as accessed.
//
// The counter is Robert Morris's approximate one, with the odds and the decay that Salvatore
// Sanfilippo chose for Redis. So lfu-log-factor and lfu-decay-time mean the same here.

// freqNew is the counter of a new record. It is above zero so that a new key is not evicted before
// it had a chance to be used.
const freqNew = 5

// access has the settings by which a keyspace records accesses.
type access struct {
	now    uint32 // unix seconds
	lfu    bool
	factor int    // lfu-log-factor: the higher, the more accesses a step of the counter takes
	decay  int    // lfu-decay-time: minutes after which a counter loses a step; 0: never
	rnd    uint64 // state of the random numbers for the counters
}

// SetAccessClock sets the time (unix seconds) that the next folds record as the time of access.
func (ks *Keyspace) SetAccessClock(seconds uint32) { ks.access.now = seconds }

// SetLFU sets whether access counters are kept, and their settings lfu-log-factor and
// lfu-decay-time.
func (ks *Keyspace) SetLFU(on bool, factor, decay int) {
	ks.access.lfu, ks.access.factor, ks.access.decay = on, factor, decay
}

// Touch records an access to e at the given time.
func (ks *Keyspace) Touch(e Entry, seconds uint32) { ks.access.note(e.a.Tail(e.ref), seconds) }

// SetAccess sets the access clock and the access counter.
func (ks *Keyspace) SetAccess(e Entry, seconds uint32, freq uint8) {
	b := e.a.Tail(e.ref)
	le.PutUint32(b[offAccess:], seconds)
	b[offFreq] = freq
}

// Freq returns the access counter at the given time (unix seconds), after its decay.
func (ks *Keyspace) Freq(e Entry, seconds uint32) uint8 {
	return ks.access.freq(e.a.Tail(e.ref), seconds)
}

// note records an access to the record whose bytes are b.
func (x *access) note(b []byte, seconds uint32) {
	if x.lfu {
		b[offFreq] = x.more(x.freq(b, seconds))
	}
	le.PutUint32(b[offAccess:], seconds)
}

// fresh sets the access clock and counter of the new record whose bytes are b.
func (x *access) fresh(b []byte) {
	le.PutUint32(b[offAccess:], x.now)
	b[offFreq] = freqNew
}

// freq returns the counter minus the steps that decayed since the last access.
func (x *access) freq(b []byte, seconds uint32) uint8 {
	n, last := b[offFreq], le.Uint32(b[offAccess:])
	if x.decay <= 0 || seconds <= last {
		return n
	}
	lost := int(seconds/60-last/60) / x.decay
	if lost >= int(n) {
		return 0
	}
	return n - uint8(lost)
}

// more returns counter n after one more access. The counter is logarithmic: the higher n is, the
// less likely a step is.
func (x *access) more(n uint8) uint8 {
	if n == 255 {
		return n
	}
	x.rnd = x.rnd*6364136223846793005 + 1442695040888963407
	base := max(0, int64(n)-freqNew)
	if float64(x.rnd>>11)/(1<<53)*float64(base*int64(x.factor)+1) < 1 {
		n++
	}
	return n
}

// RandomVolatile returns a key with a deadline, chosen by rnd. While at least one key in 64 has a
// deadline, it draws keys until one has. When such keys are rarer, it draws a point in time and
// takes a key that expires about then.
func (ks *Keyspace) RandomVolatile(rnd uint64) (Entry, bool) {
	n := ks.dl.n
	if n == 0 {
		return Entry{}, false
	}
	const rare = 64
	if ks.Len()/n < rare {
		for range 4 * rare {
			rnd = rnd*6364136223846793005 + 1442695040888963407
			if e, ok := ks.Random(rnd); ok {
				if _, has := e.Deadline(); has {
					return e, true
				}
			}
		}
	}
	return Entry{ks.a, ks.dl.random(rnd)}, true
}

// random returns a record of the deadline index: rnd chooses a point in time, then an entry of the
// leaf for that time. REQUIRES: the index is not empty.
func (d *deadlines) random(rnd uint64) arena.Ref {
	d.apply()
	w := d.words(d.t.last().leaf)
	at := due{ms: d.next}
	if span := uint64(dueAt(w, int(w[0])-1).ms-d.next) + 1; span > 1 {
		at.ms += int64(rnd >> 8 % span)
	}
	w = d.words(d.floor(at).leaf)
	return dueAt(w, int((rnd*0x9e3779b97f4a7c15)>>33)%int(w[0])).ref
}

// Soonest returns the key with the earliest deadline. It leaves out hidden keys, and may find
// nothing after many of them.
func (ks *Keyspace) Soonest() (e Entry, ok bool) {
	ks.dl.ascendShown(func(d due) bool {
		e, ok = Entry{ks.a, d.ref}, true
		return false
	})
	return e, ok
}

// Trash returns how many large values are waiting to be freed; see Housekeep.
func (ks *Keyspace) Trash() int { return len(ks.trash) }
