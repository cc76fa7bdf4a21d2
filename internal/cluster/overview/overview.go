// Package overview describes a cluster to its administrators: groups, slots, moves and problems.
// INFO, the metrics, the console and kevy cluster status all show an Overview.
package overview

import (
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// stuckAfter is how long a move may need for what follows its decision, before that is a problem.
// The copy has no such limit, because its time depends on the number of keys.
const stuckAfter = 5 * time.Minute

// Overview is a cluster as one node sees it.
type Overview struct {
	ID         string   `json:"id"`
	Groups     []Group  `json:"groups"`     // by name
	Unassigned slot.Set `json:"unassigned"` // the slots without an owner
	Moves      []Move   `json:"moves"`      // that have not ended, the oldest first
	// Failed is the newest move that has ended, if it has failed and nobody has cancelled it.
	Failed   *Move    `json:"failed,omitempty"`
	Problems []string `json:"problems"` // what is wrong and what to do, one sentence each
}

// Group is a replica group.
type Group struct {
	Name    string   `json:"name"`
	Slots   slot.Set `json:"slots"`
	Drained bool     `json:"drained"`
	Primary string   `json:"primary"` // its address; empty if the node knows none
	Nodes   int      `json:"nodes"`
	InSync  int      `json:"in_sync"`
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

// Of returns the overview of a map, or nil if m is nil.
func Of(m *topology.Map, now time.Time) *Overview {
	if m == nil {
		return nil
	}

	// Each group takes its slots out of Unassigned. The lists are empty and not nil, for the JSON.
	o := &Overview{ID: m.Topology.ID, Unassigned: slot.All(), Moves: []Move{}, Problems: []string{}}
	for i := range m.Topology.Groups {
		o.addGroup(m, &m.Topology.Groups[i])
	}
	if !o.Unassigned.Empty() {
		o.problem("No group owns the slots %.100s: start the group that had them.", o.Unassigned)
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

// addGroup lists a group, and notes a problem if it has no primary.
func (o *Overview) addGroup(m *topology.Map, t *topology.Group) {
	g := Group{Name: t.Name, Slots: t.Slots, Drained: t.Drained}
	if r := m.Records[g.Name]; r != nil {
		g.Nodes, g.InSync = len(r.Nodes), len(r.InSync)
	}
	if p, ok := m.Primary(g.Name); ok {
		g.Primary = p.Addr()
	} else {
		o.problem("etcd names no primary for the group %s: run kevy cluster status on one of its nodes.", g.Name)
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
	o.problem("The move %d from %s to %s has been %s for %d minutes: it waits for the primary of the group %s.",
		m.ID, m.From, m.To, m.State, m.Seconds/60, waitsFor)
}

func (o *Overview) problem(format string, args ...any) {
	o.Problems = append(o.Problems, fmt.Sprintf(format, args...))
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
