package arena

import (
	"fmt"
	"sync"
	"unsafe"

	"golang.org/x/sys/windows"
)

// The arena unmaps its mappings in pieces, but Windows releases addresses only as a whole. So each
// piece is decommitted, and the last piece releases the addresses.
var regions = struct {
	sync.Mutex
	left map[uintptr]int // bytes that are still mapped, by the address of their region
}{left: map[uintptr]int{}}

func mapAnywhere(n int) (unsafe.Pointer, error) {
	base, err := windows.VirtualAlloc(0, uintptr(n), windows.MEM_RESERVE|windows.MEM_COMMIT, windows.PAGE_READWRITE)
	if err != nil {
		return nil, fmt.Errorf("%w: mapping %d bytes: %w", ErrNoMemory, n, err)
	}
	regions.Lock()
	defer regions.Unlock()
	regions.left[base] = n
	return unsafe.Add(unsafe.Pointer(nil), base), nil
}

// unmapBytes unmaps n bytes at p. If the system refuses, the memory stays in use.
func unmapBytes(p unsafe.Pointer, n int) {
	var info windows.MemoryBasicInformation
	if n <= 0 || windows.VirtualQuery(uintptr(p), &info, unsafe.Sizeof(info)) != nil {
		return
	}
	_ = windows.VirtualFree(uintptr(p), uintptr(n), windows.MEM_DECOMMIT)

	regions.Lock()
	defer regions.Unlock()
	base := info.AllocationBase
	if regions.left[base] -= n; regions.left[base] == 0 {
		delete(regions.left, base)
		_ = windows.VirtualFree(base, 0, windows.MEM_RELEASE)
	}
}

// clearResident lets the system take the memory of these pages. Their content is undefined
// afterwards.
func clearResident(b []byte) {
	at := uintptr(unsafe.Pointer(unsafe.SliceData(b)))
	_, _ = windows.VirtualAlloc(at, uintptr(len(b)), windows.MEM_RESET, windows.PAGE_READWRITE)
}
