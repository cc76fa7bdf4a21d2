package primaryport

import (
	"net"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

func TestLinksOfARelayThatIsNotHeard(t *testing.T) {
	g, _, b, c := servingGroup(t)
	lost, kept := b.connect(), c.connect()
	lost.ask("NODE", "+a")
	kept.ask("NODE", "+a")
	g.change(func() { g.unheard = b.id })
	lost.wantEnd()
	kept.ask("NODE", "+a")

	later := b.connect()
	later.send("NODE")
	g.change(func() { g.unheard = "" })
	later.want("+a")
}

// standStill makes a port find that its process has stood still for a part of the failover time.
func (n *fakeNode) standStill(part float64) {
	n.port.clock.ticked.Add(-int64(part * float64(n.port.opts.FailoverTime)))
}

func TestPrimaryThatHasStoodStill(t *testing.T) {
	g, a, b, _ := servingGroup(t)
	c := b.connect()
	c.ask("INCR", ":1")
	a.standStill(0.6)
	c.ask("INCR", ":2")
	a.standStill(1.1)
	c.send("INCR")
	c.wantEnd()
	if n := g.counter.Load(); n != 2 {
		t.Errorf("%d commands have run", n)
	}
}

// The client sends a command and hangs up while its connection is in the accept queue. Only after a
// stall may that have been long ago.
func TestClientThatHasHungUp(t *testing.T) {
	for _, stalled := range []bool{false, true} {
		_, a, b, _ := servingGroup(t)
		for _, n := range []*fakeNode{a, b} {
			l := listen(t)
			nc, err := net.Dial("tcp", l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			c := newClient(t, nc)
			c.send("NODE")
			if err := nc.(*net.TCPConn).CloseWrite(); err != nil {
				t.Fatal(err)
			}
			accepted, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			wait.For(t, "the end of the input", func() bool { return hungUp(accepted) })

			if stalled {
				n.standStill(0.6)
			}
			n.port.accept(accepted, nil)
			if !stalled {
				c.want("+a")
			}
			c.wantEnd()
		}
	}
}
