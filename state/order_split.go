package state

import "bytes"

// separator returns the shortest prefix of b that is greater than a. REQUIRES: a < b.
func separator(a, b []byte) string { return string(b[:common(a, b)+1]) }

// split divides the full leaf where key belongs in the middle. If key is greater than all keys of
// the leaf, split leaves the leaf full and adds an empty one after it. So keys that arrive in order
// leave full leaves. REQUIRES: no view sees the leaf.
func (o *order) split(l *leaf, key []byte) {
	var room [leafMax]sortItem
	items := l.inOrder(o.a, &room)
	stay, upper := leafMax, key
	if bytes.Compare(key, keyOf(o.a, items[leafMax-1].ref)) < 0 {
		stay = leafMax / 2
		upper = keyOf(o.a, items[stay].ref)
	}

	next := fence{separator(keyOf(o.a, items[stay-1].ref), upper), o.newLeaf()}
	l.fill(items[:stay])
	o.leaf(next.leaf).fill(items[stay:])
	o.t.set(next)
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

// join moves the records of hi's leaf into lo's. It returns false if they are too many. REQUIRES:
// hi follows lo.
func (o *order) join(lo, hi fence) bool {
	src := o.leaf(hi.leaf)
	if src.len()+o.leaf(lo.leaf).len() > leafMerged {
		return false
	}

	l := o.leaf(o.own(lo.sep))
	if l.sorted() == l.len() {
		l[offSorted] += src[offSorted]
	}
	for i := range src.len() {
		l.append(src.at(i))
	}
	o.t.remove(hi)
	o.a.Free(hi.leaf)
	return true
}

// leafBulk is how many records a bulk load puts into a leaf. The rest is room for later keys.
const leafBulk = leafMax * 9 / 10

// build replaces the order by one of the given records, which are sorted.
func (o *order) build(items []sortItem) {
	for f := range o.t.from("") {
		o.a.Free(f.leaf)
	}
	o.t, o.pending = newFences(0), pending{}
	for sep := ""; ; {
		n := min(leafBulk, len(items))
		f := fence{sep, o.a.Alloc(leafBytes)}
		o.leaf(f.leaf).fill(items[:n])
		o.t.set(f)
		if n == len(items) {
			return
		}
		sep, items = separator(keyOf(o.a, items[n-1].ref), keyOf(o.a, items[n].ref)), items[n:]
	}
}
