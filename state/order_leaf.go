package state

import (
	"bytes"
	"slices"
	"sort"

	"github.com/kevydb/kevy/internal/arena"
)

// leaf is a block with the refs of up to leafMax records. A ref is stored in two parts. All marks
// lie together, so a search for a ref reads few cache lines. The block ends with the last upper
// part, so it is shorter than the type unless refs have their greatest width.
//
//	off  size
//	  0     1  number of refs
//	  1     1  how many of the first refs are known to be in key order
//	  2     1  w: the bytes of a ref, less one
//	  3   255  marks: the sum of a ref's two lowest bytes
//	258 255*w  the upper w bytes of each ref
type leaf [offUppers + 4*leafMax]byte

const (
	leafMax = 255

	offCount  = 0
	offSorted = 1
	offWidth  = 2
	offMarks  = 3
	offUppers = offMarks + leafMax
)

// leafBytes returns the size of a leaf for refs of this many bytes.
func leafBytes(refBytes int) int { return offUppers + (refBytes-1)*leafMax }

func (l *leaf) len() int    { return int(l[offCount]) }
func (l *leaf) sorted() int { return int(l[offSorted]) }

// markOf returns the mark of a ref. The lowest byte alone would be the same for many large records.
func markOf(r arena.Ref) byte { return byte(r + r>>8) }

// upper returns where the upper part of ref i begins.
func (l *leaf) upper(i int) int { return offUppers + i*int(l[offWidth]) }

// word returns the four bytes that end with the upper part of ref i, and how many of their bits
// come before that part.
func (l *leaf) word(i int) (b []byte, before uint) {
	return l[l.upper(i+1)-4:], uint(32-8*l[offWidth]) & 31
}

func (l *leaf) at(i int) arena.Ref {
	b, before := l.word(i)
	upper := le.Uint32(b) >> before
	return arena.Ref(upper)<<8 | arena.Ref(l[offMarks+i]-byte(upper))
}

// set changes ref i. REQUIRES: the leaf is wide enough for r.
func (l *leaf) set(i int, r arena.Ref) {
	l[offMarks+i] = markOf(r)
	b, before := l.word(i)
	le.PutUint32(b, le.Uint32(b)&(1<<before-1)|uint32(r>>8)<<before)
}

// copyFrom gives the leaf the content of src. REQUIRES: the leaf is at least as wide as src.
func (l *leaf) copyFrom(src *leaf) {
	if l[offWidth] == src[offWidth] {
		copy(l[:], src[:src.upper(src.len())])
		return
	}
	l[offCount], l[offSorted] = src[offCount], src[offSorted]
	for i := range src.len() {
		l.set(i, src.at(i))
	}
}

// append adds a ref at the end. REQUIRES: the leaf is not full.
func (l *leaf) append(r arena.Ref) {
	l.set(l.len(), r)
	l[offCount]++
}

// guess returns where a ref probably is, from the marks alone. For 0 it returns the leaf's end.
func (l *leaf) guess(r arena.Ref) int {
	if r == 0 {
		return l.len()
	}
	return bytes.IndexByte(l[offMarks:offUppers], markOf(r))
}

// index returns the position of a ref. REQUIRES: the leaf has the ref.
func (l *leaf) index(r arena.Ref) int {
	for marks := l[offMarks : offMarks+l.len()]; ; {
		marks = marks[bytes.IndexByte(marks, markOf(r)):][1:]
		if i := l.len() - len(marks) - 1; l.at(i) == r {
			return i
		}
	}
}

// remove removes the ref at position i. The refs that are in key order stay so.
func (l *leaf) remove(i int) {
	if n := l.sorted(); i < n {
		copy(l[offMarks+i:], l[offMarks+i+1:offMarks+n])
		copy(l[l.upper(i):], l[l.upper(i+1):l.upper(n)])
		l[offSorted]--
		i = n - 1
	}
	l[offCount]--
	l.set(i, l.at(l.len()))
}

// fill makes items the content of the leaf. REQUIRES: they are in key order.
func (l *leaf) fill(items []sortItem) {
	l[offCount], l[offSorted] = byte(len(items)), byte(len(items))
	for i, it := range items {
		l.set(i, it.ref)
	}
}

// items returns the leaf's records in the memory of room.
func (l *leaf) items(room *[leafMax]sortItem) []sortItem {
	items := room[:l.len()]
	for i := range items {
		items[i].ref = l.at(i)
	}
	return items
}

// within does what items does, for the records of a range. With inOrder it sorts them. It does not
// change the leaf.
func (l *leaf) within(a *arena.Arena, keys *keyRange, inOrder bool, room *[leafMax]sortItem) []sortItem {
	items := l.items(room)
	all := len(keys.start) == 0
	if l.sorted() == len(items) {
		if all {
			return items
		}
		items = items[sort.Search(len(items), func(i int) bool { return !keys.before(keyOf(a, items[i].ref)) }):]
		return items[:sort.Search(len(items), func(i int) bool { return keys.beyond(keyOf(a, items[i].ref)) })]
	}

	prefetchItems(a, items, prefetchedKey)
	if !all {
		items = slices.DeleteFunc(items, func(it sortItem) bool {
			key := keyOf(a, it.ref)
			return !bytes.HasPrefix(key, keys.prefix) || keys.before(key)
		})
	}
	if inOrder {
		sortKeys(a, items, len(keys.prefix))
	}
	return items
}

// prefetchItems prefetches the first n bytes of some records.
func prefetchItems(a *arena.Arena, items []sortItem, n int) {
	var places arena.Places
	for _, it := range items {
		if places.Add(a, it.ref, 0); places.Full() {
			places.Prefetch(n)
		}
	}
	places.Prefetch(n)
}
