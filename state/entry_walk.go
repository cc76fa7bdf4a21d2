package state

import "github.com/kevydb/kevy/internal/arena"

// The methods of this file read an entry without its keyspace, so they work in a view too. The
// readers of sets, hashes and sorted sets that they return can count and walk through the elements.
// They can't find an element by its name: that needs the keyspace's hash seed.

// Ascend calls f with the view's entries in key order, until f returns false. They are valid until
// the view is closed. Their access clocks and counters must not be read.
func (v *View) Ascend(f func(Entry) bool) {
	v.ord.ascend(nil, func(r arena.Ref) bool { return f(Entry{v.ord.a, r}) })
}

// WalkList returns the elements of a list. REQUIRES: e.Type() == TypeList.
func (e Entry) WalkList() List { return listValue(valueAt(e.a, e.ref)) }

// WalkSet returns the members of a set. REQUIRES: e.Type() == TypeSet.
func (e Entry) WalkSet() Set { return setValue(valueAt(e.a, e.ref)) }

// WalkFields returns the fields of a hash. REQUIRES: e.Type() == TypeHash.
func (e Entry) WalkFields() Fields { return hashValue(valueAt(e.a, e.ref)) }

// WalkZSet returns the elements of a sorted set. REQUIRES: e.Type() == TypeZSet.
func (e Entry) WalkZSet() ZSet { return zsetValue(valueAt(e.a, e.ref)) }

// WalkStream returns the content of a stream. REQUIRES: e.Type() == TypeStream.
func (e Entry) WalkStream() Stream { return streamValue(valueAt(e.a, e.ref)) }
