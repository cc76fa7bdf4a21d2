package log

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/kevydb/kevy/internal/base/longcopy"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// slice8 are the tables that add eight bytes to a CRC32C in one step (slicing by eight).
var slice8 = func() (t [8][256]uint32) {
	t[0] = *castagnoli
	for i := range 256 {
		for k := 1; k < 8; k++ {
			c := t[k-1][i]
			t[k][i] = t[0][c&0xff] ^ c>>8
		}
	}
	return t
}()

// crcUint64 returns crc32.Update over the eight little-endian bytes of v, without writing them to
// memory.
func crcUint64(crc uint32, v uint64) uint32 {
	v ^= uint64(^crc)
	return ^(slice8[7][v&0xff] ^ slice8[6][v>>8&0xff] ^ slice8[5][v>>16&0xff] ^ slice8[4][v>>24&0xff] ^
		slice8[3][v>>32&0xff] ^ slice8[2][v>>40&0xff] ^ slice8[1][v>>48&0xff] ^ slice8[0][v>>56])
}

// frameSeed returns the value with which the checksums of all frames of one generation of one shard
// start.
func frameSeed(shard int, generation uint64) uint32 {
	return crcUint64(crcUint64(0, uint64(shard)), generation)
}

// frameCRC returns the checksum of the frame with the given offset. frame is the whole frame; its
// first four bytes, the checksum field, are left out.
func frameCRC(seed uint32, offset uint64, frame []byte) uint32 {
	const short = 512 // hash/crc32 is faster for longer frames: it works on three parts at once
	if hasShortCRC && len(frame) <= short {
		return shortCRC(seed, offset, frame[4:])
	}
	crc, rest := crcUint64(seed, offset), frame[4:]
	for from, to := range longcopy.Steps(len(rest)) {
		crc = crc32.Update(crc, castagnoli, rest[from:to])
	}
	return crc
}

var le = binary.LittleEndian
