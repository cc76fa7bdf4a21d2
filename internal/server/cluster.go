package server

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/history/former"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// The server as a node of a cluster of replica groups.

// clusterNode has the parts that a node with cluster-enabled gets once it has joined its group.
type clusterNode struct {
	source     atomic.Pointer[topology.Source]
	membership atomic.Pointer[topology.Membership]
	former     atomic.Pointer[former.Groups]
}

// SetTopology tells the server where its map of the cluster comes from. Call it before SetNode.
func (srv *Server) SetTopology(source topology.Source) { srv.group.cluster.source.Store(&source) }

// SetMembership lets the server report problems of the cluster, and forget groups.
func (srv *Server) SetMembership(m *topology.Membership) { srv.group.cluster.membership.Store(m) }

// topology returns the source of the map. It is nil until SetTopology is called.
func (srv *Server) topology() topology.Source {
	if source := srv.group.cluster.source.Load(); source != nil {
		return *source
	}
	return nil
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
	m, r := srv.group.cluster.membership.Load(), n.Record()
	isHost := r != nil && slices.ContainsFunc(r.Nodes, func(p replgroup.Peer) bool { return p.Host == name })
	if m != nil && !isHost && m.Knows(name) {
		return m
	}
	return n
}
