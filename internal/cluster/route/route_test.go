package route

import (
	"bytes"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// mapWith returns a map in which a group owns all slots. A primary's id is its group's name.
func mapWith(owner string) *topology.Map {
	m := &topology.Map{
		Topology: &topology.Topology{Groups: []topology.Group{{Name: owner, Slots: slot.All()}}},
		Records:  map[string]*replgroup.Record{},
	}
	for _, name := range []string{"source", "target"} {
		m.Records[name] = &replgroup.Record{Primary: name, Nodes: []replgroup.Peer{{ID: name}}}
	}
	return m
}

// At each step of a move, and whichever maps are late, a client is redirected at most once.
func TestNoRedirectBounces(t *testing.T) {
	const at = 7
	moved := slot.SetOf(slot.Range{First: at, Last: at})
	markers := map[string]*slot.Marker{
		"source": {Event: slot.Joined, Group: "source", Owned: slot.All()},
		"target": {Event: slot.Joined, Group: "target"},
	}
	other := map[string]string{"source": "target", "target": "source"}
	for _, step := range []struct {
		group  string
		event  slot.Event
		owners []string // that a map may name
		runs   string
	}{
		{"target", slot.Importing, []string{"source"}, "source"},
		{"source", slot.Released, []string{"source", "target"}, ""},
		{"target", slot.Acquired, []string{"source", "target"}, "target"},
		{"source", slot.Ceded, []string{"source", "target"}, "target"},
		{"source", slot.Cleaned, []string{"source", "target"}, "target"},
	} {
		markers[step.group] = markers[step.group].Next(step.event, 1, moved, other[step.group], 0)
		for first := range markers {
			for _, firstSees := range step.owners {
				for _, nextSees := range step.owners {
					n, last := Node{Marker: markers[first], Map: mapWith(firstSees)}, first
					d := n.Decide(at, false)
					if d.Action == Redirect {
						n, last = Node{Marker: markers[d.To.ID], Map: mapWith(nextSees)}, d.To.ID
						d = n.Decide(at, false)
					}
					want := Hold // only while the slot is released
					if last == step.runs || !markers["source"].Holds(at) {
						want = Run
					}
					if d.Action != want {
						t.Errorf("%s, at %s with maps that name %s and %s: %s decides %+v",
							step.event, first, firstSees, nextSees, last, d)
					}
				}
			}
		}
	}
}

func TestDecide(t *testing.T) {
	all, none := &slot.Marker{Group: "source", Owned: slot.All()}, &slot.Marker{Group: "target"}
	primary, noRecords := &replgroup.Peer{ID: "source"}, &topology.Map{Topology: mapWith("source").Topology}
	for name, c := range map[string]struct {
		node    Node
		anyCopy bool
		want    Decision
	}{
		"single server":         {Node{Alone: true}, false, Decision{}},
		"single, slot is gone":  {Node{Alone: true, Marker: none}, false, Decision{Action: Refuse, Error: MsgUnbound}},
		"not joined":            {Node{Map: mapWith("source")}, false, Decision{Action: Hold, Error: MsgDown}},
		"own slot without etcd": {Node{Marker: all}, false, Decision{}},
		"other without etcd":    {Node{Marker: none}, false, Decision{Action: Hold, Error: MsgDown}},
		"owner has no primary":  {Node{Marker: none, Map: noRecords}, false, Decision{Action: Hold, Error: MsgDown}},
		"read on a replica":     {Node{Marker: all, Replica: true}, true, Decision{}},
		"during a failover":     {Node{Marker: all, Replica: true}, false, Decision{Action: Hold, Error: MsgDown}},
		"write on a replica": {
			Node{Marker: all, Replica: true, Primary: primary}, false, Decision{Action: Redirect, To: *primary},
		},
	} {
		if got := c.node.Decide(1, c.anyCopy); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestSlotOf(t *testing.T) {
	a := slot.Of([]byte("a"))
	for line, want := range map[string]int{
		"PING": NoSlot, "GET a": a, "MSET a b {a}2 c": a, "MSET a 1 b 2": CrossSlot, "BLPOP a {a} 0": a,
		"EVAL x 0 a": NoSlot, "EVAL x 1 a b": a, "ZUNIONSTORE b 1 a": CrossSlot, "OBJECT ENCODING a": a,
		"SUNSUBSCRIBE": NoSlot, "SPUBLISH a b": a, "PUBLISH a b": NoSlot, "XREAD STREAMS a b 0 0": CrossSlot,
		"MIGRATE h 1 a 0 0": a, "PAST.AT 1m GET a": a, "PAST.AT 1m nothing a": NoSlot, "PAST.LOG a": a,
		"PAST.RESTORE 1m KEY a b": CrossSlot, "PAST.RESTORE 1m PREFIX a": NoSlot,
	} {
		args := bytes.Fields([]byte(line))
		if cmd, bad := command.Resolve(args); cmd == nil {
			t.Errorf("%s: %s", line, bad)
		} else if got := SlotOf(cmd, args); got != want {
			t.Errorf("%s: got %d, want %d", line, got, want)
		}
	}
}
