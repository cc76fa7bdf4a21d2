package topology_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/replgroup/topology/topologytest"
)

// primary is the primary of a group, with a log that has only a marker.
type primary struct {
	*topology.Membership
	t       *testing.T
	w       *topology.Watcher
	node    ownNode
	marker  *slot.Marker
	keys    int
	deposed bool
	crash   error // of Mark
	others  map[string]*primary
}

func (p *primary) MarkerChanged() <-chan struct{} { return nil }
func (p *primary) CheckArchived(context.Context, string, string) error {
	return errors.New("no archive")
}

func (p *primary) MarkerOf(_ context.Context, group string) (*slot.Marker, error) {
	if other := p.others[group]; other != nil {
		return other.marker, nil
	}
	return nil, errors.New("no answer")
}

func (p *primary) Leads() bool                                    { return !p.deposed }
func (p *primary) Marker() *slot.Marker                           { return p.marker }
func (p *primary) Keys() int                                      { return p.keys }
func (p *primary) Runs(_ context.Context, to replgroup.Peer) bool { return to.ID == "runs" }

func (p *primary) Mark(_, next *slot.Marker) error {
	if p.crash == nil {
		p.marker = next
	}
	return p.crash
}

func newPrimary(t *testing.T, etcd *topologytest.Store, group string) *primary {
	p := &primary{t: t}
	p.node.Store(topologytest.Record(group, replgroup.Peer{ID: group, ClusterEnabled: true}))
	p.w = topologytest.Run(t, topology.Options{Store: etcd, Group: group, Node: &p.node})
	p.Membership = topology.NewMembership(p.w, p)
	return p
}

// restored returns a primary of the cluster "c" whose log has a marker.
func restored(t *testing.T, etcd *topologytest.Store, group, slots string) *primary {
	p := newPrimary(t, etcd, group)
	p.marker = &slot.Marker{Event: slot.Joined, Cluster: "c", Group: group, Owned: slotsOf(slots)}
	return p
}

// register makes one attempt, which must fail with refusal unless that is "". groups is what etcd
// has afterwards.
func (p *primary) register(refusal, groups string) {
	p.t.Helper()
	synctest.Wait()
	if err := p.Register(p.t.Context()); (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
		p.t.Fatalf("got the error %v, want %q", err, refusal)
	}
	var got []string
	if m, err := p.w.Read(p.t.Context()); err == nil {
		for _, g := range m.Topology.Groups {
			got = append(got, g.Name+"="+g.Slots.String())
		}
	}
	if strings.Join(got, " ") != groups {
		p.t.Fatalf("the groups are %q, want %q", got, groups)
	}
}

func withEtcd(t *testing.T, test func(t *testing.T, etcd *topologytest.Store)) {
	synctest.Test(t, func(t *testing.T) { test(t, topologytest.NewStore()) })
}

func TestFirstAndLaterGroups(t *testing.T) {
	withEtcd(t, func(t *testing.T, etcd *topologytest.Store) {
		// The first primary fails between etcd's write and the marker. Its successor logs the marker.
		crashed, first := newPrimary(t, etcd, "g1"), newPrimary(t, etcd, "g1")
		crashed.keys, first.keys, crashed.crash, first.deposed = 5, 5, errors.New("crash"), true
		first.register("not the primary", "")
		crashed.register("crash", "g1=0-16383")
		first.deposed = false
		first.register("", "g1=0-16383")
		if m := first.marker; m.Event != slot.Joined || m.Owned != slot.All() || m.Cluster != first.w.Map().Topology.ID {
			t.Fatalf("the marker is %+v", m)
		}

		later := newPrimary(t, etcd, "a")
		later.keys = 1
		later.register("only the first group", "g1=0-16383")
		enabled := later.node.Swap(topologytest.Record("a", replgroup.Peer{ID: "plain", Host: "h"}))
		later.keys = 0
		later.register("h:0 of the group a runs without cluster-enabled", "g1=0-16383")
		later.node.Store(enabled)

		// A plain primary has taken writes between the entry and the marker.
		later.crash = errors.New("crash")
		later.register("crash", "a= g1=0-16383")
		later.crash, later.keys = nil, 1
		later.register("only the first group", "a= g1=0-16383")
		later.keys = 0
		later.register("", "a= g1=0-16383")
		if !later.marker.Owned.Empty() {
			t.Fatalf("the marker is %+v", later.marker)
		}

		before := etcd.Revision()
		go first.Run(t.Context())
		go later.Run(t.Context())
		if time.Sleep(time.Minute); etcd.Revision() != before {
			t.Errorf("an idle cluster has written %d times", etcd.Revision()-before)
		}
		wantProblem(t, later.Problems(), "")
	})
}

func TestEmptyGroupDoesNotTakeAnothersPlace(t *testing.T) {
	withEtcd(t, func(t *testing.T, etcd *topologytest.Store) {
		etcd.PutRecord("old", replgroup.Peer{ID: "a"}, replgroup.Peer{ID: "b", ClusterEnabled: true})
		empty := newPrimary(t, etcd, "new")
		empty.register("the group old comes first", "")

		restored(t, etcd, "old", "0-16383").register("", "old=0-16383")
		synctest.Wait()
		etcd.Wipe()
		etcd.PutRecord("new", replgroup.Peer{ID: "c"})
		empty.register("etcd has lost the topology", "")
	})
}

func TestMarkersRestoreTheTopology(t *testing.T) {
	withEtcd(t, func(t *testing.T, etcd *topologytest.Store) {
		g1, g2 := restored(t, etcd, "g1", "0-99"), restored(t, etcd, "g2", "100-16383")
		g2.marker.Move, g2.marker.Arrivals = 40, []slot.Arrival{{Move: 30, TimeMS: 1234}}
		const both = "g1=0-99 g2=100-16383"
		for range 2 {
			etcd.Wipe()
			g1.register("", "g1=0-99")
			g2.register("", both)
		}
		if now := g2.w.Map().Topology; now.ID != "c" || now.Serial < 40 || now.ClockMS != 1234 {
			t.Errorf("the topology is %s, %d, %d", now.ID, now.Serial, now.ClockMS)
		}

		twice := restored(t, etcd, "g3", "99-100")
		twice.register("the slots 99-100, which the topology gives to g1 and g2", both)
		twice.marker.Group = "g1"
		twice.register("its data is that of the group g1", both)
		twice.marker.Cluster = "other"
		twice.register("belongs to the cluster other", both)
		go twice.Run(t.Context())
		synctest.Wait()
		wantProblem(t, twice.Problems(), "The group g3 can't join the cluster")
	})
}

func TestLogsCorrectAnOldTopology(t *testing.T) {
	withEtcd(t, func(t *testing.T, etcd *topologytest.Store) {
		// A move under way explains any difference, and so does the marker of its last step.
		old := twoGroups(1)
		old.Moves = []topology.Move{{From: "g1", To: "g2", State: topology.Switched}}
		etcd.PutTopology(old)
		g1, g2 := restored(t, etcd, "g1", "0-49"), restored(t, etcd, "g2", "0-99")
		g1.register("", "g1=0-99 g2=100-16383")
		etcd.PutTopology(twoGroups(2))
		g1.marker = g1.marker.Next(slot.Released, 0, slotsOf("50-99"), "g2", 0)
		g1.register("", "g1=0-99 g2=100-16383")

		// The groups have exchanged their slots since etcd's backup.
		g1.marker = &slot.Marker{Event: slot.Acquired, Cluster: "c", Group: "g1", Owned: slotsOf("100-16383")}
		g1.register("gives to g2", "g1= g2=100-16383")
		g2.register("", "g1= g2=0-99")
		g1.register("", "g1=100-16383 g2=0-99")
	})
}

// wantClosed reviews the log, and checks which slots the node must not serve.
func (p *primary) wantClosed(want string) {
	p.t.Helper()
	synctest.Wait()
	_ = p.Review(p.t.Context())
	var got slot.Set
	if closed := p.Closed(); closed != nil {
		got = *closed
	}
	if got.String() != want {
		p.t.Fatalf("the slots %q are closed, want %q", got, want)
	}
}

func TestOldLogGivesSlotsUp(t *testing.T) {
	withEtcd(t, func(t *testing.T, etcd *topologytest.Store) {
		etcd.PutTopology(twoGroups(50))
		g1, g2 := restored(t, etcd, "g1", "0-99"), restored(t, etcd, "g2", "50-9999")
		g1.marker.Arrivals = []slot.Arrival{{Move: 20, Slots: slotsOf("50-99"), TimeMS: 9}}
		if closed := g2.Closed(); closed == nil || *closed != slot.All() {
			t.Fatal("the node serves before it has read the topology")
		}
		g2.wantClosed("50-99")

		// Nothing is deleted before the owner has answered.
		const left = "g1=0-99 g2=100-9999"
		g2.register("Start the group g1", left)
		g2.others = map[string]*primary{"g1": g1}
		g2.register("", left)
		if m := g2.marker; m.Event != slot.Ceded || m.Slots != slotsOf("50-99") || m.Move <= 50 {
			t.Fatalf("the marker is %+v", m)
		}
		g2.wantClosed("")

		// A recovery may have chosen an older log.
		recovered := *g2.node.Load()
		recovered.ID, recovered.OldIDs = "new", []string{recovered.ID}
		if g2.node.Store(&recovered); g2.Closed() == nil {
			t.Error("the node serves after a recovery without a review")
		}
	})
}

func TestOldLogRegistersFirst(t *testing.T) {
	withEtcd(t, func(t *testing.T, etcd *topologytest.Store) {
		g1, g2 := restored(t, etcd, "g1", "0-99"), restored(t, etcd, "g2", "50-16383")
		g1.others, g2.others = map[string]*primary{"g2": g2}, map[string]*primary{"g1": g1}
		g1.marker.Arrivals = []slot.Arrival{{Move: 20, Slots: slotsOf("50-99"), TimeMS: 9}}
		g2.register("", "g2=50-16383")
		g2.wantClosed("")
		g1.wantClosed("0-99")

		g1.register("", "g1=50-99 g2=100-16383")
		g2.wantClosed("50-99")
		g1.register("", "g1=0-99 g2=100-16383")
		g1.wantClosed("")
		if g2.register("", "g1=0-99 g2=100-16383"); g2.marker.Owned != slotsOf("100-16383") {
			t.Errorf("the marker is %+v", g2.marker)
		}
	})
}

func TestReplacedGroupServesNothing(t *testing.T) {
	withEtcd(t, func(t *testing.T, etcd *topologytest.Store) {
		p := restored(t, etcd, "g1", "0-16383")
		own := *p.node.Load()
		own.ID = "forgotten"
		p.node.Store(&own)
		p.register("", "g1=0-16383")
		p.wantClosed("")
		etcd.PutRecord("g1", replgroup.Peer{ID: "new"})
		p.wantClosed("0-16383")
	})
}

func TestCheckDirectory(t *testing.T) {
	etcd := topologytest.NewStore()
	now := twoGroups(1)
	now.Groups = append(now.Groups, topology.Group{Name: "lost", Lost: []string{slot.GroupID(7)}})
	etcd.PutTopology(now)
	etcd.PutRecord("g1", replgroup.Peer{ID: "a"})
	etcd.PutRecord("g2", replgroup.Peer{ID: "b"})
	ofG1, unknown := replgroup.Term{Group: "g1", Epoch: 1}, replgroup.Term{Group: "unknown", Epoch: 1}
	marker := func(group string) *slot.Marker { return &slot.Marker{Cluster: "c", Group: group} }
	for i, c := range []struct {
		name string
		dir  topology.Directory
		want string
	}{
		{"g1", topology.Directory{Term: ofG1, Marker: marker("g1")}, ""},
		{"g1", topology.Directory{Term: ofG1, Marker: marker("old name")}, ""},
		{"g3", topology.Directory{}, ""},
		{"g3", topology.Directory{Marker: marker("gone")}, ""},
		{"g3", topology.Directory{Term: unknown, Marker: marker("g3")}, ""},
		{"g2", topology.Directory{Node: "b", Term: unknown, Marker: marker("g2")}, ""},
		{"lost", topology.Directory{Marker: marker("lost"), Seed: 7}, ""},
		{"lost", topology.Directory{Marker: marker("lost"), Seed: 8}, "an earlier one"},
		{"lost", topology.Directory{Marker: marker("gone"), Seed: 8}, "--cluster-group gone"},
		{"g2", topology.Directory{Term: ofG1}, "--cluster-group g1"},
		{"g3", topology.Directory{Marker: marker("g1")}, "--cluster-group g1"},
		{"g3", topology.Directory{Term: unknown, Marker: marker("gone")}, "--cluster-group gone"},
		{"g2", topology.Directory{Node: "c", Term: unknown, Marker: marker("g2")}, "was forgotten"},
	} {
		err := topology.CheckDirectory(t.Context(), etcd, c.name, c.dir)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("case %d: got %v, want %q", i, err, c.want)
		}
	}
}

func TestRestoredGroupMayHaveANewName(t *testing.T) {
	withEtcd(t, func(t *testing.T, etcd *topologytest.Store) {
		p := restored(t, etcd, "new", "0-16383")
		p.marker.Group = "old"
		if p.register("", "new=0-16383"); p.marker.Group != "new" || p.marker.Owned != slot.All() {
			t.Errorf("the marker is %+v", p.marker)
		}
	})
}

func TestForgetAGroup(t *testing.T) {
	withEtcd(t, func(t *testing.T, etcd *topologytest.Store) {
		now := twoGroups(1)
		now.Groups = append(now.Groups, topology.Group{Name: "g3"}, topology.Group{Name: "g4"})
		now.Moves = []topology.Move{{From: "g4", To: "g2", State: topology.Switched}}
		etcd.PutTopology(now)
		etcd.PutRecord("g3", replgroup.Peer{ID: "stopped"}, replgroup.Peer{ID: "runs"})
		etcd.PutRecord("g2", replgroup.Peer{ID: "runs"})
		etcd.PutRecord("plain", replgroup.Peer{ID: "stopped"})
		etcd.Put(replgroup.RollKey("g3"), []byte("h:1"))
		p := restored(t, etcd, "g1", "0-99")
		if synctest.Wait(); !p.Knows("g3") || p.Knows("plain") {
			t.Error("only groups of the cluster may be forgotten")
		}
		for group, want := range map[string]string{"g2": "has 16284 slots", "g3": "is running"} {
			if _, err := p.PlanForget(t.Context(), group); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: got %v, want %q", group, err, want)
			}
		}

		etcd.PutRecord("g3", replgroup.Peer{ID: "stopped"})
		plan, err := p.PlanForget(t.Context(), "g3")
		if err != nil || p.Forget(t.Context(), "g3", plan.Revision-1) == nil {
			t.Fatalf("an old plan was carried out, or %v", err)
		}
		if err := p.Forget(t.Context(), "g3", plan.Revision); err != nil {
			t.Fatal(err)
		}

		// Groups that are lost keep their slots and moves for their replacements.
		etcd.PutRecord("g2", replgroup.Peer{ID: "stopped"})
		for _, group := range []string{"g2", "g4"} {
			plan, err := p.PlanForget(t.Context(), group)
			if err != nil || len(plan.Risks) == 0 || p.Forget(t.Context(), group, plan.Revision) != nil {
				t.Fatalf("%s: %v, %v", group, plan, err)
			}
		}
		replacement := newPrimary(t, etcd, "g2")
		if replacement.register("", "g1=0-99 g2=100-16383 g4="); replacement.marker.Owned != slotsOf("100-16383") {
			t.Errorf("the marker is %+v", replacement.marker)
		}
		if keys, _ := etcd.List(t.Context(), replgroup.KeyPrefix); len(keys) != 2 {
			t.Errorf("etcd has %v", keys)
		}
	})
}
