package clusterfeed

import (
	"fmt"
	"maps"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
)

// Ledger says where each slot is, as far as a consumer has read. The consumer stores its JSON with
// the positions of the groups, so every later version must read it. A Ledger is never changed in
// place.
type Ledger struct {
	Groups  map[string]Group `json:"groups"`
	Transit []Transit        `json:"transit,omitempty"`
}

// Group is a replica group in a ledger. A group that the ledger lacks is idle.
type Group struct {
	State State    `json:"state,omitzero"`
	Slots slot.Set `json:"slots,omitzero"` // whose changes the consumer takes from this group
	// Marker names the last marker that the consumer has passed, if that marker is known.
	Marker string `json:"marker,omitzero"`
	// Since is the lowest number that the group's next move can have. It may be lower than need be.
	Since uint64 `json:"since,omitzero"`
}

// State says whether a consumer reads a group.
type State string

// The states of a group.
const (
	Idle    State = ""        // it has no slots
	Joining State = "joining" // it has got slots, and the consumer has no position in it yet
	Reading State = "reading" // the consumer has a position in it
	Lost    State = "lost"    // its feed can't continue from the consumer's position
)

// Transit is slots that the source has released, and the target has not acquired.
type Transit struct {
	Move  uint64   `json:"move"`
	From  string   `json:"from"`
	To    string   `json:"to"`
	Slots slot.Set `json:"slots"`
	Ceded bool     `json:"ceded,omitzero"` // the source will not keep the slots
}

// Reads reports whether the consumer has a position in a group.
func (l *Ledger) Reads(group string) bool { return l.Groups[group].State == Reading }

// Missing returns the slots that a gap has taken out of the ledger.
func (l *Ledger) Missing() slot.Set {
	missing := slot.All()
	for _, g := range l.Groups {
		missing = missing.Without(g.Slots)
	}
	for i := range l.Transit {
		missing = missing.Without(l.Transit[i].Slots)
	}
	return missing
}

// damaged reports whether a gap has yet to be repaired.
func (l *Ledger) damaged() bool {
	for _, g := range l.Groups {
		if g.State == Lost {
			return true
		}
	}
	return !l.Missing().Empty()
}

func (l *Ledger) clone() *Ledger {
	c := &Ledger{Groups: map[string]Group{}, Transit: slices.Clone(l.Transit)}
	maps.Copy(c.Groups, l.Groups)
	return c
}

// nameOf returns what tells a marker from the others of its group.
func nameOf(m *slot.Marker) string { return fmt.Sprint(m.Move, " ", m.Event) }

// after returns the ledger after a marker of a group. It returns nil if the consumer has to wait,
// because the marker acquires slots whose earlier changes are still ahead in other groups.
func (l *Ledger) after(name string, m *slot.Marker) *Ledger {
	l = l.clone()
	g := l.Groups[name]
	g.Marker, g.Since = nameOf(m), max(g.Since, m.Move)
	l.dropSkipped(name, m.Move)

	// Released slots are in transit until the source keeps them or the target acquires them.
	switch m.Event {
	case slot.Released:
		// Slots that a gap has taken from the group stay missing.
		if slots := g.Slots.Intersect(m.Slots); !slots.Empty() {
			l.Transit = append(l.Transit, Transit{Move: m.Move, From: name, To: m.Other, Slots: slots})
		}
	case slot.Kept:
		g.Slots = g.Slots.Union(l.take(m.Move))
	case slot.Acquired:
		// Each acquired slot must come out of this move's transit, be here already, or be missing. Any
		// other slot is still with an earlier owner.
		arrived := l.take(m.Move)
		if m.Other == "" {
			l.dropAssigned(m.Slots)
			g.Slots = g.Slots.Without(m.Slots)
		}
		if !m.Slots.Without(g.Slots).Without(l.Missing()).Empty() {
			return nil
		}
		g.Slots = g.Slots.Union(arrived)
	case slot.Ceded:
		l.cede(m.Move)
	default: // the other markers move no slots
	}

	// The marker lists the slots that the group has after it. So released slots leave the group here.
	g.Slots = g.Slots.Intersect(m.Owned)

	// A group that has ceded its last slots becomes idle, unless other slots are on their way to it.
	if m.Event == slot.Ceded && m.Owned.Empty() && !l.awaits(name) {
		g = Group{State: Idle, Since: m.Move + 1}
	}
	l.Groups[name] = g
	return l
}

// awaits reports whether a group has logged a marker "acquired" that the consumer needs.
func (l *Ledger) awaits(name string) bool {
	return slices.ContainsFunc(l.Transit, func(t Transit) bool { return t.To == name && t.Ceded })
}

// drained reports whether a group has released its last slots, and the consumer has seen their
// target acquire them. The group's next marker can only be "ceded" then.
func (l *Ledger) drained(name string) bool {
	g := l.Groups[name]
	return g.Slots.Empty() && g.Marker == nameOf(&slot.Marker{Move: g.Since, Event: slot.Released}) &&
		!slices.ContainsFunc(l.Transit, func(t Transit) bool { return t.Move == g.Since })
}

// take removes the slots of a move from the transit, and returns them.
func (l *Ledger) take(move uint64) (slots slot.Set) {
	if i := slices.IndexFunc(l.Transit, func(t Transit) bool { return t.Move == move }); i >= 0 {
		slots = l.Transit[i].Slots
		l.Transit = slices.Delete(l.Transit, i, i+1)
	}
	return slots
}

// dropSkipped makes the slots missing that a group should have acquired before a move. The numbers
// in a log rise, so the marker "acquired" was in another log: that of an earlier group with the
// same name, or one that a backup has replaced.
func (l *Ledger) dropSkipped(name string, move uint64) {
	l.Transit = slices.DeleteFunc(l.Transit, func(t Transit) bool { return t.To == name && t.Ceded && t.Move < move })
}

// dropAssigned makes slots missing that a group has got without a move. Their keys may be older
// than the changes that the consumer has.
func (l *Ledger) dropAssigned(slots slot.Set) {
	for name, g := range l.Groups {
		g.Slots = g.Slots.Without(slots)
		l.Groups[name] = g
	}
	for i := range l.Transit {
		l.Transit[i].Slots = l.Transit[i].Slots.Without(slots)
	}
}

// cede records that the target of a move has logged "acquired". An idle target must be read now.
func (l *Ledger) cede(move uint64) {
	i := slices.IndexFunc(l.Transit, func(t Transit) bool { return t.Move == move })
	if i < 0 {
		return
	}
	t := &l.Transit[i]
	t.Ceded = true
	switch target := l.Groups[t.To]; {
	case target.State == Idle:
		l.Groups[t.To] = Group{State: Joining, Since: target.Since}
	case target.State == Lost, target.State == Reading && target.Since > move:
		l.take(move) // nobody will read the target's "acquired", so the slots are missing
	default: // the target's reader will come to "acquired" by itself
	}
}

// without returns the ledger after a gap in a group. The slots whose next marker would have come
// from that group are missing then.
func (l *Ledger) without(name string) *Ledger {
	l = l.clone()

	// A drained group may be forgotten before the consumer has read "ceded". No change is missing, so
	// a new group of that name is joined like any other.
	if l.drained(name) {
		g := Group{State: Idle, Since: l.Groups[name].Since + 1}
		if l.awaits(name) {
			g.State = Joining
		}
		l.Groups[name] = g
		return l
	}

	l.Groups[name] = Group{State: Lost}
	l.Transit = slices.DeleteFunc(l.Transit, func(t Transit) bool {
		return t.From == name && !t.Ceded || t.To == name && t.Ceded
	})
	return l
}
