package state

import (
	"bytes"

	"github.com/kevydb/kevy/internal/arena"
)

// finger finds many names in one hashed tree. It is quickest if their keys ascend, as they do when
// the names come from another hashed tree: then most searches continue in the leaf of the search
// before. A finger writes nothing to the keyspace, and is valid until the next Fold.
type finger struct {
	key  uint64   // of the last search
	rest []uint64 // the entries of a leaf, from the tree's first entry with at least that key on
}

// find returns the block of the element called name, or 0. key is the hashedKey of name.
func (f *finger) find(t *tree, key uint64, name []byte, at nameAt) arena.Ref {
	// Entries with the leaf's last key may continue in the next leaf.
	rest := f.rest
	if key < f.key || len(rest) == 0 || key >= rest[len(rest)-1]&hashedKeyBits {
		c := treeCursor{t: t}
		c.seekHash(key)
		if f.key, f.rest = key, nil; c.settle() {
			w := c.leaf()
			f.rest = w[1+c.pos[c.depth-1] : 1+entries(w)]
		}
		return c.named(key, name, at)
	}

	for rest[0] < key {
		rest = rest[1:]
	}
	f.key, f.rest = key, rest
	for ; rest[0]&hashedKeyBits == key; rest = rest[1:] {
		if r := refOf(rest[0]); bytes.Equal(at(t.a, r), name) {
			return r
		}
	}
	return 0
}

// SetFinder looks up many members of a set. That is quickest in the order of Set.Each or
// ZSet.EachByHash.
type SetFinder struct {
	set *Set
	finger
}

// Finder returns a SetFinder, which is valid as long as s is.
func (s *Set) Finder() SetFinder { return SetFinder{set: s} }

// Has does what Set.Has does.
func (f *SetFinder) Has(m []byte) bool {
	s := f.set
	if !s.large() {
		return s.Has(m)
	}
	if n, isInt := parseInt(m); isInt {
		return hasInt(&s.ints, n)
	}
	return f.find(&s.tree, hashedKey(s.seed, m), m, blockString) != 0
}

// ZSetFinder is a SetFinder for a sorted set.
type ZSetFinder struct {
	zset *ZSet
	finger
}

// Finder returns a ZSetFinder, which is valid as long as z is.
func (z *ZSet) Finder() ZSetFinder { return ZSetFinder{zset: z} }

// Score does what ZSet.Score does.
func (f *ZSetFinder) Score(m []byte) (score float64, ok bool) {
	z := f.zset
	if z.v.head == 0 {
		return z.Score(m)
	}
	r := f.find(&z.names, hashedKey(z.seed, m), m, memberAt)
	if r == 0 {
		return 0, false
	}
	return scoreAt(z.v.a, r), true
}
