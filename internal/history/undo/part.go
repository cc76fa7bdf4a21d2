package undo

import (
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// partID names a part of a key's value. A string, a list and a stream are one part without a name.
type partID struct {
	typ  state.Type
	name string
}

// hasNames reports whether the parts of a type have names.
func hasNames(t state.Type) bool {
	return t == state.TypeHash || t == state.TypeSet || t == state.TypeZSet
}

// value is the value of a part. The zero value is that of a part that does not exist.
type value struct {
	exists bool
	text   string // of a string or a field; the score of a member
	ttl    int64  // of a field, in unix milliseconds
	whole  *whole // of a list or stream
}

// whole is the value of a list or stream.
type whole struct {
	digest  uint64
	length  int
	size    int
	effects []effect.Effect // create the key, without its TTL; only in a former value
}

// at returns the value at a time: a field whose TTL has passed does not exist.
func (v value) at(now int64) value {
	if passed(v.ttl, now) {
		return value{}
	}
	return v
}

func (v value) equal(w value) bool {
	if v.whole != nil && w.whole != nil {
		return v.whole.digest == w.whole.digest
	}
	return v == w
}

// partOverhead is about the memory that a part takes beside its name and text, in bytes.
const partOverhead = 16

// size returns about how much memory the part takes in the store.
func (v value) size(id partID) int {
	switch {
	case v.whole != nil:
		return v.whole.size
	case v.exists:
		return len(id.name) + len(v.text) + partOverhead
	}
	return 0
}

// passed reports whether a TTL, given as unix milliseconds, has passed.
func passed(ttl, now int64) bool { return ttl != state.NoDeadline && ttl <= now }

// keyState is a key in a keyspace. It is valid until the next fold.
type keyState struct {
	ks     *state.Keyspace
	entry  state.Entry
	exists bool
}

func lookup(ks *state.Keyspace, key []byte) keyState {
	entry, ok := ks.Lookup(key)
	return keyState{ks, entry, ok}
}

func (k keyState) typ() state.Type {
	if !k.exists {
		return state.TypeNone
	}
	return k.entry.Type()
}

// ttl returns when the key expires, or state.NoDeadline.
func (k keyState) ttl() (ms int64) {
	if k.exists {
		ms, _ = k.entry.Deadline()
	}
	return ms
}

// length returns the number of elements of a collection, or of bytes of a string.
func (k keyState) length() int {
	switch k.typ() {
	case state.TypeString:
		return len(k.entry.Value())
	case state.TypeHash:
		return new(k.ks.Fields(k.entry)).Len()
	case state.TypeSet:
		return new(k.ks.Set(k.entry)).Len()
	case state.TypeZSet:
		return new(k.ks.ZSet(k.entry)).Len()
	case state.TypeList:
		return k.entry.ListLen()
	case state.TypeStream:
		return new(k.ks.Stream(k.entry)).Len()
	}
	return 0
}

// parts returns the number of parts, without the TTL.
func (k keyState) parts() int {
	if k.exists && !hasNames(k.typ()) {
		return 1
	}
	return k.length()
}

// read returns the value of a part, to compare it.
func (k keyState) read(id partID) value {
	if k.typ() != id.typ {
		return value{}
	}
	switch name := []byte(id.name); id.typ {
	case state.TypeString:
		return value{exists: true, text: string(k.entry.Value())}
	case state.TypeHash:
		if f, ok := new(k.ks.Fields(k.entry)).Get(name); ok {
			return value{exists: true, text: string(f.Value), ttl: f.Deadline}
		}
	case state.TypeSet:
		return value{exists: new(k.ks.Set(k.entry)).Has(name)}
	case state.TypeZSet:
		if score, ok := new(k.ks.ZSet(k.entry)).Score(name); ok {
			return value{exists: true, text: string(state.AppendScore(nil, score))}
		}
	default:
		return value{exists: true, whole: &whole{digest: k.entry.Digest(), length: k.length(), size: k.ks.Size(k.entry)}}
	}
	return value{}
}

// keep returns the value of a part, to write it again.
func (k keyState) keep(id partID) value {
	v := k.read(id)
	if v.whole != nil {
		k.ks.Rebuild(k.entry, func(e effect.Effect) {
			if e.Op != effect.PExpireAt {
				v.whole.effects = append(v.whole.effects, cloneEffect(&e))
			}
		})
	}
	return v
}

// eachPart calls f with the parts that exist.
func (k keyState) eachPart(f func(partID)) {
	if !hasNames(k.typ()) {
		if k.exists {
			f(partID{typ: k.typ()})
		}
		return
	}
	k.ks.Rebuild(k.entry, func(e effect.Effect) { eachPartOf(&e, f) })
}

// eachPartOf calls f with the parts that an effect names. DEL and the effects on a key's TTL name
// none.
func eachPartOf(e *effect.Effect, f func(partID)) {
	typ, first, step := typeOf(e.Op), 1, 1
	switch {
	case typ == state.TypeNone:
		return
	case !hasNames(typ):
		f(partID{typ: typ})
		return
	case e.Op == effect.HSet:
		step = 2
	case e.Op == effect.ZAdd:
		first, step = 2, 2
	case e.Op == effect.HPExpireAt:
		first = 4
	case e.Op == effect.HPersist:
		first = 3
	}
	for i := first; i < len(e.Args); i += step {
		f(partID{typ, string(e.Args[i])})
	}
}

// typeOf returns the type of the value that an effect changes, or TypeNone if it works on any.
func typeOf(op effect.Op) state.Type {
	//exhaustive:enforce
	switch op {
	case effect.Set, effect.MSet, effect.Append, effect.SetRange, effect.SetBit, effect.BitField, effect.PFAdd:
		return state.TypeString
	case effect.HSet, effect.HDel, effect.HPExpireAt, effect.HPersist:
		return state.TypeHash
	case effect.SAdd, effect.SRem:
		return state.TypeSet
	case effect.ZAdd, effect.ZRem:
		return state.TypeZSet
	case effect.LPush, effect.RPush, effect.LPop, effect.RPop, effect.LSet, effect.LInsert, effect.LRem, effect.LTrim:
		return state.TypeList
	case effect.XAdd, effect.XDel, effect.XTrim, effect.XSetID, effect.XGroup, effect.XAck, effect.XClaim,
		effect.XCfgSet, effect.XIDMPRecord:
		return state.TypeStream
	case effect.Invalid, effect.Del, effect.PExpireAt, effect.Persist, effect.FlushAll, effect.FlushDB, effect.SwapDB,
		effect.Function, effect.Marker:
	}
	return state.TypeNone
}
