package replgroup

import (
	"math"
	"slices"
)

// A member whose disk is full still takes deletions, and can still lead. So it is not unfit. It
// leaves the in-sync set only if the group can then grow again. Otherwise the primary refuses the
// writes that such a member could not take: see Rounds.NeedRoom.

// isFull reports whether a node has said that its disk takes only deletions.
func (n *Node) isFull(m Member) bool {
	if m.ID == n.opts.Self.ID {
		return n.opts.Host.Progress().Room.Full
	}
	p := n.peers[m.ID]
	return p != nil && p.report.Room.Full
}

// inTheWay reports whether another node's disk is full, while enough of the given members have
// room.
func (n *Node) inTheWay(m Member, members []Member) bool {
	return m.ID != n.opts.Self.ID && n.isFull(m) &&
		len(slices.DeleteFunc(slices.Clone(members), n.isFull)) >= n.record.Copies
}

// keptOutForRoom reports whether a node must stay out of the in-sync set because its disk is full.
func (n *Node) keptOutForRoom(m Member) bool {
	if !n.isFull(m) {
		return false
	}
	fit, _ := n.fitMembers()
	return n.inTheWay(m, fit)
}

// neededRoom returns how many of the other members must have room for a write. Without etcd no
// member can be dropped, so all of them must.
func (n *Node) neededRoom() int {
	if n.lacksStore() || n.recordErr != nil {
		return math.MaxInt
	}
	return n.record.Copies - 1
}

// inSyncNow is Following.InSync. It runs without the lock.
func (n *Node) inSyncNow() bool {
	return slices.Contains(n.Record().InSync, n.opts.Identity.Member())
}
