// Package longcopy copies byte slices that may have hundreds of megabytes.
//
// The runtime can't interrupt a copy. Into new memory, a copy of 512 MB takes seconds, most of them
// for page faults. If the garbage collector needs a pause meanwhile, all goroutines stand still
// until the copy ends. A primary would miss its heartbeats, and be replaced.
package longcopy

import (
	"iter"
	"runtime"
	"strings"
)

// step is the number of bytes after which other goroutines may run.
const step = 1 << 20

// Steps divides n bytes into parts, and lets other goroutines run between them. It is for any other
// work that the runtime can't interrupt, such as a routine in assembly.
func Steps(n int) iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		for from := 0; yield(from, min(from+step, n)) && from+step < n; from += step {
			runtime.Gosched()
		}
	}
}

// Clear does what the built-in clear does.
func Clear(b []byte) {
	for from, to := range Steps(len(b)) {
		clear(b[from:to])
	}
}

// Grow makes room for n more bytes in b, as slices.Grow does.
func Grow(b []byte, n int) []byte {
	if n <= cap(b)-len(b) {
		return b
	}
	grown := make([]byte, len(b), max(len(b)+n, cap(b)+cap(b)/4))
	Copy(grown, b)
	return grown
}

// Move is Copy for slices that may overlap in any way.
func Move(dst, src []byte) int {
	if len(src) > step {
		return moveInSteps(dst, src)
	}
	return copy(dst, src)
}

func moveInSteps(dst, src []byte) int { return copyInSteps(dst, appendInSteps(nil, src)) }

// Copy does what the built-in copy does. REQUIRES: dst does not begin inside src.
func Copy(dst, src []byte) int {
	if len(src) > step {
		return copyInSteps(dst, src)
	}
	return copy(dst, src)
}

// Append does what the built-in append does. REQUIRES: the spare capacity of dst does not begin
// inside src.
func Append(dst, src []byte) []byte {
	if len(src) > step {
		return appendInSteps(dst, src)
	}
	return append(dst, src...)
}

// AppendString is Append for a string.
func AppendString(dst []byte, src string) []byte {
	if len(src) > step {
		return appendStringInSteps(dst, src)
	}
	return append(dst, src...)
}

// String does what the conversion to a string does.
func String(b []byte) string {
	if len(b) > step {
		return stringInSteps(b)
	}
	return string(b)
}

func stringInSteps(b []byte) string {
	var s strings.Builder
	s.Grow(len(b))
	for from, to := range Steps(len(b)) {
		s.Write(b[from:to])
	}
	return s.String()
}

// The functions below are not generic. The compiler would then move the buffers of callers in other
// packages to the heap.

func copyInSteps(dst, src []byte) int {
	n := min(len(dst), len(src))
	for at := 0; at < n; at += step {
		copy(dst[at:], src[at:min(at+step, n)])
		runtime.Gosched()
	}
	return n
}

func appendInSteps(dst, src []byte) []byte {
	longer := extend(dst, len(src))
	copyInSteps(longer[len(dst):], src)
	return longer
}

func appendStringInSteps(dst []byte, src string) []byte {
	longer := extend(dst, len(src))
	for from, to := range Steps(len(src)) {
		copy(longer[len(dst)+from:], src[from:to])
	}
	return longer
}

// extend returns b with n more bytes, which the caller fills.
func extend(b []byte, n int) []byte {
	n += len(b)
	if n > cap(b) {
		// The spare bytes take what follows a value, such as the end of its line.
		grown := make([]byte, len(b), max(n, cap(b)+cap(b)/4)+4096)
		Copy(grown, b)
		b = grown
	}
	return b[:n]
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
