package replgroup

import (
	"slices"
	"time"
)

// leadership is the state of a primary in one term.
type leadership struct {
	term   Term
	began  time.Duration // awake time
	fenced bool          // no earlier primary can have a lease
	rounds Rounds        // nil until Host.Lead has returned

	echoes       map[Member]echo
	leaseEnd     time.Duration // real time
	leased       bool          // as of the last refresh
	lastLeased   time.Duration // awake time
	disconnected bool          // the clients, since the lease ended

	// awaited are those that commits and the lease wait for: the record's members, the joining ones,
	// and those in doubt.
	awaited  []Member
	joining  map[Member]uint64 // the round that each must acknowledge; 0 until that is taken
	replicas map[Member]Replica
	linked   map[Member]time.Duration // awake time at which each last got rounds
	barred   map[string]bar           // by node id

	// A CAS on the present record has been sent, and may still succeed. These say what it would do.
	doubted []Member // the members that it names
	gaveUp  bool     // it names a successor, so this node has no lease

	pulse    pulse
	paces    paces
	lastWell time.Duration // awake time at which its own disk last took writes
	givesWay bool          // it asks the members to claim

	handover   *handover
	handedOver bool // the term has ended with a handover
}

// echo is a member's answer to a heartbeat.
type echo struct {
	sent  time.Duration // real time, of the heartbeat
	heard time.Duration // awake time, of the answer
}

// beginLeadership makes the node send the heartbeats of a primary. runHost does the rest.
func (n *Node) beginLeadership() {
	now := n.awake()
	n.claims++
	n.lead = &leadership{
		term: n.record.Term(), began: now, lastLeased: now, fenced: n.record.HandedOver,
		echoes: map[Member]echo{}, joining: map[Member]uint64{}, linked: map[Member]time.Duration{},
		barred: map[string]bar{}, paces: paces{of: map[Member]pace{}},
	}
}

// resign ends the node's leadership, if it has one. The node never leads that term again.
func (n *Node) resign(why string) {
	if n.lead != nil {
		n.log.Info("this node is no longer the primary", "epoch", n.lead.term.Epoch, "reason", why)
		if n.lead.givesWay {
			n.gaveWay = failedTerm{recent: true, ended: n.awake(), stalled: n.awake()}
		}
		n.lead, n.primaryHeard = nil, n.awake()
	}
}

// leading reports whether the server is the primary of the record's term.
func (n *Node) leading() bool { return n.lead != nil && n.lead.rounds != nil }

// renewLease computes the lease from the echoes of all that could claim.
func (n *Node) renewLease() {
	l := n.lead

	// Any awaited member could claim, so the oldest echo decides. A member without an echo has
	// promised nothing.
	l.leaseEnd = forever
	for _, m := range l.awaited {
		if e, ok := l.echoes[m]; ok {
			// failpoint: no-lease
			l.leaseEnd = min(l.leaseEnd, e.sent+n.scaled(leaseTime))
		} else {
			l.leaseEnd = 0
		}
	}

	// After a handover the successor does not wait for the lease. A primary with a failed log must not
	// serve either.
	if l.gaveUp || n.fault != nil {
		l.leaseEnd = 0
	}

	// The end of a lease is counted and logged once, unless a handover has caused it.
	leased := n.now() < l.leaseEnd
	if leased {
		l.lastLeased, l.disconnected = n.awake(), false
	} else if l.leased && !l.gaveUp {
		n.leaseEnds++
		n.log.Warn("the primary's lease has ended; commands wait", "silent", n.record.names(n.silentMembers()))
	}
	l.leased = leased
}

// silentMembers returns the awaited members whose echoes are too old for a lease.
func (n *Node) silentMembers() []Member {
	return slices.DeleteFunc(slices.Clone(n.lead.awaited), func(m Member) bool {
		e, ok := n.lead.echoes[m]
		return ok && n.now() < e.sent+n.scaled(leaseTime)
	})
}

// publishLease sets what Leased returns.
func (n *Node) publishLease() {
	// A server that does not lead needs no lease. One that is becoming the primary, or is deposed and
	// not halted yet, has none.
	var end time.Duration
	switch {
	case !n.host.leads:
		end = forever
	case n.leading():
		end = n.lead.leaseEnd
	}
	n.leaseEnd.Store(int64(end))
}

// stranded reports whether this node leads and wants a successor. It gives way, or it has had no
// lease for the given time and cannot change the record to get one.
func (n *Node) stranded(d time.Duration) bool {
	l := n.lead
	return l != nil && (l.givesWay || !l.leased && n.storeErr != nil && n.passed(d, l.lastLeased))
}

// outOfPatience reports, once for each time without a lease, that the clients should look
// elsewhere.
func (n *Node) outOfPatience() bool {
	l := n.lead
	if l.leased || l.disconnected || !n.passed(patienceTime, l.lastLeased) {
		return false
	}
	l.disconnected = true
	return true
}

// mayRead reports whether this node is a primary whose state is the group's newest.
func (n *Node) mayRead() bool {
	return n.leading() && n.lead.leased && n.lead.handover == nil && n.lead.rounds.Begun()
}

// serving is Status.Serving.
func (n *Node) serving() bool {
	if n.lead != nil {
		return n.mayRead() && len(n.record.InSync) >= n.record.Copies
	}
	return n.primaryServing && !n.lost()
}

// wantedHold says which commands must wait.
func (n *Node) wantedHold() Hold {
	// Reads wait on a node without a role, and on a primary that can't vouch for its state. If the
	// group only takes no writes, or its commits are late, reads go on.
	switch {
	case n.lead == nil && !n.host.follows, n.lead != nil && !n.mayRead():
		return HoldAll
	case !n.serving(), n.lead != nil && n.lead.rounds.Overdue() > n.scaled(overdueTime):
		return HoldWrites
	}
	return HoldNothing
}
