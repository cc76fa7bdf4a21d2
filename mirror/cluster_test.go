package mirror

import (
	"context"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/feed/clusterfeed"
	"github.com/kevydb/kevy/log"
)

// TestPartOfGroupThatIsNoLongerRead: a group has given all its slots away, and is scanned before
// the mirror passes its last marker. The copy must not wait for that group's feed after the marker.
func TestPartOfGroupThatIsNoLongerRead(t *testing.T) {
	ledger := func(source clusterfeed.State) *clusterfeed.Ledger {
		return &clusterfeed.Ledger{Groups: map[string]clusterfeed.Group{
			"source": {State: source}, "target": {State: clusterfeed.Reading, Slots: slot.All()},
		}}
	}
	c := &clusterMirror{
		m:    &Mirror{Apply: func(context.Context, *Batch) error { return nil }, status: make([]Status, 1)},
		pos:  clusterPosition{Ledger: ledger(clusterfeed.Reading), Feeds: map[string]string{}},
		part: &part{cursors: map[string][]log.Cursor{"source": {{Generation: 1, Offset: 7}}}},
		wake: make(chan struct{}, 1),
	}
	if err := c.store(t.Context(), ledger(clusterfeed.Idle), nil); err != nil {
		t.Fatal(err)
	}
	if c.part != nil || c.pos.Done || len(c.wake) == 0 {
		t.Errorf("the keys are not scanned again: part %v, position %s", c.part, c.pos.String())
	}
}
