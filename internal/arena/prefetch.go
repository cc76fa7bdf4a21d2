package arena

import "unsafe"

const cacheLine = 64

// Prefetch asks the processor to load the cache lines with the bytes from at to end, and does not
// wait for them. It reads nothing, so the block may be shorter than end.
func (a *Arena) Prefetch(r Ref, at, end int) {
	prefetch(unsafe.Add(a.start(r), at), (end-at+cacheLine-1)/cacheLine)
}

// PrefetchBytes is Arena.Prefetch for the bytes of b.
func PrefetchBytes(b []byte) { prefetch(unsafe.Pointer(unsafe.SliceData(b)), len(b)/cacheLine+1) }

// Places collects places in blocks, to prefetch them together. A prefetch holds up the processor
// until its address is translated. The processor translates several addresses at the same time, but
// only if few other instructions lie between the prefetches. The zero value is empty.
type Places struct {
	n    int
	addr [MaxPlaces]uintptr
}

// MaxPlaces is how many places fit into a Places.
const MaxPlaces = 32

// Full reports whether p has MaxPlaces.
func (p *Places) Full() bool { return p.n == MaxPlaces }

// Add adds the place at byte at of a block. REQUIRES: p is not full.
func (p *Places) Add(a *Arena, r Ref, at int) {
	p.addr[uint(p.n)%MaxPlaces] = uintptr(a.start(r)) + uintptr(at)
	p.n++
}

// Prefetch prefetches n bytes at each place, as Arena.Prefetch does, and empties p. REQUIRES: n is
// at most 129.
func (p *Places) Prefetch(n int) {
	prefetchEach(&p.addr[0], p.n, n-1)
	p.n = 0
}
