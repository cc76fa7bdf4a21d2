package replgroup

import "slices"

// proposeClaimAfterPowerLoss claims if all members are back with new incarnations, and this node
// has the best of their logs.
func (n *Node) proposeClaimAfterPowerLoss() *proposal {
	// Every member must answer, work, and have another incarnation than the record names. A silent or
	// unchanged member may still have all committed frames.
	var logs []*report
	for _, m := range n.record.InSync {
		// A report from before the present record could show the incarnation before the member's.
		r := n.reportOf(m.ID)
		if r == nil || r.Member == m || r.Fault != "" || r.Term != n.record.Term() || r.Serial != n.record.Serial {
			return nil
		}
		logs = append(logs, r)
	}
	if len(logs) == 0 {
		return nil
	}

	// All nodes order the logs in the same way, so only one claims.
	best := slices.MinFunc(logs, compareLogs)
	if best.Member.ID != n.opts.Self.ID || n.othersMayKnowMore(best) {
		return nil
	}

	// The other nodes become members again when they have caught up with this log.
	next := n.record.nextEpoch(best)
	next.InSync = []Member{best.Member}
	return &proposal{
		next: next, what: "claimed the next epoch",
		why: "every member may have lost frames, and this node has the most complete log",
	}
}

// othersMayKnowMore reports whether a claim with the best log of the members could lose more than a
// power failure does. An administrator must then decide, with Recover.
func (n *Node) othersMayKnowMore(best *report) bool {
	// A log that was replaced since it has joined the set can be of any age. It counts only if the
	// whole group was restored.
	replaced := slices.ContainsFunc(n.record.InSync, func(m Member) bool {
		return m.ID == best.Member.ID && m.Incarnation < best.Replaced
	})
	for _, node := range n.record.Nodes {
		r, p := n.reportOf(node.ID), n.peers[node.ID]
		switch {
		case r == nil:
			if replaced || p != nil && !n.passed(silenceTime, p.heard) { // the node may still answer
				return true
			}
		case replaced && r.Replaced != r.Member.Incarnation:
			return true
		case !n.record.inSync(node.ID) && r.Remembered.Group == best.Remembered.Group &&
			r.Remembered.Epoch >= best.Remembered.Epoch && r.Frames > best.Frames:
			return true // the node has left the set with frames that the members have lost
		}
	}
	return false
}
