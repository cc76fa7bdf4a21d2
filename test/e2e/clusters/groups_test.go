package clusters

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// giveKey lets a single server write the key k into the directory of a node that has not started.
func giveKey(t *testing.T, n *group.Node) {
	t.Helper()
	flags := n.Flags
	n.Flags = []string{"--cluster-nodes", "", "--cluster-enabled", "no"}
	n.Start()
	n.Must("SET", "k", "v")
	n.Stop()
	n.Flags = flags
}

// awaitProblem waits until the node's status has a problem that contains text.
func awaitProblem(n *group.Node, text string) {
	n.Group().Wait("the problem "+text, func() error {
		s, err := n.Status()
		if err == nil && !strings.Contains(strings.Join(s.Problems, " "), text) {
			err = fmt.Errorf("the problems are %q", s.Problems)
		}
		return err
	})
}

// forgetGroup plans the removal of a group and carries it out. It returns the error reply, or "".
func forgetGroup(t *testing.T, at *group.Node, name string) string {
	t.Helper()
	r, err := at.Do("CLUSTER.FORGET", name)
	if err != nil {
		t.Fatal(err)
	}
	if r.Err() != nil {
		return r.Err().Error()
	}
	var plan replgroup.Plan
	if err := json.Unmarshal(r.Str, &plan); err != nil {
		t.Fatal(err)
	}
	at.Must("CLUSTER.FORGET", name, strconv.FormatInt(plan.Revision, 10))
	return ""
}

func TestGroupsJoinAndLeave(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := group.NewCluster(t, group.Options{Password: "secret"})
	first := c.NewGroup("g1", proc.Loopback).Found()
	a := first.Nodes[0]
	giveKey(t, a)
	first.Join()
	if got := a.Must("GET", "k").Text(); got != "v" {
		t.Fatalf("the first group has %q", got)
	}

	// A later group stays out for as long as it has keys.
	second := c.NewGroup("g2", proc.Loopback)
	b := second.Nodes[0]
	giveKey(t, b)
	b.Start()
	awaitProblem(b, "only the first group of a cluster may bring keys")
	if m, err := a.Map(); err != nil || len(m.Topology.Groups) != 1 || b.Must("DBSIZE").Text() != "1" {
		t.Fatalf("the refusal has changed something: %+v, %v", m, err)
	}
	b.Must("FLUSHALL")
	second.WaitJoined()
	c.WaitMap("the slots", func(m *topology.Map) error {
		if m.Topology.Group("g1").Slots != slot.All() || !m.Topology.Group("g2").Slots.Empty() {
			return fmt.Errorf("the groups are %v", m.Topology.Groups)
		}
		return nil
	})
	checkPublish(t, a, b)
	checkPublish(t, b, a)

	// Only a stopped group without slots can go. Its name is then free.
	for name, want := range map[string]string{"g1": "kevy cluster drain g1", "g2": "is running", "g3": "no node"} {
		if got := forgetGroup(t, a, name); !strings.Contains(got, want) {
			t.Errorf("forgetting %s: got %q, want %q", name, got, want)
		}
	}
	b.Stop()
	if bad := forgetGroup(t, a, "g2"); bad != "" {
		t.Fatal(bad)
	}
	if m, err := a.Map(); err != nil || len(m.Topology.Groups) != 1 || len(m.Records) != 1 {
		t.Fatalf("the map has the forgotten group: %+v, %v", m, err)
	}
	if err := os.RemoveAll(b.Dir); err != nil {
		t.Fatal(err)
	}
	second.Join()

	// The only founder stops. A node keeps its map, and has none after a restart.
	a.Stop()
	if m, err := b.Map(); err != nil || m.Owner(0).Name != "g1" {
		t.Fatalf("the map without etcd: %+v, %v", m, err)
	}
	b.Stop()
	b.Start()
	if _, err := b.Map(); err == nil || !strings.Contains(err.Error(), "CLUSTERDOWN") {
		t.Fatalf("the map after a start without etcd: %v", err)
	}
	a.Start()
	second.WaitJoined()
}

// checkPublish checks that the messages of one node reach a node of another group in their order.
func checkPublish(t *testing.T, from, to *group.Node) {
	t.Helper()
	dial := func(n *group.Node) *wire.Conn {
		conn, err := n.Dial()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	subscriber, publisher := dial(to), dial(from)
	if _, err := subscriber.Must("SUBSCRIBE", "news"); err != nil {
		t.Fatal(err)
	}
	for i := range 50 {
		if _, err := publisher.Must("PUBLISH", "news", strconv.Itoa(i)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 50 {
		if r, err := subscriber.Read(); err != nil || r.Elems[2].Text() != strconv.Itoa(i) {
			t.Fatalf("message %d: %v, %v", i, r, err)
		}
	}
}

// Three groups start at once, and each has one of the founders.
func TestFoundersInDifferentGroups(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	c := group.NewCluster(t, group.Options{})
	for _, name := range []string{"g1", "g2", "g3"} {
		c.NewGroup(name, proc.Loopback).Found()
	}
	for _, n := range c.Nodes() {
		n.Launch()
	}
	for _, g := range c.Groups {
		g.WaitJoined()
	}
	if m, err := c.Nodes()[0].Map(); err != nil || m.Owner(0).Slots != slot.All() {
		t.Fatalf("no group has all slots: %+v, %v", m, err)
	}

	// A new group does not wait for a founder that belongs to another one.
	c.Groups[2].Nodes[0].Stop()
	c.AddGroup("g4", 1)
}

func TestRollingRestartIntoACluster(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	c := group.NewCluster(t, group.Options{})
	g := c.NewGroup("g1", proc.Loopback, proc.Loopback, proc.Loopback).Found()
	for _, n := range g.Nodes {
		n.Flags = []string{"--cluster-enabled", "no"}
	}
	g.StartAll()

	// Each step writes a key. A write may be repeated, because a busy machine can cause a failover.
	var written []string
	write := func() {
		written = append(written, fmt.Sprint("key", len(written)))
		g.Wait("a write", func() error {
			r, err := g.WaitPrimary().Do("SET", written[len(written)-1], "v")
			if err != nil {
				return err
			}
			return r.Err()
		})
	}
	restart := func(n *group.Node, enabled string) {
		n.Stop()
		write()
		n.Flags = []string{"--cluster-enabled", enabled}
		n.Start()
		g.WaitInSync()
		write()
	}

	// The last plain node follows a primary that has joined, and is in sync with the marker.
	last := g.WaitInSync()
	for _, n := range g.Others(last) {
		restart(n, "yes")
	}
	restart(last, "no")
	g.Wait("moves to be refused", func() error {
		m, err := g.Others(last)[0].Map()
		if err == nil && m.CanMove("g1") == nil {
			t.Fatal("a group with a plain node can move slots")
		}
		return err
	})
	restart(last, "yes")
	c.WaitMap("all nodes to have cluster-enabled", func(m *topology.Map) error { return m.CanMove("g1") })
	g.Wait("all writes", func() error {
		r, err := g.WaitPrimary().Do("DBSIZE")
		if err == nil && r.Text() != strconv.Itoa(len(written)) {
			err = fmt.Errorf("DBSIZE is %s after %d writes", r.Text(), len(written))
		}
		return err
	})
}
