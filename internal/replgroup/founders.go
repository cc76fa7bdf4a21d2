package replgroup

import (
	"context"
	"slices"

	"github.com/kevydb/kevy/internal/replgroup/health"
)

// Founders looks after the etcd that runs inside the founding nodes. A Store may implement it. All
// methods are safe for concurrent use.
type Founders interface {
	// Problems returns what is wrong with this node's etcd member. It does not wait.
	Problems() []health.Problem
	// Silent returns the cluster addresses of etcd's members that do not answer. It does not wait.
	Silent() []string
	// Forget removes the founder with the given cluster address from etcd. It returns nil if etcd
	// has no such member.
	Forget(ctx context.Context, clusterAddr string) error
	// PlanRebuild says what Rebuild would do. The plan has no steps if etcd has a quorum.
	PlanRebuild(ctx context.Context) (Plan, error)
	// Rebuild makes a new etcd of the surviving founder with the newest data, and returns when that
	// etcd answers. The other founders join it. Rebuild does nothing if etcd has a quorum.
	Rebuild(ctx context.Context) error
}

// RebuildRevision is the revision of a Plan that rebuilds etcd. Without a quorum the record's own
// revision is unknown.
const RebuildRevision = -1

// missingFounders names the members of etcd that are down although the record has no node at their
// address, so that no other problem shows them. In a cluster, founders may be of other groups.
func (n *Node) missingFounders(s *Status, silent []string) {
	if s.Record == nil || n.opts.Self.ClusterEnabled {
		return
	}
	for _, addr := range silent {
		if !slices.ContainsFunc(s.Record.Nodes, func(p Peer) bool { return p.ClusterAddr() == addr }) {
			s.problem(health.EtcdMember, "No founder answers at the cluster port %s, so etcd lacks a member. If that node "+
				"runs on another port now, give it its old one, or change cluster-nodes on all nodes.", addr)
		}
	}
}
