// Package route decides what a node of a cluster does with a request: run it, hold it, or send the
// client to another node. The decision needs no lock and no request to etcd.
//
// A redirect must not name a node that would send the client straight back. So a node holds a
// request whenever its sources disagree, for example when the topology names its group and its
// marker does not yet. Such disagreements end within milliseconds, unless etcd is down.
package route

import (
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// Error replies. A client may repeat a request after CLUSTERDOWN or TRYAGAIN, because it was not
// run.
const (
	MsgCrossSlot = "CROSSSLOT Keys in request don't hash to the same slot"
	MsgUnbound   = "CLUSTERDOWN Hash slot not served"
	MsgDown      = "CLUSTERDOWN The cluster is down"
	MsgMoving    = "TRYAGAIN The slot is being moved to another replica group"
)

// Node is what a node knows at one instant.
type Node struct {
	Marker *slot.Marker  // the newest in its log, or nil
	Map    *topology.Map // nil until it has read the topology
	// Closed has slots that the node must not serve, whatever the marker says. It may be nil.
	Closed *slot.Set

	Alone   bool // a single server, without a replica group
	Replica bool
	// Primary is the primary of the node's group, if that is another node and serves. Else it is nil.
	Primary *replgroup.Peer
}

// Action is what to do with a request.
type Action int

// The actions.
const (
	Run      Action = iota
	Redirect        // reply MOVED
	Hold            // decide again after a change; reply the error if that takes too long
	Refuse          // reply the error
)

// Decision is an action with what it needs.
type Decision struct {
	Action Action
	To     replgroup.Peer // of Redirect
	Error  string         // of Hold and Refuse
}

// Owns reports whether the node's group serves a slot.
func (n *Node) Owns(s int) bool {
	if n.Marker == nil {
		return n.Alone
	}
	return n.Marker.Owned.Has(s) && (n.Closed == nil || !n.Closed.Has(s))
}

// Decide decides about a request for a slot. anyCopy says that a replica may run the request.
func (n *Node) Decide(s int, anyCopy bool) Decision {
	owned, released := n.Owns(s), n.Marker != nil && n.Marker.Holds(s)
	switch {
	case owned && (anyCopy || !n.Replica):
		return Decision{Action: Run}
	case n.Alone:
		return Decision{Action: Refuse, Error: MsgUnbound} // there is no other node to send the client to
	case released: // the slot is changing hands, and it is not known yet who gets it
		return Decision{Action: Hold, Error: MsgMoving}
	case !owned && (n.Marker == nil || !n.Marker.Owned.Has(s)):
		return n.elsewhere(s)
	case !owned && n.Primary == nil:
		return n.closed(s)
	case n.Primary == nil: // a failover is under way
		return Decision{Action: Hold, Error: MsgDown}
	}

	// The slot is this group's, but this node is a replica and the request needs the primary.
	return Decision{Action: Redirect, To: *n.Primary}
}

// closed decides about a slot of the marker that the topology has not confirmed.
func (n *Node) closed(s int) Decision {
	if n.Map != nil && n.Map.Topology.ID == n.Marker.Cluster {
		if owner := n.Map.Owner(s); owner != nil && owner.Name != n.Marker.Group {
			return n.elsewhere(s)
		}
	}
	return Decision{Action: Hold, Error: MsgDown}
}

// elsewhere decides about a slot that the node's group does not serve.
func (n *Node) elsewhere(s int) Decision {
	m := n.Marker
	if m == nil || n.Map == nil { // the node is starting
		return Decision{Action: Hold, Error: MsgDown}
	}
	owner := n.Map.Owner(s)
	if owner == nil {
		return Decision{Action: Refuse, Error: MsgUnbound}
	}

	// If the topology names this group, either the map or the marker is late. After a move, the
	// marker knows where the slot has gone.
	group := owner.Name
	if group == m.Group {
		if gone := m.Event == slot.Ceded || m.Event == slot.Cleaned; !gone || !m.Slots.Has(s) {
			return Decision{Action: Hold, Error: MsgMoving}
		}
		group = m.Other
	}

	// If the owner's primary is not known, its record may be about to arrive.
	if to, ok := n.Map.Primary(group); ok {
		return Decision{Action: Redirect, To: to}
	}
	return Decision{Action: Hold, Error: MsgDown}
}
