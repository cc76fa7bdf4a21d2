package failover

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// clockShift is how far the clock of a group is from the test's, at most. It is longer than a move
// takes, so the markers of a move would be out of order if their times came from the clocks alone.
const clockShift = 400 * time.Millisecond

// members describes the groups, in the order in which they join.
var members = []struct {
	name   string
	shards int
	shift  time.Duration
}{
	{"g1", 4, 0},
	{"g2", 1, -clockShift},
	{"g3", 3, clockShift},
}

// clusterWorld is a cluster on the loopback address, with an external etcd and an archive. All nodes
// run the patched binary.
type clusterWorld struct {
	*group.Cluster
	t       testing.TB
	binary  string
	etcd    *etcd
	archive string                   // its URL
	faults  faults.Set               // of all nodes, apart from their clocks
	seeds   atomic.Pointer[[]string] // the addresses of all nodes
}

// startCluster starts the first group.
func startCluster(t testing.TB, broken faults.Set) *clusterWorld {
	t.Helper()
	w := &clusterWorld{t: t, binary: patchedKevy(t), archive: "file://" + t.TempDir(), faults: broken}
	w.etcd = startEtcd(t, proc.Loopback, group.ReservePort(t))
	w.Cluster = group.NewCluster(t, group.Options{
		Binary: w.binary, Etcd: w.etcd.url(),
		Flags: append([]string{
			"--archive-url", w.archive, "--archive-interval", "2s", "--cluster-copies", pick("1", "2"),
		}, wholeFeed...),
	})
	w.addGroup()
	return w
}

// addGroup starts the next group. It has two nodes, or three in the long form, and outlives the
// loss of one.
func (w *clusterWorld) addGroup() {
	w.t.Helper()
	m := members[len(w.Groups)]
	logStep(w.t, "%s joins", m.name)
	g := w.NewGroup(m.name, slices.Repeat([]proc.Host{proc.Loopback}, pick(2, 3))...)
	for _, n := range g.Nodes {
		n.Flags = []string{"--shards", strconv.Itoa(m.shards)}
	}
	w.stopAt("")
	g.Join()

	var seeds []string
	for _, n := range w.Nodes() {
		seeds = append(seeds, n.Addr())
	}
	w.seeds.Store(&seeds)
}

// stopAt makes all moves wait at a step, or with "" continue.
func (w *clusterWorld) stopAt(step string) {
	w.t.Helper()
	for i, g := range w.Groups {
		s := w.faults
		s.StopAt, s.ClockShift = step, members[i].shift
		for _, n := range g.Nodes {
			must(w.t, faults.Write(filepath.Dir(n.Dir), s))
		}
	}
}

// stopped returns a node that has stopped a move at a step, and the move's number, which is greater
// than after. It returns nil if there is no such node.
func (w *clusterWorld) stopped(step string, after uint64) (*group.Node, uint64) {
	for _, n := range w.Nodes() {
		if move := faults.Stopped(filepath.Dir(n.Dir), step); move > after {
			return n, move
		}
	}
	return nil, 0
}

func (w *clusterWorld) waitFor(what string, condition func() bool) {
	w.t.Helper()
	w.Wait(what, func() error {
		if !condition() {
			return errors.New("not yet")
		}
		return nil
	})
}

// settle starts all nodes, and waits until they are in sync, all moves have ended, and all nodes
// have the same topology. It returns that topology.
func (w *clusterWorld) settle() *topology.Topology {
	w.t.Helper()
	for _, g := range w.Groups {
		g.StartAll()
		g.WaitInSync()
	}
	var serial uint64
	return w.WaitMap("all moves to end", func(m *topology.Map) error {
		if serial = max(serial, m.Topology.Serial); m.Topology.Serial < serial {
			return errors.New("its topology is old")
		}
		for _, move := range m.Topology.Moves {
			if !move.Ended() {
				return fmt.Errorf("move %d from %s to %s is %s", move.ID, move.From, move.To, move.State)
			}
		}
		return nil
	}).Topology
}

// ask runs a command whose first argument is a key of database 0, and repeats it until it succeeds.
func (w *clusterWorld) ask(args ...string) (reply *wire.Reply) {
	w.t.Helper()
	r := newRouter(*w.seeds.Load(), 0, newRand(98))
	defer r.close()
	w.Wait("a reply to "+args[0], func() (err error) {
		if reply, err = r.send(args[1], [][]string{args}); err != nil {
			return err
		}
		return reply.Err()
	})
	return reply
}

// primaryDirs returns the data directory of each group's primary.
func (w *clusterWorld) primaryDirs() (dirs []string) {
	w.t.Helper()
	for _, g := range w.Groups {
		dirs = append(dirs, g.WaitPrimary().Dir)
	}
	return dirs
}
