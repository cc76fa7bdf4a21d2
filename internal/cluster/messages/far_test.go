package messages

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/replgroup/topology/topologytest"
)

// inCluster runs a test with a and b in one group, and c and d in another.
func inCluster(t *testing.T, test func(t *testing.T, etcd *topologytest.Store, a, b, c, d *node)) {
	synctest.Test(t, func(t *testing.T) {
		etcd := topologytest.NewStore()
		source := etcd.Source(t)
		var all []*node
		a, b := addNode(&all, "g1", "a", source), addNode(&all, "g1", "b", source)
		c, d := addNode(&all, "g2", "c", source), addNode(&all, "g2", "d", source)
		etcd.PutTopology(&topology.Topology{Version: 1, ID: "x", Groups: []topology.Group{{Name: "g1"}, {Name: "g2"}}})
		etcd.PutRecord("g1", a.peer, b.peer)
		etcd.PutRecord("g2", c.peer, d.peer)
		for _, n := range all {
			go n.Run(t.Context())
		}
		settle()
		test(t, etcd, a, b, c, d)
	})
}

func publishNumber(from *node, i int) string {
	from.publish(Message{Publish, []byte("ch"), fmt.Append(nil, i)})
	return fmt.Sprint(Publish, " ch ", i)
}

func (n *node) connections() (open int) {
	n.Exchange.mu.Lock()
	defer n.Exchange.mu.Unlock()
	return len(n.incoming)
}

func TestOnlyPublishLeavesTheGroup(t *testing.T) {
	inCluster(t, func(t *testing.T, etcd *topologytest.Store, a, b, c, d *node) {
		a.with(func() { a.scripts = []string{"return 1"} })
		a.publish(Message{PublishShard, []byte("ch"), []byte("x")})
		a.Send(Message{Kind: FlushScripts})
		b.want(t, "4 ch x", "6  ")
		if c.connections() != 1 {
			t.Fatalf("c has %d connections before the first PUBLISH, want that of d", c.connections())
		}

		// The second round follows the end of the idle connections.
		for range 2 {
			var sent []string
			for i := range 100 {
				sent = append(sent, publishNumber(a, i))
			}
			a.want(t)
			for _, n := range []*node{b, c, d} {
				n.want(t, sent...)
			}
			synctest.Sleep(idleTime)
			if c.connections() != 1 {
				t.Fatalf("c has %d connections after an idle time", c.connections())
			}
		}

		// d is forgotten, and the record lists another node at b's address.
		etcd.PutRecord("g2", c.peer, b.peer)
		settle()
		sent := publishNumber(a, 0)
		b.want(t, sent)
		c.want(t, sent)
		d.want(t)
	})
}

func TestFailedNodeOfAnotherGroupDelaysNobody(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *topologytest.Store, a, _, c, d *node) {
		d.setDown(true)
		c.want(t, publishNumber(a, 1))
		d.setDown(false)
		sent := publishNumber(a, 2)
		c.want(t, sent)
		d.want(t, sent)

		stalled := make(chan struct{})
		defer close(stalled)
		d.with(func() { d.stalled = stalled })
		for i := range 5 {
			c.want(t, publishNumber(a, i))
		}
	})
}
