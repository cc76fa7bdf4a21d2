//go:build !amd64

package log

import "hash/crc32"

const hasShortCRC = false

func shortCRC(crc uint32, v uint64, b []byte) uint32 {
	return crc32.Update(crcUint64(crc, v), castagnoli, b)
}
