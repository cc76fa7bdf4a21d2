package directconn

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"testing"
	"time"
)

// pair returns a connection that was taken, and its other end.
func pair(t *testing.T) (taken, other net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	tcp, err := net.Dial("tcp", l.Addr().String())
	if err == nil {
		other, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	taken = Take(tcp)
	t.Cleanup(func() { _, _ = taken.Close(), other.Close() })
	if runtime.GOOS == "linux" && taken == tcp {
		t.Fatalf("the connection is a %T", taken)
	}
	return taken, other
}

// large is more than the buffers of both sockets take.
const large = 64 << 20

func TestEcho(t *testing.T) {
	c, other := pair(t)
	sent := make([]byte, large)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	go func() { _, _ = c.Write(sent) }()
	go func() {
		_, _ = io.CopyN(other, other, large)
		_ = other.Close()
	}()
	if got, err := io.ReadAll(c); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes came back: %v", len(got), large, err)
	}
}

func TestDeadlines(t *testing.T) {
	c, other := pair(t)
	_ = c.SetDeadline(time.Now().Add(10 * time.Millisecond))
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read: %v", err)
	}
	if n, err := c.Write(make([]byte, large)); n == large || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("write of %d bytes: %v", n, err)
	}

	_ = c.SetDeadline(time.Time{})
	time.AfterFunc(30*time.Millisecond, func() { _, _ = other.Write([]byte("x")) })
	if n, err := c.Read(make([]byte, 2)); n != 1 || err != nil {
		t.Errorf("without a deadline: %d bytes, %v", n, err)
	}
}

func TestCloseEndsWaits(t *testing.T) {
	c, _ := pair(t)
	written := make(chan error)
	go func() {
		_, err := c.Write(make([]byte, large))
		written <- err
	}()
	time.AfterFunc(30*time.Millisecond, func() { _ = c.Close() })
	if _, err := c.Read(make([]byte, 1)); err == nil || <-written == nil {
		t.Error("a call has succeeded on a closed connection")
	}
}
