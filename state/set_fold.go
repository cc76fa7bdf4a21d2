package state

import (
	"bytes"
	"slices"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log/effect"
)

func (ks *Keyspace) foldSAdd(e *effect.Effect) (c Change, err error) {
	key, members := e.Args[0], e.Args[1:]
	h, r, ok := ks.open(key, TypeSet)
	if !ok {
		return c, fail(e, wrongType)
	}
	if r == 0 {
		c.Created = 1
	}
	if r == 0 || headOf(ks.a, r) == 0 {
		if flat, n, fits := ks.packMembers(r, members); fits {
			ks.noteSet(ks.setFlat(h, r, key, TypeSet, flat), members, n)
			return c, nil
		}
		r = ks.enlargeSet(h, r, key)
	}
	r = ks.addMembers(h, r, members)
	if hintOf(ks.a.Tail(r))&hintLarge == 0 {
		s := setValue(valueAt(ks.a, r))
		ks.noteSet(r, members, s.Len())
	}
	return c, nil
}

// noteSet updates the hint for OBJECT ENCODING after members were added to a set, which has n now.
func (ks *Keyspace) noteSet(r arena.Ref, members [][]byte, n int) {
	hint := hintOf(ks.a.Tail(r))
	if hint&hintLarge != 0 {
		return
	}
	ints, short := hint&hintPacked == 0, true
	for _, m := range members {
		if ints {
			_, ints = decimal.Int(m)
		}
		short = short && len(m) <= ks.Limits.SetValue
	}
	switch {
	case ints && n <= ks.Limits.IntsetEntries:
	case short && n <= ks.Limits.SetEntries:
		ks.setHint(r, hintPacked)
	default:
		ks.setHint(r, hintLarge)
	}
}

// packMembers returns the packed content of record r with new members, and the number of all
// members. fits is false if the set would be too large to be packed. flat lies in ks.scratch.
func (ks *Keyspace) packMembers(r arena.Ref, members [][]byte) (flat []byte, n int, fits bool) {
	flat = ks.scratch[:0]
	defer func() { ks.scratch = flat[:0] }()
	p := newPack(flat)
	ints := true
	if r != 0 {
		flat = append(flat[:0], valueOf(ks.a, r)...)
		p, ints = packedInts(flat)
	}

	// The set stays an intPack until the first member that is not an integer.
	for ; ints && len(members) > 0; members = members[1:] {
		x, isInt := decimal.Int(members[0])
		if !isInt {
			if flat, fits = p.strings(); !fits {
				return flat, 0, false
			}
			break
		}
		p, fits = p.add(x)
		if flat = p; !fits {
			return flat, 0, false
		}
	}
	if ints && len(members) == 0 {
		return flat, p.len(), true
	}
	return packStrings(flat, members)
}

// packStrings does what packMembers does, for a run of strings.
func packStrings(flat []byte, members [][]byte) (_ []byte, n int, fits bool) {
	var names *nameFilter
	if len(members) >= manyElements {
		names = new(nameFilter)
		for b := flat; len(b) > 0; n++ {
			var m []byte
			m, b = cutString(b)
			names.add(m)
		}
	}

	for _, m := range members {
		if !names.add(m) {
			var found bool
			if n, found = countStrings(flat, m); found {
				continue
			}
		}
		if n == maxPacked || len(flat)+stringSize(len(m)) > maxInline {
			return flat, n, false
		}
		flat = appendString(flat, m)
		n++
	}
	return flat, n, true
}

// strings converts the set to a run of strings. fits is false if the run would be too long.
func (p intPack) strings() (flat []byte, fits bool) {
	switch n := p.len(); {
	case n == 0:
		return p[:0], true
	case n > maxPacked:
		return p, false
	}
	var w numbers
	for i := range p.len() {
		flat = appendString(flat, w.format(p.at(i)))
	}
	return flat, len(flat) <= maxInline
}

// enlargeSet converts the small set of record r to a large one, and returns its record. If r is 0,
// it creates an empty large set.
func (ks *Keyspace) enlargeSet(h uint64, r arena.Ref, key []byte) arena.Ref {
	var old [][]byte
	if r != 0 {
		s := setValue(valueAt(ks.a, r))
		s.Each(func(m []byte) bool {
			old = append(old, bytes.Clone(m))
			return true
		})
	}
	head, _ := ks.newHead(TypeSet)
	return ks.addMembers(h, ks.setHead(h, r, key, TypeSet, head), old)
}

// trees returns the two trees of a large set. w are the words of its head.
func (ks *Keyspace) trees(w []uint64) (strings, ints tree) {
	return tree{a: ks.a, keyed: true, hashed: true, root: arena.Ref(w[setRoot]), bytes: &ks.bytes},
		tree{a: ks.a, keyed: true, root: arena.Ref(w[setInts]), bytes: &ks.bytes}
}

// addMembers adds members to a large set and returns its record.
func (ks *Keyspace) addMembers(h uint64, r arena.Ref, members [][]byte) arena.Ref {
	r, w := ks.headForWrite(h, r, TypeSet)
	before := ks.bytes
	t, ints := ks.trees(w)
	last, c := ks.treeEnd(len(members)), treeCursor{t: &t}
	for some := range slices.Chunk(members, orderedNames) {
		for i, m := range some {
			if n, isInt := decimal.Int(m); !isInt {
				ks.ordered.add(hashedKey(ks.seed, m), i)
			} else if ks.addInt(&ints, n) {
				w[setCount]++
			}
		}
		for _, name := range ks.ordered.take() {
			if m, mh := some[name.position()], name.key(); last.seek(&c, mh) || ks.seekNamed(&c, mh, m, blockString) == 0 {
				c.insert(ks.newString(m), 1, mh)
				w[setCount]++
			}
		}
	}
	w[setRoot], w[setInts] = uint64(t.root), uint64(ints.root)
	w[setBytes] += uint64(ks.bytes - before)
	return r
}

func (ks *Keyspace) foldSRem(e *effect.Effect) (c Change, err error) {
	key, members := e.Args[0], e.Args[1:]
	h, r, ok := ks.open(key, TypeSet)
	if !ok {
		return c, fail(e, wrongType)
	}
	if r == 0 {
		return c, nil
	}
	if headOf(ks.a, r) == 0 {
		if ks.setFlat(h, r, key, TypeSet, ks.unpackMembers(r, members)) == 0 {
			c.Removed = 1
		}
		return c, nil
	}
	if r = ks.removeMembers(h, r, members); r == 0 {
		c.Removed = 1
	}
	return c, nil
}

// unpackMembers returns the packed content of record r without the given members. It is empty if no
// member is left. flat lies in ks.scratch.
func (ks *Keyspace) unpackMembers(r arena.Ref, members [][]byte) (flat []byte) {
	flat = ks.scratch[:0]
	v := valueAt(ks.a, r)
	if _, ints := packedInts(v.flat); ints {
		p := intPack(append(flat, v.flat...))
		for _, m := range members {
			if n, ok := decimal.Int(m); ok {
				p = p.remove(n)
			}
		}
		if flat = p; p.len() == 0 {
			flat = flat[:0]
		}
	} else {
		for b := v.flat; len(b) > 0; {
			var m []byte
			if m, b = cutString(b); !contains(members, m) {
				flat = appendString(flat, m)
			}
		}
	}
	ks.scratch = flat[:0]
	return flat
}

// removeMembers removes members from a large set. It returns the set's record, or 0 if no member is
// left.
func (ks *Keyspace) removeMembers(h uint64, r arena.Ref, members [][]byte) arena.Ref {
	r, w := ks.headForWrite(h, r, TypeSet)
	before := ks.bytes
	t, ints := ks.trees(w)

	for _, m := range members {
		if n, ok := decimal.Int(m); ok {
			if ks.removeInt(&ints, n) {
				w[setCount]--
			}
			continue
		}
		cur := treeCursor{t: &t}
		item := ks.seekNamed(&cur, hashedKey(ks.seed, m), m, blockString)
		if item == 0 {
			continue
		}
		cur.remove()
		ks.freeValue(item)
		w[setCount]--
	}

	w[setRoot], w[setInts] = uint64(t.root), uint64(ints.root)
	w[setBytes] += uint64(ks.bytes - before)
	if w[setCount] == 0 {
		ks.drop(h, r)
		return 0
	}
	return r
}

func contains(list [][]byte, s []byte) bool {
	for _, x := range list {
		if bytes.Equal(x, s) {
			return true
		}
	}
	return false
}
