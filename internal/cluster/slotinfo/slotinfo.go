// Package slotinfo describes a cluster to its clients, in the replies of Redis Cluster: CLUSTER
// SLOTS, SHARDS, NODES and others. What Redis calls a shard is a replica group here.
package slotinfo

import (
	"crypto/sha1" //nolint:gosec // only for ids of Redis's length
	"encoding/hex"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// View is a cluster as one node shows it to one client.
type View struct {
	Map  *topology.Map
	Self string // the node's id
	Kind replgroup.PortKind
	IPv6 bool // the client has connected by IPv6
	// Offsets has the replication offsets that the node knows, by node id.
	Offsets map[string]uint64
}

// ID returns 40 hex digits that depend only on text.
func ID(text string) string {
	sum := sha1.Sum([]byte(text)) //nolint:gosec // see the import
	return hex.EncodeToString(sum[:])
}

// Alone returns the map of a single server with the given slots.
func Alone(group string, self replgroup.Peer, slots slot.Set) *topology.Map {
	return &topology.Map{
		Topology: &topology.Topology{
			Version: topology.Version, ID: self.ID, Groups: []topology.Group{{Name: group, Slots: slots}},
		},
		Records: map[string]*replgroup.Record{group: {
			Version: replgroup.RecordVersion, ID: self.ID, Primary: self.ID, Copies: 1,
			InSync: []replgroup.Member{{ID: self.ID}}, Nodes: []replgroup.Peer{self},
		}},
	}
}

// group is a replica group that has a primary.
type group struct {
	*topology.Group
	epoch uint64
	nodes []node // the primary is first
}

// node is a node of a group.
type node struct {
	replgroup.Peer
	primary bool
	// online says that clients may use the node. A node with replica-priority 0 is never in sync, so
	// nothing is known against it.
	online bool
}

// groups returns the groups whose primary the node knows.
func (v *View) groups() (groups []group) {
	for i := range v.Map.Topology.Groups {
		g := group{Group: &v.Map.Topology.Groups[i]}
		primary, ok := v.Map.Primary(g.Name)
		if !ok {
			continue
		}

		// The replies name the primary first. It counts as online, because a failover would replace it.
		record := v.Map.Records[g.Name]
		g.epoch, g.nodes = record.Epoch, []node{{primary.ForClients(v.IPv6), true, true}}
		for _, p := range record.Nodes {
			if p.ID != primary.ID {
				inSync := slices.ContainsFunc(record.InSync, func(m replgroup.Member) bool { return m.ID == p.ID })
				g.nodes = append(g.nodes, node{p.ForClients(v.IPv6), false, inSync || p.Priority == 0})
			}
		}
		groups = append(groups, g)
	}
	return groups
}

// find returns the node with the given id and its group.
func (v *View) find(id string) (g group, n node, ok bool) {
	for _, g := range v.groups() {
		for _, n := range g.nodes {
			if n.ID == id {
				return g, n, true
			}
		}
	}
	return g, n, false
}

// Knows reports whether the cluster has a node with the given id.
func (v *View) Knows(id string) bool {
	_, _, ok := v.find(id)
	return ok
}

// ShardID returns the id of a replica group for CLUSTER MYSHARDID.
func (v *View) ShardID(group string) string { return ID(v.Map.Topology.ID + "/" + group) }
