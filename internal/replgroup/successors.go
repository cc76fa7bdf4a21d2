package replgroup

import (
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/replgroup/health"
)

// A replica applies whatever its primary sends, and CONFIG SET changes one node. So a setting that
// refuses writes, or evicts keys, can go unnoticed until its node becomes the primary.

// Limits are the settings that decide which writes a node takes as the primary. They are zero for
// an older kevy.
type Limits struct {
	MaxMemory   int64  `json:"maxmemory,omitzero"`
	Policy      string `json:"policy,omitzero"`       // maxmemory-policy
	Used        int64  `json:"used,omitzero"`         // the memory that MaxMemory limits
	MinReplicas int64  `json:"min_replicas,omitzero"` // min-replicas-to-write, if it is in force
	Databases   int64  `json:"databases,omitzero"`
}

// crowded reports whether the node uses more than 90% of its maxmemory.
func (l *Limits) crowded() bool { return l.MaxMemory > 0 && l.Used > l.MaxMemory/10*9 }

// successorProblems names the nodes that would refuse writes or lose keys after the next failure.
func (n *Node) successorProblems(s *Status) {
	primary := n.primaryReport()
	if primary == nil || len(s.Nodes) == 1 {
		return
	}
	for i := range s.Nodes {
		node := &s.Nodes[i]
		r := n.reportOf(node.ID)
		if r == nil || node.Priority == 0 {
			continue
		}

		// This limit also stops the present primary, when a replica fails.
		if left := int64(len(s.Nodes) - 2); r.Limits.MinReplicas > left {
			s.nodeProblem(health.NoFailover, "%s has min-replicas-to-write %d, and the loss of a node leaves %d. "+
				"Set it to 0: in a group, cluster-copies protects the writes.", node.Addr(), r.Limits.MinReplicas, left)
		}
		if why := whyUnfit(r, &primary.Limits); why != "" && !node.Primary {
			s.nodeProblem(health.SuccessorUnfit, "After a failover, %s %s.", node.Addr(), why)
		}
	}
}

// whyUnfit says what a replica would do worse than its primary, and how to mend that. It returns ""
// if there is nothing. A smaller maxmemory is no problem while the keys fit.
func whyUnfit(replica *report, primary *Limits) string {
	own := &replica.Limits
	smaller := primary.MaxMemory == 0 || own.MaxMemory < primary.MaxMemory
	switch {
	case replica.Unwell && !replica.Room.Full && !replica.Room.Failing: // a full disk has its own code
		return "would refuse writes, because its snapshots fail. Its log has the cause; mend that, and send it BGSAVE"
	case *own == Limits{}, *primary == Limits{}:
		return ""
	case own.crowded() && smaller:
		return fmt.Sprintf("would refuse writes or evict keys, because they fill its maxmemory of %d bytes. Send it "+
			"CONFIG SET maxmemory %d as on the primary, and change its configuration", own.MaxMemory, primary.MaxMemory)
	case own.crowded() && own.Policy != primary.Policy:
		return fmt.Sprintf("would refuse writes or evict other keys, because its maxmemory-policy is %s. Send it "+
			"CONFIG SET maxmemory-policy %s as on the primary, and change its configuration", own.Policy, primary.Policy)
	case own.Databases < primary.Databases:
		return fmt.Sprintf("would offer only %d of the primary's %d databases. Give all nodes the same number",
			own.Databases, primary.Databases)
	}
	return ""
}

// silentPeers returns the ids of the nodes that have had the time to answer, and have not.
func (n *Node) silentPeers() (ids []string) {
	for id, p := range n.peers {
		if n.passed(silenceTime, p.heard) {
			ids = append(ids, id)
		}
	}
	return ids
}

// linkProblem names one broken link between two nodes that answer this one. With a firewall between
// its two replicas a primary works well, but neither replica could succeed it.
func (n *Node) linkProblem(s *Status) {
	for i := range s.Nodes {
		from := n.peers[s.Nodes[i].ID]
		for j := range s.Nodes {
			if to := &s.Nodes[j]; n.reachable(from) && to.Reachable && slices.Contains(from.report.Misses, to.ID) {
				s.nodeProblem(health.LinkDown, "%s gets no answer from %s, so a failover may not work; kevy cluster status "+
					"on the first node says why.", s.Nodes[i].Addr(), to.Addr())
				return
			}
		}
	}
}
