package undo

import (
	"hash/maphash"
	"strconv"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// partID names a part of a key. A string, a list and a stream are one part without a name.
type partID struct {
	typ  state.Type
	name string
}

// ttlPart is the TTL of a key.
var ttlPart = partID{typ: state.TypeNone}

// hasNames reports whether the parts of a type have names.
func hasNames(t state.Type) bool { return history.HasNamedParts(t) }

// value is the value of a part. The zero value is that of a part that does not exist.
type value struct {
	exists bool
	text   string // of a string or a field; the score of a member
	ttl    int64  // of a field, or of the key in ttlPart; in unix milliseconds
	whole  *whole // of a list or stream
}

// whole is the value of a list or stream.
type whole struct {
	digest  uint64
	length  int
	size    int
	effects []effect.Effect // create the key, without its TTL; only in a value that may be written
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
	//exhaustive:enforce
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
	case state.TypeNone:
		// There is no key.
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
	if id != ttlPart && k.typ() != id.typ {
		return value{}
	}
	//exhaustive:enforce
	switch id.typ {
	case state.TypeString:
		return value{exists: true, text: string(k.entry.Value())}
	case state.TypeHash, state.TypeSet, state.TypeZSet:
		text, ttl := history.NamedPartsOf(k.ks, k.entry).Get([]byte(id.name))
		return value{exists: text != nil, text: string(text), ttl: ttl}
	case state.TypeList:
		var sum listSum
		l := k.ks.List(k.entry)
		l.Range(0, l.Len(), false, func(text []byte) bool { sum.add(text); return true })
		return sum.value()
	case state.TypeStream:
		return value{exists: true, whole: &whole{digest: k.entry.Digest(), length: k.length(), size: k.ks.Size(k.entry)}}
	case state.TypeNone:
		// This is ttlPart.
	}
	return ttlValue(k.ttl())
}

// ttlValue returns the value of ttlPart.
func ttlValue(ms int64) value { return value{exists: ms != state.NoDeadline, ttl: ms} }

// listSum sums up the elements of a list, which need not be in a keyspace.
type listSum whole

var listSeed = maphash.MakeSeed()

func (s *listSum) add(text []byte) {
	s.digest = maphash.Comparable(listSeed, [2]uint64{s.digest, maphash.Bytes(listSeed, text)})
	s.length++
	s.size += len(text) + 1
}

func (s *listSum) value() value { return value{exists: true, whole: (*whole)(s)} }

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

// eachPart calls f with the parts of the value.
func (k keyState) eachPart(f func(partID)) {
	switch typ := k.typ(); {
	case hasNames(typ):
		history.NamedPartsOf(k.ks, k.entry).Each(func(name []byte) { f(partID{typ, string(name)}) })
	case k.exists:
		f(partID{typ: typ})
	}
}

// eachPartOf calls f with the parts that an effect names, and with the value or score that HSET and
// ZADD give them. DEL and the effects on a key's TTL name no parts.
func eachPartOf(e *effect.Effect, f func(id partID, text []byte)) {
	typ, names := typeOf(e.Op), e.Args[1:]
	switch {
	case typ == state.TypeNone:
		return
	case !hasNames(typ):
		f(partID{typ: typ}, nil)
		return
	case e.Op == effect.HSet || e.Op == effect.ZAdd:
		for i := 0; i+1 < len(names); i += 2 {
			name, text := names[i], names[i+1]
			if e.Op == effect.ZAdd {
				name, text = text, name
			}
			f(partID{typ, string(name)}, text)
		}
		return
	case e.Op == effect.HPExpireAt:
		names = names[3:] // after: ms FIELDS n
	case e.Op == effect.HPersist:
		names = names[2:] // after: FIELDS n
	}
	for _, name := range names {
		f(partID{typ, string(name)}, nil)
	}
}

// removalOf returns the effect that removes a part of a type.
func removalOf(typ state.Type) effect.Op {
	//exhaustive:enforce
	switch typ {
	case state.TypeHash:
		return effect.HDel
	case state.TypeSet:
		return effect.SRem
	case state.TypeZSet:
		return effect.ZRem
	case state.TypeNone, state.TypeString, state.TypeList, state.TypeStream:
		// The value is one part, which goes with its key.
	}
	return effect.Del
}

// Words in effects.
var pxat, wordFields, wordOne = []byte("PXAT"), []byte("FIELDS"), []byte("1")

// number returns a number as an argument of an effect.
func number(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

// effectOn returns an effect whose first argument is a key.
func effectOn(key []byte, op effect.Op, args ...[]byte) effect.Effect {
	return effect.Effect{Op: op, Args: append(append(make([][]byte, 0, 1+len(args)), key), args...)}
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
		// They change no value, or values of any type.
	}
	return state.TypeNone
}
