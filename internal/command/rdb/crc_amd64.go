package rdb

import "golang.org/x/sys/cpu"

const (
	foldBlock = 16      // bytes that foldBlocks handles in one round
	foldStep  = 1 << 20 // most bytes of one call, because the runtime can't interrupt assembly
)

// foldFactors move the two halves of a block 128 bits ahead. They are x^191 and x^127, because the
// product of two reflected numbers comes out multiplied by x.
var foldFactors = [2]uint64{timesX(1<<63, 191), timesX(1<<63, 127)}

// foldCRC updates a CRC by carry-less multiplication. It returns the last bytes of b, which the
// result does not cover.
func foldCRC(crc uint64, b []byte) (uint64, []byte) {
	for len(b) >= 4*foldBlock && cpu.X86.HasPCLMULQDQ {
		n := min(len(b), foldStep) &^ (foldBlock - 1)
		var folded [foldBlock]byte
		foldBlocks(&folded, crc, b[:n], &foldFactors)
		crc, b = tableCRC(0, folded[:]), b[n:]
	}
	return crc, b
}

// foldBlocks reduces b, which follows bytes with the given CRC, to one block with the same CRC.
// REQUIRES: b has at least two blocks, and only whole ones.
//
//go:noescape
func foldBlocks(dst *[foldBlock]byte, crc uint64, b []byte, factors *[2]uint64)
