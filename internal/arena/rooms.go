package arena

import "math/bits"

// nLists is the number of lists that rooms has. It may be at most 8.
const nLists = 8

// rooms has the spans of a size class in which blocks are free. A list has spans that are about as
// full as each other: the first list has the fullest.
//
// Blocks are taken from the fullest spans. So the others become empty over time, and their memory
// goes back to the system. Without this order the arena would stay as large as at the end of the
// largest view, when up to twice the blocks exist.
type rooms struct {
	first  [nLists]uint32 // first span of each list, as a page id; 0: none
	filled uint8          // bit i: list i has a span
}

// fullest returns the fullest span, or 0 if no span has room.
func (r *rooms) fullest() uint32 {
	if r.filled == 0 {
		return 0
	}
	return r.first[bits.TrailingZeros8(r.filled)&(nLists-1)]
}

// only reports whether no other span has room.
func (r *rooms) only(id uint32, p *page) bool {
	return r.filled&(r.filled-1) == 0 && r.fullest() == id && p.next == 0
}

// Sparse reports whether moving a block would help to empty its span. An eighth or more of that
// span is free then, and Alloc would use another span that is about as full, or fuller.
func (a *Arena) Sparse(r Ref) bool {
	id := uint32(r>>(pageShift-unitShift)) - uint32(a.home(r).back)
	p := a.page(id)
	return p.list > 1 && a.room[p.class].fullest() != id
}

const listShift = 16

// listOf returns the value for p.list, which is 0 for a full span.
func listOf(p *page) uint8 {
	free := spanBlocks[p.class] - p.used
	if free == 0 {
		return 0
	}
	return uint8(min(free*listScale[p.class]>>listShift, nLists-1)) + 1
}

// relist moves a span to the list where it belongs now. The span becomes the first one there,
// because its memory was just used and is likely still in the cache.
func (a *Arena) relist(id uint32, p *page) {
	list := listOf(p)
	if list == p.list {
		return
	}
	if p.list != 0 {
		a.unlist(p)
	}
	if p.list = list; list == 0 {
		return
	}

	r := &a.room[p.class]
	first := &r.first[list-1]
	p.prev, p.next = 0, *first
	if p.next != 0 {
		a.page(p.next).prev = id
	}
	*first = id
	r.filled |= 1 << (list - 1)
}

// unlist removes a span from its list.
func (a *Arena) unlist(p *page) {
	r := &a.room[p.class]
	if p.prev != 0 {
		a.page(p.prev).next = p.next
	} else if r.first[p.list-1] = p.next; p.next == 0 {
		r.filled &^= 1 << (p.list - 1)
	}
	if p.next != 0 {
		a.page(p.next).prev = p.prev
	}
	p.next, p.prev, p.list = 0, 0, 0
}
