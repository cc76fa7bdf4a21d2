package resp

import (
	"bytes"
	"testing"
)

// TestGive checks that a large reply becomes the output without a copy. It is copied if it is small
// or comes after other replies.
func TestGive(t *testing.T) {
	c := &Conn{t: &turn{sc: newScratch(0)}}
	small, large := []byte("+OK\r\n"), append(TakeBuffer(300<<10), bytes.Repeat([]byte("x"), 200<<10)...)
	if cap(large) < 300<<10 {
		t.Fatalf("%d bytes of room", cap(large))
	}
	c.Give(large)
	if &c.W.Buf[0] != &large[0] {
		t.Fatal("a large reply was copied")
	}
	c.Give(small)
	if want := append(bytes.Clone(large), small...); !bytes.Equal(c.W.Buf, want) {
		t.Fatal("replies out of order")
	}
	c.W.Buf = make([]byte, 0, 64)
	c.Give(small)
	if &c.W.Buf[0] == &small[0] || !bytes.Equal(c.W.Buf, small) {
		t.Fatal("a small reply was not copied")
	}
}

// TestGiveInPieces gives a header and two chunks in one turn, as a push to a replica does. They
// must end in a buffer of a size that the next turn takes from the pool again.
func TestGiveInPieces(t *testing.T) {
	c := &Conn{t: &turn{sc: newScratch(0)}}
	var want []byte
	for i, size := range []int{20, 128 << 10, 128 << 10} {
		piece := bytes.Repeat([]byte{byte(i)}, size)
		want = append(want, piece...)
		c.Give(append(TakeBuffer(size), piece...))
	}
	if !bytes.Equal(c.W.Buf, want) || cap(c.W.Buf) < 512<<10-slack {
		t.Errorf("%d of %d bytes in a buffer of %d", len(c.W.Buf), len(want), cap(c.W.Buf))
	}
}
