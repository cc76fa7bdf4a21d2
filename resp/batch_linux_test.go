package resp

import (
	"fmt"
	"strings"
	"testing"
)

func (h *testHandler) PreviewBatch(_ *Conn, requests [][][]byte) { h.batched.Add(int64(len(requests))) }

// TestBatch: many clients send while the loop is busy. Some send half a request, a large one or a
// pipeline. Each gets its own replies, and single requests are previewed together.
func TestBatch(t *testing.T) {
	s := startServer(t, Config{Loops: 1})
	clients := make([]*client, 3*batchConns)
	for i := range clients {
		clients[i] = s.dial(t)
		clients[i].send("PING\r\n")
		clients[i].want("+PONG\r\n")
	}
	whileBusy := func(send func(i int, c *client)) {
		s.dial(t).send("PARK busy\r\n")
		busy, free := make(chan struct{}), make(chan struct{})
		defer close(free)
		s.h.take(t, "busy").Resume(func() { close(busy); <-free })
		<-busy
		for i, c := range clients {
			send(i, c)
		}
	}

	rests, replies := make([]string, len(clients)), make([]string, len(clients))
	whileBusy(func(i int, c *client) {
		text, times := fmt.Sprint("client ", i), 1
		switch i % 40 {
		case 5:
			text += strings.Repeat("x", batchBytes)
		case 6:
			times = 20
		}
		input := strings.Repeat(string(appendRequest(nil, []byte("ECHO"), []byte(text))), times)
		if i%7 == 3 {
			input, rests[i] = input[:len(input)/2], input[len(input)/2:]
		}
		replies[i] = strings.Repeat(fmt.Sprintf("*1\r\n$%d\r\n%s\r\n", len(text), text), times)
		c.send(input)
	})
	whileBusy(func(i int, c *client) { c.send(rests[i] + "PING\r\n") })

	for i, c := range clients {
		c.want(replies[i] + "+PONG\r\n")
	}
	if n := s.h.batched.Load(); n == 0 || n >= int64(len(clients)) {
		t.Errorf("%d requests of %d clients were previewed in batches", n, len(clients))
	}
}

func (h *testHandler) ShortTurns() bool { return h.shortTurns.Load() }

// TestShortTurns: requests with large replies that arrive together take one turn, or several if the
// handler allows that.
func TestShortTurns(t *testing.T) {
	s := startServer(t, Config{Loops: 1})
	clients := make([]*client, 20)
	for i := range clients {
		clients[i] = s.dial(t)
		clients[i].send("PING\r\n")
		clients[i].want("+PONG\r\n")
	}
	text := strings.Repeat("x", turnReplies/4)
	turns := func(short bool) int64 {
		s.h.shortTurns.Store(short)
		s.dial(t).send("PARK busy\r\n")
		busy, free := make(chan struct{}), make(chan struct{})
		s.h.take(t, "busy").Resume(func() { close(busy); <-free })
		<-busy
		for _, c := range clients {
			c.send(string(appendRequest(nil, []byte("ECHO"), []byte(text))))
		}
		before := s.h.turns.Load()
		close(free)
		for _, c := range clients {
			c.want(fmt.Sprintf("*1\r\n$%d\r\n%s\r\n", len(text), text))
		}
		return s.h.turns.Load() - before
	}

	// The turn that was busy counts too. A request that the kernel delivers late adds a turn.
	long := min(turns(false), turns(false), turns(false))
	if short := turns(true); long >= 6 || short < 6 {
		t.Errorf("%d turns, and %d short ones", long, short)
	}
}
