package state

import "github.com/kevydb/kevy/internal/arena"

// ZCursor is a place between the elements of a sorted set. The cursor is valid until the next Fold.
type ZCursor struct {
	z  *ZSet
	tc treeCursor // of a large sorted set

	// For a packed sorted set: the cursor is before element i, which begins at the offset at[i]. The
	// offsets of the earlier elements are known too.
	at [maxPacked + 1]uint16
	i  int
}

// At returns a cursor before the element with this rank. A rank of Len gives the end.
func (z *ZSet) At(rank int) (c ZCursor) {
	c.z = z
	if z.v.head != 0 {
		c.tc.t = &z.scores
		if rank == 0 || rank >= z.Len() {
			c.tc.toEdge(rank != 0)
		} else {
			c.tc, _ = z.scores.seekWeight(uint64(rank))
		}
		return c
	}
	for at := 0; c.i < rank && at < len(z.v.flat); c.i++ {
		_, at = memberSpan(z.v.flat, at)
		c.at[c.i+1] = uint16(at)
	}
	return c
}

// Next returns the element after the cursor and moves past it. ok is false at the end.
func (c *ZCursor) Next() (score float64, m []byte, ok bool) {
	if c.z.v.head == 0 {
		rest := c.z.v.flat[c.at[c.i]:]
		if len(rest) == 0 {
			return 0, nil, false
		}
		score, m, rest = cutScored(rest)
		c.i++
		c.at[c.i] = uint16(len(c.z.v.flat) - len(rest))
		return score, m, true
	}
	if score, m, ok = c.element(); ok {
		c.tc.skip()
	}
	return score, m, ok
}

// Prev returns the element before the cursor and moves before it. ok is false at the beginning.
func (c *ZCursor) Prev() (score float64, m []byte, ok bool) {
	if c.z.v.head == 0 {
		if c.i == 0 {
			return 0, nil, false
		}
		c.i--
		score, m, _ = cutScored(c.z.v.flat[c.at[c.i]:])
		return score, m, true
	}
	if !c.tc.prev() {
		return 0, nil, false
	}
	return c.element()
}

func (c *ZCursor) element() (score float64, m []byte, ok bool) {
	r, _, key, ok := c.tc.item()
	if !ok {
		return 0, nil, false
	}
	return keyScore(c.z.v.a, key, r), memberAt(c.z.v.a, r), true
}

// keyScore returns an element's score. The key gives the score, except for the sign of zero.
func keyScore(a *arena.Arena, key uint64, r arena.Ref) float64 {
	if key == 1<<63 {
		return scoreAt(a, r)
	}
	return scoreOf(key)
}

// EachByHash calls f with every element until f returns false. The elements of a large sorted set
// come in the order of their members' hashes.
func (z *ZSet) EachByHash(f func(m []byte, score float64) bool) {
	if a := z.v.a; z.v.head != 0 {
		z.names.each(func(r arena.Ref, _, _ uint64) bool { return f(memberAt(a, r), scoreAt(a, r)) })
	}
	for b := z.v.flat; len(b) > 0; {
		score, m, rest := cutScored(b)
		if b = rest; !f(m, score) {
			return
		}
	}
}

// EachMaybeIn does what EachByHash does, but may leave out members that other lacks. If both sorted
// sets are large, it leaves out nearly all of these by their hashes, and does not read them.
func (z *ZSet) EachMaybeIn(other *ZSet, f func(m []byte, score float64) bool) {
	if z.v.head == 0 || other.v.head == 0 || z.seed != other.seed {
		z.EachByHash(f)
		return
	}

	var room [nodeWords]uint64
	var partners [nodeWords]arena.Ref
	var theirs finger
	for a, c := z.v.a, z.names.begin(); c.settle(); {
		leaf := c.takeLeaf(&room)
		for _, entry := range theirs.keepEqualKeys(&other.names, a, leaf, &partners) {
			if r := refOf(entry); !f(memberAt(a, r), scoreAt(a, r)) {
				return
			}
		}
	}
}

// Scan calls f with elements in the order of their members' hashes, beginning at the 48-bit
// position cursor. It returns the position at which to continue, or 0 at the end. One call visits
// about count elements, and never stops between elements of the same position. A packed sorted set
// is visited as a whole. Every element that is present throughout a whole scan is visited.
func (z *ZSet) Scan(cursor uint64, count int, f func(score float64, m []byte)) (next uint64) {
	if z.v.head == 0 {
		for b := z.v.flat; len(b) > 0; {
			var score float64
			var m []byte
			score, m, b = cutScored(b)
			f(score, m)
		}
		return 0
	}
	c := z.names.seek(hashedKeyAt(cursor), func(arena.Ref) int { return 0 })
	last := uint64(0)
	for n := 0; ; n++ {
		r, _, key, ok := c.item()
		if !ok {
			return 0
		}
		if position := key >> positionShift; n >= count && position != last {
			return position
		}
		last = key >> positionShift
		f(scoreAt(z.v.a, r), memberAt(z.v.a, r))
		c.next()
	}
}
