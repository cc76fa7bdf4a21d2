package state

import (
	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/arena"
)

// The digest of a set of keys is the sum, modulo 2^64, of a 64-bit hash of each live key:
//
//	XXH3-64( XXH3-128(key, seed keySeed), key length,
//	         XXH3-128(value, seed valueSeed), value length, type, deadline )
//
// All numbers are little-endian 64-bit words, low word first.
//
// For a collection, the value's hash comes from its type (kindOps.digest), and the value's length
// is the number of elements.
//
// A sum does not depend on order, and the digests of disjoint sets add up. So the digest is the
// same for any number of shards. The constants must never change, because nodes compare digests.
const (
	keySeed   = 0x6b6579
	valueSeed = 0x76616c7565
)

// Digest returns the number and the digest of the keys that start with prefix and are live at now.
// Digests of several shards add up (modulo 2^64).
func (ks *Keyspace) Digest(prefix []byte, now int64) (keys int, digest uint64) {
	return digestOf(&ks.ord, prefix, now)
}

func digestOf(o *order, prefix []byte, now int64) (keys int, digest uint64) {
	o.eachPrefix(prefix, func(r arena.Ref) {
		b := o.a.Tail(r)
		if ms := deadlineOf(b); ms == NoDeadline || ms > now {
			keys++
			digest += digestRecord(keyOf(o.a, r), valueAt(o.a, r), ms)
		}
	})
	return keys, digest
}

// DigestWhere returns the number and the digest of the keys for which keep returns true, including
// those whose deadline has passed.
func (v *View) DigestWhere(keep func(key []byte) bool) (keys int, digest uint64) {
	a := v.ord.a
	v.ord.eachPrefix(nil, func(r arena.Ref) {
		if key := keyOf(a, r); keep(key) {
			keys++
			digest += digestRecord(key, valueAt(a, r), deadlineOf(a.Tail(r)))
		}
	})
	return keys, digest
}

// Digest returns a hash of the entry's type and value. The key, the deadline and the way of storing
// do not count.
func (e Entry) Digest() uint64 { return digestRecord(nil, valueAt(e.a, e.ref), NoDeadline) }

func digestRecord(key []byte, value value, deadline int64) uint64 {
	k := xxh3.Hash128Seed(key, keySeed)
	var v xxh3.Uint128
	n := len(value.flat)
	if o := value.kind.ops(); o != nil {
		v.Lo, v.Hi = o.digest(value)
		n = o.len(value)
	} else {
		v = xxh3.Hash128Seed(value.flat, valueSeed)
	}
	var b [64]byte
	for i, w := range [8]uint64{
		k.Lo, k.Hi, uint64(len(key)), v.Lo, v.Hi, uint64(n), uint64(value.kind), uint64(deadline),
	} {
		le.PutUint64(b[8*i:], w)
	}
	return xxh3.Hash(b[:])
}
