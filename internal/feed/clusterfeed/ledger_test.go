package clusterfeed

import (
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// step is a marker that the reader of a group comes to. Without a marker, the reader finds a gap.
type step struct {
	group  string
	marker slot.Marker
}

// walk returns the ledger after some steps, at none of which the consumer may have to wait.
func walk(t *testing.T, l *Ledger, steps []step) *Ledger {
	t.Helper()
	for _, s := range steps {
		if s.marker.Event == "" {
			l = l.without(s.group)
		} else if l = l.after(s.group, &s.marker); l == nil {
			t.Fatalf("the consumer waits at %s in %s", s.marker.Event, s.group)
		}
	}
	return l
}

// TestLedgerDoesNotWaitForALostMarker: slots whose marker "acquired" is in no log that the consumer
// reads become missing, in whichever order the readers come to the markers.
func TestLedgerDoesNotWaitForALostMarker(t *testing.T) {
	moved := slot.SetOf(slot.Range{Last: 99})
	rest := slot.All().Without(moved)
	released := step{"g1", slot.Marker{Event: slot.Released, Move: 5, Slots: moved, Other: "g2", Owned: rest}}
	ceded := step{"g1", slot.Marker{Event: slot.Ceded, Move: 5, Slots: moved, Other: "g2", Owned: rest}}
	later := step{"g2", slot.Marker{Event: slot.Importing, Move: 9}}
	assigned := step{"g1", slot.Marker{Event: slot.Acquired, Move: 9, Slots: moved, Owned: slot.All()}}

	for name, steps := range map[string][]step{
		"the target is behind": {released, ceded, later},
		"the target is ahead":  {later, released, ceded},
		"an assignment":        {released, ceded, assigned},
	} {
		t.Run(name, func(t *testing.T) {
			l := &Ledger{Groups: map[string]Group{"g1": {State: Reading, Slots: slot.All()}, "g2": {State: Reading}}}
			if missing := walk(t, l, steps).Missing(); missing != moved {
				t.Errorf("the slots %q are missing", missing)
			}
		})
	}
}

// TestGapInADrainedGroup: g2 gives its slots to g1 and is forgotten, and a new g2 gets them back.
// The consumer loses the old log before its marker "ceded". That is a gap only if it lacks changes.
func TestGapInADrainedGroup(t *testing.T) {
	var none slot.Set
	moved := slot.SetOf(slot.Range{Last: 99})
	half := slot.SetOf(slot.Range{Last: 49})
	rest := slot.All().Without(moved)
	var (
		released = step{"g2", slot.Marker{Event: slot.Released, Move: 8, Slots: moved, Other: "g1"}}
		acquired = step{"g1", slot.Marker{Event: slot.Acquired, Move: 8, Slots: moved, Other: "g2", Owned: slot.All()}}
		gap      = step{group: "g2"}

		releasedBack = step{"g1", slot.Marker{Event: slot.Released, Move: 14, Slots: moved, Other: "g2", Owned: rest}}
		cededBack    = step{"g1", slot.Marker{Event: slot.Ceded, Move: 14, Slots: moved, Other: "g2", Owned: rest}}

		releasedHalf = step{"g2", slot.Marker{
			Event: slot.Released, Move: 8, Slots: half, Other: "g1", Owned: moved.Without(half),
		}}
		acquiredHalf = step{"g1", slot.Marker{
			Event: slot.Acquired, Move: 8, Slots: half, Other: "g2", Owned: rest.Union(half),
		}}
	)
	idle := Group{State: Idle, Since: 9}
	joining := Group{State: Joining, Since: 9}
	lost := Group{State: Lost}

	for _, c := range []struct {
		name    string
		steps   []step
		g2      Group
		missing slot.Set
	}{
		{"no new group", []step{released, acquired, gap}, idle, none},
		{"before the move back", []step{released, acquired, gap, releasedBack, cededBack}, joining, none},
		{"during the move back", []step{released, acquired, releasedBack, gap, cededBack}, joining, none},
		{"after the move back", []step{released, acquired, releasedBack, cededBack, gap}, joining, none},
		{"the new group has a gap too", []step{released, acquired, releasedBack, cededBack, gap, gap}, lost, moved},
		{"g2 has not released its slots", []step{gap}, lost, moved},
		{"g2 may have kept its slots", []step{released, gap}, lost, moved},
		{"g2 has other slots", []step{releasedHalf, acquiredHalf, gap}, lost, moved.Without(half)},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := walk(t, &Ledger{Groups: map[string]Group{
				"g1": {State: Reading, Slots: rest}, "g2": {State: Reading, Slots: moved},
			}}, c.steps)
			if got := l.Groups["g2"]; got != c.g2 {
				t.Errorf("g2 is %q since move %d, want %q since %d", got.State, got.Since, c.g2.State, c.g2.Since)
			}
			if missing := l.Missing(); missing != c.missing {
				t.Errorf("the slots %q are missing, want %q", missing, c.missing)
			}
		})
	}
}

// TestStartInADrainedGroup: a consumer that begins between "acquired" and "ceded" does not need the
// rest of the source's log either.
func TestStartInADrainedGroup(t *testing.T) {
	moved := slot.SetOf(slot.Range{Last: 99})
	c := cut{&topology.Topology{Groups: []topology.Group{{Name: "g1"}, {Name: "g2"}}}, map[string]point{
		"g1": {marker: &slot.Marker{Event: slot.Acquired, Move: 8, Slots: moved, Other: "g2", Owned: slot.All()}},
		"g2": {marker: &slot.Marker{Event: slot.Released, Move: 8, Slots: moved, Other: "g1"}},
	}}
	if g := c.fill(new(Ledger)).Ledger.without("g2").Groups["g2"]; g != (Group{State: Idle, Since: 9}) {
		t.Errorf("g2 is %q since move %d", g.State, g.Since)
	}
}
