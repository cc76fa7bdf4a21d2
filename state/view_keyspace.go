package state

import "github.com/kevydb/kevy/internal/arena"

// ViewKeyspace shows a view in the form of a keyspace, so that planners can read it. Walks in key
// order see all keys. A view has no index, so lookups and scans see only the keys that Include has
// added. Nothing may be folded, and deadlines can't be counted.
//
// REQUIRES for every method: the shard's lock, and the view is open.
type ViewKeyspace struct{ Keyspace }

// Keyspace returns the view as a keyspace with the settings of like. seed is the hash seed that the
// view's keyspace had. Close the result before the view.
func (v *View) Keyspace(like *Keyspace, seed uint64) *ViewKeyspace {
	a := v.ord.a
	return &ViewKeyspace{Keyspace{
		Limits: like.Limits, access: like.access, seed: seed, a: a, idx: newIndex(a, seed), ord: v.ord, libs: v.libs,
	}}
}

// Include lets lookups find a key, if the view has it. live is the present keyspace, whose index
// finds the keys that have not changed since.
func (k *ViewKeyspace) Include(key []byte, live *Keyspace) {
	h := k.Hash(key)
	if k.idx.find(h, key) != 0 {
		return
	}
	l := k.ord.leaf(k.ord.t.floor(arena.String(key)).leaf)

	// The view keeps its blocks from being used again. So the same ref is the same record.
	if e, ok := live.Lookup(key); ok && e.a == k.a && l.contains(e.ref) {
		k.idx.insert(h, e.ref)
		return
	}
	var room [leafMax]sortItem
	for _, it := range l.within(k.a, &keyRange{key, key}, false, &room) {
		if hasKey(k.a, it.ref, key) {
			k.idx.insert(h, it.ref)
		}
	}
}

// Close frees the index.
func (k *ViewKeyspace) Close() { k.idx.free() }

// contains reports whether the leaf has a ref.
func (l *leaf) contains(r arena.Ref) bool {
	want := markOf(r)
	for i, mark := range l[offMarks : offMarks+l.len()] {
		if mark == want && l.at(i) == r {
			return true
		}
	}
	return false
}
