package arena

import (
	"os"
	"unsafe"
)

type chunk [1 << chunkShift]byte

const hugePage = 2 << 20

// mapBytes maps n zeroed bytes, aligned for huge pages. REQUIRES: n is a multiple of hugePage, or
// the ends of the mapping could not be unmapped.
func mapBytes(n int) (unsafe.Pointer, error) {
	p, err := mapAnywhere(n)
	if err != nil || uintptr(p)%hugePage == 0 {
		return p, err
	}

	// The memory is not aligned. Map more and unmap both ends.
	unmapBytes(p, n)
	if p, err = mapAnywhere(n + hugePage); err != nil {
		return nil, err
	}
	lead := int(hugePage - uintptr(p)%hugePage)
	unmapBytes(p, lead)
	unmapBytes(unsafe.Add(p, lead+n), hugePage-lead)
	return unsafe.Add(p, lead), nil
}

// must returns p, or panics if err is set. It is for memory that a change needs and that Reserve
// should have prepared.
func must(p unsafe.Pointer, err error) unsafe.Pointer {
	if err != nil {
		panic(err)
	}
	return p
}

// systemPage is the kernel's page size: 4, 16 or 64 KiB. A page of the arena is a multiple of each.
// It is a variable for tests.
var systemPage = os.Getpagesize()

// roundMapped returns how many bytes are mapped for a large block of n bytes. The kernel unmaps
// only whole pages, so a block must not share one with its neighbour. The minimum of 16 KiB gives a
// value the same size on all common machines.
func roundMapped(n int) int {
	grain := max(16<<10, systemPage)
	return (n + grain - 1) &^ (grain - 1)
}
