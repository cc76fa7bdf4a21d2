package vfs

// Range is a run of bytes in a file.
type Range struct{ Off, Size int64 }

// End returns the position after the range.
func (r Range) End() int64 { return r.Off + r.Size }

// Prefetcher is a File for which each read waits for a network.
type Prefetcher interface {
	// Prefetch fetches the ranges that will be read next, all at once. It calls plan only if that
	// can save time. The ranges are ascending. An error shows when the bytes are read.
	Prefetch(plan func() []Range)
}
