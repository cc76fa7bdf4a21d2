package upgrade

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// TestStoppedServer replaces the binary of a server and of its relay. The relay and a consumer of
// FEED.FOLLOW are behind then, and continue from the positions that the release gave them.
func TestStoppedServer(t *testing.T) {
	fromEachRelease(t, func(t *testing.T, old, now string) {
		n := single(t, old)
		n.Start()
		r, f := startRelay(t, old, n), newFollower(t, n)
		l := startLoad(t, []string{n.Addr()})
		r.advance(l)
		r.stop()
		f.read(n)
		l.advance()
		before := l.settle(always(n))

		n.Stop()
		n.Binary = now
		n.Start()
		before.wantKeys(t, always(n))
		r.start(now)
		l.start()
		l.waitNewFormat(n)

		after := l.settle(always(n))
		after.wantRelayed(r)
		f.read(n)
		must(t, f.changes.compare(after.changes))
		after.wantPast(t, before, always(n))
		before.wantUndo(t, n, always(n))
	})
}

// The halves of the slots that a rebalance gives two groups.
const lowSlots, highSlots = "0-8191", "8192-16383"

// wantSlots waits until all nodes say that the groups have these slots, in the order of the groups.
func wantSlots(c *group.Cluster, want ...string) {
	c.WaitMap("the owners of the slots", func(m *topology.Map) error {
		var got []string
		for _, g := range c.Groups {
			if known := m.Topology.Group(g.Name); known != nil {
				got = append(got, known.Slots.String())
			}
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("the groups have %q, want %q", got, want)
		}
		return nil
	})
}

// TestStoppedCluster lets a release move slots from one group to another, and stop. Today's version
// must restore that cluster from its archives, and continue it from its directories.
func TestStoppedCluster(t *testing.T) {
	fromEachRelease(t, func(t *testing.T, old, now string) {
		archive := "file://" + t.TempDir()
		c := group.StartCluster(t, group.Options{Nodes: 1, Binary: old, Flags: nodeFlags(archive)})
		first, second, owners := c.Groups[0].Nodes[0], c.AddGroup("g2", 1).Nodes[0], ownersIn(c)

		// One relay stops before the move, and one after it.
		early, late := startRelay(t, old, first), startRelay(t, old, first)
		followers := []*follower{newFollower(t, first), newFollower(t, second)}
		l := startLoad(t, addresses(c.Nodes(), (*group.Node).Addr))
		early.advance(l)
		early.stop()
		unmoved := l.settle(owners)
		l.start()
		tool(t, old, "cluster", "rebalance", "--addr", first.Addr(), "--yes")
		l.advance()
		late.advance(l)
		late.stop()
		followers[1].read(second)
		l.advance()
		moved := l.settle(owners)
		waitForArchive(t, c, old, archive, moved)
		second.Stop()
		first.Stop()

		unmoved.wantRestored(t, archive, slot.All().String(), "")
		moved.wantRestored(t, archive, lowSlots, highSlots)

		// The nodes have the same slots, keys and past.
		for _, n := range c.Nodes() {
			n.Binary = now
			n.Start()
		}
		waitHealthy(first)
		wantSlots(c, lowSlots, highSlots)
		moved.wantKeys(t, owners)
		moved.wantPast(t, unmoved, owners)

		// The consumers continue. The changes of a moved key in the source precede those in the target.
		early.start(now)
		late.start(now)
		l.start()
		l.waitNewFormat(first, second)
		continued := l.settle(owners)
		followers[0].read(first)
		followers[1].read(second)
		for key, later := range followers[1].changes {
			followers[0].changes[key] = append(followers[0].changes[key], later...)
		}
		must(t, followers[0].changes.compare(continued.changes))

		// The slots move back, and the archives continue too.
		l.start()
		tool(t, now, "cluster", "drain", "g2", "--addr", first.Addr(), "--yes")
		l.advance()
		drained := l.settle(owners)
		drained.wantRelayed(early)
		drained.wantRelayed(late)
		drained.wantPast(t, unmoved, owners)
		waitForArchive(t, c, now, archive, drained)
		continued.wantRestored(t, archive, lowSlots, highSlots)
	})
}

// waitForArchive waits until the archives of all groups reach the time of a state.
func waitForArchive(t *testing.T, c *group.Cluster, binary, archive string, s *state) {
	t.Helper()
	c.Wait("the archives", func() error {
		return run(binary, "restore", "--cluster", "--from", archive, "--time", s.time, "--dry-run")
	})
}

// wantRestored restores a cluster to the time of the state, and starts it. Its groups must have the
// given slots, and the keys of the state.
func (s *state) wantRestored(t *testing.T, archive string, slots ...string) {
	t.Helper()
	out := tool(t, today(t), "restore", "--cluster", "--from", archive, "--time", s.time, "--json",
		"--to", filepath.Join(t.TempDir(), "restored"))
	var result struct{ Groups []struct{ Group, To string } }
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	c := group.NewCluster(t, group.Options{})
	for i, restored := range result.Groups {
		g := c.NewGroup(restored.Group, proc.Loopback)
		g.Nodes[0].Dir = restored.To
		if i == 0 {
			g.Found()
		}
		g.Join()
	}
	wantSlots(c, slots...)
	s.wantKeys(t, ownersIn(c))
	for _, n := range c.Nodes() {
		n.Kill()
	}
}
