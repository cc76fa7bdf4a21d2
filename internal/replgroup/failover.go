package replgroup

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// lost reports whether this node would follow a successor of the record's primary. A stranded
// primary says so itself, but only when etcd has had time to elect a leader, or when it gives way.
func (n *Node) lost() bool {
	switch {
	case n.record == nil:
		return false
	case n.lead != nil:
		return n.stranded(2 * silenceTime)
	}
	return n.record.Primary == "" || n.primaryStrands || n.passed(silenceTime, n.primaryHeard)
}

// able returns the report of a member that is reachable and can serve, or else nil.
func (n *Node) able(m Member) *report {
	if r := n.reportOf(m.ID); r != nil && r.Member == m && r.Fault == "" && !r.Leaving {
		return r
	}
	return nil
}

// witnesses returns how many working nodes have lost the primary, and how many a claim needs. With
// fewer, the successor could not take writes, and the fault is more likely this node's own.
func (n *Node) witnesses() (have, need int) {
	for _, p := range n.record.Nodes {
		if r := n.reportOf(p.ID); r != nil && r.Lost && r.Term == n.record.Term() && r.Fault == "" {
			have++
		}
	}
	return have, min(n.opts.Copies, len(n.record.InSync))
}

// laterEpochAt returns a node that remembers a later epoch than the record has, or nil. Unless a
// newer record is about to arrive, etcd has lost changes, and the record's members may lack frames.
func (n *Node) laterEpochAt() *report {
	for _, p := range n.record.Nodes {
		if r := n.reportOf(p.ID); r != nil && r.Remembered.Group == n.record.ID && r.Remembered.Epoch > n.record.Epoch {
			return r
		}
	}
	return nil
}

// proposeClaim makes this node the primary of the next epoch. Any member could do that safely at
// any time. The conditions only keep failovers rare and quick.
func (n *Node) proposeClaim() *proposal {
	// A node claims only if it has lost the primary and could serve. It does not build on a record
	// that another node knows to be outdated.
	if !n.placed() || !n.lost() || n.fault != nil || n.leaving || n.laterEpochAt() != nil {
		return nil
	}

	// A node that may lack committed frames can claim only if every member may lack some.
	if !n.isMember() {
		return n.proposeClaimAfterPowerLoss()
	}

	// If the others still hear the primary, the fault is this node's own.
	have, need := n.witnesses()
	if have < need {
		return nil
	}

	// The same write drops members that would delay the first commit. The delay lets a better member
	// claim first.
	self := n.report()
	next := n.record.nextEpoch(self)
	next.InSync = n.membersAfterClaim()
	why := fmt.Sprintf("%d nodes have lost the primary %s", have, n.record.name(n.record.Primary))
	if n.primaryStrands {
		why = fmt.Sprintf("the primary %s has asked for a successor", n.record.name(n.record.Primary))
	} else if n.record.Primary == "" {
		why = "the group begins with this node's data"
	}
	return &proposal{next: next, what: "claimed the next epoch", why: why, delay: n.turn(self)}
}

// membersAfterClaim drops members while enough remain: first those that cannot serve, then the old
// primary, whose log may be ahead and take long to rewind.
func (n *Node) membersAfterClaim() []Member {
	members := slices.Clone(n.record.InSync)
	wasPrimary := func(m Member) bool { return m.ID == n.record.Primary }
	unable := func(m Member) bool { return n.able(m) == nil }
	both := func(m Member) bool { return wasPrimary(m) && unable(m) }
	for _, drop := range []func(Member) bool{both, unable, wasPrimary} {
		for _, m := range n.others(members) {
			if len(members) > n.opts.Copies && drop(m) {
				members = slices.DeleteFunc(members, func(kept Member) bool { return kept == m })
			}
		}
	}
	return members
}

// turn returns how long this node lets better members go first.
func (n *Node) turn(self *report) time.Duration {
	var wait time.Duration
	for _, m := range n.others(n.record.InSync) {
		// The node does not wait for a member that can't claim, for the old primary, or for a worse
		// successor.
		r := n.able(m)
		if r == nil || r.Leads || compareSuccessors(r, self) > 0 {
			continue
		}

		// Each better member gets a turn of its own, so that claims seldom collide.
		wait += turnTime
		if r.Whole && !self.Whole {
			wait += 2 * silenceTime // more than speed is at stake: the order of writes between shards
		} else if self.handicapped() && !r.handicapped() {
			wait += silenceTime // this node would only have to give way
		}
	}
	return n.scaled(wait)
}

// compareSuccessors orders members, the best successor first. A replica that is ahead of the new
// primary has to rewind, so the longest log goes first.
func compareSuccessors(a, b *report) int {
	return cmp.Or(
		trueFirst(a.Whole, b.Whole),
		trueFirst(!a.handicapped(), !b.handicapped()),
		trueFirst(a.Peer.Priority != 0, b.Peer.Priority != 0),
		cmp.Compare(b.Frames, a.Frames),
		cmp.Compare(a.Peer.Priority, b.Peer.Priority),
		cmp.Compare(a.Member.ID, b.Member.ID))
}

// handicapped reports whether the node is likely to take no writes as the primary.
func (r *report) handicapped() bool { return r.Unwell || r.GaveWay }

// compareLogs orders logs that may have lost frames, the most complete first.
func compareLogs(a, b *report) int {
	return cmp.Or(
		cmp.Compare(b.Remembered.Epoch, a.Remembered.Epoch),
		trueFirst(a.Leads, b.Leads),
		cmp.Compare(b.Frames, a.Frames),
		trueFirst(a.InSync, b.InSync),
		cmp.Compare(a.Member.ID, b.Member.ID))
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
