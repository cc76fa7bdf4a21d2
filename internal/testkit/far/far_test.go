package far

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// echoing returns a proxy for a server that sends back what it gets, and a connection to it.
func echoing(t *testing.T, link Link) (*Proxy, net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		if c, err := l.Accept(); err == nil {
			_, _ = io.Copy(c, c)
			_ = c.Close()
		}
	}()
	p := New(t, l.Addr().String(), link)
	c, err := net.Dial("tcp", p.Addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return p, c
}

func exchange(c net.Conn, send, receive int, limit time.Duration) error {
	_ = c.SetReadDeadline(time.Now().Add(limit))
	_, _ = c.Write(make([]byte, send))
	_, err := io.ReadFull(c, make([]byte, receive))
	return err
}

func TestDelayAndLimit(t *testing.T) {
	p, c := echoing(t, Link{RTT: 10 * time.Millisecond, Mbit: 1})
	began := time.Now()
	for range 3 {
		if err := exchange(c, 1250, 1250, time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	want := Counts{Up: 3750, Down: 3750, Conns: 1, Trips: 3}
	if took, got := time.Since(began), p.Counts(); took < 90*time.Millisecond || got != want {
		t.Errorf("%+v in %v", got, took)
	}
}

func TestFaults(t *testing.T) {
	p, c := echoing(t, Link{})
	expect := func(want error, send int, limit time.Duration) {
		t.Helper()
		if err := exchange(c, send, 1, limit); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	p.Freeze()
	expect(os.ErrDeadlineExceeded, 1, 30*time.Millisecond)
	p.Thaw()
	expect(nil, 0, time.Minute)
	p.Lose()
	expect(os.ErrDeadlineExceeded, 1, 30*time.Millisecond)
	p.Cut()
	if err := exchange(c, 0, 1, time.Minute); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after Cut: %v", err)
	}
}
