package state

import (
	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/log/effect"
)

// value is the content of a record of any type, in a keyspace or in a view:
//
//   - A string is its bytes.
//   - A small collection is packed into the record. It has at most maxInline bytes and maxPacked
//     elements.
//   - A large collection has a head: a block of words in the arena with counts and the roots of
//     trees. The head is the record's own block (flagOwn), so the record can move without the head.
//     A head that an open view may see is copied before it changes.
//
// The bounds between small and large are fixed, so that folding depends on no setting.
type value struct {
	a    *arena.Arena
	kind Type
	flat []byte    // string or packed collection; nil if head is set
	head arena.Ref // head of a large collection, or 0
}

// maxPacked is the highest number of elements of a packed collection.
const maxPacked = 128

// valueAt returns the content of a record.
func valueAt(a *arena.Arena, r arena.Ref) (v value) {
	v.load(a, r)
	return v
}

// load makes an empty v the content of a record. Frequent commands fill large structs in place like
// this: a processor stalls when it copies a struct whose fields were just written.
func (v *value) load(a *arena.Arena, r arena.Ref) {
	v.a, v.kind = a, Type(a.Tail(r)[offFlags]&typeMask)
	if v.head = headOf(a, r); v.head == 0 {
		v.flat = valueOf(a, r)
	}
}

// headOf returns the head of a record's large collection, or 0 if the record has another value.
func headOf(a *arena.Arena, r arena.Ref) arena.Ref {
	b := a.Tail(r)
	if b[offFlags]&flagOwn == 0 || Type(b[offFlags]&typeMask) == TypeString {
		return 0
	}
	_, at := keySpan(b)
	return arena.Ref(le.Uint64(a.Bytes(r, at+ownLen)[at:]))
}

// Large reports whether the value has a block of its own because it is too large for its record.
func (e Entry) Large() bool { return e.a.Tail(e.ref)[offFlags]&flagOwn != 0 }

// words returns the first n words of the head.
func (v *value) words(n int) []uint64 { return v.a.Words(v.head, n) }

// kindOps has the operations that every collection type must provide.
type kindOps struct {
	headWords int // words of a large value's head
	// names is the index of the head's word with the root of the tree keyed by the hashes of
	// elements' names. 0: the type has no such tree.
	names int
	// trees are the trees that compaction visits.
	trees []valueTree

	// len returns how many elements the value has.
	len func(v value) int
	// digest returns a hash of the content. It does not depend on how the value is stored.
	digest func(v value) (lo, hi uint64)
	// rebuild emits the effects that create the value on a keyspace without the key, until emit
	// returns false. Each effect has a bounded size and is valid until emit returns. The bytes of
	// its arguments stay valid until rebuild returns.
	rebuild func(v value, key []byte, emit func(*effect.Effect) bool) bool
	// blocks calls f with every block of a large value except the head.
	blocks func(v value, f func(arena.Ref))
	// bytes returns the size of all blocks of a large value except the head. It reads counts
	// that the folds keep, and visits no element.
	bytes func(v value) int
	// drain frees some blocks of a large value that no longer belongs to a record, and reports
	// whether there are more. w is a copy of the head's words. The caller frees the head last.
	drain func(ks *Keyspace, w []uint64) (more bool)
	// encoding returns Redis's name for the value's encoding. hint is the record's hint.
	encoding func(v value, hint byte) string
}

// ops returns the operations of a collection type, or nil for strings.
func (t Type) ops() *kindOps {
	//exhaustive:enforce
	switch t {
	case TypeList:
		return &listOps
	case TypeSet:
		return &setOps
	case TypeHash:
		return &hashOps
	case TypeZSet:
		return &zsetOps
	case TypeStream:
		return &streamOps
	case TypeNone, TypeString:
	}
	return nil
}

// open finds the record of key for a fold of the given type. r is 0 if the key does not exist. ok
// is false if the key has another type.
func (ks *Keyspace) open(key []byte, kind Type) (h uint64, r arena.Ref, ok bool) {
	h = Hash(ks.seed, key)
	r = ks.idx.find(h, key)
	return h, r, r == 0 || Type(ks.a.Tail(r)[offFlags]&typeMask) == kind
}

// setFlat makes flat the packed content of record r and returns the record's ref, which changes if
// the record moves. If r is 0 it creates the record. If flat is empty it removes the record and
// returns 0. A large value that the record had is freed. flat may alias ks.scratch, but not the
// record.
func (ks *Keyspace) setFlat(h uint64, r arena.Ref, key []byte, kind Type, flat []byte) arena.Ref {
	switch {
	case len(flat) == 0:
		if r != 0 {
			ks.drop(h, r)
		}
		return 0
	case r == 0:
		return ks.create(h, key, flat, NoDeadline, byte(kind))
	}
	b := ks.a.Tail(r)
	old := ks.detach(r, b)
	// A collection that outgrows its block is likely to grow again.
	n := ks.rewriteRoom(h, r, b, &content{kind: byte(kind), deadline: deadlineOf(b), value: flat}, len(flat)/8)
	ks.discard(kind, old)
	return n
}

// newHead allocates an empty head and returns its words. The caller attaches the head to a record.
func (ks *Keyspace) newHead(kind Type) (arena.Ref, []uint64) {
	n := kind.ops().headWords
	head := ks.newValue(8 * n)
	w := ks.a.Words(head, n)
	clear(w)
	return head, w
}

// setHead makes head the content of record r, or of a new record if r is 0. It returns the record's
// ref.
func (ks *Keyspace) setHead(h uint64, r arena.Ref, key []byte, kind Type, head arena.Ref) arena.Ref {
	c := content{kind: byte(kind), own: head, ownLen: 8 * kind.ops().headWords}
	if r == 0 {
		c.key = key
		return ks.add(h, &c)
	}
	b := ks.a.Tail(r)
	c.deadline = deadlineOf(b)
	return ks.rewrite(h, r, b, &c)
}

// headForWrite returns the record and the words of its head, which the caller may change. If a view
// may see the head, it first gives the record a copy, and the record may move. REQUIRES: the value
// is large.
func (ks *Keyspace) headForWrite(h uint64, r arena.Ref, kind Type) (arena.Ref, []uint64) {
	n := kind.ops().headWords
	old := headOf(ks.a, r)
	if !ks.a.Shared(old) {
		return r, ks.a.Words(old, n)
	}
	head, w := ks.newHead(kind)
	copy(w, ks.a.Words(old, n))
	r = ks.setHead(h, r, nil, kind, head)
	ks.freeValue(old)
	return r, w
}

// detach returns the value's own block of a record that is about to be rewritten, or 0.
func (ks *Keyspace) detach(r arena.Ref, b []byte) arena.Ref {
	if b[offFlags]&flagOwn == 0 {
		return 0
	}
	block, _ := ks.own(r)
	return block
}

// trash is a large collection that lost its record and is freed in small steps.
type trash struct {
	kind Type
	head arena.Ref
	w    []uint64 // copy of the head: a view may still see the head itself
}

// discard frees a value's own block. A string's block is freed at once. A collection goes to the
// trash, which Housekeep frees in small steps.
func (ks *Keyspace) discard(kind Type, block arena.Ref) {
	switch {
	case block == 0:
	case kind == TypeString:
		ks.freeValue(block)
	default:
		w := append([]uint64(nil), ks.a.Words(block, kind.ops().headWords)...)
		ks.trash = append(ks.trash, trash{kind: kind, head: block, w: w})
		ks.Housekeep(1)
	}
}

// Housekeep frees up to n slices (a few KiB each) of large values that were removed, and reports
// whether there is more to free. Call Housekeep from time to time. Only the release of memory
// depends on it.
func (ks *Keyspace) Housekeep(n int) (more bool) {
	for ; n > 0 && len(ks.trash) > 0; n-- {
		last := &ks.trash[len(ks.trash)-1]
		if last.kind.ops().drain(ks, last.w) {
			continue
		}
		ks.freeValue(last.head)
		ks.trash = ks.trash[:len(ks.trash)-1]
	}
	return len(ks.trash) > 0
}
