package clusterfeed

import (
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
)

// TestLedgerDoesNotWaitForALostMarker: slots whose marker "acquired" is in no log that the consumer
// reads become missing, in whichever order the readers come to the markers.
func TestLedgerDoesNotWaitForALostMarker(t *testing.T) {
	moved := slot.SetOf(slot.Range{Last: 99})
	rest := slot.All().Without(moved)
	type step struct {
		group  string
		marker slot.Marker
	}
	released := step{"g1", slot.Marker{Event: slot.Released, Move: 5, Slots: moved, Other: "g2", Owned: rest}}
	ceded := step{"g1", slot.Marker{Event: slot.Ceded, Move: 5, Slots: moved, Other: "g2", Owned: rest}}
	later := step{"g2", slot.Marker{Event: slot.Importing, Move: 9}}
	assigned := step{"g1", slot.Marker{Event: slot.Acquired, Move: 9, Slots: moved, Owned: slot.All()}}

	for name, steps := range map[string][]step{
		"the target is behind": {released, ceded, later},
		"the target is ahead":  {later, released, ceded},
		"an assignment":        {released, ceded, assigned},
	} {
		l := &Ledger{Groups: map[string]Group{"g1": {State: Reading, Slots: slot.All()}, "g2": {State: Reading}}}
		for _, s := range steps {
			if l = l.after(s.group, &s.marker); l == nil {
				t.Fatalf("%s: the consumer waits at %s", name, s.marker.Event)
			}
		}
		if l.Missing() != moved {
			t.Errorf("%s: the slots %q are missing", name, l.Missing())
		}
	}
}
