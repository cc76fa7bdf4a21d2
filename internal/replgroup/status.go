package replgroup

import (
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/replgroup/health"
)

// Status is the group as one node sees it. CLUSTER.STATUS returns it as JSON.
type Status struct {
	Name   string  `json:"name"` // cluster-group
	Self   Member  `json:"self"`
	Record *Record `json:"record"` // the newest that the node has read; nil if it has none

	// TakesWrites is the measure of the group's health: whether a write would be acknowledged now.
	TakesWrites    health.Writes `json:"takes_writes"`
	TakesDeletions bool          `json:"takes_deletions"` // reads and deletions work, even if growth does not

	Leading bool `json:"leading"` // this node is the primary of Record's epoch
	// Serving says that clients belong at the record's primary: this node is the primary and has a
	// lease and enough members, or it hears such a primary.
	Serving bool `json:"serving"`
	// Joined says that the node has cluster-enabled, and that its log has a marker of slots.
	Joined bool `json:"joined,omitzero"`

	StoreError string       `json:"etcd_error"` // why the last request to etcd failed, or empty
	Nodes      []NodeStatus `json:"nodes"`      // in the order of Record.Nodes
	health.List
	// Notes say what an administrator should know, although the group is healthy with it.
	Notes []string `json:"notes,omitzero"`

	// Counters since the process began.
	Claims    uint64 `json:"claims"`     // epochs that this node has begun
	Drops     uint64 `json:"drops"`      // members that it has dropped as primary
	LeaseEnds uint64 `json:"lease_ends"` // how often its lease has run out
}

// NodesInSync counts the nodes that are in sync and answer. A member of the record whose log may
// have lost frames does not count.
func (s *Status) NodesInSync() (n int) {
	for i := range s.Nodes {
		if s.Nodes[i].InSync && s.Nodes[i].Reachable {
			n++
		}
	}
	return n
}

// Ready reports whether the node should get clients: reads and deletions work, and the node is in
// sync. A node with replica-priority 0 never is, so it counts as ready.
func (s *Status) Ready() bool {
	return s.TakesDeletions && slices.ContainsFunc(s.Nodes, func(n NodeStatus) bool {
		return n.ID == s.Self.ID && (n.InSync || n.Priority == 0)
	})
}

// Complete fills in what a node of an older kevy leaves out of its status.
func (s *Status) Complete() {
	if s.TakesWrites != "" {
		return
	}
	if s.TakesWrites, s.TakesDeletions = health.No, s.Serving; s.Serving {
		s.TakesWrites = health.Yes
	}
	for _, text := range s.Problems[min(len(s.Details), len(s.Problems)):] {
		s.Details = append(s.Details, health.Problem{Code: health.Unclassified, Text: text})
	}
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

	Room        Room          `json:"room,omitzero"`
	ClockAhead  time.Duration `json:"clock_ahead"`          // at least, of this node's clock; negative if behind
	Unannounced bool          `json:"unannounced,omitzero"` // it has replica-announced no
}

// Plan says what forget or recover would do. The administrator confirms it by its revision.
type Plan struct {
	Revision int64    `json:"revision"` // of the record that the plan is made for
	Steps    []string `json:"steps"`    // what happens, one sentence each
	Risks    []string `json:"risks"`    // what may be lost; empty if nothing can be
}
