package arena

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// adviseHuge requests huge pages for n bytes at p. Random access to gigabytes is limited by address
// translation, and huge pages make this faster.
//
// REQUIRES: nothing was read from this memory yet. Memory whose first byte was read keeps small
// pages forever. Even a nil check of the pointer reads it, as p[:] of a pointer to an array does.
func adviseHuge(p unsafe.Pointer, n int) {
	_ = unix.Madvise(unsafe.Slice((*byte)(p), n), unix.MADV_HUGEPAGE)
}

// adviseSmall asks for no further huge pages for n bytes at p.
func adviseSmall(p unsafe.Pointer, n int) {
	_ = unix.Madvise(unsafe.Slice((*byte)(p), n), unix.MADV_NOHUGEPAGE)
}
