package group

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// Cluster is several replica groups with cluster-enabled and one etcd.
//
//	c := group.StartCluster(t, group.Options{Nodes: 1}) // the group g1 has all slots, and runs etcd
//	second := c.AddGroup("g2", 1)                       // no slots yet
//	c.Owner(0).WaitPrimary().Must("SET", "{06S}", "v")
//
// A group of one node has cluster-copies 1, and no failover.
type Cluster struct {
	Groups []*Group // in the order of their creation

	t        testing.TB
	options  Options
	founders []string
	nodes    int
}

// StartCluster starts the first group of a cluster, and waits until that group has all slots. Its
// name is g1, and its nodes are the founders. o.Nodes and o.Hosts apply only to that group.
func StartCluster(t testing.TB, o Options) *Cluster {
	t.Helper()
	c := NewCluster(t, o)
	c.NewGroup("g1", o.hosts()...).Found().Join()
	return c
}

// NewCluster returns a cluster without groups, and starts nothing. It ignores o.Nodes and o.Hosts.
func NewCluster(t testing.TB, o Options) *Cluster {
	t.Helper()
	return &Cluster{t: t, options: o.withBinary(t)}
}

// NewGroup prepares a group with a node on each host, and starts nothing. The test may then change
// a node's flags or directory. Nodes are named in the order of their creation, across all groups.
func (c *Cluster) NewGroup(name string, hosts ...proc.Host) *Group {
	c.t.Helper()
	g := &Group{Name: name, t: c.t, options: c.options, cluster: c}
	g.options.Flags = slices.Concat([]string{
		"--cluster-enabled", "yes", "--cluster-group", name, "--cluster-copies", strconv.Itoa(min(len(hosts), 2)),
	}, c.options.Flags)
	for _, host := range hosts {
		g.Add(host)
	}
	c.Groups = append(c.Groups, g)
	return g
}

// Found adds the nodes of a cluster's group to cluster-nodes, and returns the group. Call it before
// any node starts.
func (g *Group) Found() *Group {
	for _, n := range g.Nodes {
		g.cluster.founders = append(g.cluster.founders, n.Addr())
	}
	return g
}

// Join starts the nodes of a cluster's group, and waits until they are in sync and the group has
// joined. It returns the group.
func (g *Group) Join() *Group {
	g.t.Helper()
	g.StartAll()
	g.WaitInSync()
	g.WaitJoined()
	return g
}

// AddGroup starts a group on the loopback address, and waits until it has joined without slots.
func (c *Cluster) AddGroup(name string, nodes int) *Group {
	c.t.Helper()
	return c.AddGroupOn(name, slices.Repeat([]proc.Host{proc.Loopback}, nodes)...)
}

// AddGroupOn is AddGroup with a node on each of the hosts.
func (c *Cluster) AddGroupOn(name string, hosts ...proc.Host) *Group {
	c.t.Helper()
	return c.NewGroup(name, hosts...).Join()
}

// Group returns the group with the given name, or nil.
func (c *Cluster) Group(name string) *Group {
	if i := slices.IndexFunc(c.Groups, func(g *Group) bool { return g.Name == name }); i >= 0 {
		return c.Groups[i]
	}
	return nil
}

// Nodes returns the nodes of all groups.
func (c *Cluster) Nodes() (nodes []*Node) {
	for _, g := range c.Groups {
		nodes = append(nodes, g.Nodes...)
	}
	return nodes
}

// all returns a Group with the nodes of all groups, for waiting.
func (c *Cluster) all() *Group { return &Group{Nodes: c.Nodes(), t: c.t} }

// Wait calls check until it returns nil.
func (c *Cluster) Wait(what string, check func() error) {
	c.t.Helper()
	c.all().Wait(what, check)
}

// Describe returns what each node that is awake says of its group, for a test's log.
func (c *Cluster) Describe() string { return c.all().Describe() }

// WaitMap waits until check accepts the map of each node that runs and is not paused. It returns
// the last of these maps.
func (c *Cluster) WaitMap(what string, check func(*topology.Map) error) (m *topology.Map) {
	c.t.Helper()
	c.Wait(what, func() (err error) {
		for _, n := range c.all().awake() {
			if m, err = n.Map(); err != nil {
				return err
			}
			if err := check(m); err != nil {
				return fmt.Errorf("node %s: %w", n.Name, err)
			}
		}
		return nil
	})
	return m
}

// Owner waits until all nodes name the same group as the owner of a slot, and returns that group.
func (c *Cluster) Owner(slot int) *Group {
	c.t.Helper()
	var owners []string
	c.Wait(fmt.Sprint("one owner of the slot ", slot), func() error {
		owners = nil
		for _, n := range c.all().awake() {
			m, err := n.Map()
			if err != nil || m.Owner(slot) == nil {
				return errors.Join(fmt.Errorf("node %s knows no owner", n.Name), err)
			}
			owners = append(owners, m.Owner(slot).Name)
		}
		if owners = slices.Compact(owners); len(owners) != 1 {
			return fmt.Errorf("the nodes name %v", owners)
		}
		return nil
	})
	return c.Group(owners[0])
}

// WaitJoined waits until the group's nodes have its marker, and all nodes of the cluster know the
// group and its nodes. It asks only nodes that run and are not paused.
func (g *Group) WaitJoined() {
	g.t.Helper()
	g.Wait("the marker of the group "+g.Name, func() error {
		for _, n := range g.awake() {
			if s, err := n.Status(); err != nil || !s.Joined {
				return errors.Join(fmt.Errorf("node %s: %q", n.Name, s.Problems), err)
			}
		}
		return nil
	})
	g.cluster.Wait("all nodes to know the group "+g.Name, func() error {
		for _, n := range g.cluster.all().awake() {
			if s, err := n.Status(); err == nil && !s.Joined {
				continue // its own group is not ready
			}
			m, err := n.Map()
			if err != nil {
				return err
			}
			if _, ok := m.Primary(g.Name); !ok || m.Topology.Group(g.Name) == nil ||
				len(m.Records[g.Name].Nodes) < len(g.awake()) {
				return fmt.Errorf("node %s does not", n.Name)
			}
		}
		return nil
	})
}

// Map returns the cluster as the node sees it.
func (n *Node) Map() (*topology.Map, error) {
	r, err := n.Do("CLUSTER.MAP")
	if err == nil {
		err = r.Err()
	}
	if err != nil {
		return nil, fmt.Errorf("node %s: CLUSTER.MAP: %w", n.Name, err)
	}
	return topology.Decode(r.Str)
}

// Group returns the node's replica group.
func (n *Node) Group() *Group { return n.group }
