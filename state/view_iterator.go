package state

import (
	"sort"

	"github.com/kevydb/kevy/internal/arena"
)

// Span is the keys from From on and before To, in ascending order or in reverse. An empty To means
// that there is no end.
type Span struct {
	From, To string
	Reverse  bool
}

// first returns the place of the fence at whose leaf a walk through the span begins.
func (s *Span) first(t *fences) (p, i int) {
	switch {
	case !s.Reverse:
		return t.find(s.From)
	case s.To != "":
		return t.find(s.To)
	}
	return t.find(t.last().sep)
}

// next returns the place of the fence that a walk visits after the given one. ok is false if no
// further leaf can have keys of the span.
func (s *Span) next(t *fences, p, i int) (nextP, nextI int, ok bool) {
	pages := t.pages.items
	switch {
	case s.Reverse && t.at(p, i).sep <= s.From: // also the very first fence, whose sep is empty
		return 0, 0, false
	case s.Reverse && i == 0:
		return p - 1, len(pages[p-1].items) - 1, true
	case s.Reverse:
		return p, i - 1, true
	case i+1 < len(pages[p].items):
		i++
	case p+1 < len(pages):
		p, i = p+1, 0
	default:
		return 0, 0, false
	}
	return p, i, s.To == "" || t.at(p, i).sep < s.To
}

// presorted is how many leaves Presort sorts at most. Writers wait meanwhile.
const presorted = 3

// Presort sorts the first leaves of a span for good. Call it before taking the view for an
// Iterator. Without Presort, each short walk would sort some hundred keys again.
func (ks *Keyspace) Presort(s Span) {
	o := &ks.ord
	o.apply()
	p, i := s.first(&o.t)
	for n, more := 0, true; more && n < presorted; n++ {
		if l := o.leaf(o.t.leafAt(p, i)); l.sorted() < l.len() {
			l = o.leaf(o.own(o.t.at(p, i).sep))
			l.sort(o.a)
		}
		p, i, more = s.next(&o.t, p, i)
	}
}

// sort puts the leaf's refs into key order. REQUIRES: no view sees the leaf.
func (l *leaf) sort(a *arena.Arena) {
	var room [leafMax]sortItem
	l.fill(l.within(a, &keyRange{}, true, &room))
}

// Iterator walks through a span of a view's keys. It needs no lock, and is valid until the view is
// closed. Keys whose deadline has passed are visited too.
type Iterator struct {
	ord  *order
	span Span

	page, index int  // the fence of the next leaf
	more        bool // there is a next leaf

	leaf     *leaf // the present leaf, or its sorted copy
	spare    *leaf // memory for that copy
	at, step int   // the next ref in leaf, and 1 or -1
	left     int   // refs of the span in leaf that are not visited yet
	ahead    int   // how many of them are prefetched
}

// Iterate returns an iterator that stands before the first key of a span.
func (v *View) Iterate(s Span) Iterator {
	it := Iterator{ord: &v.ord, span: s, more: true}
	it.page, it.index = s.first(&v.ord.t)
	return it
}

// Next returns the next key's entry. ok is false at the end.
func (it *Iterator) Next() (e Entry, ok bool) {
	for it.left <= 0 {
		if !it.more {
			return Entry{}, false
		}
		it.enterLeaf()
	}
	if it.ahead <= prefetchBatch && it.ahead < it.left {
		it.prefetch()
	}
	e = Entry{it.ord.a, it.leaf.at(it.at)}
	it.at += it.step
	it.left--
	it.ahead--
	return e, true
}

// enterLeaf moves to the next leaf, and finds the part of it that belongs to the span.
func (it *Iterator) enterLeaf() {
	o, s := it.ord, &it.span
	f := o.t.at(it.page, it.index)
	it.page, it.index, it.more = s.next(&o.t, it.page, it.index)

	// The view shares its leaves with other readers, so only a copy may be sorted.
	l := o.leaf(f.leaf)
	if l.sorted() < l.len() {
		if it.spare == nil {
			it.spare = new(leaf)
		}
		it.spare[offWidth] = l[offWidth]
		it.spare.copyFrom(l)
		l = it.spare
		l.sort(o.a)
	}

	from, to := 0, l.len()
	if f.sep < s.From {
		from = l.search(o.a, s.From)
	}
	if s.To != "" && (s.Reverse || !it.more) {
		to = l.search(o.a, s.To)
	}
	it.leaf, it.left = l, to-from
	it.at, it.step = from, 1
	if s.Reverse {
		it.at, it.step = to-1, -1
	}
}

// search returns how many of the leaf's sorted keys are less than key.
func (l *leaf) search(a *arena.Arena, key string) int {
	return sort.Search(l.sorted(), func(i int) bool { return arena.String(keyOf(a, l.at(i))) >= key })
}

// prefetchBatch is how many records an Iterator prefetches together. The Iterator stays one batch
// ahead, so a batch is loaded while the caller works on the one before.
const prefetchBatch = 8

// prefetch prefetches the next batch of records, because each is a likely cache miss.
func (it *Iterator) prefetch() {
	var places arena.Places
	for end := min(it.left, it.ahead+prefetchBatch); it.ahead < end; it.ahead++ {
		places.Add(it.ord.a, it.leaf.at(it.at+it.ahead*it.step), 0)
	}
	places.Prefetch(prefetched)
}
