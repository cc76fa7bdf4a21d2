package server

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// testGroup is a replica group in this process. The test makes the decisions of package replgroup.
type testGroup struct {
	t      *testing.T
	nodes  []*testNode
	term   replgroup.Term
	rounds replgroup.Rounds // of the newest primary
}

// testNode is a server of a testGroup. It implements replgroup.Network.
type testNode struct {
	*testServer
	group       *testGroup
	host        replgroup.Host
	id          string
	incarnation atomic.Uint64
	services    map[string]func(net.Conn)

	mu   sync.Mutex
	mute chan struct{} // its writes to other nodes wait until this is closed; nil if they do not wait
}

// startGroup starts n nodes. All are members. The first one is the primary, and has o.fs.
func startGroup(t *testing.T, n int, o testOptions) *testGroup {
	t.Helper()
	g := &testGroup{t: t, term: replgroup.Term{Group: "test"}}
	o.node = true
	for i := range n {
		node := &testNode{testServer: start(t, o), group: g, id: fmt.Sprint(i), services: map[string]func(net.Conn){}}
		node.host = node.hostOfNode(node)
		t.Cleanup(func() { node.unmute(); node.host.Halt() })
		g.nodes, o.fs = append(g.nodes, node), nil
	}
	g.lead(g.nodes[0])
	g.follow(g.nodes[0], g.nodes[1:]...)
	g.await(g.nodes[1:]...)
	g.nodes[0].host.Hold(replgroup.HoldNothing)
	return g
}

// lead makes a node the primary of the next epoch. It holds all commands.
func (g *testGroup) lead(primary *testNode, awaited ...*testNode) {
	g.t.Helper()
	g.term.Epoch++
	primary.host.Hold(replgroup.HoldAll)
	rounds, err := primary.host.Lead(g.term, membersOf(awaited))
	if err != nil {
		g.t.Fatal(err)
	}
	g.rounds = rounds
}

// follow makes nodes follow the primary, and waits until they get its rounds.
func (g *testGroup) follow(primary *testNode, nodes ...*testNode) {
	g.t.Helper()
	host, port, _ := net.SplitHostPort(primary.addr)
	peer := replgroup.Peer{ID: primary.id, Host: host}
	peer.Port, _ = strconv.Atoi(port)
	peer.ClusterPort = peer.Port
	for _, n := range nodes {
		renew := func() error { n.incarnation.Add(1); return nil }
		link := replgroup.Following{Term: g.term, Primary: peer, Self: n.member, BeforeCopy: renew}
		if err := n.host.Follow(link); err != nil {
			g.t.Fatal(err)
		}
		n.host.Hold(replgroup.HoldNothing)
	}
	for _, n := range nodes {
		wait.For(g.t, "node "+n.id+" gets rounds", func() bool { return n.host.Progress().Linked })
	}
}

// await makes commits wait for exactly these nodes, and commits a round.
func (g *testGroup) await(nodes ...*testNode) {
	g.t.Helper()
	g.rounds.Await(membersOf(nodes))
	if err := g.rounds.Drain(g.t.Context()); err != nil {
		g.t.Fatal(err)
	}
}

// failOver makes a node the primary, with the other nodes as its members.
func (g *testGroup) failOver(successor *testNode, others ...*testNode) {
	g.t.Helper()
	g.lead(successor, others...)
	g.follow(successor, others...)
	wait.For(g.t, "the first round is committed", g.rounds.Begun)
	successor.host.Hold(replgroup.HoldNothing)
}

func membersOf(nodes []*testNode) (members []replgroup.Member) {
	for _, n := range nodes {
		members = append(members, n.member())
	}
	return members
}

func (n *testNode) member() replgroup.Member {
	return replgroup.Member{ID: n.id, Incarnation: n.incarnation.Load()}
}

// Handle implements replgroup.Network.
func (n *testNode) Handle(service string, serve func(net.Conn)) { n.services[service] = serve }

// Dial implements replgroup.Network.
func (n *testNode) Dial(_ context.Context, addr, service string) (net.Conn, error) {
	for _, to := range n.group.nodes {
		if to.addr == addr {
			near, far := net.Pipe()
			go func() {
				defer far.Close()
				to.services[service](far)
			}()
			return &mutedConn{Conn: near, from: n, closed: make(chan struct{})}, nil
		}
	}
	return nil, fmt.Errorf("no node at %s", addr)
}

// holdAcks keeps the node's acknowledgements from leaving, until unmute.
func (n *testNode) holdAcks() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mute = make(chan struct{})
}

func (n *testNode) unmute() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mute != nil {
		close(n.mute)
		n.mute = nil
	}
}

// mutedConn is a connection whose writes wait while its node is mute.
type mutedConn struct {
	net.Conn
	from   *testNode
	once   sync.Once
	closed chan struct{}
}

func (c *mutedConn) Write(b []byte) (int, error) {
	c.from.mu.Lock()
	mute := c.from.mute
	c.from.mu.Unlock()
	if mute != nil {
		select {
		case <-mute:
		case <-c.closed:
		}
	}
	return c.Conn.Write(b)
}

func (c *mutedConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// uncommitted sends a write to the primary and waits until the write is in its log.
func (n *testNode) uncommitted(line string) *client {
	n.t.Helper()
	before := n.role.Frames()
	c := n.client()
	c.send(line)
	wait.For(n.t, line+" is logged", func() bool { return n.role.Frames() > before })
	return c
}

// closedSilently checks that the server closes the connection without a reply.
func (c *client) closedSilently() {
	c.t.Helper()
	if data, closed, err := c.ReadAll(c.Timeout); len(data) > 0 || !closed {
		c.t.Fatalf("got %q, closed: %v (%v)", data, closed, err)
	}
}
