// Package vector has the loops over long byte slices that bitmaps and HyperLogLogs need.
//
// On amd64 with AVX2 or AVX-512, assembly routines handle whole blocks. Portable loops handle the
// rest of a slice, and everything on other processors.
package vector

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/kevydb/kevy/internal/base/longcopy"
)

var le = binary.LittleEndian

// OnesCount returns the number of bits that are 1.
func OnesCount(b []byte) int64 {
	n, done := onesCountBlocks(b)
	for b = b[done:]; len(b) >= 8; b = b[8:] {
		n += int64(bits.OnesCount64(le.Uint64(b)))
	}
	for _, x := range b {
		n += int64(bits.OnesCount8(x))
	}
	return n
}

// Op is a bitwise operation.
type Op int

// The operations on x and y.
const (
	And    Op = iota // x & y
	Or               // x | y
	Xor              // x ^ y
	AndNot           // x &^ y
	Nor              // ^(x | y)
)

func (op Op) apply(x, y uint64) uint64 {
	switch op {
	case And:
		return x & y
	case Or:
		return x | y
	case Xor:
		return x ^ y
	case AndNot:
		return x &^ y
	default:
		return ^(x | y)
	}
}

// Combine sets each byte of dst to the result of op for the bytes of x and y at the same position.
// REQUIRES: x and y are at least as long as dst. Each is dst itself, or does not overlap dst.
func Combine(op Op, dst, x, y []byte) {
	for from, to := range longcopy.Steps(len(dst)) {
		combine(op, dst[from:to], x[from:], y[from:])
	}
}

// combine is Combine in one step, which the runtime can't interrupt.
func combine(op Op, dst, x, y []byte) {
	x, y = x[:len(dst)], y[:len(dst)]
	i := combineBlocks(op, dst, x, y)
	for ; i+8 <= len(dst); i += 8 {
		le.PutUint64(dst[i:], op.apply(le.Uint64(x[i:]), le.Uint64(y[i:])))
	}
	for ; i < len(dst); i++ {
		dst[i] = byte(op.apply(uint64(x[i]), uint64(y[i])))
	}
}

// Run returns how many bytes at the start of b are equal to x.
func Run(b []byte, x byte) (n int) {
	const few, most = 32, 4096
	for n < min(len(b), few) && b[n] == x {
		n++
	}

	// The runtime compares slices with vector instructions. So compare the next part with the start
	// of b, which has only x. The parts grow while they are equal, and shrink towards the run's end.
	for size := n; size >= few; {
		if n+size <= len(b) && bytes.Equal(b[:size], b[n:n+size]) {
			n += size
			size = min(2*size, most)
		} else {
			size /= 4
		}
	}

	for n < len(b) && b[n] == x {
		n++
	}
	return n
}

// MaxSixes raises each byte of dst to the number at the same position in packed. The numbers have
// six bits, and begin at the lowest bit of packed[0]. REQUIRES: len(dst) is a multiple of 4, and
// packed has as many numbers.
func MaxSixes(dst, packed []byte) {
	packed = packed[:len(dst)/4*3]
	done := maxSixesBlocks(dst, packed)
	for dst, packed = dst[done:], packed[done/4*3:]; len(dst) >= 4; dst, packed = dst[4:], packed[3:] {
		x := uint32(packed[0]) | uint32(packed[1])<<8 | uint32(packed[2])<<16
		dst[0] = max(dst[0], byte(x&63))
		dst[1] = max(dst[1], byte(x>>6&63))
		dst[2] = max(dst[2], byte(x>>12&63))
		dst[3] = max(dst[3], byte(x>>18))
	}
}

// PackSixes writes the numbers in src to packed, in the form that MaxSixes reads. REQUIRES:
// len(src) is a multiple of 4, each number is below 64, and packed has room for all.
func PackSixes(packed, src []byte) {
	packed = packed[:len(src)/4*3]
	done := packSixesBlocks(packed, src)
	for src, packed = src[done:], packed[done/4*3:]; len(src) >= 4; src, packed = src[4:], packed[3:] {
		x := uint32(src[0]) | uint32(src[1])<<6 | uint32(src[2])<<12 | uint32(src[3])<<18
		packed[0], packed[1], packed[2] = byte(x), byte(x>>8), byte(x>>16)
	}
}
