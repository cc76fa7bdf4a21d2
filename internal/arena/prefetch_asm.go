//go:build amd64 || arm64

package arena

import "unsafe"

// prefetch loads n cache lines, beginning with that of p. It uses the processor's prefetch
// instruction (PREFETCHT0, PRFM), which Go does not offer. Any address is allowed, because the
// instruction never faults.
//
//go:noescape
func prefetch(p unsafe.Pointer, n int)

// prefetchEach loads the cache lines at the start, the middle and the end of span bytes, for each
// of the n addresses at p.
//
//go:noescape
func prefetchEach(p *uintptr, n, span int)
