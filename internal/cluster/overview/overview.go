// Package overview describes a cluster to its administrators: groups, slots, moves and problems.
// INFO, the metrics, the console and kevy cluster status all show an Overview.
package overview

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// stuckAfter is how long a move may need for what follows its decision, before that is a problem.
// The copy has no such limit, because its time depends on the number of keys.
const stuckAfter = 5 * time.Minute

// Overview is a cluster as one node sees it.
type Overview struct {
	ID         string   `json:"id"`
	Groups     []Group  `json:"groups"`     // by name, and then those that are outside
	Unassigned slot.Set `json:"unassigned"` // the slots without an owner
	Moves      []Move   `json:"moves"`      // that have not ended, the oldest first
	// Failed is the newest move that has ended, if it has failed and nobody has cancelled it.
	Failed *Move `json:"failed,omitempty"`

	TakesWrites health.Writes `json:"takes_writes"` // for all slots
	health.List               // with the problems of each group
}

// Group is a replica group.
type Group struct {
	Name    string   `json:"name"`
	Slots   slot.Set `json:"slots"`
	Drained bool     `json:"drained"`
	Primary string   `json:"primary"` // its address; empty if the node knows none
	Nodes   int      `json:"nodes"`
	InSync  int      `json:"in_sync"` // and answering; 0 if the group has not answered

	TakesWrites health.Writes `json:"takes_writes"`
	Outside     bool          `json:"outside,omitzero"` // it has not joined the cluster
}

// Move is a move of slots.
type Move struct {
	ID    uint64             `json:"id"`
	From  string             `json:"from"`
	To    string             `json:"to"`
	Slots slot.Set           `json:"slots"`
	State topology.MoveState `json:"state"`
	Why   string             `json:"why,omitempty"` // the reason of an abort
	// Seconds is the time in this state. Another node's clock has set its start.
	Seconds int64 `json:"seconds"`
}

// Of returns the overview of a map, or nil if m is nil. answer returns what a group says of itself.
func Of(m *topology.Map, now time.Time, answer func(group string) Answer) *Overview {
	if m == nil {
		return nil
	}

	// Each group takes its slots out of Unassigned. The lists are empty and not nil, for the JSON.
	o := &Overview{
		ID: m.Topology.ID, Unassigned: slot.All(), Moves: []Move{}, TakesWrites: health.Yes, List: health.ListOf(),
	}
	for i := range m.Topology.Groups {
		t := &m.Topology.Groups[i]
		o.addGroup(Group{Name: t.Name, Slots: t.Slots, Drained: t.Drained}, m.Records[t.Name], answer(t.Name))
	}
	for _, name := range slices.Sorted(maps.Keys(m.Outside)) {
		o.addGroup(Group{Name: name, Outside: true}, m.Outside[name], answer(name))
	}
	if !o.Unassigned.Empty() {
		o.TakesWrites = health.No
		o.Add(o.unassigned())
	}

	// Moves that are under way are listed. Of those that have ended only the newest matters, so a
	// later success clears a failure.
	var lastEndMS int64
	for i := range m.Topology.Moves {
		t := &m.Topology.Moves[i]
		move := Move{t.ID, t.From, t.To, t.Slots, t.State, t.Why, max(0, now.UnixMilli()-t.UpdatedMS) / 1000}
		if !t.Ended() {
			o.addMove(&move, t)
		} else if t.UpdatedMS >= lastEndMS {
			o.Failed, lastEndMS = nil, t.UpdatedMS
			if t.State == topology.Failed && !t.Cancelled {
				o.Failed = &move
			}
		}
	}
	return o
}

// unassigned returns the problem of the slots without an owner. It proposes the group with the
// fewest slots among those that can take them.
func (o *Overview) unassigned() health.Problem {
	p := health.Problemf(health.SlotsUnassigned, "No group owns the slots %.100s, so their keys are missing: start the "+
		"group that had them. If it is gone, or was restored from before they moved to it, run kevy cluster assign.",
		o.Unassigned)
	able := slices.DeleteFunc(slices.Clone(o.Groups), func(g Group) bool {
		return g.Drained || g.Outside || g.Primary == "" || g.TakesWrites != health.Yes
	})
	if len(able) == 0 {
		return p
	}
	g := slices.MinFunc(able, func(a, b Group) int { return a.Slots.Len() - b.Slots.Len() })
	return p.Mend(health.Tool(g.Primary, "assign", g.Name))
}

// addGroup lists a group with its problems. r is the group's record, or nil.
func (o *Overview) addGroup(g Group, r *replgroup.Record, a Answer) {
	if r != nil {
		g.Nodes = len(r.Nodes)
		if p, ok := r.Node(r.Primary); ok {
			g.Primary = p.Addr()
		}
	}

	// The record in etcd stays as it is when a group dies. So only the group's answer counts.
	g.TakesWrites = health.Unknown
	switch s := a.Status; {
	case s != nil:
		if g.TakesWrites, g.InSync = s.TakesWrites, s.NodesInSync(); s.Name == "" {
			g.InSync = g.Nodes // a single server
		}
		for _, p := range s.Details {
			o.AddOf(g.Name, p)
		}
	case errors.Is(a.Err, errOlder):
		o.AddOf(g.Name, health.Problemf(health.UpgradeNeeded, "Only kevy cluster status can tell the group's health: %v.",
			a.Err))
	case a.Err != nil:
		o.AddOf(g.Name, health.Problemf(health.GroupDown, "No node answers (%v); start the group's nodes.", a.Err))
	case g.Primary == "":
		p := health.Problemf(health.GroupDown,
			"etcd names no primary for the group %s: run kevy cluster status on one of its nodes.", g.Name)
		p.Group = g.Name
		o.Add(p)
	}

	// A group without slots refuses no write when it is down.
	if !g.Slots.Empty() {
		o.TakesWrites = o.TakesWrites.And(g.TakesWrites)
	}
	o.Groups, o.Unassigned = append(o.Groups, g), o.Unassigned.Without(g.Slots)
}

// addMove lists a move that has not ended, and notes a problem if it is stuck after its decision.
func (o *Overview) addMove(m *Move, t *topology.Move) {
	o.Moves = append(o.Moves, *m)
	if t.Undecided() || m.Seconds < int64(stuckAfter/time.Second) {
		return
	}
	waitsFor := m.From
	if t.Occupies(m.To) {
		waitsFor = m.To
	}
	o.problem(health.MoveStuck,
		"The move %d from %s to %s has been %s for %d minutes: it waits for the primary of the group %s.",
		m.ID, m.From, m.To, m.State, m.Seconds/60, waitsFor)
}

func (o *Overview) problem(code health.Code, format string, args ...any) {
	o.Add(health.Problemf(code, format, args...))
}

// AddOf adds a problem of a group.
func (o *Overview) AddOf(group string, p health.Problem) {
	p.Group, p.Text = group, group+": "+p.Text
	o.Add(p)
}

// Joined returns the number of groups that are part of the cluster.
func (o *Overview) Joined() (n int) {
	for i := range o.Groups {
		if !o.Groups[i].Outside {
			n++
		}
	}
	return n
}

// SlotsOf returns how many slots a group owns.
func (o *Overview) SlotsOf(group string) int {
	for i := range o.Groups {
		if g := &o.Groups[i]; g.Name == group {
			return g.Slots.Len()
		}
	}
	return 0
}

// Held returns the number of slots whose commands wait for the end of a move. m is the newest
// marker of a group, or nil.
func Held(m *slot.Marker) int {
	if m == nil || m.Event != slot.Released {
		return 0
	}
	return m.Slots.Len()
}
