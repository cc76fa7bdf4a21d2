package server

import (
	"context"
	"errors"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history/predecessor"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/found"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// The server as a node of a cluster of replica groups.

// SetTopology gives a map of the cluster to a server that never calls Join. With it, tests make a
// cluster without etcd.
func (srv *Server) SetTopology(source topology.Source) {
	srv.group.joined.Store(&joined{topology: source})
}

// topology returns the source of the map. It is nil until a node with cluster-enabled has joined.
func (srv *Server) topology() topology.Source { return srv.joined().topology }

// servesNoSlot reports whether the node's log has slots, and all of them are closed.
func (srv *Server) servesNoSlot() bool {
	closed, m := srv.closedSlots(), srv.eng.Marker()
	return closed != nil && m != nil && !m.Owned.Empty() && m.Owned.Intersect(*closed) == m.Owned
}

// closedSlots is topology.Membership.Closed. A node that has not joined yet serves no slot.
func (srv *Server) closedSlots() *slot.Set {
	// failpoint: none-closed
	switch j := srv.joined(); {
	case j.membership != nil:
		return j.membership.Closed()
	case j.topology == nil && srv.group.on && srv.routing.on:
		return new(slot.All())
	}
	return nil
}

// countGroups returns the number of groups in the node's map, or 1 if there is no map.
func (srv *Server) countGroups() int {
	if source := srv.topology(); source != nil && source.Map() != nil {
		return len(source.Map().Topology.Groups)
	}
	return 1
}

// clusterHost implements topology.Host.
type clusterHost struct {
	*predecessor.Groups
	srv     *Server
	network replgroup.Network
}

func (h clusterHost) Leads() bool          { return h.srv.Leads() }
func (h clusterHost) Marker() *slot.Marker { return h.srv.eng.Marker() }
func (h clusterHost) Keys() int            { return h.srv.eng.Stats().Keys }

func (h clusterHost) MarkerChanged() <-chan struct{} { return h.srv.eng.MarkerChanged() }

func (h clusterHost) Mark(previous, next *slot.Marker) error {
	_, err := h.srv.eng.Mark(func(now *slot.Marker, _ int64) (*slot.Marker, error) {
		if now != previous {
			return nil, errors.New("the log has got another marker")
		}
		return next, nil
	}, 0)
	return err
}

func (h clusterHost) Runs(ctx context.Context, node replgroup.Peer) bool {
	return found.Runs(ctx, h.network, node.ID, node.ClusterAddr())
}

// clusterMapCommand is CLUSTER.MAP. It answers from memory, also while etcd is down.
func clusterMapCommand(s *session, _ [][]byte) {
	switch m := s.srv.clusterMap(); {
	case !s.srv.routing.on:
		s.w.Error(msgNoCluster)
	case !s.srv.group.on && s.srv.topology() == nil:
		replyJSON(s.w, s.srv.mapOfOne(s.conn.LocalAddr()), nil)
	case m == nil:
		s.w.Error("CLUSTERDOWN This node has not read the cluster's topology from etcd yet")
	default:
		replyJSON(s.w, m, nil)
	}
}

// forgetter is a replgroup.Node, which forgets nodes, or a topology.Membership, which forgets
// groups.
type forgetter interface {
	PlanForget(ctx context.Context, name string) (replgroup.Plan, error)
	Forget(ctx context.Context, name string, revision int64) error
}

// forgetterOf returns who can forget a name. A host of the node's own group hides a group of the
// same name.
func (srv *Server) forgetterOf(n *replgroup.Node, name string) forgetter {
	m, r := srv.joined().membership, n.Record()
	isHost := r != nil && slices.ContainsFunc(r.Nodes, func(p replgroup.Peer) bool { return p.Host == name })
	if m != nil && !isHost && m.Knows(name) {
		return m
	}
	return n
}
