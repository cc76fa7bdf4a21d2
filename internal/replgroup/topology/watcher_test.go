package topology_test

import (
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/replgroup/topology/topologytest"
)

// ownNode is a replgroup.Node whose record a test sets.
type ownNode struct {
	atomic.Pointer[replgroup.Record]
}

func (n *ownNode) Record() *replgroup.Record { return n.Load() }
func (n *ownNode) Changed() <-chan struct{}  { return nil }

func slotsOf(text string) slot.Set {
	s, err := slot.ParseSet(text)
	if err != nil {
		panic(err)
	}
	return s
}

func twoGroups(serial uint64) *topology.Topology {
	return &topology.Topology{Version: topology.Version, ID: "c", Serial: serial, Groups: []topology.Group{
		{Name: "g1", Slots: slotsOf("0-99")}, {Name: "g2", Slots: slotsOf("100-16383")},
	}}
}

func wantProblem(t *testing.T, problems []health.Problem, want string) {
	t.Helper()
	if all := strings.Join(health.Texts(problems), " "); !strings.Contains(all, want) || want == "" && all != "" {
		t.Fatalf("the problems are %q, want %q", problems, want)
	}
}

func TestMapOutlivesFailuresOfEtcd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		etcd := topologytest.NewStore()
		etcd.PutTopology(twoGroups(7))
		etcd.PutRecord("g2", replgroup.Peer{ID: "b"})
		etcd.PutRecord("outside", replgroup.Peer{ID: "x"})
		etcd.SetDown(true)
		w := etcd.Source(t)
		want := func(serial uint64, problem string) {
			t.Helper()
			synctest.Wait()
			m := w.Map()
			if p, _ := m.Primary("g2"); m.Topology.Serial != serial || p.ID != "b" || len(m.Records) != 1 {
				t.Fatalf("the map has the serial %d and the records %v", m.Topology.Serial, m.Records)
			}
			wantProblem(t, w.Problems(), problem)
		}

		if synctest.Wait(); w.Map() != nil {
			t.Fatal("a map without etcd")
		}
		wantProblem(t, w.Problems(), "no map")
		changed := w.Changed()
		etcd.SetDown(false)
		<-changed
		want(7, "")

		etcd.Put(replgroup.RecordKey("g2"), []byte(`{"version":9}`))
		want(7, "the group g2: the group's record in etcd has version 9")
		for value, problem := range map[string]string{
			`{"version":2,"groups":"new"}`: "has version 2, and this kevy reads only version 1; upgrade kevy",
			`{`:                            "is damaged",
			`{"version":1,"id":"c","groups":[{"name":"a","slots":"1-5"},{"name":"b","slots":"5"}]}`: "two owners",
		} {
			etcd.Put(topology.Key, []byte(value))
			want(7, problem)
			_, err := w.Update(t.Context(), func(*topology.Topology) error { return nil })
			if err == nil || !strings.Contains(err.Error(), problem) {
				t.Errorf("Update of %s: %v", value, err)
			}
		}

		// After a wipe, lower revisions and serials count.
		etcd.Wipe()
		want(7, "etcd has no topology")
		if _, err := w.Read(t.Context()); !errors.Is(err, topology.ErrMissing) {
			t.Errorf("Read: %v", err)
		}
		etcd.PutTopology(twoGroups(1))
		want(1, "")
	})
}

func TestOwnRecordComesFromTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		etcd, node := topologytest.NewStore(), new(ownNode)
		etcd.PutTopology(twoGroups(1))
		etcd.PutRecord("g1", replgroup.Peer{ID: "old"})
		w := topologytest.Run(t, topology.Options{Store: etcd, Group: "g1", Node: node})
		synctest.Wait()
		node.Store(topologytest.Record("g1", replgroup.Peer{ID: "new"}))

		text, _ := json.Marshal(w.Map())
		m, err := topology.Decode(text)
		if err != nil {
			t.Fatal(err)
		}
		if p, _ := m.Primary(m.Owner(99).Name); p.ID != "new" {
			t.Errorf("the primary is %q", p.ID)
		}
	})
}

func TestUpdatesLoseNothing(t *testing.T) {
	etcd := topologytest.NewStore()
	etcd.PutTopology(twoGroups(0))
	var all sync.WaitGroup
	for range 8 {
		w := etcd.Source(t)
		all.Go(func() {
			for range 10 {
				now, err := w.Update(t.Context(), func(t *topology.Topology) error { t.ClockMS++; return nil })
				if err != nil || w.Map().Topology.Serial < now.Serial {
					t.Errorf("the map is behind its own update, or %v", err)
				}
			}
		})
	}
	all.Wait()

	w := etcd.Source(t)
	_, err := w.Update(t.Context(), func(t *topology.Topology) error { t.Groups[0].Slots = slot.All(); return nil })
	if err == nil {
		t.Error("a slot has got two owners")
	}
	if m, err := w.Read(t.Context()); err != nil || m.Topology.Serial != 80 || m.Topology.ClockMS != 80 {
		t.Errorf("after 80 updates: %+v, %v", m, err)
	}
}
