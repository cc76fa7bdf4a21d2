package arena

import (
	"math/bits"
	"sync/atomic"
	"unsafe"
)

// Ref identifies a block. Zero is no block. A Ref has 40 bits, so it can share a word with 24 other
// bits.
type Ref uint64

// RefBits is the width of a Ref.
const RefBits = 40

// RefMask selects the Ref in a word that it shares.
const RefMask = 1<<RefBits - 1

// Arena is a set of blocks. REQUIRES: see the package comment. Use New to make one.
type Arena struct {
	chunks atomic.Pointer[*chunk] // first entry of the chunk table, see chunk; nil: no table yet
	slots  int                    // number of entries in the chunk table
	spare  spare
	frees  uint64 // calls of Free
	pins   pins   // every change looks at spare, pins and hold, so they lie together
	hold   hold

	info    []chunkInfo      // by chunk number
	room    [nClasses]rooms  // the spans of each class that have room
	hint    [maxSpan + 1]int // for n pages: no chunk with a lower number has n free pages in a row
	free    []uint32         // unused chunk numbers below len(info)
	dirty   int              // free pages that are still resident
	retired bool
	small   bool // made by NewSmall
	probed  bool // small: Reserve has seen that the first chunk left room for the Go heap

	stats Stats
}

// Stats has the arena's sizes and counts.
type Stats struct {
	Allocated int64 // bytes of live blocks, including deferred frees
	Deferred  int64 // bytes of blocks whose free is deferred
	Mapped    int64 // bytes mapped
	Spans     int64 // bytes of spans and large blocks; Spans-Allocated is lost to fragmentation
	Blocks    int64 // number of live blocks, including deferred frees
}

// chunkInfo is the owner's information about a chunk.
type chunkInfo struct {
	pages    *[chunkPages]page // nil: not mapped, or a later part of a large block
	freeMask uint64            // pages that belong to no span
	dirty    uint64            // those of the free pages that are still resident
	thin     bool              // the chunk gets no huge pages: see setThin
	large    int               // for a large block: bytes mapped
	size     int               // for a large block: bytes requested

	// classes has the class of each page again, for Capacity. In a large arena these bytes stay in
	// the processor's cache, and the descriptions of the pages do not.
	classes [chunkPages]Class
}

// page describes a page. The first page of a span describes the whole span.
type page struct {
	cohorts    *cohort   // blocks that were allocated while a pin was open
	unheld     *blockSet // blocks that were allocated during the hold
	head       uint32    // first free block, as its unit in the span plus 1; 0: none
	bump       uint32    // units that were ever handed out
	used       uint32    // blocks in use
	next, prev uint32    // neighbours in a list of rooms; page ids
	class      Class
	back       uint8 // distance to the first page of the span
	span       bool  // the page belongs to a span
	list       uint8 // the list of rooms that has the span, plus 1; 0: none, the span is full
}

// blockSet is a set of blocks that begin in one page. nil is the empty set.
type blockSet [pageBlocks / 64]uint64

// pageBlocks is how many blocks can begin in a page.
const pageBlocks = 1 << pageShift / minBlock

// place returns the word and the bit of a block.
func (s *blockSet) place(r Ref) (word *uint64, bit uint64) {
	i := r / (minBlock / unitBytes) % pageBlocks
	return &s[i/64], 1 << (i % 64)
}

func (s *blockSet) has(r Ref) bool {
	if s == nil {
		return false
	}
	word, bit := s.place(r)
	return *word&bit != 0
}

// New returns an empty arena.
func New() *Arena { return &Arena{} }

// NewSmall returns an empty arena for an owner that may have thousands of them. It maps one chunk,
// or returns ErrNoMemory. Reserve maps no spare memory for it while half of that chunk is free.
func NewSmall() (*Arena, error) {
	p, err := mapAnywhere(chunkBytes) // not aligned, because the first chunk has no huge pages
	if err != nil {
		return nil, err
	}
	a := &Arena{small: true, spare: spare{p, chunkBytes}}
	a.addChunk()
	return a, nil
}

// Successor returns an empty arena that takes over the spare memory of a. So an owner can replace a
// even when the system refuses more memory. Nothing may be allocated in a afterwards.
func (a *Arena) Successor() *Arena {
	next := &Arena{small: a.small, spare: a.spare}
	a.spare = spare{}
	return next
}

// Stats returns the arena's sizes.
func (a *Arena) Stats() Stats { return a.stats }

// RefBytes returns how many bytes hold the ref of any present block: 3 while the arena has mapped
// at most 128 MiB, 4 up to 32 GiB, and 5 beyond. The number does not fall until Retire.
func (a *Arena) RefBytes() int {
	last := uint64(max(len(a.info), 1))*chunkUnits - 1
	return (bits.Len64(last) + 7) / 8
}

// Tail returns 4 MiB from the start of the block on. The caller must know how many of them belong
// to the block: the others may not be mapped. A large block may be longer.
func (a *Arena) Tail(r Ref) []byte { return (*chunk)(a.start(r))[:] }

// start returns the address of a block.
func (a *Arena) start(r Ref) unsafe.Pointer {
	return unsafe.Add(unsafe.Pointer(a.chunk(int(r>>(chunkShift-unitShift)))), r&(chunkUnits-1)<<unitShift)
}

// chunk returns entry i of the chunk table. It needs no lock. An entry is written before a ref to
// its chunk is handed out, and a larger table has all entries of the previous one. So a reader
// finds every block that it may read.
func (a *Arena) chunk(i int) *chunk { return *entry(a.chunks.Load(), i) }

func entry(table **chunk, i int) **chunk {
	return (**chunk)(unsafe.Add(unsafe.Pointer(table), uintptr(i)*unsafe.Sizeof(table)))
}

// setChunk writes entry i of the chunk table. It makes a larger table if necessary.
func (a *Arena) setChunk(i int, c *chunk) {
	if i >= a.slots {
		table := make([]*chunk, max(minSlots, 2*a.slots, i+1))
		copy(table, unsafe.Slice(a.chunks.Load(), a.slots))
		a.slots = len(table)
		a.chunks.Store(&table[0])
	}
	*entry(a.chunks.Load(), i) = c
}

// Bytes returns the first n bytes of the block. REQUIRES: the block has n bytes.
func (a *Arena) Bytes(r Ref, n int) []byte { return unsafe.Slice((*byte)(a.start(r)), n) }

// Words returns the first n words of the block. REQUIRES: the block has 8*n bytes.
func (a *Arena) Words(r Ref, n int) []uint64 { return unsafe.Slice((*uint64)(a.start(r)), n) }

// Halves returns the first n 16-bit words of the block. REQUIRES: the block has 2*n bytes.
func (a *Arena) Halves(r Ref, n int) []uint16 { return unsafe.Slice((*uint16)(a.start(r)), n) }

// String returns a string that aliases b. The string must not be used after b changes.
func String(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

func (a *Arena) page(id uint32) *page { return &a.info[id/chunkPages].pages[id%chunkPages] }

// home returns the page in which the block begins.
func (a *Arena) home(r Ref) *page {
	return &a.info[r>>(chunkShift-unitShift)].pages[r>>(pageShift-unitShift)&(chunkPages-1)]
}

// Capacity returns the size of the block in bytes.
func (a *Arena) Capacity(r Ref) int {
	in := &a.info[r>>(chunkShift-unitShift)]
	if c := in.classes[r>>(pageShift-unitShift)%chunkPages]; c != Large {
		return c.Size()
	}
	return in.large
}

// Alloc returns a block of at least n bytes. Its content is undefined.
func (a *Arena) Alloc(n int) Ref {
	if len(a.pins.ended) > 0 {
		a.Drain(drainStep)
	}
	c := ClassOf(n)
	var r Ref
	if c == Large {
		r = a.allocLarge(n)
	} else {
		r = a.allocClass(c)
	}
	if a.pins.newest != 0 {
		a.markBorn(r)
	}
	if a.hold.open {
		a.markUnheld(r)
	}
	return r
}

// freshAhead is how many bytes ahead of a block that was never used the next ones are prefetched.
const freshAhead = 512

// allocClass returns a block of a size class. It takes a freed block of a span with room, or the
// next unused units.
func (a *Arena) allocClass(c Class) Ref {
	id := a.room[c].fullest()
	if id == 0 {
		id = a.newSpan(c)
	}
	p := a.page(id)
	units := classSize[c] >> unitShift
	var at uint32
	if p.head != 0 {
		at = p.head - 1
		p.head = uint32(a.Words(spanRef(id, at), 1)[0])
		if p.head != 0 { // the next call reads this block, which has seldom stayed in the cache
			a.Prefetch(spanRef(id, p.head-1), 0, 1)
		}
	} else {
		at = p.bump
		p.bump += units
		a.Prefetch(spanRef(id, at), freshAhead, freshAhead+1)
	}
	p.used++
	a.relist(id, p)
	a.stats.Allocated += int64(classSize[c])
	a.stats.Blocks++
	return spanRef(id, at)
}

func spanRef(id, unit uint32) Ref { return Ref(id)<<(pageShift-unitShift) + Ref(unit) }

// Free frees the block. The free is deferred while a hold or a pin covers the block.
func (a *Arena) Free(r Ref) {
	a.frees++
	if len(a.pins.ended) > 0 {
		a.Drain(drainStep)
	}
	switch {
	case a.Held(r):
		a.hold.freed = append(a.hold.freed, r)
	case a.Frozen(r):
		a.deferFree(r)
	default:
		a.release(r)
	}
}

// Frees returns how often Free was called. While the number stays the same, no ref becomes invalid.
func (a *Arena) Frees() uint64 { return a.frees }

// release frees a block at once.
func (a *Arena) release(r Ref) {
	p := a.home(r)
	if p.class == Large {
		a.freeLarge(r)
		return
	}
	id := uint32(r>>(pageShift-unitShift)) - uint32(p.back)
	p = a.page(id)
	size := classSize[p.class]
	if poisoned {
		poison(a.Bytes(r, int(size)))
	}
	a.Words(r, 1)[0] = uint64(p.head)
	p.head = uint32(r-spanRef(id, 0)) + 1
	p.used--
	a.stats.Allocated -= int64(size)
	a.stats.Blocks--
	a.relist(id, p)
	if p.used == 0 && !a.room[p.class].only(id, p) {
		a.freeSpan(id, p)
	}
}

func poison(b []byte) {
	for i := range b {
		b[i] = 0xdb
	}
}

// newSpan makes a span of a size class and returns its id, which is that of its first page.
func (a *Arena) newSpan(c Class) uint32 {
	n := int(classPages[c])
	id := a.takePages(n)
	for i := range n {
		p := a.page(id + uint32(i))
		p.class, p.back, p.span = c, uint8(i), true
		a.info[id/chunkPages].classes[id%chunkPages+uint32(i)] = c
	}
	p := a.page(id)
	p.head, p.bump, p.used, p.list = 0, 0, 0, 0
	a.stats.Spans += int64(n) << pageShift
	a.relist(id, p)
	return id
}

func (a *Arena) freeSpan(id uint32, p *page) {
	a.unlist(p)
	n := int(classPages[p.class])
	for i := range n {
		q := a.page(id + uint32(i))
		q.class, q.back, q.span = 0, 0, false
	}
	a.stats.Spans -= int64(n) << pageShift
	a.givePages(id, n)
}

// runMask returns the positions at which n free pages in a row begin.
func runMask(free uint64, n int) uint64 {
	m := free
	for i := 1; i < n && m != 0; i++ {
		m &= free >> i
	}
	return m
}
