package state

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log/effect"
)

// hashEdit is a hash while it is being changed. Its fields are packed in the keyspace's scratch
// buffer. When they are too many or too long, they move into the trees of a large hash.
//
// Call begin first, then put, setDeadline and remove for each field, then end.
type hashEdit struct {
	ks   *Keyspace
	key  []byte
	h    uint64
	r    arena.Ref // 0: the key does not exist yet
	next int64     // the earliest deadline when the edit began

	flat  []byte   // packed fields
	dated bool     // a field was given a deadline
	w     []uint64 // head of a large hash; nil: the hash is packed
	tree  tree
	dues  tree
	bytes int64 // ks.bytes when the trees were opened
}

// begin opens the hash of key. ok is false if the key has another type.
func (x *hashEdit) begin(ks *Keyspace, key []byte) (ok bool) {
	x.ks, x.key = ks, key
	if x.h, x.r, ok = ks.open(key, TypeHash); !ok || x.r == 0 {
		x.flat = ks.scratch[:0]
		return ok
	}
	x.next = fieldDeadline(ks.a, x.r)
	if headOf(ks.a, x.r) != 0 {
		x.openLarge()
	} else {
		x.flat = append(ks.scratch[:0], valueOf(ks.a, x.r)...)
	}
	return true
}

// large reports whether the hash is large now.
func (x *hashEdit) large() bool { return x.w != nil }

// openLarge opens the trees of a large hash for writing. If the record has to move, openLarge
// updates the index of field deadlines.
func (x *hashEdit) openLarge() {
	ks := x.ks
	r, w := ks.headForWrite(x.h, x.r, TypeHash)
	ks.moveFields(x.next, x.r, x.next, r)
	x.r, x.w = r, w
	x.tree = tree{a: ks.a, keyed: true, hashed: true, root: arena.Ref(w[hashRoot]), bytes: &ks.bytes}
	x.dues = tree{a: ks.a, keyed: true, root: arena.Ref(w[hashDues]), bytes: &ks.bytes}
	x.bytes = ks.bytes
}

// enlarge converts a packed hash to a large one.
func (x *hashEdit) enlarge() {
	ks := x.ks
	head, w := ks.newHead(TypeHash)
	w[hashNext] = uint64(x.next)
	r := ks.setHead(x.h, x.r, x.key, TypeHash, head)
	if x.r != 0 {
		ks.moveFields(x.next, x.r, x.next, r)
	}
	x.r = r
	x.openLarge()

	for b := x.flat; len(b) > 0; {
		var f Field
		f, b = cutField(b)
		x.put(&f)
	}
	ks.scratch = x.flat[:0]
}

// put sets a field with its name, value and deadline. It reports whether it has appended the field
// to a packed hash.
func (x *hashEdit) put(f *Field) (appended bool) {
	if x.large() {
		x.putLarge(f)
		return false
	}
	at, end, found := findField(x.flat, f.Name)
	size := f.size()

	// Counting the fields is slow, so count only when there may be maxPacked of them.
	if !found && len(x.flat) >= minField*maxPacked && countFields(x.flat) == maxPacked ||
		len(x.flat)-(end-at)+size > maxInline {
		x.enlarge()
		x.putLarge(f)
		return false
	}
	if !found {
		x.flat = f.append(x.flat)
		return true
	}
	x.flat = resize(x.flat, at, end, size)
	f.append(x.flat[: at : at+size])
	return false
}

// putAll sets fields without deadlines. pairs has their names and values.
func (x *hashEdit) putAll(pairs [][]byte) {
	if len(pairs)/2 < manyElements {
		for i := 0; i < len(pairs); i += 2 {
			x.put(&Field{Name: pairs[i], Value: pairs[i+1]})
		}
		return
	}

	if !x.large() {
		pairs = x.putPacked(pairs)
	}
	ks := x.ks
	last, c := ks.treeEnd(len(pairs)/2), treeCursor{t: &x.tree}
	for some := range slices.Chunk(pairs, 2*orderedNames) {
		for i := 0; i < len(some); i += 2 {
			ks.ordered.add(hashedKey(ks.seed, some[i]), i)
		}
		for _, name := range ks.ordered.take() {
			i := name.position()
			if f := (Field{Name: some[i], Value: some[i+1]}); last.seek(&c, name.key()) {
				x.insert(&c, name.key(), &f)
			} else {
				x.putFrom(&c, name.key(), &f)
			}
		}
	}
}

// putPacked does what putAll does for as long as the hash is packed. It returns the other pairs.
func (x *hashEdit) putPacked(pairs [][]byte) [][]byte {
	var names nameFilter
	n := 0
	for at := 0; at < len(x.flat); n++ {
		var from, to int
		from, to, at = fieldEnds(x.flat, at)
		names.add(x.flat[from:to])
	}

	for ; len(pairs) > 0 && !x.large(); pairs = pairs[2:] {
		f := Field{Name: pairs[0], Value: pairs[1]}
		if names.add(f.Name) && n < maxPacked && len(x.flat)+f.size() <= maxInline {
			x.flat = f.append(x.flat)
			n++
		} else if x.put(&f) {
			n++
		}
	}
	return pairs
}

// resize makes b[at:end] size bytes long. The content of the resized part is undefined.
func resize(b []byte, at, end, size int) []byte {
	n := len(b)
	switch d := size - (end - at); {
	case d > 0:
		b = append(b, make([]byte, d)...)
		copy(b[at+size:], b[end:n])
	case d < 0:
		copy(b[at+size:], b[end:n])
		b = b[:n+d]
	}
	return b
}

// putLarge sets a field of a large hash.
func (x *hashEdit) putLarge(f *Field) {
	x.putFrom(&treeCursor{t: &x.tree}, hashedKey(x.ks.seed, f.Name), f)
}

// putFrom is putLarge, with a search that begins at a cursor. h is the hashedKey of the field's
// name. putFrom writes in place if no view sees the block and the new field suits its size.
func (x *hashEdit) putFrom(c *treeCursor, h uint64, f *Field) {
	ks, size := x.ks, f.size()
	r := ks.lastPlace.met.find(&x.tree, h, f.Name, blockString)
	if r == 0 || !ks.rewritable(r, size) { // only a change of the tree needs the cursor
		r = ks.seekNamed(c, h, f.Name, blockString)
	}
	if r == 0 {
		x.insert(c, h, f)
		return
	}

	if x.dues.root != 0 {
		x.dropDue(fieldAt(ks.a, r).Deadline, r)
	}
	if ks.rewritable(r, size) {
		f.append(ks.a.Bytes(r, size)[:0])
	} else {
		old := r
		r = ks.newField(f, size)
		c.replace(r, 1, h)
		ks.freeValue(old)
	}
	x.addDue(f.Deadline, r)
}

// insert adds a new field at the cursor. h is the hashedKey of its name.
func (x *hashEdit) insert(c *treeCursor, h uint64, f *Field) {
	r := x.ks.newField(f, f.size())
	c.insert(r, 1, h)
	x.w[hashCount]++
	x.addDue(f.Deadline, r)
}

// rewritable reports whether a field of size bytes may take the place of the one in block r.
func (ks *Keyspace) rewritable(r arena.Ref, size int) bool {
	return ks.suits(r, size) && !ks.a.Shared(r)
}

// suits reports whether size bytes fit block r, and fill more than half of it.
func (ks *Keyspace) suits(r arena.Ref, size int) bool {
	n := ks.a.Capacity(r)
	return size <= n && size > n/2
}

// newField returns a new block with the field. size is the field's size.
func (ks *Keyspace) newField(f *Field, size int) arena.Ref {
	r := ks.newValue(size)
	f.append(ks.a.Bytes(r, size)[:0])
	return r
}

// seekDue moves a cursor in the tree of deadlines to the place of the field in block r with
// deadline ms. Fields with equal deadlines are ordered by block.
func (c *treeCursor) seekDue(ms int64, r arena.Ref) {
	c.seek(uint64(ms), func(have arena.Ref) int { return cmp.Compare(have, r) })
}

// addDue adds the field in block r to the tree of deadlines, if it has one.
func (x *hashEdit) addDue(ms int64, r arena.Ref) {
	if ms != NoDeadline {
		c := treeCursor{t: &x.dues}
		c.seekDue(ms, r)
		c.insert(r, 1, uint64(ms))
	}
}

// dropDue removes the field in block r from the tree of deadlines, if it has one.
func (x *hashEdit) dropDue(ms int64, r arena.Ref) {
	if ms != NoDeadline {
		c := treeCursor{t: &x.dues}
		c.seekDue(ms, r)
		c.remove()
	}
}

// setDeadline changes or removes the deadline of a field. A missing field is no error.
func (x *hashEdit) setDeadline(name []byte, ms int64) {
	if x.large() {
		x.setLargeDeadline(name, ms)
		return
	}

	at, end, found := findField(x.flat, name)
	if !found {
		return
	}
	f, _ := cutField(x.flat[at:end])
	if f.Deadline == ms {
		return
	}

	f.Deadline = ms
	if size := f.size(); len(x.flat)-(end-at)+size > maxInline {
		x.enlarge() // f still aliases the scratch buffer, which enlarge only reads
		x.putLarge(&f)
	} else {
		x.flat = resize(x.flat, at, end, size)
		overwriteDeadline(x.flat[at:at+size], &f)
	}
}

// setLargeDeadline does what setDeadline does, in a large hash. If the field can stay in its block,
// its value is not copied. A hold is no obstacle, because a Copy takes the deadlines from its own
// tree of deadlines.
func (x *hashEdit) setLargeDeadline(name []byte, ms int64) {
	ks, h := x.ks, hashedKey(x.ks.seed, name)
	r := ks.lastPlace.met.find(&x.tree, h, name, blockString)
	if r == 0 {
		c := treeCursor{t: &x.tree}
		if r = ks.seekNamed(&c, h, name, blockString); r == 0 {
			return
		}
	}

	f := fieldAt(ks.a, r)
	old := f.Deadline
	f.Deadline = ms
	switch size := f.size(); {
	case old == ms:
	case ks.suits(r, size) && !ks.a.FrozenFor(r, x.h):
		x.dropDue(old, r)
		overwriteDeadline(ks.a.Bytes(r, size), &f)
		x.addDue(ms, r)
	default:
		x.putLarge(&f)
	}
}

// overwriteDeadline writes the deadline of f into b, the encoded field, whose length already fits.
func overwriteDeadline(b []byte, f *Field) {
	at := stringSize(len(f.Name))
	if f.Deadline == NoDeadline {
		b[at] &^= 1
		return
	}
	b[at] |= 1
	le.PutUint64(b[len(b)-deadlineLen:], uint64(f.Deadline))
}

// remove removes a field. A missing field is no error.
func (x *hashEdit) remove(name []byte) {
	if x.large() {
		c := treeCursor{t: &x.tree}
		r := x.ks.seekNamed(&c, hashedKey(x.ks.seed, name), name, blockString)
		if r == 0 {
			return
		}
		x.dropDue(fieldAt(x.ks.a, r).Deadline, r)
		c.remove()
		x.ks.freeValue(r)
		x.w[hashCount]--
		return
	}
	if at, end, found := findField(x.flat, name); found {
		x.flat = resize(x.flat, at, end, 0)
	}
}

// end writes the hash back to its record, and sets the hint bits. It creates the record if the key
// is new, and removes it if no field is left.
func (x *hashEdit) end(hint byte) (c Change) {
	ks, was := x.ks, x.r
	next := NoDeadline

	if x.large() {
		if x.dues.root != 0 {
			next = int64(x.dues.firstKey())
		}
		x.w[hashRoot], x.w[hashDues] = uint64(x.tree.root), uint64(x.dues.root)
		x.w[hashBytes] += uint64(ks.bytes - x.bytes)
		if x.w[hashCount] == 0 {
			ks.drop(x.h, x.r)
			return Change{Removed: 1}
		}
		x.w[hashNext] = uint64(next)
	} else {
		if x.next != NoDeadline || x.dated {
			next = nextOf(x.flat)
		}
		ks.scratch = x.flat[:0]
		if x.r = ks.setFlat(x.h, x.r, x.key, TypeHash, x.flat); x.r == 0 {
			if was != 0 {
				c.Removed = 1
			}
			return c
		}
		if next != NoDeadline {
			ks.a.Tail(x.r)[offFlags] |= flagFields
		}
	}

	ks.moveFields(x.next, was, next, x.r)
	if x.more(ks.Limits.HashEntries) {
		hint |= hintLarge
	}
	if hint != 0 {
		ks.setHint(x.r, hint)
	}
	return c
}

// more reports whether the hash has more than n fields.
func (x *hashEdit) more(n int) bool {
	if x.large() {
		return int(x.w[hashCount]) > n
	}
	return len(x.flat) > minField*n && countFields(x.flat) > n
}

// moveFields changes the entry of a hash in the index of field deadlines, from one earliest
// deadline and record to another. In a bulk load EndBulk builds this index.
func (ks *Keyspace) moveFields(oldMS int64, old arena.Ref, ms int64, r arena.Ref) {
	if !ks.bulk {
		ks.fields.change(oldMS, old, ms, r)
	}
}

// fieldDeadline returns the earliest deadline of a field of record r, or NoDeadline.
func fieldDeadline(a *arena.Arena, r arena.Ref) int64 {
	b := a.Tail(r)
	if Type(b[offFlags]&typeMask) != TypeHash || b[offFlags]&(flagFields|flagOwn) == 0 {
		return NoDeadline
	}
	var h Fields
	h.v.load(a, r)
	return h.NextDeadline()
}

// foldHSet sets fields. As in Redis, HSET removes the deadlines of the fields it sets.
func (ks *Keyspace) foldHSet(e *effect.Effect) (c Change, err error) {
	pairs := e.Args[1:]
	if len(pairs)%2 != 0 {
		return c, fail(e, "a field without a value")
	}

	hint := byte(0)
	if len(pairs)/2 > ks.Limits.HashEntries {
		hint = hintLarge
	}
	for _, a := range pairs {
		if !fits(e.Args[0], len(a)) {
			return c, fail(e, "too long")
		}
		if len(a) > ks.Limits.HashValue {
			hint = hintLarge
		}
	}

	var x hashEdit
	if !x.begin(ks, e.Args[0]) {
		return c, fail(e, wrongType)
	}
	created := x.r == 0
	x.putAll(pairs)
	c = x.end(hint)
	if created {
		c.Created = 1
	}
	return c, nil
}

func (ks *Keyspace) foldHDel(e *effect.Effect) (c Change, err error) {
	var x hashEdit
	if !x.begin(ks, e.Args[0]) {
		return c, fail(e, wrongType)
	}
	if x.r == 0 {
		return c, nil
	}
	for _, name := range e.Args[1:] {
		x.remove(name)
	}
	return x.end(0), nil
}

// fieldsArg returns the names after "FIELDS n".
func fieldsArg(args [][]byte) (names [][]byte, ok bool) {
	n, ok := decimal.Int(args[1])
	const word = "fields"
	return args[2:], ok && n == int64(len(args)-2) && bytes.EqualFold(args[0], []byte(word))
}

func (ks *Keyspace) foldHPExpireAt(e *effect.Effect) (Change, error) {
	ms, ok := parseDeadline(e.Args[1])
	if !ok {
		return Change{}, fail(e, "deadline")
	}
	return ks.foldFieldDeadlines(e, e.Args[2:], ms)
}

func (ks *Keyspace) foldHPersist(e *effect.Effect) (Change, error) {
	return ks.foldFieldDeadlines(e, e.Args[1:], NoDeadline)
}

// foldFieldDeadlines gives the named fields the deadline ms. args is "FIELDS n name...".
func (ks *Keyspace) foldFieldDeadlines(e *effect.Effect, args [][]byte, ms int64) (c Change, err error) {
	names, ok := fieldsArg(args)
	if !ok {
		return c, fail(e, "FIELDS")
	}
	var x hashEdit
	if !x.begin(ks, e.Args[0]) {
		return c, fail(e, wrongType)
	}
	if x.r == 0 {
		return c, nil
	}

	x.dated = ms != NoDeadline
	for _, name := range names {
		x.setDeadline(name, ms)
	}
	hint := byte(0)
	if ms != NoDeadline {
		hint = hintFields
	}
	return x.end(hint), nil
}
