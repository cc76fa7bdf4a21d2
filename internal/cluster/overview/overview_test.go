package overview

import (
	"slices"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

func TestProblems(t *testing.T) {
	top := &topology.Topology{
		Groups: []topology.Group{{Name: "a", Slots: slot.SetOf(slot.Range{First: 0, Last: 9999})}, {Name: "b"}},
		Moves: []topology.Move{
			{ID: 1, State: topology.Failed, Why: "full", UpdatedMS: 2},
			{ID: 2, State: topology.Done, UpdatedMS: 1},
			{ID: 3, From: "a", To: "b", State: topology.Switched},
			{ID: 4, From: "a", To: "b", State: topology.Switched, AcquiredMS: 1},
			{ID: 5, From: "a", To: "b", State: topology.Copying},
		},
	}
	m := &topology.Map{Topology: top, Records: map[string]*replgroup.Record{
		"a": {Primary: "1", Nodes: []replgroup.Peer{{ID: "1", Host: "h", Port: 1}}},
	}}
	unasked := func(string) Answer { return Answer{} }
	o := Of(m, time.Unix(600, 0), unasked)
	want := []string{
		"etcd names no primary for the group b: run kevy cluster status on one of its nodes.",
		"No group owns the slots 10000-16383, so their keys are missing: start the group that had them. If it is gone, " +
			"or was restored from before they moved to it, run kevy cluster assign.",
		"The move 3 from a to b has been switched for 10 minutes: it waits for the primary of the group b.",
		"The move 4 from a to b has been switched for 10 minutes: it waits for the primary of the group a.",
	}
	if !slices.Equal(o.Problems, want) || len(o.Moves) != 3 || o.Failed.Why != "full" || o.SlotsOf("a") != 10000 {
		t.Errorf("%+v", o)
	}

	top.Moves[1].UpdatedMS = 3
	if o := Of(m, time.Unix(1, 0), unasked); o.Failed != nil || len(o.Problems) != 2 {
		t.Errorf("after a move that succeeded: %+v", o)
	}
}
