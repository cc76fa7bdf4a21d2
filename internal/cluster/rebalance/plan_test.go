package rebalance

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// groupsOf returns a topology whose groups a, b, ... have the given slots. "!" means drained.
func groupsOf(slots ...string) *topology.Topology {
	t := new(topology.Topology)
	for i, text := range slots {
		text, drained := strings.CutPrefix(text, "!")
		set, _ := slot.ParseSet(text)
		t.Groups = append(t.Groups, topology.Group{Name: string(rune('a' + i)), Slots: set, Drained: drained})
	}
	return t
}

func describe(moves []Transfer) string {
	var parts []string
	for _, mv := range moves {
		parts = append(parts, fmt.Sprintf("%s>%s %s", mv.From, mv.To, mv.Slots))
	}
	return strings.Join(parts, "; ")
}

func TestPlans(t *testing.T) {
	three := groupsOf("0-5461", "5462-10922", "10923-16383")
	begun := groupsOf("0-16383", "", "")
	begun.AddMove("a", "c", slot.SetOf(slot.Range{First: 10923, Last: 16383}), 0)
	for _, c := range []struct {
		t    *topology.Topology
		o    Options
		want string
	}{
		{groupsOf("0-16383", "", ""), Options{}, "a>c 10923-16383; a>b 5462-10922"},
		{begun, Options{}, "a>c 10923-16383; a>b 5462-10922"},
		{three, Options{}, ""},
		{three, Options{Drain: "b"}, "b>c 8192-10922; b>a 5462-8191"},
		{groupsOf("0-99", "100-16373", "16374-16383"), Options{Drain: "c"}, "c>a 16374-16383"},
		{groupsOf("0-8191", "8192-16383", "!"), Options{}, ""},
		{groupsOf("0-99", "!100-16383"), Options{}, "b>a 100-16383"},
		{groupsOf("0-16383", "!"), Options{Include: []string{"b"}}, "a>b 8192-16383"},
		{groupsOf("0-16383", "!"), Options{Drain: "a"}, "no replica group can take"},
		{three, Options{Drain: "x"}, `the cluster has no replica group "x": name a group by ` +
			`its cluster-group, one of a, b, c`},
	} {
		p, err := New(c.t, c.o)
		if got := describe(p.Moves); err == nil && got != c.want || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%+v: got %q, %v; want %q", c.o, got, err, c.want)
		}
	}
}

// A cluster grows and shrinks at random. Each plan must move no slot in vain.
func TestPlansMoveTheFewestSlots(t *testing.T) {
	r, top := rand.New(rand.NewPCG(1, 2)), groupsOf("0-16383")
	for round := range 12 {
		var o Options
		if top.Groups = append(top.Groups, topology.Group{Name: fmt.Sprint("g", round)}); round%4 == 3 {
			o.Drain = top.Groups[r.IntN(round)].Name
		}
		p, err := New(top, o)
		if err != nil {
			t.Fatal(err)
		}
		moved, gained := 0, 0
		for _, mv := range p.remaining(top) {
			top.Serial++
			id := top.AddMove(mv.From, mv.To, mv.Slots, 0)
			top.Switch(id, topology.Release{}, 0)
			top.End(id, topology.Switched, 0, 0)
			moved += mv.Slots.Len()
		}

		least, most := slot.Count, 0
		for _, share := range p.Groups {
			g := top.Group(share.Name)
			if g.Drained = share.Drained; g.Slots.Len() != share.After {
				t.Fatalf("%s has %d slots, want %d", g.Name, g.Slots.Len(), share.After)
			}
			if gained += max(0, share.After-share.Before); !g.Drained {
				least, most = min(least, share.After), max(most, share.After)
			}
		}
		if moved != gained || o.Drain == "" && most-least > 1 || len(p.remaining(top)) > 0 {
			t.Fatalf("%d slots moved for %+v", moved, p.Groups)
		}
	}
}
