package primaryport

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/resp"
)

// patience bounds the waits of the tests.
const patience = time.Minute

// fakeGroup is a record that all nodes see at once, and a counter that all of them share.
type fakeGroup struct {
	t       *testing.T
	nodes   []*fakeNode
	counter atomic.Int64

	mu      sync.Mutex
	record  replgroup.Record
	silent  bool   // no node hears the primary
	unheard string // a relay that the primary does not hear
	changed chan struct{}
}

// fakeNode is a Port with a small server. It implements Group, Server, replgroup.Network and
// resp.Handler.
type fakeNode struct {
	g      *fakeGroup
	id     string
	port   *Port
	rs     *resp.Server
	addr   string // of the primary port
	nodes  net.Listener
	denies atomic.Bool
	paused atomic.Bool // links are accepted, but not answered
}

// fakeSession is a session of a fakeNode.
type fakeSession struct {
	Client
	name string
}

// newGroup starts the nodes a, b and c, without a primary.
func newGroup(t *testing.T, wait time.Duration) *fakeGroup {
	g := &fakeGroup{t: t, changed: make(chan struct{})}
	for _, id := range []string{"a", "b", "c"} {
		n := &fakeNode{g: g, id: id, nodes: listen(t)}
		g.nodes = append(g.nodes, n)
		g.record.Nodes = append(g.record.Nodes,
			replgroup.Peer{ID: id, Host: "127.0.0.1", ClusterPort: n.nodes.Addr().(*net.TCPAddr).Port})
	}
	for _, n := range g.nodes {
		var err error
		if n.rs, err = resp.NewServer(n, resp.Config{Loops: 1}); err != nil {
			t.Fatal(err)
		}
		n.port = New(Options{
			Group: n, Network: n, Server: n, Logger: slog.New(slog.DiscardHandler), Patience: wait,
			FailoverTime: patience,
		})
		l := listen(t)
		n.addr = l.Addr().String()
		n.port.Listen(l, nil)
		t.Cleanup(func() {
			ended, cancel := context.WithCancel(context.Background())
			cancel()
			n.port.Close(ended)
			_ = n.rs.Shutdown(ended)
		})
	}
	return g
}

func listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// name makes a node the primary.
func (g *fakeGroup) name(n *fakeNode, handedOver bool) {
	g.change(func() {
		g.record.Epoch++
		g.record.Primary, g.record.HandedOver = n.id, handedOver
	})
}

func (g *fakeGroup) change(edit func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	edit()
	close(g.changed)
	g.changed = make(chan struct{})
}

// handOver names a successor, and moves the sessions of the old primary.
func (g *fakeGroup) handOver(from, to *fakeNode) {
	g.name(to, true)
	from.rs.Do(func(conns []*resp.Conn) {
		for _, c := range conns {
			c.Post(func() { from.move(c) })
		}
	})
}

func (n *fakeNode) move(c *resp.Conn) {
	if !c.IsClosed() {
		c.Detach(n.port.Move(&Session{Name: c.Data.(*fakeSession).name}, false))
	}
}

func (n *fakeNode) Status() replgroup.Status {
	n.g.mu.Lock()
	defer n.g.mu.Unlock()
	r := n.g.record
	var nodes []replgroup.NodeStatus
	for _, p := range r.Nodes {
		primary := p.ID == r.Primary
		reachable := p.ID != n.g.unheard && (!primary || !n.g.silent)
		nodes = append(nodes, replgroup.NodeStatus{Peer: p, Primary: primary, Reachable: reachable})
	}
	return replgroup.Status{
		Self: replgroup.Member{ID: n.id}, Record: &r, Leading: r.Primary == n.id, Serving: r.Primary != "",
		Nodes: nodes,
	}
}

func (n *fakeNode) Changed() <-chan struct{} {
	n.g.mu.Lock()
	defer n.g.mu.Unlock()
	return n.g.changed
}

func (n *fakeNode) Dial(ctx context.Context, addr, _ string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

func (n *fakeNode) Handle(_ string, serve func(net.Conn)) {
	go func() {
		for {
			nc, err := n.nodes.Accept()
			if err != nil {
				return
			}
			go func() {
				defer nc.Close()
				if n.paused.Load() {
					_, _ = io.Copy(io.Discard, nc)
					return
				}
				serve(nc)
			}()
		}
	}()
}

func (n *fakeNode) Reserve() bool            { return n.rs.Reserve() }
func (n *fakeNode) Unreserve()               { n.rs.Unreserve() }
func (n *fakeNode) KeepAlive() time.Duration { return time.Minute }

func (n *fakeNode) Denied(_, _ string) string {
	if n.denies.Load() {
		return "DENIED by " + n.id
	}
	return ""
}

func (n *fakeNode) Serve(nc net.Conn, input []byte, c Client) {
	s := &fakeSession{Client: c}
	if c.Session != nil {
		s.name = c.Session.Name
	}
	n.rs.Adopt(nc, input, s)
}

func (n *fakeNode) Opened(c *resp.Conn) {
	if !n.Status().Leading {
		n.move(c)
	}
}

func (n *fakeNode) EndTurn([]*resp.Conn)     {}
func (n *fakeNode) Closed(*resp.Conn, error) {}

func (n *fakeNode) Command(c *resp.Conn, args [][]byte) {
	s := c.Data.(*fakeSession)
	switch string(args[0]) {
	case "WHO":
		c.W.Simple(fmt.Sprint(n.id, " ", c.RemoteAddr(), " ", c.LocalAddr()))
	case "NODE":
		c.W.Simple(n.id)
	case "NAME":
		c.W.Simple(s.name)
		s.name = string(args[1])
	case "INCR":
		c.W.Int(n.g.counter.Add(1))
	case "ECHO":
		c.W.Simple(string(args[1]))
	case "BLOCK":
		c.Park()
	case "QUIT":
		c.W.OK()
		c.CloseAfterReply()
	}
}

// testClient is a client of a primary port.
type testClient struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

func (n *fakeNode) connect() *testClient {
	nc, err := net.Dial("tcp", n.addr)
	if err != nil {
		n.g.t.Fatal(err)
	}
	return newClient(n.g.t, nc)
}

func newClient(t *testing.T, nc net.Conn) *testClient {
	t.Cleanup(func() { nc.Close() })
	nc.SetDeadline(time.Now().Add(patience))
	return &testClient{nc, t, bufio.NewReader(nc)}
}

func (c *testClient) send(request string) {
	c.t.Helper()
	if _, err := io.WriteString(c, request+"\r\n"); err != nil {
		c.t.Fatal(err)
	}
}

func (c *testClient) want(reply string) {
	c.t.Helper()
	if got, err := c.in.ReadString('\n'); got != reply+"\r\n" {
		c.t.Fatalf("got %.80q, %v; want %.80q", got, err, reply)
	}
}

func (c *testClient) ask(request, reply string) {
	c.t.Helper()
	c.send(request)
	c.want(reply)
}

func (c *testClient) wantEnd() {
	c.t.Helper()
	if rest, err := io.ReadAll(c.in); len(rest) > 0 || err != nil {
		c.t.Fatalf("got %q, %v; want the end of the connection", rest, err)
	}
}

func echo(word string) string {
	return "*2\r\n$4\r\nECHO\r\n$" + strconv.Itoa(len(word)) + "\r\n" + word
}
