package primaryport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

func servingGroup(t *testing.T) (g *fakeGroup, a, b, c *fakeNode) {
	g = newGroup(t, patience)
	g.name(g.nodes[0], false)
	return g, g.nodes[0], g.nodes[1], g.nodes[2]
}

func TestEveryNodeLeadsToThePrimary(t *testing.T) {
	g, _, _, _ := servingGroup(t)
	for _, n := range g.nodes {
		c := n.connect()
		c.ask("WHO", fmt.Sprint("+a ", c.LocalAddr(), " ", n.addr))
		large := strings.Repeat("0123456789", 300_000)
		c.ask(echo(large), "+"+large)
		c.ask("QUIT", "+OK")
		c.wantEnd()
	}
}

func TestHalfClosedConnection(t *testing.T) {
	_, a, b, _ := servingGroup(t)
	c := b.connect()
	c.send("INCR\r\nINCR\r\nBLOCK")
	if err := c.Conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	c.want(":1")
	c.want(":2")
	c.wantEnd() // as on the ordinary port, the end of the input ends a blocked command
	wait.For(t, "the session ends", func() bool { return a.rs.Stats().Clients == 0 })
}

func TestWaitForAPrimary(t *testing.T) {
	g := newGroup(t, patience)
	local, relayed := g.nodes[0].connect(), g.nodes[1].connect()
	local.send("NODE")
	relayed.send("NODE")
	g.name(g.nodes[0], false)
	local.want("+a")
	relayed.want("+a")
}

func TestNoPrimary(t *testing.T) {
	g := newGroup(t, 20*time.Millisecond)
	a, b := g.nodes[0], g.nodes[1]
	for range 2 {
		c := b.connect()
		c.ask("INCR", "-"+msgNoPrimary)
		c.wantEnd()

		// The second time the record names a primary that does not answer.
		a.paused.Store(true)
		g.name(a, false)
	}
	if n := g.counter.Load(); n != 0 {
		t.Errorf("%d commands have run", n)
	}
}

// The old primary does nothing here, as if it were paused.
func TestFailover(t *testing.T) {
	g, a, b, c := servingGroup(t)
	old := b.connect()
	old.ask("NODE", "+a")
	old.send("BLOCK")
	a.paused.Store(true)
	waiting := b.connect()
	waiting.send("NODE")

	g.name(c, false)
	old.wantEnd()
	waiting.want("+c")
}

func TestRelayGivesUp(t *testing.T) {
	for name, happen := range map[string]func(*fakeGroup){
		"the old primary does not return the session": func(g *fakeGroup) { g.name(g.nodes[2], true) },
		"the relay is cut off":                        func(g *fakeGroup) { g.change(func() { g.silent = true }) },
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t, 100*time.Millisecond)
			g.name(g.nodes[0], false)
			var c *testClient
			wait.For(t, "a session begins within the short patience", func() bool {
				c = g.nodes[1].connect()
				c.send("NODE")
				reply, _ := c.in.ReadString('\n')
				return reply == "+a\r\n"
			})
			happen(g)
			c.wantEnd()
		})
	}
}

// Each node is in turn the primary, a relay, and the successor of the connection.
func TestHandOverUnderLoad(t *testing.T) {
	g, a, _, _ := servingGroup(t)
	c := a.connect()
	c.ask("NAME kept", "+")

	const rounds, batch = 12, 300
	word := strings.Repeat("w", 1000)
	sent := make(chan error, 1)
	for round := range rounds {
		go func() {
			_, err := io.WriteString(c, strings.Repeat("INCR\r\n"+echo(word)+"\r\n", batch))
			sent <- err
		}()
		from, to := g.nodes[round%3], g.nodes[(round+1)%3]
		for i := range batch {
			c.want(fmt.Sprint(":", round*batch+i+1))
			c.want("+" + word)
			if i == round {
				g.handOver(from, to)
			}
		}
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
		wait.For(t, "the successor answers", func() bool {
			c.send("NODE")
			reply, _ := c.in.ReadString('\n')
			return reply == "+"+to.id+"\r\n"
		})
		c.ask("WHO", fmt.Sprint("+", to.id, " ", c.LocalAddr(), " ", a.addr))
	}
	c.ask("NAME x", "+kept")
}

// A relay that stops answers exactly the commands that have run.
func TestClose(t *testing.T) {
	g, _, b, _ := servingGroup(t)
	idle, busy := b.connect(), b.connect()
	idle.ask("NODE", "+a")
	busy.ask("INCR", ":1")
	go func() {
		for err := error(nil); err == nil; {
			_, err = io.WriteString(busy, "INCR\r\n")
		}
	}()
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		b.port.Close(context.Background())
	}()

	replies, err := io.ReadAll(busy.in)
	busy.Close()
	if got := 1 + int64(strings.Count(string(replies), "\n")); err != nil || got != g.counter.Load() {
		t.Errorf("%d replies and %v, but %d commands have run", got, err, g.counter.Load())
	}
	idle.wantEnd()
	idle.Close()
	<-closed
}

func TestMoveOnce(t *testing.T) {
	_, _, b, _ := servingGroup(t)
	l := listen(t)
	nc, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	go b.port.Move(&Session{Name: "kept"}, true)(accepted, []byte("NAME x\r\n"))
	c := newClient(t, nc)
	c.want("+kept")
	c.wantEnd()
}

func TestMaxClients(t *testing.T) {
	_, a, b, c := servingGroup(t)
	a.rs.SetMaxClients(2)
	b.rs.SetMaxClients(1)
	first := b.connect()
	first.ask("NODE", "+a")
	b.connect().want("-" + msgTooMany) // of the relay
	c.connect().ask("NODE", "+a")
	c.connect().want("-" + msgTooMany) // of the primary
	a.connect().want("-" + msgTooMany)

	first.Close()
	wait.For(t, "there is room again", func() bool {
		again := b.connect()
		defer again.Close()
		again.send("NODE")
		reply, _ := again.in.ReadString('\n')
		return reply == "+a\r\n"
	})
}

func TestProtectedModeOfTheRelay(t *testing.T) {
	_, a, b, _ := servingGroup(t)
	b.denies.Store(true)
	c := b.connect()
	c.ask("INCR", "-DENIED by b")
	c.wantEnd()
	if n := a.rs.Stats().Connections; n != 0 {
		t.Errorf("the primary has got %d connections", n)
	}
}

// recorder is a Server that reports the clients that it gets.
type recorder struct {
	Server
	clients chan Client
}

func (r recorder) Serve(nc net.Conn, _ []byte, c Client) {
	r.clients <- c
	nc.Close()
}

// from is a connection with another remote address.
type from struct {
	net.Conn
	addr string
}

func (f from) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(f.addr)) }

func TestLinks(t *testing.T) {
	_, a, b, _ := servingGroup(t)
	const local = `{"addr":"127.0.0.1:5","local_addr":"127.0.0.1:7379","Remote":false}`
	for _, tc := range []struct {
		name, relay, hello string
		to                 *fakeNode
		accepted, remote   bool
	}{
		{"same machine", "127.0.0.1:9", local, a, true, false},
		{"another machine", "192.0.2.1:9", local, a, true, true},
		{"a replica", "127.0.0.1:9", local, b, false, false},
		{"like a unix socket", "192.0.2.1:9", `{"addr":"192.0.2.7:5","local_addr":"192.0.2.1:0"}`, a, false, false},
		{"no address", "127.0.0.1:9", `{}`, a, false, false},
		{"no JSON", "127.0.0.1:9", `PING`, a, false, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			server := recorder{clients: make(chan Client, 1)}
			p := &Port{opts: tc.to.port.opts, closed: t.Context(), contacts: map[string]contact{}}
			p.opts.Server = server
			near, far := net.Pipe()
			defer near.Close()
			go func() {
				defer far.Close()
				p.serveLink(from{far, tc.relay})
			}()

			l := newLink(near)
			if err := l.send(frameHello, []byte(tc.hello)); err != nil {
				t.Fatal(err)
			}
			if kind, _, _ := l.peek(); (kind == frameAccepted) != tc.accepted {
				t.Fatalf("the answer is %q", kind)
			}
			if tc.accepted {
				if c := <-server.clients; c.Remote != tc.remote || c.Session != nil {
					t.Errorf("got %+v", c)
				}
			}
		})
	}
}

// A relay must not take the input of a primary that dies during a handover for complete.
func TestBrokenLinkIsNoEnd(t *testing.T) {
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		l := newLink(far)
		_ = l.send(frameReturned, nil)
		_, _ = l.Write([]byte("INCR\r\n"))
	}()
	l := newLink(near)
	if _, err := l.Read(make([]byte, 1)); !errors.Is(err, errReturned) {
		t.Fatal(err)
	}
	if err := new(conn).takeBack(l); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Fatal(err)
	}
}
