package messages

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// node is a node of a test, with its network: pipes to the other nodes.
type node struct {
	*Exchange

	peer  replgroup.Peer
	name  string   // of its group
	group *[]*node // with the nodes of other groups

	mu      sync.Mutex
	serve   map[string]func(net.Conn)
	conns   []net.Conn
	down    bool
	stalled chan struct{} // Receive waits until it is closed; may be nil
	got     []string
	scripts []string
	users   map[string]string
}

func (n *node) with(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *node) Changed() <-chan struct{} { return nil }

func (n *node) Status() replgroup.Status {
	s := replgroup.Status{Name: n.name, Self: replgroup.Member{ID: n.peer.ID}, Record: new(replgroup.Record)}
	for _, other := range *n.group {
		if other.name == n.name {
			s.Record.Nodes = append(s.Record.Nodes, other.peer)
		}
	}
	return s
}

func (n *node) Handle(service string, serve func(net.Conn)) { n.serve[service] = serve }

func (n *node) Dial(_ context.Context, addr, service string) (net.Conn, error) {
	to := (*n.group)[slices.IndexFunc(*n.group, func(o *node) bool { return o.peer.ClusterAddr() == addr })]
	to.mu.Lock()
	defer to.mu.Unlock()
	if to.down {
		return nil, errors.New("refused")
	}
	near, far := net.Pipe()
	to.conns = append(to.conns, far)
	go func() { to.serve[service](far); _ = far.Close() }()
	return near, nil
}

// setDown cuts the connections to the node, and says whether it refuses new ones.
func (n *node) setDown(down bool) {
	n.with(func() {
		n.down = down
		for _, c := range n.conns {
			_ = c.Close()
		}
	})
	settle()
}

func (n *node) receive(m Message) int {
	var stalled chan struct{}
	n.with(func() { stalled, n.got = n.stalled, append(n.got, fmt.Sprintf("%d %s %.9s", m.Kind, m.Name, m.Body)) })
	if stalled != nil {
		<-stalled
	}
	return 0
}

// take returns what the node has received since the last call.
func (n *node) take() (got []string) {
	settle()
	n.with(func() { got, n.got = n.got, nil })
	return got
}

func (n *node) want(t *testing.T, want ...string) {
	t.Helper()
	if got := n.take(); !slices.Equal(got, want) {
		t.Fatalf("%s has received %q, want %q", n.peer.ID, got, want)
	}
}

// settle lets the nodes connect and send.
func settle() { synctest.Sleep(2 * retryTime) }

// addNode adds a node of the group with the given name. source may be nil.
func addNode(all *[]*node, name, id string, source topology.Source) *node {
	n := &node{
		peer: replgroup.Peer{ID: id, Host: id}, name: name, group: all, users: map[string]string{"default": "on"},
		serve: map[string]func(net.Conn){},
	}
	n.Exchange = New(Options{
		Self: id, FailoverTime: time.Second,
		Network: n, Node: n, Cluster: source, Logger: slog.New(slog.DiscardHandler), Receive: n.receive,
		Scripts: func() (s []string) { n.with(func() { s = n.scripts }); return s },
		Users:   func() (u map[string]string) { n.with(func() { u = maps.Clone(n.users) }); return u },
	})
	n.backlog.mu = make(channelLock, 1)
	*all = append(*all, n)
	return n
}

// channelLock is a lock for which simulated time does not stop. A stalled Receive holds it.
type channelLock chan struct{}

func (l channelLock) Lock()   { l <- struct{}{} }
func (l channelLock) Unlock() { <-l }

func inGroup(t *testing.T, test func(t *testing.T, a, b, c *node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var group []*node
		for _, id := range []string{"a", "b", "c"} {
			addNode(&group, "", id, nil)
		}
		for _, n := range group {
			go n.Run(t.Context())
		}
		settle()
		test(t, group[0], group[1], group[2])
	})
}

func publish(n *node, body string) { n.publish(Message{Publish, []byte("ch"), []byte(body)}) }

// publish publishes a message. take leaves out the node's own delivery of it.
func (n *node) publish(m Message) {
	n.Publish(m)
	n.with(func() { n.got = n.got[:len(n.got)-1] })
}

func TestEveryOtherNodeGetsEachMessageOnce(t *testing.T) {
	inGroup(t, func(t *testing.T, a, b, c *node) {
		publish(a, "1")
		time.Sleep(time.Minute) // an idle connection stays
		publish(a, "")
		a.want(t)
		b.want(t, "3 ch 1", "3 ch ")
		c.want(t, "3 ch 1", "3 ch ")
		if len(b.conns) != 2 {
			t.Errorf("two nodes have made %d connections", len(b.conns))
		}
	})
}

func TestANodeThatReturnsGetsScriptsAndNoOldMessages(t *testing.T) {
	inGroup(t, func(t *testing.T, a, b, c *node) {
		b.setDown(true)
		a.with(func() { a.scripts = []string{"return 1"} })
		publish(a, "missed")
		c.want(t, "3 ch missed")
		b.setDown(false)
		publish(a, "new")
		b.want(t, "5  return 1", "3 ch new")
	})
}

func TestASlowNodeCostsBoundedMemory(t *testing.T) {
	inGroup(t, func(t *testing.T, a, b, c *node) {
		stalled := make(chan struct{})
		b.with(func() { b.stalled = stalled })
		const sent = 50
		for i := range sent {
			publish(a, fmt.Sprintf("%09d", i)+strings.Repeat("x", 1<<20))
			synctest.Wait()
		}
		if got := c.take(); len(got) != sent {
			t.Errorf("the other node has got %d messages", len(got))
		}
		close(stalled)
		if got := b.take(); len(got) < 30 || len(got) > 35 || !slices.IsSorted(got) {
			t.Errorf("the slow node has got %q", got)
		}
	})
}

// TestANewConnectionWaitsForTheOldOne: else its messages could overtake those of the old one.
func TestANewConnectionWaitsForTheOldOne(t *testing.T) {
	inGroup(t, func(t *testing.T, a, b, _ *node) {
		stalled := make(chan struct{})
		b.with(func() { b.stalled = stalled })
		publish(a, "1")
		b.want(t, "3 ch 1")
		b.setDown(false)
		publish(a, "2")
		b.want(t)
		close(stalled)
		b.want(t, "3 ch 2")
	})
}

func TestUsersThatDiffer(t *testing.T) {
	inGroup(t, func(t *testing.T, a, b, c *node) {
		change := func(n *node) {
			n.with(func() { n.users = map[string]string{"default": "off", "\xff": "on"} })
			n.UsersChanged()
			settle()
		}
		change(a)
		if got := b.Problems(); len(got) != 1 || !strings.Contains(got[0].Text, `and a:0: "\xff", "default". `) {
			t.Errorf("%q", got)
		}
		if got := a.Problems(); len(got) != 2 {
			t.Errorf("%q", got)
		}
		change(b)
		change(c)
		if got := slices.Concat(a.Problems(), b.Problems(), c.Problems()); len(got) > 0 {
			t.Errorf("%q", got)
		}
	})
}

func TestDamagedInput(t *testing.T) {
	whole := Message{Publish, []byte("ch"), []byte("body")}.encode()
	inputs := [][]byte{append([]byte{3, 1}, append(bytes.Repeat([]byte{0xff}, 9), 1, 'x')...)} // a huge length
	for n := range whole {
		inputs = append(inputs, whole[:n])
	}
	for _, input := range inputs {
		d := decoder{in: bufio.NewReader(bytes.NewReader(input))}
		if m, err := d.next(); err == nil {
			t.Errorf("%q is read as %q", input, m)
		}
	}
}
