package feedclient

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

var (
	// ErrCluster says that a server is a node of a cluster, so its own feed has only some keys.
	ErrCluster = errors.New("the server is a node of a cluster")
	// ErrNoCluster says that a server runs without cluster-enabled, or is a cluster of one server.
	ErrNoCluster = errors.New("the server is not a node of a cluster")
	// ErrNoGroup says that the map lacks a group. It counts as temporary: the map may be old.
	ErrNoGroup = errors.New("the cluster has no such replica group")
)

// Cluster reaches all replica groups of a cluster, given the address of any node. All nodes get the
// login of the first address. A Cluster is safe for concurrent use.
type Cluster struct {
	seeds *Servers

	mu     sync.Mutex
	known  *topology.Map       // the last one that a node has sent
	asked  string              // the address of that node
	groups map[string]*Servers // they remember which node was the primary

	portKind replgroup.PortKind // of the ports to connect to
}

// NewCluster returns the cluster of some nodes. It does not connect.
func NewCluster(seeds *Servers) *Cluster {
	return &Cluster{seeds: seeds, groups: map[string]*Servers{}}
}

// Map asks a node for the map of the cluster. It tries the given addresses and all nodes of the
// last map. The error is ErrNoCluster if the node is not of a cluster with etcd.
func (c *Cluster) Map(ctx context.Context) (m *topology.Map, err error) {
	for _, server := range c.candidates() {
		m, failure := c.askMap(ctx, server)
		if failure == nil {
			c.mu.Lock()
			c.known, c.asked, c.portKind = m, server.Addr, portKindOf(&c.seeds.List[0], m)
			c.mu.Unlock()
			return m, nil
		}

		// A refusal is final only if no other node may answer later.
		if err == nil || !Temporary(err) && Temporary(failure) {
			err = failure
		}
	}
	return nil, err
}

// candidates returns the nodes to ask for the map. The one that answered last is first.
func (c *Cluster) candidates() []client.Endpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := slices.Clone(c.seeds.List)
	if c.known != nil {
		for _, group := range slices.Sorted(maps.Keys(c.known.Records)) {
			list = append(list, c.nodes(group)...)
		}
	}
	if i := slices.IndexFunc(list, func(s client.Endpoint) bool { return s.Addr == c.asked }); i > 0 {
		list[0], list[i] = list[i], list[0]
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(list, func(s client.Endpoint) (again bool) {
		again, seen[s.Addr] = seen[s.Addr], true
		return again
	})
}

// askMap sends CLUSTER.MAP to one node.
func (c *Cluster) askMap(ctx context.Context, server client.Endpoint) (*topology.Map, error) {
	ctx, cancel := context.WithTimeout(ctx, candidateLimit)
	defer cancel()
	conn, err := c.of(server).Dial(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()

	if on, err := ClusterEnabled(conn); err != nil {
		return nil, fmt.Errorf("%s: %w", server.Addr, err)
	} else if !on {
		return nil, ErrNoCluster
	}
	reply, err := conn.Do(0, "CLUSTER.MAP")
	if err != nil {
		return nil, fmt.Errorf("%s: CLUSTER.MAP: %w", server.Addr, err)
	}
	text, _ := reply.(string)
	m, err := topology.Decode([]byte(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", server.Addr, client.Error(err.Error())) // asking again does not help
	}
	if nodes := slices.Collect(maps.Values(m.Records)); len(nodes) == 1 && len(nodes[0].Nodes) == 1 &&
		nodes[0].Nodes[0].ClusterPort == 0 {
		return nil, ErrNoCluster
	}
	return m, nil
}

// ClusterEnabled reports whether a server speaks the protocol of Redis Cluster. It needs no
// permission.
func ClusterEnabled(conn *client.Conn) (bool, error) {
	reply, err := conn.Do(ReplyLimit, "HELLO", "2")
	if refused(err) {
		return false, nil
	}
	fields, _ := reply.([]any)
	mode := slices.Index(fields, any("mode")) + 1
	return mode > 0 && mode < len(fields) && fields[mode] == "cluster", err
}

// CheckSingle returns ErrCluster if conn leads to a node of the cluster c. If c is nil, every
// server counts as single. slotted says that the server has cluster-enabled, which a single server
// may have too.
func CheckSingle(ctx context.Context, conn *client.Conn, c *Cluster) (slotted bool, err error) {
	slotted, err = ClusterEnabled(conn)
	if err != nil || !slotted || c == nil {
		return slotted, err
	}

	// Only the map tells a cluster of one server from a cluster with etcd.
	switch _, err = c.Map(ctx); {
	case err == nil:
		return true, ErrCluster
	case errors.Is(err, ErrNoCluster):
		return true, nil
	}
	return true, err
}

// Primary returns a function that connects to the primary of a group, for Client.Dial. After a
// failover the function finds the next primary.
func (c *Cluster) Primary(group string) func(context.Context) (*client.Conn, error) {
	return func(ctx context.Context) (*client.Conn, error) { return c.Dial(ctx, group) }
}

// Dial connects to the primary of a group. The nodes themselves say who is the primary, so an old
// map does no harm. If none of them is, Dial asks for the map again.
func (c *Cluster) Dial(ctx context.Context, group string) (conn *client.Conn, err error) {
	tried := c.servers(group)
	if tried != nil {
		if conn, err = tried.Dial(ctx); !Temporary(err) {
			return conn, err
		}
	}
	if _, err := c.Map(ctx); err != nil {
		return nil, err
	}
	switch now := c.servers(group); now {
	case nil:
		return nil, fmt.Errorf("%w: %s", ErrNoGroup, group)
	case tried:
		return nil, err
	default:
		return now.Dial(ctx)
	}
}

// DialNode connects to one node, such as that of a MOVED error.
func (c *Cluster) DialNode(ctx context.Context, addr string) (*client.Conn, error) {
	return c.of(c.seeds.List[0].At(addr)).Dial(ctx)
}

// servers returns the nodes of a group, or nil if the last map has none.
func (c *Cluster) servers(group string) *Servers {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := c.nodes(group)
	if len(list) == 0 {
		return nil
	}
	s := c.groups[group]
	if s == nil || !slices.EqualFunc(s.List, list, func(a, b client.Endpoint) bool { return a.Addr == b.Addr }) {
		s = c.of(list...)
		record := c.known.Records[group]
		primary := slices.IndexFunc(record.Nodes, func(p replgroup.Peer) bool { return p.ID == record.Primary })
		s.first.Store(int32(max(0, primary)))
		c.groups[group] = s
	}
	return s
}

// nodes returns the nodes of a group in the last map. REQUIRES: c.mu is held.
func (c *Cluster) nodes(group string) (list []client.Endpoint) {
	if c.known == nil || c.known.Records[group] == nil {
		return nil
	}
	for _, peer := range c.known.Records[group].Nodes {
		addr := net.JoinHostPort(peer.Host, strconv.Itoa(peer.PortFor(c.portKind)))
		list = append(list, c.seeds.List[0].At(addr))
	}
	return list
}

// portKindOf returns whether the first address is that of a TLS port. If no node has its port, as
// behind a proxy, a function for dialing stands for TLS.
func portKindOf(seed *client.Endpoint, m *topology.Map) replgroup.PortKind {
	_, port, _ := net.SplitHostPort(seed.Addr)
	for _, record := range m.Records {
		for _, peer := range record.Nodes {
			if port == strconv.Itoa(peer.TLSPort) || port == strconv.Itoa(peer.PlainPort) {
				return port == strconv.Itoa(peer.TLSPort)
			}
		}
	}
	return seed.Dial != nil
}

func (c *Cluster) of(list ...client.Endpoint) *Servers {
	return &Servers{List: list, ClientName: c.seeds.ClientName}
}
