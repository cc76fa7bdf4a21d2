package rdb

import (
	"encoding/binary"
	"sync"
)

// jones is the polynomial of Redis's CRC-64, reflected. Package hash/crc64 is fast only for its own
// two polynomials: for any other it reads byte by byte, or builds its tables again in each call.
const jones = 0x95ac9329ac4bc9b5

// timesX multiplies a remainder by x, n times. The highest bit of a remainder stands for 1.
func timesX(rem uint64, n int) uint64 {
	for range n {
		rem = rem>>1 ^ jones*(rem&1)
	}
	return rem
}

// crcTables returns the tables for eight bytes at a time. Table k has the CRC of each byte that is
// followed by k zeros.
var crcTables = sync.OnceValue(func() *[8][256]uint64 {
	t := new([8][256]uint64)
	for c := range 256 {
		crc := uint64(c)
		for k := range t {
			crc = timesX(crc, 8)
			t[k][c] = crc
		}
	}
	return t
})

func checksum(b []byte) uint64 { return updateCRC(0, b) }

// updateCRC returns the CRC of b after the bytes whose CRC is crc.
func updateCRC(crc uint64, b []byte) uint64 { return tableCRC(foldCRC(crc, b)) }

// tableCRC does what updateCRC does, on any processor.
func tableCRC(crc uint64, b []byte) uint64 {
	t := crcTables()
	for ; len(b) >= 8; b = b[8:] {
		crc ^= binary.LittleEndian.Uint64(b)
		crc = t[7][byte(crc)] ^ t[6][byte(crc>>8)] ^ t[5][byte(crc>>16)] ^ t[4][byte(crc>>24)] ^
			t[3][byte(crc>>32)] ^ t[2][byte(crc>>40)] ^ t[1][byte(crc>>48)] ^ t[0][crc>>56]
	}
	for _, c := range b {
		crc = t[0][byte(crc)^c] ^ crc>>8
	}
	return crc
}
