package rdb

import (
	"hash/crc64"
	"math/rand/v2"
	"testing"
)

// TestUpdateCRC compares both implementations with the standard library's, at all short lengths and
// at one that takes several steps.
func TestUpdateCRC(t *testing.T) {
	data := make([]byte, 1<<20+100)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	table := crc64.MakeTable(jones)
	crc := uint64(0)
	for n := range 300 {
		b := data[n%7:][:n]
		if n == 299 {
			b = data
		}
		want := ^crc64.Update(^crc, table, b)
		if got, portable := updateCRC(crc, b), tableCRC(crc, b); got != want || portable != want {
			t.Fatalf("%d bytes: %x, by the tables %x, want %x", len(b), got, portable, want)
		}
		crc = want
	}
}
