package resp

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestSoftBound checks that a client is closed when it has left too much unread for too long, even
// if nothing else happens on the connection.
func TestSoftBound(t *testing.T) {
	bounds := &OutputBounds{}
	bounds.Set(0, 1<<20, 0)
	onEach(t, Config{Output: bounds, Loops: 1}, func(t *testing.T, s *testServer) {
		c := s.dial(t)
		c.send("BIG 40000000\r\n") // more than the sockets take
		s.h.wantClosed(t, ErrOutputLimit)
	})
}

// TestBoundsOfOneTurn checks that a reply above the hard limit is not sent at all.
func TestBoundsOfOneTurn(t *testing.T) {
	bounds := &OutputBounds{}
	bounds.Set(100000, 0, 0)
	onEach(t, Config{Output: bounds, Loops: 1}, func(t *testing.T, s *testServer) {
		c := s.dial(t)
		c.send("BIG 90000\r\n")
		c.want("$90000\r\n" + string(make([]byte, 90000)) + "\r\n")
		c.send("BIG 100000\r\n")
		if n, err := c.Read(make([]byte, 1)); n != 0 || err == nil {
			t.Errorf("read %d bytes, %v", n, err)
		}
		s.h.wantClosed(t, ErrOutputLimit)
	})
}

// TestSoftState checks that the time above the soft limit is counted without interruptions.
func TestSoftState(t *testing.T) {
	bounds := &OutputBounds{}
	bounds.Set(0, 100, 2)
	tr := &turn{srv: &Server{}, now: 1}
	c := &Conn{srv: tr.srv, t: tr, bounds: bounds}
	c.soft.timer = time.AfterFunc(time.Hour, func() {})
	defer c.soft.timer.Stop()
	second := int64(time.Second)
	for _, p := range []struct {
		at   int64
		size int
		want bool
	}{
		{1, 99, false},
		{2 * second, 100, false},
		{4 * second, 100, false},    // for 2 s
		{4*second + 1, 200, false},  // not yet for 3 s
		{5*second + 1, 200, true},   // for 3 s
		{6 * second, 99, false},     // over
		{7 * second, 100, false},    // again
		{9 * second, 100000, false}, // for 2 s
	} {
		tr.now = p.at
		if got := c.exceeds(p.size); got != p.want {
			t.Errorf("%d bytes at %d ms: %v", p.size, p.at/1e6, got)
		}
	}
}

// TestUnreadReplies checks a client that sends many requests with large replies before it reads
// any. The server must not prepare all replies in advance. The client still gets every reply, also
// if it has stopped sending.
func TestUnreadReplies(t *testing.T) {
	const requests, size = 100, 1_000_000
	onEach(t, Config{Output: &OutputBounds{}, Loops: 1}, func(t *testing.T, s *testServer) {
		c := s.dial(t)
		c.send(strings.Repeat(fmt.Sprintf("BIG %d\r\n", size), requests) + "PING\r\n")
		if err := c.closeWrite(); err != nil {
			t.Fatal(err)
		}
		for last := int64(-1); s.h.executed.Load() != last; time.Sleep(50 * time.Millisecond) {
			last = s.h.executed.Load()
		}
		if n := s.h.executed.Load(); n > requests/2 { // what the sockets take, and one or two more
			t.Errorf("%d of %d requests were answered before anything was read", n, requests)
		}
		reply := fmt.Sprintf("$%d\r\n", size) + string(make([]byte, size)) + "\r\n"
		for range requests {
			c.want(reply)
		}
		c.want("+PONG\r\n")
	})
}

// TestUnreadPipeline: a client may send more than the input buffer takes before it reads any reply.
// All its commands run.
func TestUnreadPipeline(t *testing.T) {
	const requests, size = 20000, 2000
	onEach(t, Config{Output: &OutputBounds{}, QueryBuffer: 1 << 20, Loops: 1}, func(t *testing.T, s *testServer) {
		c := s.dial(t)
		c.send(strings.Repeat(fmt.Sprintf("BIG %d%s\r\n", size, strings.Repeat(" ", 500)), requests) + "PING\r\n")
		reply := fmt.Sprintf("$%d\r\n", size) + string(make([]byte, size)) + "\r\n"
		for range requests {
			c.want(reply)
		}
		c.want("+PONG\r\n")
	})
}
