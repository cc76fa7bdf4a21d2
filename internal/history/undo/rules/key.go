package rules

import (
	"cmp"
	"hash/maphash"

	"github.com/kevydb/kevy/internal/history/named"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Key is a key in a keyspace. It is valid until the next fold there.
type Key struct {
	Keyspace *state.Keyspace
	Entry    state.Entry
	Exists   bool
}

// Lookup finds a key, also one whose TTL has passed.
func Lookup(ks *state.Keyspace, key []byte) Key {
	entry, ok := ks.Lookup(key)
	return Key{ks, entry, ok}
}

// KeyOf returns the key of an entry of a keyspace.
func KeyOf(ks *state.Keyspace, entry state.Entry) Key { return Key{ks, entry, true} }

// Type returns the type of the key, or TypeNone if it does not exist.
func (k Key) Type() state.Type {
	if !k.Exists {
		return state.TypeNone
	}
	return k.Entry.Type()
}

// TTL returns when the key expires, or state.NoDeadline.
func (k Key) TTL() (ms int64) {
	if k.Exists {
		ms, _ = k.Entry.Deadline()
	}
	return ms
}

// Len returns the number of elements of a collection, or of bytes of a string.
func (k Key) Len() int {
	//exhaustive:enforce
	switch k.Type() {
	case state.TypeString:
		return len(k.Entry.Value())
	case state.TypeHash:
		return new(k.Keyspace.Fields(k.Entry)).Len()
	case state.TypeSet:
		return new(k.Keyspace.Set(k.Entry)).Len()
	case state.TypeZSet:
		return new(k.Keyspace.ZSet(k.Entry)).Len()
	case state.TypeList:
		return k.Entry.ListLen()
	case state.TypeStream:
		return new(k.Keyspace.Stream(k.Entry)).Len()
	case state.TypeNone:
		// There is no key.
	}
	return 0
}

// numParts returns the number of parts, without the TTL.
func (k Key) numParts() int {
	if k.Exists && !hasNames(k.Type()) {
		return 1
	}
	return k.Len()
}

// read returns the value of a part. A key of another type does not have the part. The value of a
// list or stream is good only for comparing: see readWhole.
func (k Key) read(id Part) Value {
	if id != TTLPart && k.Type() != id.Type {
		return Value{}
	}
	//exhaustive:enforce
	switch id.Type {
	case state.TypeString:
		return Value{Exists: true, Text: string(k.Entry.Value())}
	case state.TypeHash, state.TypeSet, state.TypeZSet:
		text, ttl := named.PartsOf(k.Keyspace, k.Entry).Get([]byte(id.Name))
		return Value{Exists: text != nil, Text: string(text), TTL: ttl}
	case state.TypeList:
		var sum listSum
		l := k.Keyspace.List(k.Entry)
		l.Range(0, l.Len(), false, func(text []byte) bool { sum.add(text); return true })
		return sum.value()
	case state.TypeStream:
		stream := Collection{Type: id.Type, Len: k.Len(), digest: k.Entry.Digest(), size: k.Keyspace.Size(k.Entry)}
		return Value{Exists: true, Collection: &stream}
	case state.TypeNone:
		// This is TTLPart.
	}
	return ttlValue(k.TTL())
}

// ttlValue returns the value of TTLPart.
func ttlValue(ms int64) Value { return Value{Exists: ms != state.NoDeadline, TTL: ms} }

// listSum sums up the elements of a list, which need not be in a keyspace.
type listSum Collection

var listSeed = maphash.MakeSeed()

// add adds the next element of a list to its length, size and digest. Verdicts compare lists by
// their digests, so the digest depends on the order of the elements.
func (s *listSum) add(text []byte) {
	s.digest = maphash.Comparable(listSeed, [2]uint64{s.digest, maphash.Bytes(listSeed, text)})
	s.Len++
	s.size += len(text) + 1
}

// value returns the value of the list whose elements have been added.
func (s *listSum) value() Value {
	s.Type = state.TypeList
	return Value{Exists: true, Collection: (*Collection)(s)}
}

// readWhole returns the value of a part in a form that an undo can write. For a list or stream,
// read gives only a digest, so readWhole adds the effects that create it. They leave out the TTL,
// which is a part of its own.
func (k Key) readWhole(id Part) Value {
	v := k.read(id)
	if v.Collection != nil {
		k.Keyspace.Rebuild(k.Entry, func(e effect.Effect) {
			if e.Op != effect.PExpireAt {
				v.Collection.effects = append(v.Collection.effects, CloneEffect(&e))
			}
		})
	}
	return v
}

// Summary returns the text of a string, or the type and length of any other key.
func (k Key) Summary() Value {
	if !k.Exists || k.Type() == state.TypeString {
		return k.read(Part{Type: state.TypeString})
	}
	return Value{Exists: true, Collection: &Collection{Type: k.Type(), Len: k.Len()}}
}

// appendParts appends the parts of the key's value to a list. The TTL is not among them.
func (k Key) appendParts(parts []Part) []Part {
	switch typ := k.Type(); {
	case hasNames(typ):
		named.PartsOf(k.Keyspace, k.Entry).Each(func(name []byte) { parts = append(parts, Part{typ, string(name)}) })
	case k.Exists:
		parts = append(parts, Part{Type: typ})
	}
	return parts
}

// CopyTo creates the key in another keyspace, if it exists. A trial works on such a copy.
func (k Key) CopyTo(to *state.Keyspace) (err error) {
	if k.Exists {
		k.Keyspace.Rebuild(k.Entry, func(e effect.Effect) { err = cmp.Or(err, Fold(to, &e)) })
	}
	return err
}

// Fold applies an effect to a keyspace.
func Fold(ks *state.Keyspace, e *effect.Effect) error {
	_, err := ks.Fold(e)
	return err
}
