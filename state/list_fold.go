package state

import (
	"bytes"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log/effect"
)

// listFold is a list while an effect changes it. If the list is large, w is its head, which may be
// changed. If it is packed, w is nil.
type listFold struct {
	ks    *Keyspace
	h     uint64
	r     arena.Ref // 0: the key does not exist yet
	key   []byte
	w     []uint64 // head of a large list
	t     tree
	bytes int64 // ks.bytes when the large list was opened
	// The size and the number of elements while LSET replaces an element. Redis inserts the new
	// element before it removes the old one, and chooses the encoding by these peaks.
	peakSize, peakCount int
}

// open opens the list of key for a change, and makes l read the present list. Its elements are
// aliases. ok is false if the key has another type.
func (f *listFold) open(ks *Keyspace, key []byte, l *List) (ok bool) {
	if ok = f.find(ks, key); ok {
		f.read(l)
	}
	return ok
}

// find is open without a List.
func (f *listFold) find(ks *Keyspace, key []byte) (ok bool) {
	f.ks, f.key = ks, key
	if f.h, f.r, ok = ks.open(key, TypeList); ok && f.r != 0 && headOf(ks.a, f.r) != 0 {
		f.large()
	}
	return ok
}

// read makes an empty l read the list, if the key exists.
func (f *listFold) read(l *List) {
	if f.r != 0 {
		l.v.load(f.ks.a, f.r)
		l.open()
	}
}

// large makes the head of a large list ready for writing.
func (f *listFold) large() {
	f.r, f.w = f.ks.headForWrite(f.h, f.r, TypeList)
	f.t = tree{a: f.ks.a, root: arena.Ref(f.w[listRoot]), bytes: &f.ks.bytes}
	f.bytes = f.ks.bytes
}

// pack makes run the content of a packed list with count elements. If count is 0 it removes the
// key. run may alias the list's record.
func (f *listFold) pack(count int, run []byte) (c Change) {
	ks := f.ks
	if count == 0 {
		ks.drop(f.h, f.r)
		return Change{Removed: 1}
	}
	var n [listPrefix]byte
	le.PutUint16(n[:], uint16(count))
	flat := append(ks.scratch[:0], n[:]...)
	flat = append(flat, run...)
	ks.scratch = flat[:0]
	f.setPacked(flat)
	return c
}

// setPacked makes flat the content of the record. flat lies in ks.scratch.
func (f *listFold) setPacked(flat []byte) {
	f.r = f.ks.setFlat(f.h, f.r, f.key, TypeList, flat)
	f.hint(len(flat)-listPrefix, int(le.Uint16(flat)))
}

// close ends the change of a large list. It removes an empty list and packs a short one.
func (f *listFold) close() (c Change) {
	f.w[listRoot] = uint64(f.t.root)
	f.ks.countSince(f.bytes, &f.w[listBlockBytes])
	switch n := f.w[listBytes]; {
	case f.w[listCount] == 0:
		f.ks.drop(f.h, f.r)
		return Change{Removed: 1}
	case n <= listShrink:
		flat := append(f.ks.scratch[:0], 0, 0)
		le.PutUint16(flat, uint16(f.w[listCount]))
		f.t.each(func(r arena.Ref, _, _ uint64) bool {
			flat = append(flat, listRunOf(f.ks.a, r)...)
			return true
		})
		f.ks.scratch = flat[:0]
		f.setPacked(flat)
	default:
		f.hint(int(n), int(f.w[listCount]))
	}
	return c
}

// grow converts the packed list l, or a key that does not exist yet, to a large list.
func (f *listFold) grow(l *List) {
	ks := f.ks
	var chunk arena.Ref
	if l.n > 0 {
		chunk = ks.newListChunk(listChunkFull, len(l.run), false)
		copy(listRunOf(ks.a, chunk), l.run)
	}
	head, w := ks.newHead(TypeList)
	w[listCount], w[listBytes] = uint64(l.n), uint64(len(l.run))
	f.r = ks.setHead(f.h, f.r, f.key, TypeList, head)
	f.large()
	if chunk != 0 {
		w[listBlockBytes] = uint64(ks.a.Capacity(chunk))
		c := f.t.begin()
		c.insert(chunk, uint64(l.n), 0)
	}
}

// hint updates the hint for OBJECT ENCODING. A list that exceeds list-max-listpack-size
// becomes a quicklist. It becomes a listpack again when it is at most half as large as the limit.
// size and count are those of the list.
func (f *listFold) hint(size, count int) {
	maxBytes, maxCount := 8192, math.MaxInt
	if n := f.ks.Limits.ListSize; n >= 0 {
		maxCount = max(n, 1)
	} else {
		maxBytes = 4096 << min(-n-1, 4)
	}

	const frame = 7 // header and end mark of a listpack
	b := f.ks.a.Tail(f.r)
	switch {
	case size+frame <= maxBytes/2 && count <= maxCount/2:
		putHint(b, 0)
	case max(size, f.peakSize)+frame > maxBytes || max(count, f.peakCount) > maxCount:
		putHint(b, hintLarge)
	}
}

// foldPush folds LPUSH and RPUSH.
func (ks *Keyspace) foldPush(e *effect.Effect) (c Change, err error) {
	key, elements := e.Args[0], e.Args[1:]
	size := 0
	for _, x := range elements {
		if len(x) > MaxValue {
			return c, fail(e, "too long")
		}
		size += runSize(len(x))
	}

	var f listFold
	if !f.find(ks, key) {
		return c, fail(e, wrongType)
	}
	if f.r == 0 {
		c.Created = 1
	}

	front := e.Op == effect.LPush
	if f.w == nil {
		var l List
		if f.read(&l); len(l.run)+size <= listPacked {
			f.pushPacked(&l, elements, front)
			return c, nil
		}
		f.grow(&l)
	} else if !ks.a.Pinned() {
		elements = elements[f.pushInPlace(elements, front):]
	}
	for len(elements) > 0 {
		n := f.pushChunk(elements, front)
		elements = elements[n:]
	}
	f.close()
	return c, nil
}

// pushPacked adds elements to a packed list that stays packed.
func (f *listFold) pushPacked(l *List, elements [][]byte, front bool) {
	flat := append(f.ks.scratch[:0], 0, 0)
	le.PutUint16(flat, uint16(l.n+len(elements)))
	if front {
		for _, element := range slices.Backward(elements) {
			flat = appendElement(flat, element)
		}
		flat = append(flat, l.run...)
	} else {
		flat = append(flat, l.run...)
		for _, x := range elements {
			flat = appendElement(flat, x)
		}
	}
	f.ks.scratch = flat[:0]
	f.setPacked(flat)
}

// openExisting opens the list that an effect changes. f.r is 0 if there is nothing to change: the
// key does not exist, or the error says that it has another type.
func (f *listFold) openExisting(ks *Keyspace, e *effect.Effect, l *List) error {
	if !f.open(ks, e.Args[0], l) {
		f.r = 0
		return fail(e, wrongType)
	}
	return nil
}

func (ks *Keyspace) foldPop(e *effect.Effect) (c Change, err error) {
	n := int64(1)
	if len(e.Args) == 2 {
		var ok bool
		if n, ok = decimal.Int(e.Args[1]); !ok || n < 0 {
			return c, fail(e, "count")
		}
	}
	var f listFold
	switch {
	case !f.find(ks, e.Args[0]):
		return c, fail(e, wrongType)
	case f.r == 0:
		return c, nil
	case n == 1 && f.w != nil && !ks.a.Pinned() && f.popInPlace(e.Op == effect.LPop):
		return f.close(), nil
	}

	var l List
	f.read(&l)
	m := int(min(n, int64(l.n)))
	if e.Op == effect.LPop {
		return f.cut(&l, m, 0), nil
	}
	return f.cut(&l, 0, m), nil
}

func (ks *Keyspace) foldLTrim(e *effect.Effect) (c Change, err error) {
	start, ok1 := decimal.Int(e.Args[1])
	stop, ok2 := decimal.Int(e.Args[2])
	if !ok1 || !ok2 {
		return c, fail(e, "range")
	}
	var f listFold
	var l List
	if err := f.openExisting(ks, e, &l); f.r == 0 {
		return c, err
	}
	from, n := l.Bounds(start, stop)
	if n == 0 {
		from = l.n
	}
	return f.cut(&l, from, l.n-from-n), nil
}

// Bounds resolves a range of indexes as clients give it, where negative indexes count from the end.
// It returns the first element and the number of elements.
func (l *List) Bounds(start, stop int64) (from, n int) {
	count := int64(l.n)
	if start < 0 {
		start = max(start+count, 0)
	}
	if stop < 0 {
		stop += count
	}
	stop = min(stop, count-1)
	if start > stop {
		return 0, 0
	}
	return int(start), int(stop - start + 1)
}

// cut removes the first front and the last back elements.
func (f *listFold) cut(l *List, front, back int) Change {
	if f.w == nil {
		from := seekRun(l.run, l.n, front)
		to := max(from, seekRun(l.run, l.n, l.n-back))
		return f.pack(l.n-front-back, l.run[from:to])
	}
	if front+back == l.n {
		f.ks.drop(f.h, f.r)
		return Change{Removed: 1}
	}
	f.cutFront(front)
	f.cutBack(back)
	return f.close()
}

func (ks *Keyspace) foldLSet(e *effect.Effect) (c Change, err error) {
	i, ok := decimal.Int(e.Args[1])
	if !ok || len(e.Args[2]) > MaxValue {
		return c, fail(e, "arguments")
	}
	var f listFold
	var l List
	if !f.open(ks, e.Args[0], &l) {
		return c, fail(e, wrongType)
	}
	if i < 0 {
		i += int64(l.n)
	}
	if f.r != 0 && i >= 0 && i < int64(l.n) {
		f.peakSize, f.peakCount = l.size()+runSize(len(e.Args[2])), l.n+1
		f.splice(&l, int(i), 1, e.Args[2])
	}
	return c, nil
}

func (ks *Keyspace) foldLInsert(e *effect.Effect) (c Change, err error) {
	before := bytes.EqualFold(e.Args[1], []byte("before"))
	if !before && !bytes.EqualFold(e.Args[1], []byte("after")) || len(e.Args[3]) > MaxValue {
		return c, fail(e, "arguments")
	}
	var f listFold
	var l List
	if err := f.openExisting(ks, e, &l); f.r == 0 {
		return c, err
	}
	if i := l.Find(e.Args[2]); i >= 0 {
		if !before {
			i++
		}
		f.splice(&l, i, 0, e.Args[3])
	}
	return c, nil
}

// Find returns the index of the first element that equals x, or -1.
func (l *List) Find(x []byte) int {
	i, found := 0, false
	l.Range(0, l.n, false, func(e []byte) bool {
		if found = bytes.Equal(e, x); !found {
			i++
		}
		return !found
	})
	if !found {
		return -1
	}
	return i
}

// splice replaces n elements (0 or 1) at position i by x.
func (f *listFold) splice(l *List, i, n int, x []byte) {
	ks := f.ks
	if f.w == nil {
		from := seekRun(l.run, l.n, i)
		to := from
		if n > 0 {
			to += elementSize(l.run[from:])
		}
		if len(l.run)-(to-from)+runSize(len(x)) <= listPacked {
			flat := append(ks.scratch[:0], 0, 0)
			le.PutUint16(flat, uint16(l.n-n+1))
			flat = append(flat, l.run[:from]...)
			flat = appendElement(flat, x)
			flat = append(flat, l.run[to:]...)
			ks.scratch = flat[:0]
			f.setPacked(flat)
			return
		}
		f.grow(l)
	}
	f.spliceChunk(i, n, x)
	f.close()
}

func (ks *Keyspace) foldLRem(e *effect.Effect) (c Change, err error) {
	count, ok := decimal.Int(e.Args[1])
	if !ok {
		return c, fail(e, "count")
	}
	var f listFold
	var l List
	if err := f.openExisting(ks, e, &l); f.r == 0 {
		return c, err
	}

	left, back := count, false
	switch {
	case count == 0:
		left = 1 << 62
	case count < 0:
		left, back = -max(count, -1<<62), true
	}

	if f.w == nil {
		flat, removed := withoutElements(append(ks.scratch[:0], 0, 0), l.run, e.Args[2], left, back)
		ks.scratch = flat[:0]
		switch removed {
		case 0:
		case l.n:
			return f.pack(0, nil), nil
		default:
			le.PutUint16(flat, uint16(l.n-removed))
			f.setPacked(flat)
		}
		return c, nil
	}
	f.removeEqual(e.Args[2], left, back)
	return f.close(), nil
}

// withoutElements appends run to dst without up to left elements that equal x. These are the first
// ones, or the last ones if back is set. removed is their number. If it is 0, dst is returned
// unchanged.
func withoutElements(dst, run, x []byte, left int64, back bool) (out []byte, removed int) {
	// From the front, the search ends with the last element that is removed.
	matches := 0
	for b := run; len(b) > 0 && (back || int64(matches) < left); {
		var e []byte
		if e, b = cutFirst(b); bytes.Equal(e, x) {
			matches++
		}
	}
	if matches == 0 {
		return dst, 0
	}

	// from is where the elements begin that stay and are not copied yet.
	removed = int(min(left, int64(matches)))
	from := 0
	for at := 0; matches > 0; {
		e, rest := cutFirst(run[at:])
		next := len(run) - len(rest)
		if bytes.Equal(e, x) {
			if matches <= removed {
				dst, from = append(dst, run[from:at]...), next
			}
			matches--
		}
		at = next
	}
	return append(dst, run[from:]...), removed
}
