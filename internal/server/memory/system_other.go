//go:build !linux

package memory

import "runtime/metrics"

// Resident returns the memory that the Go runtime has from the system. Without /proc there is no
// better number.
func Resident() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	metrics.Read(samples)
	return bytesOf(samples[0])
}

// systemMemory returns the machine's memory, 0 if unknown.
func systemMemory() int64 { return 0 }

// availableMemory returns how much memory the machine can give without swapping, 0 if unknown.
func availableMemory() int64 { return 0 }
