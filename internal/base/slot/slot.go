// Package slot has the hash slots of a cluster: the slot of a key, sets of slots, and the markers
// with which a replica group records its slots in its own log.
//
// Slots are not shards. A slot says which replica group has a key, by the rule of Redis Cluster. A
// shard says where the key is within a server, by a seeded hash.
package slot

import "bytes"

// Count is the number of slots.
const Count = 16384

// Of returns the slot of a key or channel. If the key has a hash tag, only the tag counts. The tag
// is the text between the first "{" and the next "}", unless that text is empty.
func Of(key []byte) int {
	if open := bytes.IndexByte(key, '{'); open >= 0 {
		if n := bytes.IndexByte(key[open+1:], '}'); n > 0 {
			key = key[open+1 : open+1+n]
		}
	}
	return int(crc16(key) % Count)
}

// crcTables[n][b] is the CRC of the byte b followed by n zero bytes.
var crcTables = func() (t [8][256]uint16) {
	const polynomial = 0x1021
	for b := range t[0] {
		crc := uint16(b) << 8
		for range 8 {
			crc = crc<<1 ^ crc>>15*polynomial
		}
		t[0][b] = crc
	}
	for n := 1; n < len(t); n++ {
		for b, crc := range t[n-1] {
			t[n][b] = crc<<8 ^ t[0][crc>>8]
		}
	}
	return t
}()

// crc16 returns the CRC-16/XMODEM of b. It takes eight bytes in a step, because the steps depend on
// each other and the lookups within a step do not.
func crc16(b []byte) (crc uint16) {
	t := &crcTables
	for ; len(b) >= 8; b = b[8:] {
		crc = t[7][b[0]^byte(crc>>8)] ^ t[6][b[1]^byte(crc)] ^ t[5][b[2]] ^ t[4][b[3]] ^
			t[3][b[4]] ^ t[2][b[5]] ^ t[1][b[6]] ^ t[0][b[7]]
	}
	for _, c := range b {
		crc = crc<<8 ^ t[0][c^byte(crc>>8)]
	}
	return crc
}
