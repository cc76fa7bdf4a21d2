package topology

import (
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/base/slot"
)

// A log has slots of another group if the log is too old, as after a restore, or if the topology
// is, as after a restore of etcd. Keys are deleted only when the other group's log shows which it
// is.

// settle tries to end a conflict of the marker with the topology. It returns nil if it has taken a
// step, and otherwise the conflict with what it waits for.
func (ms *Membership) settle(ctx context.Context, marker *slot.Marker, conflict error) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	_ = ms.Review(ctx) // the slots without a conflict need not wait; Run reviews again
	m, err := ms.w.Read(ctx)
	if err != nil || marker.Moving() {
		return errors.Join(conflict, err)
	}

	t, group, why := m.Topology, ms.w.o.Group, "It waits until their log and the topology agree"
	for i := range t.Groups {
		owner := t.Groups[i].Name
		slots := t.Groups[i].Slots.Intersect(marker.Owned)
		if owner == group || slots.Empty() {
			continue
		}
		theirs, err := ms.host.MarkerOf(ctx, owner)
		if err != nil {
			why = fmt.Sprintf("Start the group %s, whose log shows who is right (%v)", owner, err)
			continue
		}
		if theirs == nil || theirs.Cluster != t.ID {
			continue
		}

		// An owner whose log lacks the slots gives them up by itself.
		slots = slots.Intersect(theirs.Owned)
		switch older, newer := t.compare(marker, theirs, slots); {
		case !older.Empty():
			return ms.giveUp(ctx, marker, owner, older)
		case !newer.Empty():
			return ms.takeBack(ctx, marker, owner, newer)
		case !slots.Empty():
			why = "The logs do not show who is right. Start the group that has the wrong data with empty directories, " +
				"or restore all groups to one time with kevy restore --cluster"
		}
	}
	return fmt.Errorf("%w. %s", conflict, why)
}

// compare judges slots that two logs have, and that the topology gives to theirs. Our keys are
// older if they came to their group later, or if the topology has seen all our moves. Ours are
// newer if they came to us after the topology's last move.
func (t *Topology) compare(ours, theirs *slot.Marker, slots slot.Set) (older, newer slot.Set) {
	registered := t.Group(ours.Group) != nil
	for n := range slots.Slots() {
		switch ms := ours.ArrivedMS(n); {
		case ms <= theirs.ArrivedMS(n), ms <= t.ClockMS && registered:
			older.Add(n)
		case ms > t.ClockMS:
			newer.Add(n)
		}
	}
	return older, newer
}

// giveUp logs that slots have moved away. The group's Mover then deletes their keys.
func (ms *Membership) giveUp(ctx context.Context, marker *slot.Marker, owner string, slots slot.Set) error {
	// The markers need a number that no move has.
	t, err := ms.w.Update(ctx, func(t *Topology) error {
		t.Serial = max(t.Serial, marker.Move+1)
		if t.Moving(ms.w.o.Group) || !slots.Without(t.slotsOf(owner)).Empty() {
			return errChanged
		}
		return nil
	})
	if err != nil {
		return err
	}
	ms.w.o.Logger.Warn("the group's log is older than a move of some slots: deleting its old copies of their keys",
		"group", ms.w.o.Group, "slots", slots.String(), "owner", owner)
	return ms.host.Mark(marker, marker.Next(slot.Ceded, t.Serial, slots, owner, 0))
}

// takeBack corrects a topology that is older than the move which has brought slots to this group.
func (ms *Membership) takeBack(ctx context.Context, marker *slot.Marker, owner string, slots slot.Set) error {
	_, err := ms.w.Update(ctx, func(t *Topology) error {
		if ms.host.Marker() != marker || t.Moving(owner) || !slots.Without(t.slotsOf(owner)).Empty() {
			return errChanged
		}
		t.give(slots, owner, "")
		mine := t.slotsOf(ms.w.o.Group).Union(slots)
		t.enter(ms.w.o.Group, mine, marker, marker.Owned.Without(mine).Without(t.Unassigned()).Empty())
		return nil
	})
	if err == nil {
		ms.w.o.Logger.Warn("the topology and another group's log are older than a move of some slots: taking them back",
			"group", ms.w.o.Group, "slots", slots.String(), "other", owner)
	}
	return err
}
