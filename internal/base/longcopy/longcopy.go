// Package longcopy copies byte slices that may have hundreds of megabytes.
//
// The runtime can't interrupt a copy. Into new memory, a copy of 512 MB takes seconds, most of them
// for page faults. If the garbage collector needs a pause meanwhile, all goroutines stand still
// until the copy ends. A primary would miss its heartbeats, and be replaced.
package longcopy

import "runtime"

// step is the number of bytes after which other goroutines may run.
const step = 1 << 20

// Copy does what the built-in copy does. REQUIRES: dst and src do not overlap.
func Copy(dst, src []byte) int {
	if len(src) > step {
		return copyInSteps(dst, src)
	}
	return copy(dst, src)
}

// Append does what the built-in append does. REQUIRES: src does not overlap the spare capacity of
// dst.
func Append(dst, src []byte) []byte {
	if len(src) > step {
		return appendInSteps(dst, src)
	}
	return append(dst, src...)
}

func copyInSteps(dst, src []byte) int {
	n := min(len(dst), len(src))
	for at := 0; at < n; at += step {
		copy(dst[at:], src[at:min(at+step, n)])
		runtime.Gosched()
	}
	return n
}

func appendInSteps(dst, src []byte) []byte {
	n := len(dst) + len(src)
	if n > cap(dst) {
		// The spare bytes take what follows a value, such as the end of its line.
		grown := make([]byte, len(dst), max(n, cap(dst)+cap(dst)/4)+4096)
		Copy(grown, dst)
		dst = grown
	}
	copyInSteps(dst[len(dst):n], src)
	return dst[:n]
}

// Insert inserts a few bytes into b before position at. REQUIRES: few does not overlap b or its
// spare capacity.
func Insert(b []byte, at int, few []byte) []byte {
	end := len(b)
	b = Append(b, few)
	for ; end-at > step; end -= step {
		copy(b[end-step+len(few):], b[end-step:end])
		runtime.Gosched()
	}
	copy(b[at+len(few):], b[at:end])
	copy(b[at:], few)
	return b
}
