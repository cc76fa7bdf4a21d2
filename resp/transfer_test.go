package resp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

// mover answers each request with its last argument and the number of the connection's moves. The
// request MOVE detaches the connection, and gives it to the server again.
type mover struct {
	srv    *Server
	tls    bool
	failed chan struct{} // gets an element for each Detach that has ended without a socket
}

func (*mover) Opened(c *Conn) {
	if c.Data == nil {
		c.Data = 0
	}
}
func (*mover) EndTurn([]*Conn)     {}
func (*mover) Closed(*Conn, error) {}

func (m *mover) Command(c *Conn, args [][]byte) {
	moves := c.Data.(int)
	c.W.Simple(string(args[len(args)-1]) + " " + strconv.Itoa(moves))
	if name := string(args[0]); name == "MOVE" || name == "FAIL" {
		c.Detach(func(nc net.Conn, input []byte) {
			if nc == nil {
				m.failed <- struct{}{}
				return
			}
			m.srv.Adopt(nc, input, moves+1)
		})
		if name == "FAIL" {
			c.Hold()
			c.Close()
		}
	}
}

// onMovers runs a test with both backends, and with TLS on each.
func onMovers(t *testing.T, cfg Config, test func(t *testing.T, m *mover, dial func() *client)) {
	for _, kind := range []string{"events", "goroutines", "events TLS", "goroutines TLS"} {
		t.Run(kind, func(t *testing.T) {
			m := &mover{failed: make(chan struct{}, 1), tls: strings.HasSuffix(kind, "TLS")}
			cfg.Portable = strings.HasPrefix(kind, "goroutines")
			var opt ListenOptions
			if m.tls {
				opt.TLS = serverTLS(t)
			}
			var err error
			if m.srv, err = NewServer(m, cfg); err != nil {
				t.Fatal(err)
			}
			addr, err := m.srv.Listen("tcp", "127.0.0.1:0", opt)
			if err != nil {
				t.Fatal(err)
			}
			served := make(chan error, 1)
			go func() { served <- m.srv.Serve() }()
			defer func() {
				if err := errors.Join(m.srv.Shutdown(context.Background()), <-served); !errors.Is(err, ErrServerClosed) {
					t.Error(err)
				}
			}()
			test(t, m, func() *client {
				nc, err := net.Dial("tcp", addr.String())
				if err != nil {
					t.Fatal(err)
				}
				if opt.TLS != nil {
					nc = secured(t, nc)
				}
				return newClient(t, nc)
			})
		})
	}
}

// No byte is lost or repeated, wherever in the stream the input happens to end at a move.
func TestDetachAndAdopt(t *testing.T) {
	onMovers(t, Config{Loops: 2}, func(t *testing.T, m *mover, dial func() *client) {
		var requests, replies strings.Builder
		for i := range 200 {
			word := strings.Repeat("x", i*i/4) + strconv.Itoa(i)
			fmt.Fprintf(&requests, "*2\r\n$4\r\nECHO\r\n$%d\r\n%s\r\nMOVE\r\n", len(word), word)
			fmt.Fprintf(&replies, "+%s %d\r\n+MOVE %d\r\n", word, i, i)
		}
		c := dial()
		sent := make(chan error, 1)
		go func() {
			_, err := c.Write([]byte(requests.String() + "LAST\r\n"))
			sent <- errors.Join(err, c.closeWrite())
		}()
		c.wantEnd(replies.String() + "+LAST 200\r\n")
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
		wait.For(t, "no client is counted", func() bool { return m.srv.Stats().Clients == 0 })
	})
}

func TestDetachOfAClosedConnection(t *testing.T) {
	onMovers(t, Config{}, func(t *testing.T, m *mover, dial func() *client) {
		c := dial()
		c.send("FAIL\r\n")
		c.wantEnd("")
		<-m.failed
	})
}

func TestReserve(t *testing.T) {
	onMovers(t, Config{MaxClients: 2}, func(t *testing.T, m *mover, dial func() *client) {
		c := dial()
		c.send("A\r\n")
		c.want("+A 0\r\n")
		if !m.srv.Reserve() || m.srv.Reserve() {
			t.Fatal("want room for exactly one more connection")
		}
		if m.tls {
			// The server closes the connection before the TLS handshake, so it sends no error.
			if b, err := dial().r.ReadByte(); err == nil {
				t.Fatalf("got %q", b)
			}
		} else {
			dial().wantEnd(tooMany)
		}

		m.srv.Unreserve()
		c = dial()
		c.send("B\r\n")
		c.want("+B 0\r\n")

		// Two connections are served, and a reserved one needs two descriptors.
		m.srv.SetMaxClients(10)
		m.srv.SetMaxFiles(5)
		if !m.srv.Reserve() || m.srv.Reserve() {
			t.Fatal("want descriptors for exactly one reserved connection")
		}
	})
}
