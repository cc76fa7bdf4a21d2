package vector

import (
	"runtime"

	"golang.org/x/sys/cpu"
)

// These say which assembly routines can run. Tests turn them off.
var (
	hasAVX2   = cpu.X86.HasAVX2
	hasAVX512 = cpu.X86.HasAVX512 && cpu.X86.HasAVX512VPOPCNTDQ
)

const (
	block = 128 // bytes that the routines for OnesCount and Combine handle in one round

	// The runtime can't interrupt an assembly routine. So other goroutines may run after this many
	// bytes.
	step = 4 << 20
)

// inSteps calls f with consecutive parts of the whole blocks in n bytes. It returns their length.
func inSteps(n int, f func(from, to int)) (done int) {
	if !hasAVX2 {
		return 0
	}
	n &^= block - 1
	for from := 0; from < n; from += step {
		if from > 0 {
			runtime.Gosched()
		}
		f(from, min(from+step, n))
	}
	return n
}

// onesCountBlocks does what OnesCount does, for the first done bytes.
func onesCountBlocks(b []byte) (n int64, done int) {
	done = inSteps(len(b), func(from, to int) {
		if hasAVX512 {
			n += onesCountAVX512(&b[from], to-from)
		} else {
			n += onesCountAVX2(&b[from], to-from)
		}
	})
	return n, done
}

// combineBlocks does what Combine does, for the first done bytes.
func combineBlocks(op Op, dst, x, y []byte) (done int) {
	return inSteps(len(dst), func(from, to int) { combineAVX2(op, &dst[from], &x[from], &y[from], to-from) })
}

// maxSixesBlocks does what MaxSixes does, for the first done bytes of dst.
func maxSixesBlocks(dst, packed []byte) (done int) {
	// A round reads 28 bytes and uses 24 of them, so the last numbers are left to the caller.
	rounds := (len(packed) - 4) / 24
	if !hasAVX2 || rounds <= 0 {
		return 0
	}
	maxSixesAVX2(&dst[0], &packed[0], rounds)
	return 32 * rounds
}

// packSixesBlocks does what PackSixes does, for the first done bytes of src.
func packSixesBlocks(packed, src []byte) (done int) {
	// A round writes 28 bytes, of which 24 count. So the last numbers are left to the caller.
	rounds := (len(packed) - 4) / 24
	if !hasAVX2 || rounds <= 0 {
		return 0
	}
	packSixesAVX2(&packed[0], &src[0], rounds)
	return 32 * rounds
}

// REQUIRES: n is a positive multiple of block.
//
//go:noescape
func onesCountAVX2(b *byte, n int) int64

// REQUIRES: n is a positive multiple of block.
//
//go:noescape
func onesCountAVX512(b *byte, n int) int64

// REQUIRES: n is a positive multiple of block.
//
//go:noescape
func combineAVX2(op Op, dst, x, y *byte, n int)

// REQUIRES: rounds is positive.
//
//go:noescape
func maxSixesAVX2(dst, packed *byte, rounds int)

// REQUIRES: rounds is positive.
//
//go:noescape
func packSixesAVX2(packed, src *byte, rounds int)
