package replgroup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Status returns the group as this node sees it.
func (n *Node) Status() Status {
	var s Status
	n.locked(func() {
		s = Status{
			Name: n.opts.Name, Self: n.opts.Identity.Member(), Record: n.record,
			Leading: n.leading(), Serving: n.serving(), StoreError: errorText(n.storeErr),
			Claims: n.claims, Drops: n.drops, LeaseEnds: n.leaseEnds,
		}

		// The node's own problems come first, because they may explain all others. The rest needs a
		// record.
		n.ownProblems(&s)
		if n.record == nil {
			return
		}
		for _, p := range n.record.Nodes {
			s.Nodes = append(s.Nodes, n.nodeStatus(p))
		}
		n.primaryProblems(&s)
		n.nodeProblems(&s)
	})

	// A founder adds the problems of its member of the built-in etcd.
	if founders, ok := n.opts.Store.(Founders); ok {
		s.Problems = append(s.Problems, founders.Problems()...)
	}
	return s
}

func (s *Status) problem(format string, args ...any) {
	s.Problems = append(s.Problems, fmt.Sprintf(format, args...))
}

// nodeStatus describes one node of the record.
func (n *Node) nodeStatus(node Peer) NodeStatus {
	s := NodeStatus{Peer: node, Primary: node.ID == n.record.Primary, InSync: n.record.inSync(node.ID)}

	// Of a node that is not reachable, only the record and its last report are known.
	r, p := n.reportOf(node.ID), n.peers[node.ID]
	if p != nil {
		s.Silent, s.Frames = n.awake()-p.heard, p.report.Frames
	}
	if r == nil {
		if p != nil && p.err != nil {
			s.Note = p.err.Error()
		}
		return s
	}

	// A reachable node tells its incarnation. If the record lists another one, the node is not in
	// sync.
	s.Reachable, s.Frames = true, r.Frames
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
	case listed:
		s.Note = "its log may have lost frames"
	case node.Priority == 0:
		s.Note = "its replica-priority is 0"
	case n.lead != nil && n.isBarred(node.ID):
		s.Note = "it was dropped several times, and is added again after a pause"
	default:
		s.Note = "it is catching up"
	}
	return s
}

// ownProblems says what is wrong between this node and etcd, and with its data directory.
func (n *Node) ownProblems(s *Status) {
	if n.storeErr != nil {
		s.problem("This node cannot reach etcd (%v); without etcd the group stops if a member fails.", n.storeErr)
	}

	// Only some unusable records call for kevy cluster recover. A newer format needs an upgrade, and a
	// node that has never had a term only waits for the founding.
	switch err := n.recordErr; {
	case errors.Is(err, errRecordVersion):
		s.problem("No failover is possible: %v.", err)
	case errors.Is(err, errRecordMissing) && n.record == nil && n.opts.Identity.Term() == (Term{}):
		s.problem("The group has not been founded yet.")
	case err != nil:
		s.problem("No failover is possible: %v; check the etcd that this node uses, or run kevy cluster recover.", err)
	case n.record == nil && n.storeErr == nil:
		s.problem("This node has not read the group's record yet.")
	}
	if twin := n.twin(); twin != nil {
		s.problem("This node's data directory is a copy of that of %s; stop this node and start it with an empty one.",
			twin.Addr())
	}
}

// primaryProblems says why the group takes no writes.
func (n *Node) primaryProblems(s *Status) {
	r, l := n.record, n.lead

	// Only the first reason is named. l is nil unless this node is the primary, which alone knows
	// the later reasons. Even a serving primary holds commands while a commit is overdue.
	switch {
	case s.Serving:
		if l != nil && n.host.hold == HoldAll {
			s.problem("Commands wait, because a member has not acknowledged a write for %v.",
				l.rounds.Overdue().Round(time.Millisecond))
		}
	case l == nil && n.lost():
		n.failoverProblems(s)
	case len(r.InSync) < r.Copies:
		s.problem("Writes wait until %d nodes (cluster-copies) are in sync; start another node, or let it catch up.",
			r.Copies)
	case l == nil:
		s.problem("The primary %s takes no writes; kevy cluster status on that node says why.", r.name(r.Primary))
	case l.handover != nil || l.gaveUp:
		s.problem("Commands wait, because the primary is handing over.")
	case l.rounds == nil:
		s.problem("Commands wait, because this node is becoming the primary.")
	case n.fault != nil:
		s.problem("Commands wait, because the primary's log has failed.")
	case !l.leased:
		s.problem("Commands wait, because the primary has no lease: no answer from %s. Start that node or another one.",
			r.names(n.silentMembers()))
	default:
		s.problem("Commands wait until all members have the new primary's log.")
	}
}

// failoverProblems says why no successor has claimed yet. The cases follow the conditions of
// proposeClaim.
func (n *Node) failoverProblems(s *Status) {
	r := n.record
	have, need := n.witnesses()
	switch later := n.laterEpochAt(); {
	case later != nil:
		s.problem("No failover is possible: the record in etcd is older than one that %s has read; "+
			"run kevy cluster recover.", later.Peer.Addr())
	case !slices.ContainsFunc(r.InSync, func(m Member) bool { return n.able(m) != nil }):
		s.problem("There is no primary, and no node that is known to have every write can take over; "+
			"start %s, or run kevy cluster recover.", r.names(r.InSync))
	case have < need:
		s.problem("This node hears no primary. A failover needs %d nodes (cluster-copies) that have lost the primary, "+
			"and this node knows of %d; check the network, or start another node.", need, have)
	default:
		s.problem("There is no primary; a failover is in progress.")
	}
}

// nodeProblems names the gravest problem of each node. A node with replica-priority 0 is never in
// sync, so that is no problem.
func (n *Node) nodeProblems(s *Status) {
	for _, node := range s.Nodes {
		r := n.reportOf(node.ID)
		switch {
		case r == nil:
			s.problem("%s has not answered for %v; start it, or run kevy cluster forget %s.",
				node.Addr(), node.Silent.Round(time.Second), n.shortestName(node.Peer))
		case r.Fault != "":
			s.problem("The log of %s has failed: %s.", node.Addr(), strings.TrimSuffix(r.Fault, "."))
		case !node.InSync && node.Priority != 0:
			s.problem("%s is not in sync: %s.", node.Addr(), node.Note)
		case r.Copies != n.record.Copies || r.FailoverTime != n.record.FailoverTime:
			s.problem("%s has cluster-copies %d and cluster-failover-time %v. The group uses %d and %v "+
				"until that node becomes the primary.", node.Addr(), r.Copies, r.FailoverTime,
				n.record.Copies, n.record.FailoverTime)
		}
	}
}

// shortestName returns a node's address, or its id if another node has the same address.
func (n *Node) shortestName(node Peer) string {
	if slices.ContainsFunc(n.record.Nodes, func(p Peer) bool { return p.ID != node.ID && p.Addr() == node.Addr() }) {
		return node.ID
	}
	return node.Addr()
}
