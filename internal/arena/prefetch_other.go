//go:build !amd64 && !arm64

package arena

import "unsafe"

func prefetch(unsafe.Pointer, int) {}

func prefetchEach(*uintptr, int, int) {}
