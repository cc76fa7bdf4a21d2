package replgroup

import (
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/replgroup/health"
)

// Whether the group takes writes. The primary measures that, and its heartbeats tell the others.

// pulse is what a primary knows of its commits.
type pulse struct {
	committed uint64        // the newest round
	moved     time.Duration // awake time of that commit
	probed    bool          // an empty round was asked for since
	script    time.Duration // awake time at which a long script was last seen
}

// takePulse notes new commits. An idle primary asks for an empty round, which goes the way of a
// write and adds nothing to the log.
func (n *Node) takePulse() {
	l := n.lead
	switch committed := l.rounds.Committed(); {
	case committed != l.pulse.committed:
		l.pulse.committed, l.pulse.moved, l.pulse.probed = committed, n.awake(), false
	case !l.pulse.probed && n.passed(probeTime, l.pulse.moved):
		l.pulse.probed = true
		l.rounds.Await(l.awaited)
	}
}

// obstacle is why a write would not be acknowledged now.
type obstacle struct {
	health.Problem
	Deletes bool `json:"deletes,omitzero"` // reads and deletions still work
	Unsure  bool `json:"unsure,omitzero"`  // the primary may have a successor that takes writes
}

// measure returns whether the group takes writes. If a primary has said why not, the obstacle is
// not nil.
func (n *Node) measure() (health.Writes, *obstacle) {
	if n.record == nil {
		return health.Unknown, nil
	}
	switch r := n.primaryReport(); {
	case n.nobodyLeads():
		return health.No, nil
	case r == nil && (n.record.Primary != "" || n.storeErr != nil), r != nil && !r.Leads && r.NoStore:
		return health.Unknown, nil
	case r == nil:
		return health.No, nil
	case r.Obstacle != nil && r.Obstacle.Unsure:
		return health.Unknown, r.Obstacle
	case r.Obstacle != nil || !r.Leads || !r.Serving: // an older kevy names no obstacle
		return health.No, r.Obstacle
	}
	return health.Yes, nil
}

// nobodyLeads reports whether all nodes answer, and none is a primary or is about to be one. That
// needs no etcd.
func (n *Node) nobodyLeads() bool {
	return !slices.ContainsFunc(n.record.Nodes, func(p Peer) bool {
		r := n.reportOf(p.ID)
		return r == nil || r.Leads || r.Obstacle != nil
	})
}

// primaryReport returns what the record's primary has just said, in a heartbeat or in an answer, or
// nil.
func (n *Node) primaryReport() *report {
	if p := n.peers[n.record.Primary]; n.calls(p) {
		return &p.report
	}
	return n.reportOf(n.record.Primary)
}

// obstacle returns why this node, as the primary, would not acknowledge a write, or nil.
func (n *Node) obstacle(own *Progress) *obstacle {
	if n.lead == nil {
		return nil
	}
	if p, waits := n.whyCommandsWait(own); waits {
		return &obstacle{Problem: p, Unsure: n.mayBeDeposed()}
	}

	// One member without room stops the growth of all.
	for _, m := range n.record.InSync {
		room := own.Room
		if p := n.peers[m.ID]; p != nil {
			room = p.report.Room
		}
		if room.Full || room.Failing {
			return &obstacle{Problem: diskFull(n.record.name(m.ID)), Deletes: !room.Failing}
		}
	}
	if own.Refusal == RefusesNothing {
		return nil
	}
	self := n.opts.Self.Addr()
	p := health.Problemf(health.WritesRefused, "The primary %s takes no writes: %s.", self, refusalTexts[own.Refusal])
	return &obstacle{Problem: p.At(self), Deletes: own.Refusal == OutOfMemory}
}

var refusalTexts = map[Refusal]string{
	SnapshotsFail: "its snapshots fail, and stop-writes-on-bgsave-error is on; its log has the cause",
	FewReplicas:   "it has fewer replicas than min-replicas-to-write",
	Paused:        "CLIENT PAUSE is in force; wait, or send CLIENT UNPAUSE",
	Holding:       "commands wait until it has confirmed the shared users",
	SlotsClosed:   "the topology has not confirmed its slots",
	OutOfMemory:   "it has reached maxmemory; delete keys, or raise maxmemory on all nodes",
}

func diskFull(addr string) health.Problem {
	return health.Problemf(health.DiskFull, "The disk of %s is full; make space there, or delete keys.", addr).At(addr)
}

// whyCommandsWait returns the first reason why this node, as the primary, commits nothing.
func (n *Node) whyCommandsWait(own *Progress) (p health.Problem, waits bool) {
	r, l := n.record, n.lead
	switch {
	case len(r.InSync) < r.Copies:
		return tooFewInSync(r), true
	case l.handover != nil || l.gaveUp:
		p = health.Problemf(health.Failover, "Commands wait, because the primary is handing over.")
	case l.rounds == nil:
		p = health.Problemf(health.Failover, "Commands wait, because %s is becoming the primary.", r.name(r.Primary))
	case n.fault != nil:
		p = health.Problemf(health.LogFailed, "Commands wait, because the primary's log has failed.")
	case !l.leased:
		p = health.Problemf(health.NoLease, "Commands wait, because the primary has no lease: no answer from %s. "+
			"Start that node or another one.", r.names(n.silentMembers()))
	case own.Script > n.scaled(busyTime):
		p = health.Problemf(health.ScriptBusy, "A script has run on the primary for %v; wait, send SCRIPT KILL, "+
			"or run kevy cluster failover --force, which undoes the script.", own.Script.Round(time.Second))
		if len(r.InSync) > 1 {
			p = p.Mend(health.Tool(n.opts.Self.Addr(), "failover", "--force"))
		}
	case l.rounds.Overdue() > n.scaled(overdueTime):
		p = health.Problemf(health.NoCommits, "Commands wait, because a member has not acknowledged a write for %v; "+
			"check the network between the nodes, also for large packets (MTU), and their disks.",
			l.rounds.Overdue().Round(time.Millisecond))
	case !l.rounds.Begun():
		p = health.Problemf(health.Failover, "Commands wait until all members have the new primary's log.")
	case n.passed(probeTime+busyTime, l.pulse.moved):
		p = health.Problemf(health.NoCommits, "The primary has committed nothing for %v; a long command may keep it busy.",
			(n.awake() - l.pulse.moved).Round(time.Second))
	default:
		return p, false
	}
	return p.At(n.opts.Self.Addr()), true
}

func tooFewInSync(r *Record) health.Problem {
	return health.Problemf(health.TooFewInSync,
		"Writes wait until %d nodes (cluster-copies) are in sync; start another node, or let it catch up.", r.Copies)
}

// mayBeDeposed reports whether the nodes that this primary can't reach could have a primary of
// their own, without this node learning of it.
func (n *Node) mayBeDeposed() bool {
	silent := 0
	for _, p := range n.peers {
		if !n.reachable(p) {
			silent++
		}
	}
	return !n.lead.leased && n.storeErr != nil && silent >= n.record.Copies
}
