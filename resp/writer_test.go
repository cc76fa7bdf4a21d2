package resp

import (
	"strconv"
	"strings"
	"testing"
)

// TestIntDigits compares integers with strconv: many of up to eight digits, and the neighbours of
// every power of ten.
func TestIntDigits(t *testing.T) {
	var numbers []int64
	for i := range int64(1e4) {
		numbers = append(numbers, i, i*1e4, i*1e4+9999-i)
	}
	for power := int64(1); power < 1e18; power *= 10 {
		numbers = append(numbers, power-1, power, power+1, -power)
	}
	for _, n := range numbers {
		var w Writer
		w.Int(n)
		if want := ":" + strconv.FormatInt(n, 10) + "\r\n"; string(w.Buf) != want {
			t.Fatalf("Int(%d) = %q", n, w.Buf)
		}
	}
}

// TestBulkLengths: a bulk string is the same whatever room the buffer has.
func TestBulkLengths(t *testing.T) {
	for n := range 130 {
		value := strings.Repeat("abcdefghijklm", 10)[:n]
		want := "+OK\r\n$" + strconv.Itoa(n) + "\r\n" + value + "\r\n"
		for room := range n + 2*bulkSlack {
			w := Writer{Buf: make([]byte, 0, room)}
			w.OK()
			if w.Bulk([]byte(value)); string(w.Buf) != want {
				t.Fatalf("with room for %d bytes: %q, want %q", room, w.Buf, want)
			}
		}
	}
}
