package state

import (
	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log/effect"
)

// A small set is an intPack if all members are integers, else a run of its members. A large set has
// a roaring bitmap for its integers, and a tree of its other members, keyed by their hashes. Each
// of the two may be empty. So a new member of the other kind converts nothing.
//
//	head   = members, root of the tree of strings, root of the tree of containers (ints.go), bytes
//	         of all blocks except the head
//	member = length as uvarint, bytes
const (
	setCount = iota
	setRoot
	setInts
	setBytes
	setHeadWords
)

var setOps = kindOps{
	headWords: setHeadWords,
	trees:     []valueTree{{root: setRoot}, {root: setInts}},
	names:     setRoot,
	len:       func(v value) int { s := setValue(v); return s.Len() },
	digest:    digestSet,
	rebuild:   rebuildSet,
	blocks:    setBlocks,
	drain:     drainSet,
	bytes:     func(v value) int { return int(v.words(setHeadWords)[setBytes]) },
	encoding:  encodingOfSet,
}

// Set reads the members of a set.
type Set struct {
	v    value
	tree tree // strings of a large set
	ints tree // integers of a large set
	seed uint64

	lastPlace *lastPlace // where to record the places of members; nil in a view
}

// Set returns the members of a set. REQUIRES: e.Type() == TypeSet.
func (ks *Keyspace) Set(e Entry) (s Set) {
	s.v.load(e.a, e.ref)
	s.openTrees()
	s.seed, s.lastPlace = ks.seed, &ks.lastPlace
	return s
}

func setValue(v value) Set {
	s := Set{v: v}
	s.openTrees()
	return s
}

// openTrees finds the trees of s.v, if the value is large.
func (s *Set) openTrees() {
	if v := &s.v; v.head != 0 {
		w := v.words(setHeadWords)
		s.tree = tree{a: v.a, keyed: true, root: arena.Ref(w[setRoot])}
		s.ints = tree{a: v.a, keyed: true, root: arena.Ref(w[setInts])}
	}
}

// large reports whether the set has trees.
func (s *Set) large() bool { return s.v.head != 0 }

// Len returns the number of members.
func (s *Set) Len() int {
	if s.large() {
		return int(s.v.words(setHeadWords)[setCount])
	}
	if p, ok := packedInts(s.v.flat); ok {
		return p.len()
	}
	n := 0
	for b := s.v.flat; len(b) > 0; n++ {
		_, b = cutString(b)
	}
	return n
}

// Each calls f with every member until f returns false. In a large set the integers come first, in
// ascending order. A member is read-only and valid until f returns.
func (s *Set) Each(f func(member []byte) bool) bool {
	if s.large() {
		var w numbers
		return eachContainer(&s.ints, func(hi uint64, c container) bool { return w.each(hi, c, f) }) &&
			s.eachString(f)
	}
	return s.eachPacked(f)
}

// eachString calls f with the members of a large set that are not integers. They are read-only
// aliases.
func (s *Set) eachString(f func(member []byte) bool) bool {
	return s.tree.each(func(r arena.Ref, _, _ uint64) bool { return f(blockString(s.v.a, r)) })
}

// eachPacked calls f with the members of a small set.
func (s *Set) eachPacked(f func(member []byte) bool) bool {
	if p, ok := packedInts(s.v.flat); ok {
		var w numbers
		for i := range p.len() {
			if !f(w.format(p.at(i))) {
				return false
			}
		}
		return true
	}
	for b := s.v.flat; len(b) > 0; {
		var m []byte
		if m, b = cutString(b); !f(m) {
			return false
		}
	}
	return true
}

// numbers formats integers into one buffer. Each result overwrites the one before.
type numbers struct{ b [20]byte }

func (w *numbers) format(n int64) []byte { return decimal.AppendInt(w.b[:0], n) }

// each calls f with the members of a container. hi are their upper bits.
func (w *numbers) each(hi uint64, c container, f func(member []byte) bool) bool {
	return c.each(func(x uint16) bool { return f(w.format(integer(hi | uint64(x)))) })
}

// Has reports whether m is a member.
func (s *Set) Has(m []byte) bool {
	n, isInt := decimal.Int(m)
	switch p, packed := packedInts(s.v.flat); {
	case s.large() && isInt:
		return hasInt(&s.ints, n)
	case s.large():
		_, ok := s.lastPlace.seekNamed(&s.tree, hashedKey(s.seed, m), m, blockString)
		return ok
	case packed:
		return isInt && p.has(n)
	}
	_, found := countStrings(s.v.flat, m)
	return found
}

// HasAt does what Has does. p is the place that PrefetchElements has found for m since the last
// Fold, or the zero Place. If the member was missing there, HasAt needs no second search.
func (s *Set) HasAt(m []byte, p *Place) bool {
	if p.missing && p.root == s.tree.root {
		if _, isInt := decimal.Int(m); !isInt { // integers are in another tree
			return false
		}
	}
	return s.Has(m)
}

// At returns the member with the given rank. Each member has its own rank below Len. The result is
// appended to dst, or is a read-only alias and dst is not used. At may overwrite up to six bytes of
// dst's capacity after the result.
func (s *Set) At(rank int, dst []byte) []byte {
	if p, ok := packedInts(s.v.flat); ok {
		return decimal.AppendInt(dst, p.at(rank))
	}
	if !s.large() {
		b := s.v.flat
		for ; rank > 0; rank-- {
			_, b = cutString(b)
		}
		m, _ := cutString(b)
		return m
	}
	n := s.ints.weight()
	if uint64(rank) < n {
		c, rest := s.ints.seekWeight(uint64(rank))
		r, weight, key, _ := c.item()
		x := containerAt(s.v.a, r, weight, key).at(int(rest))
		return decimal.AppendInt(dst, integer(key&^lowMask|uint64(x)))
	}
	c, _ := s.tree.seekWeight(uint64(rank) - n)
	r, _, _, _ := c.item()
	return blockString(s.v.a, r)
}

// blockString returns the string at the beginning of a block.
func blockString(a *arena.Arena, r arena.Ref) []byte {
	b := a.Tail(r)
	if n := int(b[0]); n < 0x80 {
		return b[1 : 1+n : 1+n]
	}
	n, w := uvarint(b)
	return a.Bytes(r, w+n)[w:]
}

// newString returns a new block with s and its length.
func (ks *Keyspace) newString(s []byte) arena.Ref {
	n := stringSize(len(s))
	r := ks.newValue(n)
	appendString(ks.a.Bytes(r, n)[:0], s)
	return r
}

func digestSet(v value) (lo, hi uint64) {
	s := setValue(v)
	s.Each(func(m []byte) bool {
		h := xxh3.Hash128Seed(m, valueSeed)
		lo += h.Lo
		hi += h.Hi
		return true
	})
	return lo, hi
}

func rebuildSet(v value, key []byte, emit func(*effect.Effect) bool) bool {
	s := setValue(v)
	p := pieces{op: effect.SAdd, key: key, total: s.Len(), emit: emit}
	if _, ints := packedInts(v.flat); !ints && v.head == 0 {
		return s.eachPacked(func(m []byte) bool { return p.add(m) }) && p.flush()
	}
	// The digits must not change until the whole set is rebuilt (see pieces.add), but the formatter
	// reuses its buffer. So copy them.
	var digits []byte
	number := func(m []byte) bool {
		if cap(digits)-len(digits) < len(m) {
			digits = make([]byte, 0, min(4096, len(numbers{}.b)*p.total))
		}
		at := len(digits)
		digits = append(digits, m...)
		return p.add(digits[at:len(digits):len(digits)])
	}
	if !s.large() {
		return s.eachPacked(number) && p.flush()
	}
	var w numbers
	return eachContainer(&s.ints, func(hi uint64, c container) bool { return w.each(hi, c, number) }) &&
		s.eachString(func(m []byte) bool { return p.add(m) }) && p.flush()
}

func setBlocks(v value, f func(arena.Ref)) {
	s := setValue(v)
	for _, t := range [2]*tree{&s.tree, &s.ints} {
		t.nodes(f)
		t.each(func(r arena.Ref, _, _ uint64) bool { f(r); return true })
	}
}

func drainSet(ks *Keyspace, w []uint64) (more bool) {
	for _, root := range [2]int{setInts, setRoot} {
		t := tree{a: ks.a, keyed: true, root: arena.Ref(w[root]), bytes: &ks.bytes}
		more = t.drain(ks.freeValue)
		w[root] = uint64(t.root)
		if more {
			return true
		}
	}
	return w[setRoot] != 0
}

// hintPacked in a set's hint says that the set has left the intset encoding.
const hintPacked = 2

func encodingOfSet(_ value, hint byte) string {
	switch {
	case hint&hintLarge != 0:
		return "hashtable"
	case hint&hintPacked != 0:
		return "listpack"
	}
	return "intset"
}
