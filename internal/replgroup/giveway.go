package replgroup

import (
	"slices"
	"time"
)

// A primary that takes no writes gives way if another member could do better. It only says so in
// its heartbeats. The members then claim as if they had lost it, so giving way is as safe as any
// failover.

// reviewGivingWay decides whether the primary asks the members to replace it.
func (n *Node) reviewGivingWay() {
	l, own := n.lead, n.opts.Host.Progress()
	if !own.unwell() {
		l.lastWell = n.awake()
	}

	// A script keeps the members from connecting. Only an administrator may end it by a failover.
	if own.Script > n.scaled(overdueTime) {
		l.pulse.script = n.awake()
	}

	// A process that has just stood still first lets the others catch up.
	var why string
	switch {
	case l.handover != nil || !n.passed(silenceTime, max(n.clock.stalled, l.pulse.script)): // nothing is decided now
	case n.passed(busyTime, l.lastWell) && n.couldDoBetter(0, func(*peer) bool { return true }):
		why = "its disk takes no more, and other members have room"
	case n.keepingUp() < n.record.Copies && n.couldDoBetter(1, n.cutOff):
		why = "it commits nothing, because its members can't get its rounds"
	}
	if why != "" && !l.givesWay {
		n.log.Warn("the primary gives way to another member", "reason", why)
		n.stepBack()
	}
	l.givesWay = why != ""
}

// unwell reports whether the node would refuse writes for a reason of its own if it were the
// primary.
func (p *Progress) unwell() bool { return p.Room.Full || p.Room.Failing || p.Refusal == SnapshotsFail }

// couldDoBetter reports whether a member that meets a condition could take writes as the primary.
// own is 1 if this node would do as one of its replicas.
func (n *Node) couldDoBetter(own int, condition func(*peer) bool) bool {
	well, successor := own, false
	for _, p := range n.peers {
		r := &p.report
		if !n.reachable(p) || r.Unwell || r.Fault != "" || r.Leaving || r.Peer.Priority == 0 {
			continue
		}
		well++
		successor = successor || slices.Contains(n.record.InSync, r.Member) && !r.GaveWay && !r.NoStore && condition(p)
	}
	return successor && well >= n.record.Copies
}

// keepingUp counts the primary and the nodes that acknowledge its rounds. With enough of them the
// primary drops the other members instead of giving way.
func (n *Node) keepingUp() int {
	count := 1
	for m, r := range n.lead.replicas {
		if r.Connected && r.Behind < n.scaled(overdueTime) && n.unfit(m, overdueTime) == "" {
			count++
		}
	}
	return count
}

// cutOff reports whether a member that answers heartbeats can't get the primary's rounds. A lack of
// commits does not show that: a node that is loaded, or applies a large value, is late too. So the
// member's connections to the primary must have failed meanwhile.
func (n *Node) cutOff(p *peer) bool {
	l := n.lead
	since := max(l.pulse.moved, l.pulse.script, p.steady)
	return n.passed(stallTime, since) && l.rounds.Overdue() > n.scaled(busyTime) &&
		(p.linkFailed > since+n.scaled(silenceTime) || n.passed(stallTime-probeTime, p.called))
}

// failedTerm is a node's memory of having given way. No primary gives way to such a node, so a
// fault that all nodes share costs one failover for each, and no more.
type failedTerm struct {
	recent  bool
	ended   time.Duration // awake time
	stalled time.Duration // awake time at which the group last took no writes
}

// reviewFailedTerm forgets that the node has given way when the group works again. It also does so
// after a long time, because the node may have been repaired.
func (n *Node) reviewFailedTerm() {
	f := &n.gaveWay
	if !f.recent {
		return
	}
	if r := n.primaryReport(); r == nil || !r.Serving || r.Obstacle != nil {
		f.stalled = n.awake()
	}
	f.recent = !n.passed(patienceTime, f.stalled) && !n.passed(retryTime, f.ended)
}
