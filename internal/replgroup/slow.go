package replgroup

import (
	"slices"
	"time"
)

// Every commit waits for the slowest member. Clients that wait for their replies never put it far
// behind, so the primary compares its replicas with each other. Equally distant ones all stay.
const (
	paceWindow  = 2 * time.Second
	slowRound   = 100 * time.Millisecond // a shorter wait is not worth a copy
	slowFactor  = 4
	slowWindows = 5 // until a node counts as slow, and as many until it is fast again

	// longestTransfer bounds the patience with members that are all behind.
	longestTransfer = 4 * patienceTime
)

// paces is what a primary knows of the speed of its replicas.
type paces struct {
	of        map[Member]pace
	window    time.Duration // awake time at which the present window began
	allBehind time.Duration // awake time at which a round was last overdue at all members, or 0
}

type pace struct {
	sum, peak time.Duration // of Replica.Behind in the present window
	score     int
	slow      bool
}

// reviewPaces takes a sample of the replicas' lags.
func (n *Node) reviewPaces() {
	l := n.lead
	for m, r := range l.replicas {
		if p := l.paces.of[m]; r.Connected {
			p.sum, p.peak = p.sum+r.Behind, max(p.peak, r.Behind)
			l.paces.of[m] = p
		}
	}

	members := n.others(n.record.InSync)
	keepsUp := func(m Member) bool { return l.replicas[m].Behind <= n.scaled(overdueTime) }
	if len(members) > 1 && !slices.ContainsFunc(members, keepsUp) {
		l.paces.allBehind = n.awake()
	}
	if n.awake()-l.paces.window >= paceWindow {
		l.paces.of, l.paces.window = n.judgePaces(members), n.awake()
	}
}

// judgePaces ends a window. The measure is the members' median, or the faster one of two.
func (n *Node) judgePaces(members []Member) map[Member]pace {
	l := n.lead
	var sums []time.Duration
	for _, m := range members {
		if l.replicas[m].Connected {
			sums = append(sums, l.paces.of[m].sum)
		}
	}
	slices.Sort(sums)

	next := map[Member]pace{}
	for m := range l.replicas {
		p := l.paces.of[m]
		score := max(p.score-1, 0)
		if p.peak > slowRound && len(sums) > 0 && p.sum > slowFactor*sums[(len(sums)-1)/2] {
			score = min(p.score+1, slowWindows)
		}
		slow := score == slowWindows || (p.slow && score > 0)
		if slow && !p.slow {
			n.log.Warn("a node is far slower than the others", "node", n.record.name(m.ID),
				"round", p.peak.Round(time.Millisecond))
		}
		next[m] = pace{score: score, slow: slow}
	}
	return next
}

// sharesItsLag reports whether a member is behind because of a large write, which all members take
// long to receive. The last one to finish has not failed.
func (n *Node) sharesItsLag(m Member) bool {
	l := n.lead
	return l.paces.allBehind != 0 && !n.passed(patienceTime, l.paces.allBehind) &&
		l.replicas[m].Behind < n.scaled(longestTransfer) && slices.Contains(n.record.InSync, m)
}

// slowNodes returns the ids of the replicas that this node, as the primary, finds slow.
func (n *Node) slowNodes() (ids []string) {
	if n.lead == nil {
		return nil
	}
	for m, p := range n.lead.paces.of {
		if p.slow {
			ids = append(ids, m.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// isSlow reports whether the primary has said that a node is slow.
func (n *Node) isSlow(id string) bool {
	r := n.primaryReport()
	return r != nil && slices.Contains(r.Slow, id)
}
