package etcd

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/replgroup/topology/topologytest"
	"github.com/kevydb/kevy/internal/server/nodeport"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

var (
	simGroups = flag.Int("sim.groups", 200, "the number of groups in BenchmarkCluster")
	simEtcd   = flag.String("sim.etcd", "", "the URL of an etcd without kevy's keys, in place of one in this process")
)

// simulation is a cluster without keys and heartbeats. Each node has a Store of its own, and
// asks etcd what a real node asks.
type simulation struct {
	t       testing.TB
	admin   *Store
	nodes   []*topology.Watcher
	primary []*topology.Membership // one for each group
}

// simHost is the primary of a group that has joined.
type simHost struct {
	topology.Host
	marker *slot.Marker
}

func (h simHost) Leads() bool          { return true }
func (h simHost) Marker() *slot.Marker { return h.marker }

func (h simHost) MarkerChanged() <-chan struct{} { return nil }

// external starts an etcd, and returns the function that opens a node's Store.
func external(t testing.TB) func() *Store {
	url := *simEtcd
	if url == "" {
		port := newPort(t)
		startEtcd(t, port, nil)
		url = "http://" + port.Addr().String()
	}
	return func() *Store { return openExternal(t, External{URLs: []string{url}}) }
}

type openGuard struct{ nodeport.Guard }

func (openGuard) Check(nodeport.Login) error { return nil }

// builtIn is external for three founders with real cluster ports.
func builtIn(t testing.TB) func() *Store {
	cfg := config.Default()
	ports := nodeport.Options{
		Dialer: func() *config.Config { return cfg }, Guard: openGuard{}, Logger: slog.New(slog.DiscardHandler),
	}
	open := func(o Options) *Store {
		s, err := Open(o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Close)
		return s
	}
	listeners := []net.Listener{newPort(t).open(), newPort(t).open(), newPort(t).open()}
	var founders []string
	for _, l := range listeners {
		founders = append(founders, l.Addr().String())
	}
	for i, l := range listeners {
		network, peers := nodeport.New(ports), newPort(t).open()
		network.Serve(l)
		t.Cleanup(network.Close)
		open(Options{
			Founders: founders, Self: founders[i], Network: network, Dir: t.TempDir(),
			PeerAddr: peers.Addr().String(), Listeners: []net.Listener{peers},
		})
	}
	return func() *Store { return open(Options{Founders: founders, Network: nodeport.New(ports)}) }
}

func groupName(i int) string { return fmt.Sprintf("g%04d", i) }

// simulate starts groups of three nodes, and waits until each node has the whole map.
func simulate(t testing.TB, groups int, open func() *Store) *simulation {
	s := &simulation{t: t, admin: open()}
	whole := &topology.Topology{Version: topology.Version, ID: "simulated"}
	for i := range groups {
		slots := slot.SetOf(slot.Range{First: i * slot.Count / groups, Last: (i+1)*slot.Count/groups - 1})
		whole.Groups = append(whole.Groups, topology.Group{Name: groupName(i), Slots: slots})
		s.writeRecord(i, 1)
	}
	value, _ := json.Marshal(whole)
	write(t, s.admin, topology.Key, string(value))

	started := make(chan struct{})
	defer close(started)
	for i := range 3 * groups {
		g, store := &whole.Groups[i/3], open()
		w := topologytest.Run(t, topology.Options{Store: store, Group: g.Name})
		s.nodes = append(s.nodes, w)
		s.await([]*topology.Watcher{w}, func(m *topology.Map) bool { return len(m.Records) == groups })

		// The watch and the reads of the replgroup.Node. The reads are spread over their pause.
		go store.Watch(t.Context(), replgroup.RecordKey(g.Name), func(replgroup.Stored) {})
		go func() {
			<-started
			every := replgroup.ReadPause(time.Second, groups)
			for pause := rand.N(every); retry.Sleep(t.Context(), pause) == nil; pause = every {
				store.Read(t.Context(), replgroup.RecordKey(g.Name))
			}
		}()
		if i%3 == 0 {
			ms := topology.NewMembership(w, simHost{marker: &slot.Marker{Cluster: whole.ID, Group: g.Name, Owned: g.Slots}})
			s.primary = append(s.primary, ms)
			go ms.Run(t.Context())
		}
	}
	return s
}

func (s *simulation) writeRecord(group int, epoch uint64) {
	var nodes []replgroup.Peer
	for i := range 3 {
		nodes = append(nodes, replgroup.Peer{
			ID: fmt.Sprintf("%040d", 3*group+i), Host: fmt.Sprintf("node-%d.invalid", 3*group+i), Port: 6379,
			ClusterPort: 16379, PrimaryPort: 7379, SentinelPort: 26379, Priority: 100, ClusterEnabled: true,
		})
	}
	r := topologytest.Record(groupName(group), nodes...)
	r.Epoch = epoch
	value, _ := json.Marshal(r)
	write(s.t, s.admin, replgroup.RecordKey(groupName(group)), string(value))
}

// await waits until the map of each of the nodes is as wanted.
func (s *simulation) await(nodes []*topology.Watcher, wanted func(*topology.Map) bool) {
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	for _, w := range nodes {
		for changed := w.Changed(); w.Map() == nil || !wanted(w.Map()); changed = w.Changed() {
			select {
			case <-changed:
			case <-ctx.Done():
				s.t.Fatalf("a node of %d has not got the change: %q", len(s.nodes), w.Problems())
			}
		}
	}
}

// changeTopology returns when all nodes have a new topology.
func (s *simulation) changeTopology(n uint64) {
	wait.NoError(s.t, "an update", func() error {
		_, err := s.nodes[0].Update(s.t.Context(), func(t *topology.Topology) error {
			t.ClockMS = int64(n)
			return nil
		})
		return err
	})
	s.await(s.nodes, func(m *topology.Map) bool { return m.Topology.ClockMS == int64(n) })
}

// changeRecord returns when all nodes have a new record.
func (s *simulation) changeRecord(n uint64) {
	s.writeRecord(1, n)
	s.await(s.nodes, func(m *topology.Map) bool { return m.Records[groupName(1)].Epoch == n })
}

func (s *simulation) revision() (revision int64) {
	wait.NoError(s.t, "a read", func() error {
		rep, _, err := s.admin.race(s.t.Context(), request{Op: opRead, Key: topology.Key})
		revision = rep.Revision
		return err
	})
	return revision
}

func TestChangesReachAllNodesOfACluster(t *testing.T) {
	t.Parallel()
	s := simulate(t, 4, external(t))
	s.changeTopology(2)
	s.changeRecord(2)

	before := s.revision()
	for _, ms := range s.primary {
		wait.NoError(t, "registering", func() error { return ms.Register(t.Context()) })
	}
	if after := s.revision(); after != before {
		t.Errorf("groups that are registered have written to etcd %d times", after-before)
	}
}

// BenchmarkCluster measures how long a change takes from its write until the last node has it. It
// then leaves the cluster idle for longer than any of its timers, and counts etcd's writes. One
// process does the work of all nodes.
func BenchmarkCluster(b *testing.B) {
	for name, start := range map[string]func(testing.TB) func() *Store{"built-in": builtIn, "external": external} {
		b.Run(name, func(b *testing.B) {
			began := time.Now()
			s := simulate(b, *simGroups, start(b))
			fmt.Printf("%d nodes have started in %v\n", len(s.nodes), time.Since(began).Round(time.Second))

			// A change replaces the maps of all nodes, which are hundreds of megabytes in this one heap.
			// So the heap grows to that size first, and is collected between the changes.
			s.changeTopology(1)
			took := map[string][]time.Duration{}
			for n := uint64(2); b.Loop(); n++ {
				for what, change := range map[string]func(uint64){"topology": s.changeTopology, "record": s.changeRecord} {
					runtime.GC()
					began := time.Now()
					change(n)
					took[what] = append(took[what], time.Since(began))
				}
			}
			for what, times := range took {
				slices.Sort(times)
				b.ReportMetric(float64(times[len(times)/2].Milliseconds()), what+"-median-ms")
				b.ReportMetric(float64(times[len(times)-1].Milliseconds()), what+"-worst-ms")
			}

			const idle = checkEvery + time.Second
			revision, cpu := s.revision(), cpuTime()
			time.Sleep(idle)
			b.ReportMetric(100*float64(cpuTime()-cpu)/float64(idle), "idle-cpu-%")
			b.ReportMetric(float64(s.revision()-revision), "idle-writes")
		})
	}
}

// cpuTime returns the CPU time of this process.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
