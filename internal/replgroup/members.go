package replgroup

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// bar keeps a node out of the in-sync set for a while. Each drop stalls writes, so a node that
// fails again and again waits longer each time, unless the group needs it.
type bar struct {
	since time.Duration // awake time of the last drop
	wait  time.Duration // unscaled
}

const (
	longestBar = 8 * time.Second
	barMemory  = 30 * time.Second // without a drop, until a node starts from no wait again
)

// others returns the members without this node.
func (n *Node) others(members []Member) []Member {
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.ID == n.opts.Self.ID })
}

// reviewMembers decides which nodes are joining, and makes commits wait for the right members.
func (n *Node) reviewMembers() {
	l := n.lead

	// Only a server that leads already has replicas, and only those can join.
	if l.rounds != nil {
		l.replicas = map[Member]Replica{}
		for _, r := range l.rounds.Replicas() {
			l.replicas[r.Member] = r
			if r.Connected {
				l.linked[r.Member] = n.awake()
			}
		}
		n.reviewPaces()
		n.reviewJoining()
		l.rounds.NeedRoom(n.neededRoom())
	}

	// Commits wait for every node that is a member or may become one. The list is sorted, so that it
	// can be compared with the last one.
	awaited := n.others(slices.Concat(n.record.InSync, l.doubted, slices.Collect(maps.Keys(l.joining))))
	slices.SortFunc(awaited, func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Incarnation, b.Incarnation))
	})
	awaited = slices.Compact(awaited)

	// The rounds are told of a change, and also when a node has begun to join and has no round to
	// acknowledge yet. Before there are rounds, takeLead passes the list on.
	unnumbered := slices.Contains(slices.Collect(maps.Values(l.joining)), 0)
	if l.rounds == nil {
		l.awaited = awaited
	} else if unnumbered || !slices.Equal(awaited, l.awaited) {
		l.awaited = awaited
		n.awaitMembers()
	}
}

// awaitMembers tells the rounds whom to wait for. A joining node has all committed frames once it
// acknowledges a round that is taken from now on.
func (n *Node) awaitMembers() {
	l := n.lead
	round := l.rounds.Await(l.awaited)
	for m, r := range l.joining {
		l.joining[m] = cmp.Or(r, round)
	}
}

// reviewJoining decides which nodes are on their way into the in-sync set. Commits wait for these
// nodes already.
func (n *Node) reviewJoining() {
	l := n.lead

	// A node stops joining when the record has it, or when it would stall the commits.
	for m := range l.joining {
		if slices.Contains(n.record.InSync, m) {
			delete(l.joining, m)
		} else if why := n.unfit(m, overdueTime); why != "" {
			n.log.Info("stopped adding a node", "node", n.record.name(m.ID), "reason", why)
			delete(l.joining, m)
			n.bar(m.ID)
		} else if n.keptOutForRoom(m) {
			delete(l.joining, m)
		}
	}

	// A node begins to join when waiting for it costs little. It needs an echo, or the lease would end
	// at once. It must be well within the lag at which it is given up. Its round, 0 for now, is set by
	// awaitMembers.
	for m, r := range l.replicas {
		_, joining := l.joining[m]
		_, echoed := l.echoes[m]
		if !joining && echoed && r.Connected && l.handover == nil && !slices.Contains(n.record.InSync, m) &&
			r.Behind < n.scaled(overdueTime/2) && n.unfit(m, overdueTime) == "" && !n.isBarred(m.ID) &&
			!n.keptOutForRoom(m) {
			l.joining[m] = 0
		}
	}
}

// unfit says why the primary does not want a member in the in-sync set, or returns "".
func (n *Node) unfit(m Member, maxBehind time.Duration) string {
	l, p := n.lead, n.peers[m.ID]
	switch {
	case p == nil:
		return "it is not in the record"
	case p.report.Leaving:
		return "it is stopping"
	case p.report.Fault != "":
		return "its log has failed: " + p.report.Fault
	case p.report.Room.Failing:
		return "its disk is full, and its reserve is used up"
	case p.answered && p.report.Member != m:
		return "its log may have lost frames"
	case p.answered && p.report.Peer.Priority == 0:
		return "its replica-priority is 0"
	case n.passed(dropTime, max(l.began, l.echoes[m].heard)):
		return "it does not answer heartbeats"
	case l.rounds != nil && n.passed(silenceTime, max(l.linked[m], n.host.since)):
		return "it does not replicate"
	// A round ages on the real clock, so a primary that has stood still first lets the member answer.
	case l.replicas[m].Behind > n.scaled(maxBehind) && n.passed(dropTime, n.clock.stalled) && !n.sharesItsLag(m):
		return "it is too far behind"
	}
	return ""
}

// fitMembers returns the record's members that the primary wants to keep, with itself, and the
// reasons against the others.
func (n *Node) fitMembers() (fit []Member, reasons []string) {
	for _, m := range n.record.InSync {
		if m.ID == n.opts.Self.ID {
			fit = append(fit, m)
		} else if why := n.unfit(m, patienceTime); why == "" {
			fit = append(fit, m)
		} else {
			reasons = append(reasons, n.record.name(m.ID)+": "+why)
		}
	}
	return fit, reasons
}

// proposeMembers adds the joining nodes that are ready, and drops unfit members. It drops none
// unless enough fit ones remain: the group would still be stopped, with fewer nodes that may claim.
func (n *Node) proposeMembers() *proposal {
	l := n.lead
	if n.fault != nil {
		return nil
	}

	// A joining node is ready when it has acknowledged its round, because it then has all committed
	// frames.
	members, reasons := n.fitMembers()
	var added []Member
	for _, m := range l.awaited {
		if round := l.joining[m]; round != 0 && l.replicas[m].Round >= round {
			added = append(added, m)
		}
	}

	// A member with a full disk leaves if the others can then take writes again.
	staying := slices.Concat(members, added)
	for _, m := range slices.Clone(members) {
		if n.inTheWay(m, staying) {
			members = slices.DeleteFunc(members, func(kept Member) bool { return kept == m })
			reasons = append(reasons, n.record.name(m.ID)+": its disk is full")
		}
	}

	// A slow member leaves if the group can do without it.
	for _, m := range slices.Clone(members) {
		if l.paces.of[m].slow && len(members)+len(added) > n.record.Copies {
			members = slices.DeleteFunc(members, func(kept Member) bool { return kept == m })
			reasons = append(reasons, n.record.name(m.ID)+": it is far slower than the others")
		}
	}

	// With too few fit nodes, all members stay.
	if len(members)+len(added) < n.record.Copies {
		members, reasons = slices.Clone(n.record.InSync), nil
	}

	// A node that is added replaces its own earlier incarnation.
	for _, m := range added {
		members = append(slices.DeleteFunc(members, func(old Member) bool { return old.ID == m.ID }), m)
		reasons = append(reasons, n.record.name(m.ID)+": it has caught up")
	}
	if len(reasons) == 0 {
		return nil
	}

	// A CAS without an answer may still succeed. So the added nodes stay awaited until the record
	// changes.
	next := n.record.next()
	next.InSync = members
	return &proposal{
		next: next, what: "changed the in-sync set", why: strings.Join(reasons, "; "),
		before: func() { l.doubted = append(l.doubted, added...) },
	}
}

// proposeRewrite ends a doubt. After any change of the record, an earlier CAS cannot succeed.
func (n *Node) proposeRewrite() *proposal {
	if len(n.lead.doubted) == 0 && !n.lead.gaveUp {
		return nil
	}
	return &proposal{next: n.record.next(), what: "rewrote the record", why: "an earlier change could still happen"}
}

// noteMembers is called when the record has changed within the term that this node leads.
func (n *Node) noteMembers(old *Record) {
	l := n.lead
	l.doubted, l.gaveUp = nil, false
	for _, m := range old.InSync {
		if !slices.Contains(n.record.InSync, m) {
			n.drops++
			n.bar(m.ID)
		}
	}
}

// bar notes that a node was dropped. The first drop costs it no wait, and further ones double the
// wait.
func (n *Node) bar(id string) {
	b, again := n.lead.barred[id]
	if again && !n.passed(barMemory, b.since) {
		b.wait = min(max(2*b.wait, silenceTime), longestBar)
	} else {
		b.wait = 0
	}
	b.since = n.awake()
	n.lead.barred[id] = b
}

// isBarred reports whether a node must still stay out. No node must while the group has too few fit
// members.
func (n *Node) isBarred(id string) bool {
	b := n.lead.barred[id]
	if n.passed(b.wait, b.since) && !slices.Contains(n.slowNodes(), id) {
		return false
	}
	fit, _ := n.fitMembers()
	return len(fit) >= n.record.Copies
}

// canBeDropped reports whether this node is a member that a running primary could do without.
func (n *Node) canBeDropped() bool {
	if n.lead != nil || !n.isMember() || n.lost() || n.record.Primary == n.opts.Self.ID {
		return false
	}
	staying := 0
	for _, m := range n.record.InSync {
		if n.able(m) != nil {
			staying++
		}
	}
	return staying >= n.record.Copies
}
