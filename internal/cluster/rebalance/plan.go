// Package rebalance spreads the slots of a cluster over its replica groups. It is the work of kevy
// cluster rebalance and drain, and uses only commands that any client can send.
//
// A Plan names the group that each moving slot is to end up in. Run starts a move wherever the
// topology differs from that and both groups are free. So a move that has failed is started again,
// and a run that was interrupted needs no record: the next plan begins with what is there.
package rebalance

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// Options say what to plan.
type Options struct {
	// Drain, if not empty, is a group to empty. Only its slots move.
	Drain string
	// Include names drained groups that take slots again.
	Include []string
}

// Plan is what a rebalance will do.
type Plan struct {
	Groups []Share    `json:"groups"`
	Moves  []Transfer `json:"moves"` // those that are under way come first
}

// Share is how many slots a group has now, and will have.
type Share struct {
	Name    string `json:"name"`
	Before  int    `json:"before"`
	After   int    `json:"after"`
	Drained bool   `json:"drained"` // afterwards
}

// Transfer is one move of a Plan.
type Transfer struct {
	From     string   `json:"from"`
	To       string   `json:"to"`
	Slots    slot.Set `json:"slots"`
	UnderWay bool     `json:"under_way"`
}

// member is a group while a plan is made.
type member struct {
	topology.Group
	quota int
}

// New plans the fewest slots to move so that the groups differ by at most one slot. It counts on
// the moves that are under way.
func New(t *topology.Topology, o Options) (p Plan, err error) {
	groups, err := members(t, o)
	if err != nil {
		return p, err
	}

	// The slots of a move that is under way count as the target's, so they are not planned again.
	for i := range t.Moves {
		if mv := &t.Moves[i]; mv.Undecided() {
			p.transfer(find(groups, mv.From), find(groups, mv.To), mv.Slots, true)
		}
	}
	setQuotas(groups, o.Drain)

	// Slots leave from the upper end. So the last group takes first, and ranges follow the names.
	for _, to := range slices.Backward(groups) {
		for _, from := range groups {
			if n := min(from.Slots.Len()-from.quota, to.quota-to.Slots.Len()); n > 0 {
				p.transfer(from, to, pick(from.Slots, to.Slots, n), false)
			}
		}
	}

	// The groups' slots now are those after the plan, so the topology tells how many they had.
	for _, g := range groups {
		p.Groups = append(p.Groups, Share{g.Name, t.Group(g.Name).Slots.Len(), g.quota, g.Drained})
	}
	return p, nil
}

// members returns the groups, drained as the options say.
func members(t *topology.Topology, o Options) (groups []*member, err error) {
	for _, name := range append(slices.Clip(o.Include), o.Drain) {
		if name != "" && t.Group(name) == nil {
			return nil, UnknownGroup(t, name)
		}
	}
	for _, g := range t.Groups {
		// A group that was drained earlier stays so, unless the options include it.
		g.Drained = g.Name == o.Drain || g.Drained && !slices.Contains(o.Include, g.Name)
		groups = append(groups, &member{Group: g})
	}
	if !slices.ContainsFunc(groups, func(g *member) bool { return !g.Drained }) {
		return nil, errors.New("no replica group can take the slots: start one with another cluster-group, " +
			"or name a drained one with kevy cluster rebalance --include")
	}
	return groups, nil
}

// find returns the group with a name. For a name that the topology lacks, it returns a group that
// is in no plan.
func find(groups []*member, name string) *member {
	if i := slices.IndexFunc(groups, func(g *member) bool { return g.Name == name }); i >= 0 {
		return groups[i]
	}
	return &member{Name: name}
}

// transfer adds a move to the plan, and changes the slots of both groups as if it had ended.
func (p *Plan) transfer(from, to *member, slots slot.Set, underWay bool) {
	from.Slots, to.Slots = from.Slots.Without(slots), to.Slots.Union(slots)
	p.Moves = append(p.Moves, Transfer{from.Name, to.Name, slots, underWay})
}

// setQuotas decides how many slots each group is to have.
func setQuotas(groups []*member, drain string) {
	// Each quota begins as what the group has. Drained groups give up all their slots, but a drain of
	// one group empties only that group.
	var takers []*member
	spare := 0
	for _, g := range groups {
		g.quota = g.Slots.Len()
		switch {
		case !g.Drained:
			takers = append(takers, g)
		case drain == "" || g.Name == drain:
			spare, g.quota = spare+g.quota, 0
		}
	}

	// Each freed slot goes to the group that has the fewest.
	byQuota := func(a, b *member) int { return cmp.Compare(a.quota, b.quota) }
	for range spare {
		slices.MinFunc(takers, byQuota).quota++
	}

	// A drain moves no other slots. A rebalance goes on until no two groups differ by more than one.
	if drain != "" {
		return
	}
	for {
		least, most := slices.MinFunc(takers, byQuota), slices.MaxFunc(takers, byQuota)
		if most.quota-least.quota <= 1 {
			return
		}
		least.quota, most.quota = least.quota+1, most.quota-1
	}
}

// pick chooses n of the slots from for a group that has the slots to, so that few ranges result. It
// prefers a range that adjoins one of that group, and then the shortest, which may go as a whole.
//
// REQUIRES: from has at least n slots.
func pick(from, to slot.Set, n int) (picked slot.Set) {
	for n > 0 {
		// The lowest rank wins. It is the range's length, made negative if the range adjoins the taker's
		// slots.
		below := func(r slot.Range) bool { return r.First > 0 && to.Has(r.First-1) }
		rank := func(r slot.Range) int {
			if below(r) || r.Last+1 < slot.Count && to.Has(r.Last+1) {
				return r.Last - r.First - slot.Count
			}
			return r.Last - r.First
		}
		r := slices.MinFunc(from.Ranges(), func(a, b slot.Range) int { return cmp.Compare(rank(a), rank(b)) })

		// A range that is too long is cut. The part next to the taker's slots goes, or else the upper
		// end.
		if below(r) {
			r.Last = min(r.Last, r.First+n-1)
		} else {
			r.First = max(r.First, r.Last-n+1)
		}

		part := slot.SetOf(r)
		from, to, picked, n = from.Without(part), to.Union(part), picked.Union(part), n-part.Len()
	}
	return picked
}

// remaining returns the moves that take the slots from where they are to where the plan wants them.
func (p *Plan) remaining(t *topology.Topology) (moves []Transfer) {
	// A group's goal is the slots that the plan brings to it. A slot that moves twice counts for its
	// last group.
	goal := map[string]slot.Set{}
	for _, mv := range p.Moves {
		goal[mv.From], goal[mv.To] = goal[mv.From].Without(mv.Slots), goal[mv.To].Union(mv.Slots)
	}

	// The slots come from whoever has them now. The last group takes first, as in New.
	for _, share := range slices.Backward(p.Groups) {
		want := goal[share.Name]
		for i := 0; i < len(t.Groups) && !want.Empty(); i++ {
			from := &t.Groups[i]
			if slots := from.Slots.Intersect(want); from.Name != share.Name && !slots.Empty() {
				moves = append(moves, Transfer{From: from.Name, To: share.Name, Slots: slots})
			}
		}
	}
	return moves
}

// UnknownGroup returns the error for a name that no group has. It lists the groups.
func UnknownGroup(t *topology.Topology, name string) error {
	var names []string
	for _, g := range t.Groups {
		names = append(names, g.Name)
	}
	return fmt.Errorf("the cluster has no replica group %q: name a group by its cluster-group, one of %s", name,
		strings.Join(names, ", "))
}
