package replgroup

import "time"

// Status is the group as one node sees it. CLUSTER.STATUS returns it as JSON.
type Status struct {
	Name   string  `json:"name"` // cluster-group
	Self   Member  `json:"self"`
	Record *Record `json:"record"` // the newest that the node has read; nil if it has none

	Leading bool `json:"leading"` // this node is the primary of Record's epoch
	// Serving says that the group takes writes, as far as this node knows: it is the primary and has
	// a lease, or it hears such a primary.
	Serving bool `json:"serving"`
	// Joined says that the node has cluster-enabled, and that its log has a marker of slots.
	Joined bool `json:"joined,omitzero"`

	StoreError string       `json:"etcd_error"` // why the last request to etcd failed, or empty
	Nodes      []NodeStatus `json:"nodes"`      // in the order of Record.Nodes
	Problems   []string     `json:"problems"`   // what is wrong and what to do, one sentence each

	// Counters since the process began.
	Claims    uint64 `json:"claims"`     // epochs that this node has begun
	Drops     uint64 `json:"drops"`      // members that it has dropped as primary
	LeaseEnds uint64 `json:"lease_ends"` // how often its lease has run out
}

// NodesInSync counts the nodes that are in sync. A member of the record whose log may have lost
// frames does not count.
func (s *Status) NodesInSync() (n int) {
	for i := range s.Nodes {
		if s.Nodes[i].InSync {
			n++
		}
	}
	return n
}

// ShortID is the least number of digits of a node's id that name the node.
const ShortID = 8

// NodeStatus is one node of a Status.
type NodeStatus struct {
	Peer
	Primary   bool          `json:"primary"`
	InSync    bool          `json:"in_sync"`
	Reachable bool          `json:"reachable"` // it was heard within the failover time, or is this node
	Silent    time.Duration `json:"silent"`    // since it was last heard
	Frames    uint64        `json:"frames"`    // in its log, when it was last heard
	Behind    time.Duration `json:"behind"`    // see Replica.Behind; only the primary knows it
	Note      string        `json:"note"`      // what it is doing or why it is not in sync, or empty
}

// Plan says what forget or recover would do. The administrator confirms it by its revision.
type Plan struct {
	Revision int64    `json:"revision"` // of the record that the plan is made for
	Steps    []string `json:"steps"`    // what happens, one sentence each
	Risks    []string `json:"risks"`    // what may be lost; empty if nothing can be
}
