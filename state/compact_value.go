package state

import "github.com/kevydb/kevy/internal/arena"

// valueTree describes a tree of a large collection for compaction.
type valueTree struct {
	root      int  // the word of the head that has the root
	unkeyed   bool // see tree
	secondary bool // the items belong to another tree, which moves them
	// relink replaces the refs to an item outside this tree. w is the head. It may be nil.
	relink func(ks *Keyspace, w []uint64, from, to arena.Ref)
}

// valuePlace is how far compaction has come in a large collection.
type valuePlace struct {
	tree     int    // index in kindOps.trees
	position uint64 // as for seekWeight
}

// compactValue visits up to one leaf of a large collection, and reports whether more follows. The
// key may have got any other value since the last call.
func (ks *Keyspace) compactValue(key []byte, at *valuePlace) (more bool) {
	e, ok := ks.Lookup(key)
	if !ok || headOf(ks.a, e.ref) == 0 || at.tree >= len(e.Type().ops().trees) {
		return false
	}
	part, next := e.Type().ops().trees[at.tree], fieldDeadline(ks.a, e.ref)
	r, w := ks.headForWrite(ks.Hash(key), e.ref, e.Type())
	ks.moveFields(next, e.ref, next, r)

	t := ks.treeAt(w[part.root])
	t.keyed = !part.unkeyed
	if at.position >= t.weight() {
		*at = valuePlace{tree: at.tree + 1}
		return true
	}

	c, _ := t.seekWeight(at.position)
	c.own()
	for d := range c.depth {
		ks.move(c.node[d], func(to arena.Ref) {
			c.node[d] = to
			c.link(d)
		})
	}
	if part.secondary {
		c.pos[c.depth-1] = entries(c.leaf())
	} else {
		ks.compactItems(&c, part, w)
	}
	w[part.root], at.position = uint64(t.root), c.rank()
	return true
}

// compactItems visits the item at the cursor, and further ones of its leaf until the step ends.
func (ks *Keyspace) compactItems(c *treeCursor, part valueTree, w []uint64) {
	for {
		item, weight, key, _ := c.item()
		ks.move(item, func(to arena.Ref) {
			c.replace(to, weight, key)
			if part.relink != nil {
				part.relink(ks, w, item, to)
			}
		})
		c.skip()
		if c.pos[c.depth-1] == entries(c.leaf()) || ks.compaction.work <= 0 {
			return
		}
	}
}

// relinkField updates a hash's tree of deadlines. That tree orders equal deadlines by block, so the
// field takes another place there.
func relinkField(ks *Keyspace, w []uint64, from, to arena.Ref) {
	defer ks.countSince(ks.bytes, &w[hashBytes])
	x := hashEdit{dues: ks.treeAt(w[hashDues])}
	ms := fieldAt(ks.a, to).Deadline
	x.dropDue(ms, from)
	x.addDue(ms, to)
	w[hashDues] = uint64(x.dues.root)
}

// relinkScored updates a sorted set's tree of scores.
func relinkScored(ks *Keyspace, w []uint64, _, to arena.Ref) {
	t, score := ks.treeAt(w[zsetScores]), scoreAt(ks.a, to)
	c := treeCursor{t: &t}
	c.seekScored(score, memberAt(ks.a, to))
	c.replace(to, 1, scoreKey(score))
	w[zsetScores] = uint64(t.root)
}

// relinkChunk updates a stream's ref to its last chunk.
func relinkChunk(_ *Keyspace, w []uint64, from, to arena.Ref) {
	if w[streamTail] == uint64(from) {
		w[streamTail] = uint64(to)
	}
}
