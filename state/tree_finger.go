package state

import (
	"bytes"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/decimal"
)

// finger finds many names in one hashed tree. It is quickest if their keys ascend, as they do when
// the names come from another hashed tree: then most searches continue in the leaf of the search
// before. A finger writes nothing to the keyspace, and is valid until the next Fold.
type finger struct {
	key  uint64   // of the last search
	rest []uint64 // the entries of a leaf, from the tree's first entry with at least that key on
}

// seek returns the tree's first entry whose key is at least key, or 0.
func (f *finger) seek(t *tree, key uint64) (entry uint64) {
	rest := f.rest
	if key < f.key || len(rest) == 0 || key > rest[len(rest)-1] {
		c := treeCursor{t: t}
		if c.seekHash(key); !c.settle() {
			return 0
		}
		w := c.leaf()
		rest = w[1+c.pos[c.depth-1] : 1+entries(w)]
	}
	for rest[0] < key {
		rest = rest[1:]
	}
	f.key, f.rest = key, rest
	return rest[0]
}

// find returns the block of the element called name, or 0. key is the hashedKey of name.
func (f *finger) find(t *tree, key uint64, name []byte, at nameAt) arena.Ref {
	if f.seek(t, key) == 0 {
		return 0
	}
	for _, entry := range f.rest {
		if entry&hashedKeyBits != key {
			return 0
		}
		if r := refOf(entry); bytes.Equal(at(t.a, r), name) {
			return r
		}
	}

	// Entries with the leaf's last key may continue in the next leaf.
	c := treeCursor{t: t}
	c.seekHash(key)
	return c.named(key, name, at)
}

// takeLeaf copies the entries of the cursor's leaf to room, where they may be filtered, and moves
// past them. REQUIRES: the tree is hashed, and the cursor is settled.
func (c *treeCursor) takeLeaf(room *[nodeWords]uint64) []uint64 {
	w := c.leaf()
	c.pos[c.depth-1] = entries(w)
	return append(room[:0], w[1:1+entries(w)]...)
}

// keepEqualKeys filters the entries of a leaf of another hashed tree, whose arena is a. It keeps
// those whose key t has too, and stores t's first element with that key in partners. It reads no
// element, but prefetches each pair, so that their waits for memory overlap.
func (f *finger) keepEqualKeys(t *tree, a *arena.Arena, leaf []uint64, partners *[nodeWords]arena.Ref) []uint64 {
	var places arena.Places
	n := 0
	for _, entry := range leaf {
		key := entry & hashedKeyBits
		if other := f.seek(t, key); other != 0 && other&hashedKeyBits == key {
			leaf[n], partners[n] = entry, refOf(other)
			n++
			places.Add(a, refOf(entry), 0)
			if places.Add(t.a, refOf(other), 0); places.Full() {
				places.Prefetch(1)
			}
		}
	}
	places.Prefetch(1)
	return leaf[:n]
}

// keepShared filters the entries of a leaf of another set, whose arena is a. It keeps the members
// that t has too.
func (f *finger) keepShared(t *tree, a *arena.Arena, leaf []uint64) []uint64 {
	var partners [nodeWords]arena.Ref
	var again finger // for different members with the same key
	kept := leaf[:0]
	for i, entry := range f.keepEqualKeys(t, a, leaf, &partners) {
		m := blockString(a, refOf(entry))
		if bytes.Equal(m, blockString(t.a, partners[i])) || again.find(t, entry&hashedKeyBits, m, blockString) != 0 {
			kept = append(kept, entry)
		}
	}
	return kept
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
	if n, isInt := decimal.Int(m); isInt {
		return hasInt(&s.ints, n)
	}
	return f.find(&s.tree, hashedKey(s.seed, m), m, blockString) != 0
}

// anyHas reports whether one of the sets has the member m.
func anyHas(sets []SetFinder, m []byte) bool {
	for i := range sets {
		if sets[i].Has(m) {
			return true
		}
	}
	return false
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
