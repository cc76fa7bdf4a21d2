package state

import "github.com/kevydb/kevy/internal/arena"

// floor returns the last item that is not greater than the target, or 0 if there is none. key and
// cmp are as for seek. floor records no path, so it is quicker than seek. REQUIRES: the tree is
// keyed and not hashed.
func (t *tree) floor(key uint64, cmp func(arena.Ref) int) arena.Ref {
	for n := t.root; n != 0; {
		w := t.words(n)
		s, keyAt, refAt := stride(w), innerKey, innerRef
		if level(w) == 0 {
			keyAt, refAt = leafKey, leafRef
		}

		// Count the entries that are not greater than the target.
		lo, hi := firstAtLeast(w, s, keyAt, key), entries(w)
		for m := lo; lo < hi; m = (lo + hi) / 2 {
			if w[m*s+keyAt] == key && cmp(refOf(w[m*s+refAt])) <= 0 {
				lo = m + 1
			} else {
				hi = m
			}
			if lo < hi && w[lo*s+keyAt] != key {
				break
			}
		}
		if lo == 0 {
			return 0
		}

		n = refOf(w[1+(lo-1)*s])
		switch level(w) {
		case 0:
			return n
		case 1: // the leaf is seldom in the processor's cache
			t.a.Prefetch(n, 0, nodeBytes)
		}
	}
	return 0
}

// find returns the item that equals the target, or 0. The arguments are those of floor, but cmp
// must be right for items with any key.
func (t *tree) find(key uint64, cmp func(arena.Ref) int) arena.Ref {
	if r := t.floor(key, cmp); r != 0 && cmp(r) == 0 {
		return r
	}
	return 0
}

// seekEqual moves the cursor as seek does. It returns the item there if it equals the target, else
// 0.
func (c *treeCursor) seekEqual(key uint64, cmp func(arena.Ref) int) arena.Ref {
	c.seek(key, cmp)
	if r, _, have, ok := c.item(); ok && have == key && cmp(r) == 0 {
		return r
	}
	return 0
}
