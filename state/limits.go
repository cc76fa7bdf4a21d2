package state

import "github.com/kevydb/kevy/internal/arena"

// Limits are the bounds at which OBJECT ENCODING reports that a collection has left its compact
// form. They are Redis's settings of the same names. They affect only the record's hint, which
// is not state, and what planners read from them. What a fold stores never depends on them.
type Limits struct {
	HashEntries, HashValue   int // hash-max-listpack-entries, -value
	IntsetEntries            int // set-max-intset-entries
	SetEntries, SetValue     int // set-max-listpack-entries, -value
	ZSetEntries, ZSetValue   int // zset-max-listpack-entries, -value
	ListSize, StreamEntries  int // list-max-listpack-size, stream-node-max-entries
	StreamBytes, SparseBytes int // stream-node-max-bytes, hll-sparse-max-bytes
	// Limits for the producers of a new stream: stream-idmp-duration, stream-idmp-maxsize. 0 means
	// the defaults.
	ProducerSeconds, ProducerIDs int

	PlainDump  bool // DUMP does not compress strings (rdbcompression no)
	ValkeyDump bool // DUMP is for a Valkey (dump-format valkey)
}

// DefaultLimits are Redis's defaults.
func DefaultLimits() Limits {
	return Limits{
		HashEntries: 512, HashValue: 64, IntsetEntries: 512, SetEntries: 128, SetValue: 64,
		ZSetEntries: 128, ZSetValue: 64, ListSize: -2, StreamEntries: 100, StreamBytes: 4096, SparseBytes: 3000,
	}
}

// hintLarge in a record's hint says that the value has left its compact form. The bit stays
// until the key is created again.
const hintLarge = 1

// Hint returns the record's hint, from which OBJECT ENCODING reads what the value itself does
// not show. SetHint copies it to another record.
func (ks *Keyspace) Hint(e Entry) byte { return hintOf(e.a.Tail(e.ref)) }

// SetHint gives a record a hint that Hint has returned.
func (ks *Keyspace) SetHint(e Entry, hint byte) { putHint(e.a.Tail(e.ref), hint) }

// setHint adds bits to the record's hint.
func (ks *Keyspace) setHint(r arena.Ref, bits byte) { ks.a.Tail(r)[offFlags] |= bits << hintShift }
