package replgroup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/replgroup/health"
)

// Status returns the group as this node sees it.
func (n *Node) Status() Status {
	var s Status
	n.locked(func() {
		writes, obstacle := n.measure()
		s = Status{
			Name: n.opts.Name, Self: n.opts.Identity.Member(), Record: n.record,
			TakesWrites: writes, TakesDeletions: writes == health.Yes || obstacle != nil && obstacle.Deletes,
			Leading: n.leading(), Serving: n.serving(), StoreError: errorText(n.storeErr),
			Claims: n.claims, Drops: n.drops, LeaseEnds: n.leaseEnds,
		}
		if n.record == nil {
			n.ownProblems(&s)
			n.founderProblems(&s)
			return
		}
		for _, p := range n.record.Nodes {
			s.Nodes = append(s.Nodes, n.nodeStatus(p))
		}

		// A problem that may explain others comes before them.
		n.quorumProblem(&s)
		n.serverProblems(&s)
		n.ownProblems(&s)
		n.primaryProblems(&s, obstacle)
		n.nodeProblems(&s)
		n.clockProblems(&s)
		n.successorProblems(&s)
		n.linkProblem(&s)
		n.layoutProblems(&s)
		n.founderProblems(&s)
	})

	if founders, ok := n.opts.Store.(Founders); ok {
		n.missingFounders(&s, founders.Silent())
	}
	return s
}

func (s *Status) problem(code health.Code, format string, args ...any) {
	s.Add(health.Problemf(code, format, args...))
}

// nodeProblem adds a problem of the node at addr. The address is the first argument of the format.
func (s *Status) nodeProblem(code health.Code, format, addr string, args ...any) {
	s.Add(health.Problemf(code, format, append([]any{addr}, args...)...).At(addr))
}

// nodeStatus describes one node of the record.
func (n *Node) nodeStatus(node Peer) NodeStatus {
	s := NodeStatus{Peer: node, Primary: node.ID == n.record.Primary, InSync: n.record.inSync(node.ID)}

	// Of a node that is not reachable, only the record and its last report are known.
	r, p := n.reportOf(node.ID), n.peers[node.ID]
	if p != nil {
		s.Silent, s.Frames = n.awake()-p.heard, p.report.Frames
		s.Unannounced = p.report.Unannounced
	}
	if r == nil {
		if p != nil && p.err != nil {
			s.Note = p.err.Error()
		}
		return s
	}

	// A reachable node tells its incarnation. If the record lists another one, the node is not in
	// sync.
	s.Reachable, s.Frames, s.Room = true, r.Frames, r.Room
	s.Unannounced = r.Unannounced
	if p != nil {
		s.ClockAhead = p.clockAhead
	}
	listed := s.InSync
	s.InSync = slices.Contains(n.record.InSync, r.Member)
	if n.lead != nil {
		s.Behind = n.lead.replicas[r.Member].Behind
	}

	// The note has the gravest reason why the node does not work as a member.
	switch {
	case r.Fault != "":
		s.Note = "its log has failed: " + r.Fault
	case r.Leaving:
		s.Note = "it is stopping"
	case !s.Primary && r.Unlinked != "":
		s.Note = r.Unlinked
	case s.InSync: // all is well, so there is no note
	case r.Room.Full:
		s.Note = "its disk is full"
	case listed:
		s.Note = "its log may have lost frames"
	case node.Priority == 0:
		s.Note = "its replica-priority is 0"
	case n.isSlow(s.ID):
		s.Note = "it is far slower than the others"
	case n.lead != nil && n.isBarred(node.ID):
		s.Note = "it was dropped several times, and is added again after a pause"
	default:
		s.Note = "it is catching up"
	}
	return s
}

// quorumProblem says which nodes to start if too few answer for writes, or for the built-in etcd.
func (n *Node) quorumProblem(s *Status) {
	var silent []string
	for i := range s.Nodes {
		if node := &s.Nodes[i]; !node.Reachable && !n.calls(n.peers[node.ID]) && n.refusalOf(node.ID) == nil {
			silent = append(silent, node.Addr())
		}
	}
	have, need := len(s.Nodes)-len(silent), n.record.Copies
	if n.storeErr != nil && !n.opts.ExternalStore {
		need = max(need, min(len(n.opts.Founders)/2+1, len(s.Nodes)))
	}
	if have >= need || len(silent) == 0 || s.TakesWrites == health.Yes {
		return
	}

	which := strings.Join(silent, " or ")
	if lacking := need - have; lacking >= len(silent) {
		which = strings.Join(silent, " and ")
	} else if lacking > 1 {
		which = fmt.Sprintf("%d of %s", lacking, strings.Join(silent, ", "))
	}
	s.problem(health.TooFewNodes, "Start %s: this node reaches %d of %d nodes, and the group needs %d. "+
		"If they run, check the network.", which, have, len(s.Nodes), need)
}

// ownProblems says what is wrong between this node and etcd, and with its data directory.
func (n *Node) ownProblems(s *Status) {
	switch w := &n.writable; {
	case w.full() && !n.opts.ExternalStore:
		s.Add(BuiltInEtcdFull)
	case w.full() || lacksSpace(n.storeErr): // above its quota etcd refuses reads too
		s.problem(health.EtcdFull, "No failover is possible: etcd is out of space. Compact and defragment it, "+
			"or raise its quota, and run etcdctl alarm disarm.")
	case n.storeErr != nil:
		s.problem(health.EtcdUnreachable, "This node cannot reach etcd (%v); without etcd the group stops if a member fails.",
			n.storeErr)
	case w.refused():
		s.problem(health.EtcdUnreachable, "No failover is possible: etcd answers reads, but no writes (%v).", w.err)
	}

	// Only some unusable records call for kevy cluster recover. A newer format needs an upgrade, and a
	// node that has never had a term only waits for the founding.
	self := n.opts.Self.Addr()
	switch err := n.recordErr; {
	case errors.Is(err, errRecordVersion):
		s.Add(health.Problemf(health.UpgradeNeeded, "No failover is possible: %v.", err).At(self))
	case errors.Is(err, errRecordMissing) && n.record == nil && n.opts.Identity.Term() == (Term{}):
		s.problem(health.Starting, "The group has not been founded yet.")
	case err != nil:
		s.Add(n.needsRecovery(health.RecordUnusable,
			"No failover is possible: %v; check the etcd that this node uses, or run kevy cluster recover.", err))
	case n.record == nil && n.storeErr == nil:
		s.problem(health.Starting, "This node has not read the group's record yet.")
	}
	if twin := n.twin(); twin != nil {
		s.Add(health.Problemf(health.CopiedDirectory, "This node's data directory is a copy of that of %s; "+
			"stop this node and start it with an empty one.", twin.Addr()).At(self))
	}
}

// needsRecovery returns a problem that kevy cluster recover mends. A node without etcd may only be
// cut off from a group that works, so it gives no command.
func (n *Node) needsRecovery(code health.Code, format string, args ...any) health.Problem {
	p := health.Problemf(code, format, args...)
	if n.storeErr != nil {
		return p
	}
	return p.Mend(health.Tool(n.opts.Self.Addr(), "recover"))
}

// primaryProblems says why the group takes no writes. why is what the primary says, or nil.
func (n *Node) primaryProblems(s *Status, why *obstacle) {
	switch r := n.record; {
	case s.TakesWrites == health.Yes: // nothing needs a reason
	case why != nil:
		s.Add(why.Problem)
	case n.lost():
		n.failoverProblems(s)
	case len(r.InSync) < r.Copies:
		s.Add(tooFewInSync(r))
	default:
		s.nodeProblem(health.Failover, "The primary %s takes no writes; kevy cluster status on that node says why.",
			r.name(r.Primary))
	}
}

// failoverProblems says why no successor has claimed yet. The cases follow the conditions of
// proposeClaim.
func (n *Node) failoverProblems(s *Status) {
	r := n.record
	have, need := n.witnesses()
	switch later := n.laterEpochAt(); {
	case later != nil:
		s.Add(n.needsRecovery(health.RecordUnusable, "No failover is possible: the record in etcd is older than one that "+
			"%s has read; run kevy cluster recover.", later.Peer.Addr()))
	case !slices.ContainsFunc(r.InSync, func(m Member) bool { return n.able(m) != nil }):
		advice := "run kevy cluster recover"
		runs := func(m Member) bool { return n.reportOf(m.ID) != nil }
		if down := slices.DeleteFunc(slices.Clone(r.InSync), runs); len(down) > 0 {
			advice = "start " + r.names(down) + ", or " + advice
		}
		s.Add(n.needsRecovery(health.NoSuccessor, "There is no primary, and no node that is known to have every write "+
			"can take over; %s.", advice))
	case have < need:
		s.problem(health.PrimaryUnreachable, "This node hears no primary. A failover needs %d nodes (cluster-copies) that "+
			"have lost the primary, and this node knows of %d; check the network, or start another node.", need, have)
	case n.lacksStore() || n.recordErr != nil:
		s.problem(health.PrimaryUnreachable, "This node hears no primary, and a failover waits for etcd.")
	default:
		s.problem(health.Failover, "There is no primary; a failover is in progress.")
	}
}

// nodeProblems names the gravest problem of each node. A node with replica-priority 0 is never in
// sync, so that is no problem.
func (n *Node) nodeProblems(s *Status) {
	outvoted := n.primaryIsOutvoted()
	for i := range s.Nodes {
		node := &s.Nodes[i]
		switch r, addr := n.reportOf(node.ID), node.Addr(); {
		case r == nil:
			s.Add(n.silenceProblem(node).At(addr))
		case r.Room.Full || r.Room.Failing: // it may be the cause of a fault
			if p := diskFull(addr); !slices.Contains(s.Problems, p.Text) {
				s.Add(p)
			}
		case r.Fault != "":
			s.nodeProblem(health.LogFailed, "The log of %s has failed: %s.", addr, strings.TrimSuffix(r.Fault, "."))
		case r.Stuck && !node.InSync:
			s.nodeProblem(health.NodeStuck, "%s is not in sync, and makes no progress: %s. If that lasts, check its "+
				"disk, and the network between that node and the primary.", addr, node.Note)
		case n.isSlow(node.ID) && node.Priority != 0:
			s.nodeProblem(health.NodeSlow, "%s acknowledges writes far more slowly than the other nodes, so it is in "+
				"sync only while cluster-copies needs it. Check its disk, and its link to the primary.", addr)
		case !node.InSync && node.Priority != 0:
			s.nodeProblem(health.NodeBehind, "%s is not in sync: %s.", addr, node.Note)
		case r.NoStore && !n.lacksStore():
			s.nodeProblem(health.EtcdUnreachable, "%s cannot use etcd; kevy cluster status on that node says why.", addr)
		case node.Primary && outvoted:
			s.nodeProblem(health.SettingsDiffer, "The primary %s has cluster-copies %d and cluster-failover-time %v, and "+
				"most nodes have other values. Restart it with theirs.", addr, n.record.Copies, n.record.FailoverTime)
		case !outvoted && n.hasOtherSettings(r):
			s.nodeProblem(health.SettingsDiffer, "%s has cluster-copies %d and cluster-failover-time %v. "+
				"The group uses %d and %v until that node becomes the primary.", addr, r.Copies, r.FailoverTime,
				n.record.Copies, n.record.FailoverTime)
		}
	}
}

// serverProblems adds the problems that the nodes' servers report.
func (n *Node) serverProblems(s *Status) {
	for i := range s.Nodes {
		if r := n.reportOf(s.Nodes[i].ID); r != nil {
			for _, p := range r.Problems {
				s.nodeProblem(p.Code, "%s: %s", s.Nodes[i].Addr(), p.Text)
			}
		}
	}
}

// hasOtherSettings reports whether a node would change the record's settings as the primary.
func (n *Node) hasOtherSettings(r *report) bool {
	return r != nil && (r.Copies != n.record.Copies || r.FailoverTime != n.record.FailoverTime)
}

// primaryIsOutvoted reports whether most nodes have other settings than the primary. The mistake is
// then probably the primary's.
func (n *Node) primaryIsOutvoted() bool {
	others := 0
	for _, p := range n.record.Nodes {
		if p.ID != n.record.Primary && n.hasOtherSettings(n.reportOf(p.ID)) {
			others++
		}
	}
	return 2*others > len(n.record.Nodes)
}

// silenceProblem describes a node that does not answer. It advises forget only if that would work.
func (n *Node) silenceProblem(node *NodeStatus) health.Problem {
	addr, silent, name := node.Addr(), node.Silent.Round(time.Second), n.shortestName(node.Peer)
	if why := n.refusalOf(node.ID); why != nil {
		return health.Problemf(health.NodeRefuses, "%s runs, but refuses this node: %v. Restart the one whose settings "+
			"differ from the group's.", addr, why)
	}
	if n.calls(n.peers[node.ID]) {
		return health.Problemf(health.NodeDown, "%s runs, but has not answered at its cluster port %d for %v; "+
			"check the network.", addr, node.ClusterPort, silent)
	}
	_, err := n.forgettable(name)
	if steps, ok := errors.AsType[unreplacedError](err); ok {
		return health.Problemf(health.NodeDown, "%s has not answered for %v; start it, or replace it. %v.",
			addr, silent, steps)
	}
	if err != nil || n.lacksStore() || n.recordErr != nil {
		return health.Problemf(health.NodeDown, "%s has not answered for %v; start it.", addr, silent)
	}
	return health.Problemf(health.NodeDown, "%s has not answered for %v; start it, or run kevy cluster forget %s. "+
		"If its disk is lost, start it with an empty directory, and wait until it has replaced itself.",
		addr, silent, name).Mend(health.Tool(n.opts.Self.Addr(), "forget", name))
}

// refusalOf returns why a node that runs has refused the last heartbeat, or nil.
func (n *Node) refusalOf(id string) error {
	if p := n.peers[id]; p != nil {
		if why, ok := errors.AsType[NodeError](p.err); ok && why.Lasting() {
			return why
		}
	}
	return nil
}

// mostSkew is how far the clocks of two nodes may differ before that is a problem.
const mostSkew = 2 * time.Second

// clockProblems names the nodes whose clocks differ from the median. Deadlines are absolute times,
// so a failover makes every TTL longer or shorter by the difference.
func (n *Node) clockProblems(s *Status) {
	nodes := slices.DeleteFunc(slices.Clone(s.Nodes), func(node NodeStatus) bool { return !node.Reachable })
	slices.SortStableFunc(nodes, func(a, b NodeStatus) int { return cmp.Compare(a.ClockAhead, b.ClockAhead) })
	for i := range nodes {
		median := &nodes[(len(nodes)-1)/2]
		skew, direction := nodes[i].ClockAhead-median.ClockAhead, "ahead of"
		if skew < 0 {
			skew, direction = -skew, "behind"
		}
		if skew > mostSkew {
			s.nodeProblem(health.ClockSkew, "The clock of %s is %v %s that of %s. A failover between them changes "+
				"every TTL by as much, and can end locks early; synchronize the clocks.", nodes[i].Addr(),
				skew.Round(time.Second), direction, median.Addr())
		}
	}
}

// layoutProblems says why a group of several nodes would stop if one of them failed.
func (n *Node) layoutProblems(s *Status) {
	r := n.record
	eligible := 0
	for i := range r.Nodes {
		if r.Nodes[i].Priority != 0 {
			eligible++
		}
	}
	switch founders := n.fewestFounders(); {
	case len(r.Nodes) == 1: // it was set up as one node, or too few are in sync
	case !n.opts.ExternalStore && (founders == 1 || founders == 2):
		s.problem(health.NoFailover, "No failover is possible when a voting node fails: the built-in etcd needs 3 "+
			"for that, and cluster-nodes has %d. Use three voting nodes, or cluster-etcd.", founders)
	case eligible <= r.Copies:
		s.problem(health.NoFailover, "No failover is possible: writes need %d nodes in sync (cluster-copies), "+
			"and the group has only %d that can be. Add a node.", r.Copies, eligible)
	}
}

// shortestName returns a node's address, or its id if another node has the same address.
func (n *Node) shortestName(node Peer) string {
	if slices.ContainsFunc(n.record.Nodes, func(p Peer) bool { return p.ID != node.ID && p.Addr() == node.Addr() }) {
		return node.ID
	}
	return node.Addr()
}
