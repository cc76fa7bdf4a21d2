//go:build !amd64

package rdb

// foldCRC leaves all of b to the tables.
func foldCRC(crc uint64, b []byte) (uint64, []byte) { return crc, b }
