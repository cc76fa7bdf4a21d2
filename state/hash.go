package state

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/log/effect"
)

// A packed hash is a run of fields. A large hash has a tree of fields, keyed by the hashes of their
// names, and a second tree of the fields that have a deadline, keyed by the deadline. Both forms
// write a field in the same way:
//
//	name length, uvarint | name | value length<<1, +1 with a deadline, uvarint | value
//	| deadline (8)
//
// The record of a packed hash has flagFields if a field has a deadline.
//
//	head = fields, root of the tree, root of the tree of deadlines, the earliest deadline,
//	       bytes of all blocks
const (
	hashCount = iota
	hashRoot
	hashDues
	hashNext // earliest deadline, as in the keyspace's index; NoDeadline: none
	hashBytes
	hashHeadWords
)

// flagFields is the same bit as flagRaw, which only strings use.
const flagFields = flagRaw

// hintFields in a hash's hint says that a field once had a deadline.
const hintFields = 2

var hashOps = kindOps{
	headWords: hashHeadWords,
	trees:     []valueTree{{root: hashRoot, relink: relinkField}, {root: hashDues, secondary: true}},
	names:     hashRoot,
	len:       func(v value) int { h := hashValue(v); return h.Len() },
	digest:    digestHash,
	rebuild:   rebuildHash,
	blocks:    hashBlocks,
	drain:     drainHash,
	bytes:     func(v value) int { return int(v.words(hashHeadWords)[hashBytes]) },
	encoding: func(_ value, hint byte) string {
		switch {
		case hint&hintLarge != 0:
			return "hashtable"
		case hint&hintFields != 0:
			return "listpackex"
		}
		return "listpack"
	},
}

// Field is a field of a hash. Name and Value are read-only aliases. Deadline is in unix
// milliseconds, or NoDeadline.
type Field struct {
	Name, Value []byte
	Deadline    int64
}

// Live reports whether the field has no deadline or one after nowMS.
func (f *Field) Live(nowMS int64) bool { return f.Deadline == NoDeadline || f.Deadline > nowMS }

// size returns how many bytes append writes.
func (f *Field) size() int {
	n := stringSize(len(f.Name)) + stringSize(2*len(f.Value)) - len(f.Value)
	if f.Deadline != NoDeadline {
		n += deadlineLen
	}
	return n
}

// append appends the field's encoded form to dst.
func (f *Field) append(dst []byte) []byte {
	dst = appendString(dst, f.Name)
	n := uint64(len(f.Value)) << 1
	if f.Deadline == NoDeadline {
		return longcopy.Append(binary.AppendUvarint(dst, n), f.Value)
	}
	dst = longcopy.Append(binary.AppendUvarint(dst, n|1), f.Value)
	return le.AppendUint64(dst, uint64(f.Deadline))
}

// cutField returns the first field of a packed run, and the rest.
func cutField(b []byte) (f Field, rest []byte) {
	f.Name, b = cutString(b)
	n, at := int(b[0]), 1
	if n >= 0x80 {
		n, at = uvarint(b)
	}
	end := at + n>>1
	f.Value = b[at:end:end]
	if n&1 != 0 {
		f.Deadline = int64(le.Uint64(b[end:]))
		end += deadlineLen
	}
	return f, b[end:]
}

// minField is the size of the smallest packed field: an empty name and an empty value.
const minField = 2

// fieldEnds returns where the name of the field at b[at:] begins and ends, and where the field
// ends.
func fieldEnds(b []byte, at int) (name, nameEnd, end int) {
	n := int(b[at])
	if n >= 0x80 { // no length in a packed hash needs more than two bytes
		at++
		n += int(b[at])<<7 - 0x80
	}
	name, nameEnd = at+1, at+1+n
	at = nameEnd
	if n = int(b[at]); n >= 0x80 {
		at++
		n += int(b[at])<<7 - 0x80
	}
	return name, nameEnd, at + 1 + n>>1 + n&1*deadlineLen
}

// findField returns where the field with this name begins and ends in a packed hash. If the field
// does not exist, both are the end of flat.
func findField(flat, name []byte) (at, end int, found bool) {
	for at < len(flat) {
		from, to, end := fieldEnds(flat, at)
		if equalNames(flat[from:to], name) {
			return at, end, true
		}
		at = end
	}
	return at, at, false
}

// countFields returns the number of fields of a packed hash.
func countFields(flat []byte) (n int) {
	for at := 0; at < len(flat); n++ {
		_, _, at = fieldEnds(flat, at)
	}
	return n
}

// fieldAt returns the field in a block of a large hash. The slices alias the block.
func fieldAt(a *arena.Arena, r arena.Ref) Field {
	name, value, deadline := fieldPartsAt(a, r)
	return Field{name, value, deadline}
}

// fieldPartsAt does what fieldAt does, and returns the parts in registers.
func fieldPartsAt(a *arena.Arena, r arena.Ref) (name, value []byte, deadline int64) {
	name = blockString(a, r)
	at := stringSize(len(name))
	length := a.Bytes(r, at+binary.MaxVarintLen64)[at:] // uvarint reads no further than the length
	n, w := int(length[0]), 1
	if n >= 0x80 {
		n, w = uvarint(length)
	}
	at += w
	end := at + n>>1
	if n&1 != 0 {
		deadline = int64(le.Uint64(a.Bytes(r, end+deadlineLen)[end:]))
	}
	return name, a.Bytes(r, end)[at:], deadline
}

// Fields reads the fields of a hash. Fields whose deadline has passed are included until they are
// removed.
type Fields struct {
	v    value
	tree tree // of a large hash
	seed uint64

	lastPlace *lastPlace // where to record the places of fields; nil in a view
}

// Fields returns the fields of a hash. REQUIRES: e.Type() == TypeHash.
func (ks *Keyspace) Fields(e Entry) (h Fields) {
	h.v.load(e.a, e.ref)
	h.openTrees()
	h.seed, h.lastPlace = ks.seed, &ks.lastPlace
	return h
}

func hashValue(v value) Fields {
	h := Fields{v: v}
	h.openTrees()
	return h
}

// openTrees finds the trees of h.v, if the value is large.
func (h *Fields) openTrees() {
	if v := &h.v; v.head != 0 {
		h.tree = tree{a: v.a, keyed: true, root: arena.Ref(v.words(hashHeadWords)[hashRoot])}
	}
}

// dues returns the tree of a large hash's fields with a deadline.
func (h *Fields) dues() tree {
	return tree{a: h.v.a, keyed: true, root: arena.Ref(h.v.words(hashHeadWords)[hashDues])}
}

// Len returns the number of fields.
func (h *Fields) Len() int {
	if h.v.head != 0 {
		return int(h.v.words(hashHeadWords)[hashCount])
	}
	return countFields(h.v.flat)
}

// Get returns the field with this name.
func (h *Fields) Get(name []byte) (f Field, ok bool) {
	if h.v.head != 0 {
		r, found := h.lastPlace.seekNamed(&h.tree, hashedKey(h.seed, name), name, blockString)
		if !found {
			return Field{}, false
		}
		return fieldAt(h.v.a, r), true
	}
	at, end, found := findField(h.v.flat, name)
	if found {
		f, _ = cutField(h.v.flat[at:end])
	}
	return f, found
}

// Has reports whether there is a field with this name.
func (h *Fields) Has(name []byte) (found bool) {
	if h.v.head != 0 {
		_, found = h.lastPlace.seekNamed(&h.tree, hashedKey(h.seed, name), name, blockString)
	} else {
		_, _, found = findField(h.v.flat, name)
	}
	return found
}

// HasAt does what Has does. For p, see Set.HasAt.
func (h *Fields) HasAt(name []byte, p *Place) bool {
	return !(p.missing && p.root == h.tree.root) && h.Has(name)
}

// Each calls f with every field until f returns false. It allocates each field; Visit does not.
func (h *Fields) Each(f func(*Field) bool) bool {
	return h.Visit(func(x Field) bool { return f(&x) })
}

// Visit calls f with every field until f returns false.
func (h *Fields) Visit(f func(Field) bool) bool {
	return h.VisitParts(func(name, value []byte, deadline int64) bool {
		return f(Field{name, value, deadline})
	})
}

// VisitParts does what Visit does. It is faster, because Go copies a Field through memory in each
// call.
func (h *Fields) VisitParts(f func(name, value []byte, deadline int64) bool) bool {
	if h.v.head != 0 {
		return h.tree.each(func(r arena.Ref, _, _ uint64) bool { return f(fieldPartsAt(h.v.a, r)) })
	}
	for b := h.v.flat; len(b) > 0; {
		var x Field
		if x, b = cutField(b); !f(x.Name, x.Value, x.Deadline) {
			return false
		}
	}
	return true
}

// At returns the i-th field. The order depends only on the fields. REQUIRES: 0 <= i < Len().
func (h *Fields) At(i int) Field {
	if h.v.head != 0 {
		c, _ := h.tree.seekWeight(uint64(i))
		r, _, _, _ := c.item()
		return fieldAt(h.v.a, r)
	}
	b := h.v.flat
	for {
		var f Field
		if f, b = cutField(b); i == 0 {
			return f
		}
		i--
	}
}

// Scan visits fields as Keyspace.Scan visits keys. It starts at the 48-bit position cursor and
// visits about count fields. It returns the position at which to continue, or 0 at the end. A
// packed hash is visited as a whole. The Field is valid until f returns.
func (h *Fields) Scan(cursor uint64, count int, f func(*Field)) (next uint64) {
	var x Field
	if h.v.head == 0 {
		h.Visit(func(next Field) bool { x = next; f(&x); return true })
		return 0
	}

	c := h.tree.seek(hashedKeyAt(cursor), func(arena.Ref) int { return 0 })
	last := uint64(0)
	for n := 0; ; n++ {
		r, _, key, ok := c.item()
		if !ok {
			return 0
		}
		if n >= count && n > 0 && key>>positionShift != last {
			return key >> positionShift
		}
		x = fieldAt(h.v.a, r)
		f(&x)
		last = key >> positionShift
		c.skip()
	}
}

// NextDeadline returns the earliest deadline of a field, or NoDeadline.
func (h *Fields) NextDeadline() int64 {
	if h.v.head != 0 {
		return int64(h.v.words(hashHeadWords)[hashNext])
	}
	return nextOf(h.v.flat)
}

// nextOf returns the earliest deadline in a packed hash, or NoDeadline.
func nextOf(flat []byte) (next int64) {
	for at := 0; at < len(flat); {
		var value int
		if _, value, at = fieldEnds(flat, at); flat[value]&1 == 0 {
			continue
		}
		if ms := int64(le.Uint64(flat[at-deadlineLen:])); next == NoDeadline || ms < next {
			next = ms
		}
	}
	return next
}

// eachDue calls f with the fields that have a deadline, earliest first, until f returns false.
func (h *Fields) eachDue(f func(*Field) bool) bool {
	if h.v.head != 0 {
		t := h.dues()
		return t.each(func(r arena.Ref, _, ms uint64) bool {
			x := fieldAt(h.v.a, r)
			x.Deadline = int64(ms) // in a Copy, only the tree has the former deadline: see setLargeDeadline
			return f(&x)
		})
	}
	var dues []Field
	h.Visit(func(x Field) bool {
		if x.Deadline != NoDeadline {
			dues = append(dues, x)
		}
		return true
	})
	slices.SortStableFunc(dues, func(x, y Field) int { return cmp.Compare(x.Deadline, y.Deadline) })
	for i := range dues {
		if !f(&dues[i]) {
			return false
		}
	}
	return true
}

func digestHash(v value) (lo, hi uint64) {
	h := hashValue(v)
	var b []byte
	h.Visit(func(f Field) bool {
		b = f.append(b[:0])
		x := xxh3.Hash128Seed(b, valueSeed)
		lo += x.Lo
		hi += x.Hi
		return true
	})
	return lo, hi
}

// rebuildHash emits effects that set all fields, then effects that set the deadlines.
func rebuildHash(v value, key []byte, emit func(*effect.Effect) bool) bool {
	h := hashValue(v)
	p := pieces{op: effect.HSet, key: key, total: h.Len(), emit: emit}
	if !h.VisitParts(func(name, value []byte, _ int64) bool { return p.add(name, value) }) || !p.flush() {
		return false
	}
	if h.NextDeadline() == NoDeadline {
		return true
	}
	d := duePieces{key: key, emit: emit}
	return h.eachDue(d.add) && d.flush()
}

// duePieces collects fields with the same deadline into effects of bounded size.
type duePieces struct {
	key   []byte
	emit  func(*effect.Effect) bool
	ms    int64
	names [][]byte
}

func (d *duePieces) add(f *Field) bool {
	if (f.Deadline != d.ms || len(d.names) == rebuildElements) && !d.flush() {
		return false
	}
	d.ms = f.Deadline
	d.names = append(d.names, f.Name)
	return true
}

func (d *duePieces) flush() bool {
	if len(d.names) == 0 {
		return true
	}
	args := append(make([][]byte, 0, 4+len(d.names)), d.key, strconv.AppendInt(nil, d.ms, 10),
		[]byte("FIELDS"), strconv.AppendInt(nil, int64(len(d.names)), 10))
	e := effect.Effect{Op: effect.HPExpireAt, Args: append(args, d.names...)}
	d.names = d.names[:0]
	return d.emit(&e)
}

func hashBlocks(v value, f func(arena.Ref)) {
	h := hashValue(v)
	h.tree.nodes(f)
	h.tree.each(func(r arena.Ref, _, _ uint64) bool { f(r); return true })
	dues := h.dues()
	dues.nodes(f)
}

func drainHash(ks *Keyspace, w []uint64) (more bool) {
	dues := tree{a: ks.a, keyed: true, root: arena.Ref(w[hashDues]), bytes: &ks.bytes}
	t := tree{a: ks.a, keyed: true, root: arena.Ref(w[hashRoot]), bytes: &ks.bytes}
	if dues.root != 0 {
		dues.drain(func(arena.Ref) {}) // the other tree has the same items and frees them
		w[hashDues] = uint64(dues.root)
		return true
	}
	more = t.drain(ks.freeValue)
	w[hashRoot] = uint64(t.root)
	return more
}

// dueFields returns the names of up to limit fields whose deadline is at or before nowMS, earliest
// first.
func dueFields(v value, nowMS int64, limit int) (names [][]byte) {
	h := hashValue(v)
	h.eachDue(func(f *Field) bool {
		if f.Deadline > nowMS || len(names) == limit {
			return false
		}
		names = append(names, f.Name)
		return true
	})
	return names
}

// Due returns the names of up to limit fields whose deadline is at or before nowMS, earliest first.
func (h *Fields) Due(nowMS int64, limit int) [][]byte { return dueFields(h.v, nowMS, limit) }

// FieldDeadline returns the earliest deadline of a hash's fields. ok is false if no field has one,
// or if the value is not a hash.
func (e Entry) FieldDeadline() (ms int64, ok bool) {
	ms = fieldDeadline(e.a, e.ref)
	return ms, ms != NoDeadline
}

// Size returns how many bytes of the arena the entry's record and value take.
func (ks *Keyspace) Size(e Entry) int {
	b := e.a.Tail(e.ref)
	n := e.a.Capacity(e.ref)
	if b[offFlags]&flagOwn == 0 {
		return n
	}
	block, _ := ks.own(e.ref)
	n += e.a.Capacity(block)
	if v := valueAt(e.a, e.ref); v.head != 0 {
		n += v.kind.ops().bytes(v)
	}
	return n
}
