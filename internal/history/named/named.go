// Package named reads the fields of a hash and the members of a set or sorted set in one way.
package named

import "github.com/kevydb/kevy/state"

// HasParts reports whether the values of a type consist of fields or members.
func HasParts(t state.Type) bool {
	//exhaustive:enforce
	switch t {
	case state.TypeHash, state.TypeSet, state.TypeZSet:
		return true
	case state.TypeNone, state.TypeString, state.TypeList, state.TypeStream:
		// Their bytes, elements and entries have positions, not names.
	}
	return false
}

// Parts reads the fields of a hash, or the members of a set or sorted set. The zero value has
// no parts. It is valid until the next fold in its keyspace.
type Parts struct {
	typ   state.Type
	ks    *state.Keyspace
	entry state.Entry
}

// PartsOf returns the named parts of a key. A key of another type has none.
func PartsOf(ks *state.Keyspace, entry state.Entry) Parts {
	return Parts{entry.Type(), ks, entry}
}

// Get returns the value of a field or the score of a member, and when a field expires. A member of
// a set has the empty value. The value is nil if there is no such part.
func (n Parts) Get(name []byte) (value []byte, expiry int64) {
	//exhaustive:enforce
	switch n.typ {
	case state.TypeHash:
		if f, ok := new(n.ks.Fields(n.entry)).Get(name); ok {
			if f.Value == nil {
				f.Value = []byte{}
			}
			return f.Value, f.Deadline
		}
	case state.TypeSet:
		if new(n.ks.Set(n.entry)).Has(name) {
			return []byte{}, state.NoDeadline
		}
	case state.TypeZSet:
		if score, ok := new(n.ks.ZSet(n.entry)).Score(name); ok {
			return state.AppendScore(nil, score), state.NoDeadline
		}
	case state.TypeNone, state.TypeString, state.TypeList, state.TypeStream:
		// They have no named parts.
	}
	return nil, state.NoDeadline
}

// Each calls f with the name of each part, in no particular order. A name is valid until f returns.
func (n Parts) Each(f func(name []byte)) {
	//exhaustive:enforce
	switch n.typ {
	case state.TypeHash:
		new(n.ks.Fields(n.entry)).Each(func(x *state.Field) bool { f(x.Name); return true })
	case state.TypeSet:
		new(n.ks.Set(n.entry)).Each(func(m []byte) bool { f(m); return true })
	case state.TypeZSet:
		c := new(n.ks.ZSet(n.entry)).At(0)
		for _, m, ok := c.Next(); ok; _, m, ok = c.Next() {
			f(m)
		}
	case state.TypeNone, state.TypeString, state.TypeList, state.TypeStream:
		// They have no named parts.
	}
}
