package state

import "github.com/kevydb/kevy/internal/arena"

// floor returns the last item that is not greater than the target, or 0 if there is none. key and
// cmp are as for seek. floor records no path, so it is quicker than seek. REQUIRES: the tree is
// keyed and not hashed, and has no two equal items.
func (t *tree) floor(key uint64, cmp func(arena.Ref) int) (r arena.Ref, equal bool) {
	for n := t.root; n != 0; {
		w := t.words(n)
		s, keyAt, refAt := stride(w), innerKey, innerRef
		if level(w) == 0 {
			keyAt, refAt = leafKey, leafRef
		}

		// Count the entries that are less than the target.
		lo, hi := firstAtLeast(w, s, keyAt, key), entries(w)
		for m := lo; lo < hi && w[lo*s+keyAt] == key; m = (lo + hi) / 2 {
			order := 1
			if w[m*s+keyAt] == key {
				order = cmp(refOf(w[m*s+refAt]))
			}
			switch {
			case order < 0:
				lo = m + 1
			case order > 0:
				hi = m
			default:
				return refOf(w[m*s+refAt]), true
			}
		}
		if lo == 0 {
			return 0, false
		}

		n = refOf(w[1+(lo-1)*s])
		switch level(w) {
		case 0:
			return n, false
		case 1: // the leaf is seldom in the processor's cache
			t.a.Prefetch(n, 0, nodeBytes)
		}
	}
	return 0, false
}

// find returns the item that equals the target, or 0. The arguments are those of floor.
func (t *tree) find(key uint64, cmp func(arena.Ref) int) arena.Ref {
	if r, equal := t.floor(key, cmp); equal {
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
