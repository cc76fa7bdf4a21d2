package state

import (
	"bytes"
	"slices"

	"github.com/kevydb/kevy/internal/arena"
)

// separator returns the shortest prefix of b that is greater than a. REQUIRES: a < b.
func separator(a, b []byte) string { return string(b[:common(a, b)+1]) }

// split divides the full leaf where key belongs. REQUIRES: no view sees the leaf.
func (o *order) split(l *leaf, key []byte) {
	var room [leafMax]sortItem
	items := l.items(&room)
	prefetchItems(o.a, items, prefetchedKey)
	sorted := max(l.sorted(), 1)
	for sorted < leafMax && bytes.Compare(keyOf(o.a, items[sorted-1].ref), keyOf(o.a, items[sorted].ref)) < 0 {
		sorted++
	}

	// While keys arrive in order, all records stay where they are.
	if last := keyOf(o.a, items[leafMax-1].ref); sorted == leafMax && bytes.Compare(last, key) < 0 {
		l[offSorted] = leafMax
		o.t.set(fence{separator(last, key), o.newLeaf()})
		return
	}

	// Both leaves keep the order of their records, so the sorted ones still come first.
	next := fence{o.divider(items, key), o.newLeaf()}
	upper := o.leaf(next.leaf)
	l.fill(nil)
	for i, it := range items {
		to := l
		if arena.String(keyOf(o.a, it.ref)) >= next.sep {
			to = upper
		}
		if to.append(it.ref); i < sorted {
			to[offSorted]++
		}
	}
	o.t.set(next)
}

// divider returns where a full leaf is divided to make room for key. If key is greater than all
// keys of the leaf, the leaf stays as it is. So keys that arrive in order leave full leaves.
// Otherwise the divider is the median of a sample, which costs much less than sorting the leaf.
func (o *order) divider(items []sortItem, key []byte) string {
	var greatest []byte
	for _, it := range slices.Backward(items) {
		if k := keyOf(o.a, it.ref); bytes.Compare(k, greatest) > 0 {
			if greatest = k; bytes.Compare(k, key) > 0 {
				break
			}
		}
	}
	if bytes.Compare(greatest, key) < 0 {
		return separator(greatest, key)
	}

	const size = 16
	var sample [size]sortItem
	for i := range sample {
		sample[i] = items[(2*i+1)*len(items)/(2*size)]
	}
	sortKeys(o.a, sample[:], 0)
	return separator(keyOf(o.a, sample[size/2-1].ref), keyOf(o.a, sample[size/2].ref))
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
	o.t, o.pending, o.refBytes = newFences(0), pending{}, o.a.RefBytes()
	for sep := ""; ; {
		n := min(leafBulk, len(items))
		f := fence{sep, o.newLeaf()}
		o.leaf(f.leaf).fill(items[:n])
		o.t.set(f)
		if n == len(items) {
			return
		}
		sep, items = separator(keyOf(o.a, items[n-1].ref), keyOf(o.a, items[n].ref)), items[n:]
	}
}
