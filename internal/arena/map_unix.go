//go:build unix

package arena

import (
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"
)

func mapAnywhere(n int) (unsafe.Pointer, error) {
	p, err := unix.MmapPtr(-1, 0, nil, uintptr(n), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return nil, fmt.Errorf("%w: mapping %d bytes: %w", ErrNoMemory, n, err)
	}
	return p, nil
}

// unmapBytes unmaps n bytes at p. To unmap a part of a mapping the system must split it, and
// refuses if the process has too many mappings. Then only the memory is released, and the addresses
// stay in use.
func unmapBytes(p unsafe.Pointer, n int) {
	if n <= 0 {
		return
	}
	if err := unix.MunmapPtr(p, uintptr(n)); err != nil {
		clearResident(unsafe.Slice((*byte)(p), n))
	}
}

// clearResident returns the memory of these pages to the system. Their content is undefined
// afterwards.
func clearResident(b []byte) { _ = unix.Madvise(b, unix.MADV_DONTNEED) }
