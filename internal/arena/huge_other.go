//go:build !linux

package arena

import "unsafe"

// adviseHuge does nothing. Huge pages are requested only on Linux.
func adviseHuge(unsafe.Pointer, int) {}

func adviseSmall(unsafe.Pointer, int) {}
