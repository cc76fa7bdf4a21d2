package topology

import (
	"context"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
)

// Key is the key of the topology in etcd. One etcd has one cluster.
const Key = replgroup.KeyPrefix + "cluster"

// Version is the format version of the topology.
const Version = 1

// Topology is all that a cluster has decided. It is never changed in place.
type Topology struct {
	Version int    `json:"version"`
	ID      string `json:"id"`     // random, from the founding
	Serial  uint64 `json:"serial"` // grows by one with each write

	Groups []Group `json:"groups"` // by name
	// Moves has the moves that are under way, and a few that have ended. The oldest is first.
	Moves []Move `json:"moves"`
	// ClockMS is the time of the newest marker of any move that has ended. Later markers get later
	// times, whatever the clocks say.
	ClockMS int64 `json:"clock_ms"`
}

// Group is a replica group of a cluster.
type Group struct {
	Name  string   `json:"name"` // cluster-group
	Slots slot.Set `json:"slots"`
	// Drained says that a rebalance gives the group no slots.
	Drained bool `json:"drained,omitzero"`
	// Lost has the ids of the groups that were forgotten while they had this entry. Only their backups
	// may take its slots. An older kevy drops the field when it writes the topology, and with it only
	// that check.
	Lost []string `json:"lost_ids,omitzero"`
}

// Move takes slots from one group to another. A group takes part in one move at a time.
type Move struct {
	ID    uint64    `json:"id"` // the Serial of the topology that recorded the move
	From  string    `json:"from"`
	To    string    `json:"to"`
	Slots slot.Set  `json:"slots"`
	State MoveState `json:"state"`
	Why   string    `json:"why,omitzero"` // the reason of an abort

	// Cancelled says that an administrator has aborted the move.
	Cancelled bool `json:"cancelled,omitzero"`
	// CreatedMS and UpdatedMS are for people. They come from the clocks of different nodes.
	CreatedMS int64 `json:"created_ms,omitzero"`
	UpdatedMS int64 `json:"updated_ms,omitzero"`

	Release    Release `json:"release,omitzero"`     // from the switch on
	AcquiredMS int64   `json:"acquired_ms,omitzero"` // the time of the target's marker acquired
}

// MoveState says how far a move is. A move goes from Queued to Copying, and then either to
// Switched and Done, or to Aborted and Failed. moves.go has the rules.
type MoveState string

// The states of a move.
const (
	Queued   MoveState = "queued" // one of the groups has an earlier move
	Copying  MoveState = "copying"
	Switched MoveState = "switched" // the target owns the slots
	Done     MoveState = "done"     // and the source has deleted their keys
	Aborted  MoveState = "aborted"  // the source keeps the slots
	Failed   MoveState = "failed"   // and the target has deleted its copies
)

// Ended reports whether neither group has anything left to do for the move.
func (m *Move) Ended() bool { return m.State == Done || m.State == Failed }

// Group returns the group with the given name, or nil.
func (t *Topology) Group(name string) *Group {
	if i := slices.IndexFunc(t.Groups, func(g Group) bool { return g.Name == name }); i >= 0 {
		return &t.Groups[i]
	}
	return nil
}

// slotsOf returns the slots of a group, which may be missing.
func (t *Topology) slotsOf(name string) slot.Set {
	if g := t.Group(name); g != nil {
		return g.Slots
	}
	return slot.Set{}
}

// Unassigned returns the slots without an owner.
func (t *Topology) Unassigned() slot.Set {
	free := slot.All()
	for i := range t.Groups {
		free = free.Without(t.Groups[i].Slots)
	}
	return free
}

// Map is the cluster as one node sees it. It is never changed in place. CLUSTER.MAP returns it as
// JSON.
type Map struct {
	Topology *Topology                    `json:"topology"`
	Records  map[string]*replgroup.Record `json:"records"` // by the name of the group; some may be missing
	// Outside has the records of the groups that have cluster-enabled and are not in the topology.
	Outside map[string]*replgroup.Record `json:"outside,omitempty"`
}

// Owner returns the group that owns a slot, or nil.
func (m *Map) Owner(s int) *Group {
	for i := range m.Topology.Groups {
		if g := &m.Topology.Groups[i]; g.Slots.Has(s) {
			return g
		}
	}
	return nil
}

// Primary returns the primary of a group. It returns false if the node knows none.
func (m *Map) Primary(group string) (replgroup.Peer, bool) {
	if r := m.Records[group]; r != nil {
		return r.Node(r.Primary)
	}
	return replgroup.Peer{}, false
}

// GroupID returns the id of the group that has a name now, or "" if the node has no record of it.
func (m *Map) GroupID(group string) string {
	if r := m.Records[group]; r != nil {
		return slot.GroupID(r.Seed)
	}
	return ""
}

// NeedsOlderFormat is replgroup.Record.NeedsOlderFormat for all groups. After a move, nodes read
// the past of their slots in the logs of other groups. m may be nil.
func (m *Map) NeedsOlderFormat(format int) string {
	if m == nil {
		return "the topology of the cluster is not known yet"
	}
	for _, g := range m.Topology.Groups {
		if why := m.Records[g.Name].NeedsOlderFormat(format); why != "" {
			return why
		}
	}
	return ""
}

// CanMove returns nil if a group can take part in a move. A node without cluster-enabled could not
// serve a part of the slots.
func (m *Map) CanMove(group string) error {
	if r := m.Records[group]; r != nil {
		return allEnabled(group, r)
	}
	return fmt.Errorf("etcd has no record of the group %s", group)
}

func allEnabled(group string, r *replgroup.Record) error {
	if i := slices.IndexFunc(r.Nodes, func(p replgroup.Peer) bool { return !p.ClusterEnabled }); i >= 0 {
		return fmt.Errorf("the node %s of the group %s runs without cluster-enabled; restart it with "+
			"cluster-enabled yes, or forget it", r.Nodes[i].Addr(), group)
	}
	return nil
}

// Source keeps a node's Map up to date. All methods are safe for concurrent use.
type Source interface {
	// Map returns the newest map that the node has. It is nil until the node has read the topology.
	Map() *Map
	// Changed returns a channel that is closed when the map changes. Take it before calling Map.
	Changed() <-chan struct{}
	// Read returns a map with the topology that etcd has now. The read is linearizable.
	Read(ctx context.Context) (*Map, error)
	// Update calls change with a copy of the newest topology, whose Serial is already raised, and
	// writes the copy by compare-and-swap. It begins again if another write came first. If change
	// returns an error, nothing is written. After an error of etcd the write may have happened, or
	// may still happen.
	Update(ctx context.Context, change func(*Topology) error) (*Topology, error)
}
