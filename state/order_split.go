package state

import "github.com/kevydb/kevy/internal/arena"

// common returns the length of the longest common prefix of a and b.
func common[A, B []byte | string](a A, b B) int {
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return i
		}
	}
	return n
}

// separator returns the shortest prefix of b that is greater than a. REQUIRES: a < b.
func separator(a, b []byte) string { return string(b[:common(a, b)+1]) }

// prefixOf returns the length of the prefix that all keys from lo up to hi share. This is the
// common prefix of lo and hi. Without an upper bound it is 0.
func prefixOf(lo string, hi fence, bounded bool) int {
	if !bounded {
		return 0
	}
	return common(lo, hi.sep)
}

// split divides f's full leaf in the middle. If key belongs at the leaf's end, split leaves the
// leaf full and adds an empty one after it. So keys that arrive in order leave full leaves.
func (o *order) split(f fence, key []byte) {
	hi, bounded := o.t.after(f)
	w := o.own(&f)
	m := leafMax / 2
	upper := keyOf(o.a, refOf(w[m+1]))
	if o.seek(w, key) == leafMax+1 {
		m, upper = leafMax, key
	}

	g := fence{sep: separator(keyOf(o.a, refOf(w[m])), upper)}
	g.leaf = o.newLeaf(leafPrefix(w))
	gw := o.words(g.leaf)
	n := copy(gw[1:], w[m+1:])
	gw[0] += uint64(n)
	w[0] -= uint64(n)

	// Both ranges are narrower now, so their keys may share longer prefixes.
	o.setPrefix(w, prefixOf(f.sep, g, true))
	o.setPrefix(gw, prefixOf(g.sep, hi, bounded))
	o.t.set(g)
}

// setPrefix changes the prefix length of a leaf, and with it the windows of all entries.
func (o *order) setPrefix(w []uint64, prefix int) {
	if prefix == leafPrefix(w) {
		return
	}
	n := leafLen(w)
	w[0] = uint64(prefix)<<countBits | uint64(n)
	o.prefetchKeys(w[1 : n+1])
	for i, e := range w[1 : n+1] {
		w[i+1] = window(keyOf(o.a, refOf(e)), prefix)<<arena.RefBits | e&arena.RefMask
	}
}

// merge joins f's sparse leaf with a neighbour if both together fill at most three quarters of a
// leaf.
func (o *order) merge(f fence) {
	if hi, ok := o.t.after(f); ok && o.join(f, hi) {
		return
	}
	if f.sep != "" {
		o.join(o.t.before(f), f)
	}
}

// join moves the entries of hi's leaf into lo's. It returns false if they are too many. REQUIRES:
// hi follows lo.
func (o *order) join(lo, hi fence) bool {
	src := o.words(hi.leaf)
	n := leafLen(src)
	if n+leafLen(o.words(lo.leaf)) > leafMerged {
		return false
	}

	end, bounded := o.t.after(hi)
	w := o.own(&lo)
	// The joined range is wider, so its keys may share only a shorter prefix. Give both parts their
	// new windows.
	prefix := prefixOf(lo.sep, end, bounded)
	o.setPrefix(w, prefix)
	at := leafLen(w) + 1
	copy(w[at:], src[1:n+1])
	w[0] += uint64(n)
	if leafPrefix(src) != prefix {
		for i, e := range w[at : at+n] {
			w[at+i] = window(keyOf(o.a, refOf(e)), prefix)<<arena.RefBits | e&arena.RefMask
		}
	}
	o.t.remove(hi)
	o.a.Free(hi.leaf)
	return true
}
