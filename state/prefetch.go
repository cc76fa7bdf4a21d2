package state

import (
	"slices"

	"github.com/kevydb/kevy/internal/arena"
)

// prefetched is how many bytes of a record PrefetchRecords prefetches, which is all of most small
// records.
const (
	prefetched    = 112
	prefetchedKey = 48 // the header and a usual key
)

// A Lookup waits for memory twice: for the key's place in the index, then for its record. A caller
// that knows many keys in advance prefetches all the places, then all the records, and waits hardly
// longer than for one key.

// PrefetchIndexes prefetches the places in the index of the keys with these hashes. REQUIRES: the
// shard's lock.
func (ks *Keyspace) PrefetchIndexes(hashes []uint64) {
	x, places := &ks.idx, &ks.places
	for some := range slices.Chunk(hashes, arena.MaxPlaces) {
		for _, h := range some {
			e := x.entryOf(h)
			places.Add(x.a, e.ref(), e.width()*e.home(tagOf(h, e.depth())))
		}
		places.Prefetch(8 * probeSlots)
	}
}

// PrefetchRecords prefetches the records of the keys with these hashes. REQUIRES: the shard's lock.
func (ks *Keyspace) PrefetchRecords(hashes []uint64) {
	for some := range slices.Chunk(hashes, arena.MaxPlaces) {
		for _, h := range some {
			if r := ks.idx.guess(h); r != 0 {
				ks.places.Add(ks.a, r, 0)
			} else {
				ks.idx.prefetchCount(h)
			}
		}
		ks.places.Prefetch(prefetched)
	}
}

// prefetchCount prefetches the count of the table for hash h, which a new key changes.
func (x *index) prefetchCount(h uint64) {
	e := x.entryOf(h)
	x.a.Prefetch(e.ref(), e.bytes()-countLen, e.bytes())
}

// prefetchKeys prefetches the keys of the records in a table.
func (x *index) prefetchKeys(t table) {
	var places arena.Places
	for s := range t.all {
		if places.Add(x.a, refOf(s), 0); places.Full() {
			places.Prefetch(prefetchedKey)
		}
	}
	places.Prefetch(prefetchedKey)
}

// PrefetchIndex is PrefetchIndexes for one key.
func (ks *Keyspace) PrefetchIndex(h uint64) { ks.PrefetchIndexes([]uint64{h}) }

// PrefetchRecord is PrefetchRecords for one key.
func (ks *Keyspace) PrefetchRecord(h uint64) { ks.PrefetchRecords([]uint64{h}) }

// Prefetch prefetches the header and the key of the entry's record.
func (e Entry) Prefetch() { e.a.Prefetch(e.ref, 0, prefetchedKey) }

// ValueToCopy is Value for a caller that reads all of the value next. It prefetches the start of a
// long value, because the processor notices a long read only after it has waited several times.
func (e Entry) ValueToCopy() []byte {
	const least, most = 2 << 10, 8 << 10
	v := valueOf(e.a, e.ref)
	if len(v) >= least {
		arena.PrefetchBytes(v[:min(len(v), most)])
	}
	return v
}

// guess returns the first record whose tag fits hash h, or 0. It does not compare the key, so the
// record may belong to another key.
func (x *index) guess(h uint64) arena.Ref {
	if s := x.recent[h>>56]; (s^h)>>tagPos == 0 {
		return refOf(s)
	}
	t, tag := x.tableOf(h)
	s := t.at(t.seek(tag))
	if s>>tagPos != tag || s == 0 {
		return 0
	}
	x.remember(h, refOf(s))
	return refOf(s)
}
