package client

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"
)

// TestSendLongArguments checks that Send writes the same bytes as Queue, and keeps no copy of a
// long argument.
func TestSendLongArguments(t *testing.T) {
	near, far := net.Pipe()
	received := make(chan []byte)
	go func() {
		b, _ := io.ReadAll(far)
		received <- b
	}()

	long := bytes.Repeat([]byte("x"), bufferSize+1)
	args := [][]byte{[]byte("MSET"), long, long, []byte("k"), long}
	var want Conn
	want.Queue([]byte("PING"))
	want.Queue(args...)

	c := New(near)
	c.Queue([]byte("PING"))
	err := c.Send(time.Minute, args...)
	c.Close()
	if got := <-received; err != nil || !bytes.Equal(got, want.out) || cap(c.out) > bufferSize {
		t.Errorf("%v: sent %d bytes, want %d; a buffer of %d bytes stays", err, len(got), len(want.out), cap(c.out))
	}
}
