package state

import (
	"bytes"
	"strconv"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/log/effect"
)

// Bounds of one effect that rebuilds a part of a collection. They keep the log's frames and the
// steps of a snapshot small.
const (
	rebuildElements = 512
	rebuildBytes    = 1 << 20
)

// Rebuild calls f with the effects that create the view's content on an empty keyspace, until f
// returns false. The libraries of functions come first, then the keys in key order. last marks the
// last effect of a key. An effect is valid until f returns.
func (v *View) Rebuild(f func(e *effect.Effect, last bool) bool) {
	if !v.RebuildLibraries(func(e *effect.Effect) bool { return f(e, true) }) {
		return
	}
	v.RebuildFrom(nil, f)
}

// RebuildFrom does what Rebuild does, for the keys from start on (inclusive) and without the
// libraries. Every effect is about one key.
func (v *View) RebuildFrom(start []byte, f func(e *effect.Effect, last bool) bool) {
	b := rebuilder{a: v.ord.a, f: f}
	v.ord.ascend(start, b.rebuild)
}

// RebuildWhere does what RebuildFrom does, for the keys that choose takes. It ends when choose
// wants no more keys. The values of the other keys are not read.
func (v *View) RebuildWhere(
	start []byte, choose func(key []byte) (take, more bool), f func(e *effect.Effect, last bool) bool,
) {
	b := rebuilder{a: v.ord.a, f: f}
	v.ord.ascend(start, func(r arena.Ref) bool {
		take, more := choose(keyOf(b.a, r))
		return (!take || b.rebuild(r)) && more
	})
}

// RebuildLibraries calls f with the effects that create the view's libraries of functions, until f
// returns false.
func (v *View) RebuildLibraries(f func(*effect.Effect) bool) bool { return v.libs.RebuildLibraries(f) }

// RebuildKey calls f with the effects that create the key. If the key does not exist, it does not
// call f. The effects are valid until f returns.
func (v *View) RebuildKey(key []byte, f func(*effect.Effect)) {
	a := v.ord.a
	v.ord.ascendPrefix(key, func(r arena.Ref) bool {
		if bytes.Equal(keyOf(a, r), key) {
			rebuild(a, r, func(e *effect.Effect, _ bool) bool { f(e); return true })
		}
		return false
	})
}

// Rebuilder returns a function that does what Keyspace.Rebuild does, for entries of any keyspace.
// For a string it allocates nothing. An effect is valid until emit returns.
func Rebuilder(emit func(*effect.Effect)) func(Entry) {
	b := &rebuilder{f: func(e *effect.Effect, _ bool) bool { emit(e); return true }}
	return func(e Entry) {
		b.a = e.a
		b.rebuild(e.ref)
	}
}

// rebuild calls f with the effects that create record r, until f returns false.
func rebuild(a *arena.Arena, r arena.Ref, f func(e *effect.Effect, last bool) bool) {
	b := rebuilder{a: a, f: f}
	b.rebuild(r)
}

// rebuilder emits the effects of records, one record after the other. For a string it allocates
// nothing.
type rebuilder struct {
	a   *arena.Arena
	f   func(e *effect.Effect, last bool) bool
	set setEffect
}

var pxat = []byte("PXAT")

// rebuild calls b.f with the effects that create a record. It returns false if b.f does.
func (b *rebuilder) rebuild(r arena.Ref) bool {
	return b.create(keyOf(b.a, r), valueAt(b.a, r), deadlineOf(b.a.Tail(r)))
}

// create calls b.f with the effects that create a key. It returns false if b.f does.
func (b *rebuilder) create(key []byte, v value, ms int64) bool {
	if o := v.kind.ops(); o != nil {
		return rebuildCollection(o, key, v, ms, b.f)
	}
	b.set.make(key, v.flat, ms)
	return b.f(&b.set.e, true)
}

// setEffect is the effect that creates a string, with memory for its arguments.
type setEffect struct {
	e    effect.Effect
	args [4][]byte
	num  [20]byte
}

func (s *setEffect) make(key, value []byte, ms int64) {
	s.args[0], s.args[1] = key, value
	s.e = effect.Effect{Op: effect.Set, Args: s.args[:2]}
	if ms != NoDeadline {
		s.args[2], s.args[3] = pxat, strconv.AppendInt(s.num[:0], ms, 10)
		s.e.Args = s.args[:4]
	}
}

// rebuildCollection emits the pieces of a collection, then its deadline. Without a deadline, it
// keeps each piece until the next one comes, because last must mark the last piece.
func rebuildCollection(o *kindOps, key []byte, v value, ms int64, f func(e *effect.Effect, last bool) bool) bool {
	if ms != NoDeadline {
		if !o.rebuild(v, key, func(e *effect.Effect) bool { return f(e, false) }) {
			return false
		}
		return f(&effect.Effect{Op: effect.PExpireAt, Args: [][]byte{key, strconv.AppendInt(nil, ms, 10)}}, true)
	}
	var held effect.Effect
	ok := o.rebuild(v, key, func(e *effect.Effect) bool {
		if held.Op != effect.Invalid && !f(&held, false) {
			return false
		}
		held = effect.Effect{Op: e.Op, Args: append(held.Args[:0], e.Args...)}
		return true
	})
	return ok && f(&held, true)
}

// pieces collects the elements of a collection into effects of bounded size. An effect has the
// verb, the key and whole elements.
type pieces struct {
	op    effect.Op
	key   []byte
	total int // elements of the collection
	emit  func(*effect.Effect) bool
	args  [][]byte
	n     int
	size  int
}

// add adds one element, which may have several arguments. They must not change until the whole
// collection is rebuilt. add returns false if emit does.
func (p *pieces) add(args ...[]byte) bool {
	if p.n == rebuildElements || p.size >= rebuildBytes {
		if !p.flush() {
			return false
		}
	}
	if p.args == nil {
		p.args = make([][]byte, 0, 1+min(p.total, rebuildElements)*len(args))
	}
	if p.n == 0 {
		p.args = append(p.args[:0], p.key)
	}
	for _, a := range args {
		p.args = append(p.args, a)
		p.size += len(a)
	}
	p.n++
	return true
}

// flush emits the elements that were added since the last effect.
func (p *pieces) flush() bool {
	if p.n == 0 {
		return true
	}
	e := effect.Effect{Op: p.op, Args: p.args}
	p.n, p.size = 0, 0
	return p.emit(&e)
}
