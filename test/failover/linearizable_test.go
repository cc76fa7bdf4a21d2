package failover

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// A nemesis begins a fault, lets it last, and ends what healing the network and starting all nodes
// do not end. When it is called, all nodes are in sync.
type nemesis struct {
	name string
	run  func(h *history, primary, first, second *group.Node)
}

// replaced waits until another node has taken over from the primary, and has acknowledged writes.
func (h *history) replaced(primary *group.Node) {
	h.w.t.Helper()
	h.w.WaitPrimary(h.w.Others(primary)...)
	h.waitWrites()
}

var kills = []nemesis{
	{"kill the primary", func(h *history, primary, _, _ *group.Node) {
		primary.Kill()
		h.replaced(primary)
	}},
	{"restart the primary at once", func(_ *history, primary, _, _ *group.Node) { primary.Start() }},
	{"kill a replica, then the primary", func(h *history, primary, first, _ *group.Node) {
		first.Kill()
		h.waitWrites()
		primary.Kill()
		first.Start()
		h.replaced(primary)
	}},
	{"kill all nodes", func(h *history, primary, first, second *group.Node) {
		first.Kill()
		primary.Kill()
		second.Kill()
	}},
	{"stop the primary", func(h *history, primary, _, _ *group.Node) {
		primary.Stop()
		h.replaced(primary)
	}},
	{"hand over", func(h *history, _, first, _ *group.Node) { h.w.handOver(first) }},
}

var pauses = []nemesis{
	{"pause the primary", func(h *history, primary, _, _ *group.Node) {
		primary.Pause()
		h.replaced(primary)
		primary.Resume()
	}},
	{"pause the primary for the failover time", func(h *history, primary, _, _ *group.Node) {
		primary.Pause()
		h.w.endure(1)
		primary.Resume()
	}},
	{"pause a replica, then the primary", func(h *history, primary, first, _ *group.Node) {
		first.Pause()
		h.waitWrites()
		primary.Pause()
		first.Resume()
		h.replaced(primary)
		primary.Resume()
	}},
}

var isolatePrimary = nemesis{"isolate the primary", func(h *history, primary, _, _ *group.Node) {
	h.w.isolate(primary)
	h.replaced(primary)
}}

// A primary with an uncommitted write soon holds all commands. An idle one has only its lease.
var isolateIdlePrimary = nemesis{"isolate an idle primary", func(h *history, primary, first, second *group.Node) {
	h.writing.Lock()
	h.w.isolate(primary)
	h.w.WaitPrimary(first, second)
	h.writing.Unlock()
	h.waitWrites()
}}

var partitions = []nemesis{
	isolatePrimary,
	isolateIdlePrimary,
	{"isolate a replica", func(h *history, _, first, _ *group.Node) {
		h.w.isolate(first)
		h.w.endure(1.5)
		h.waitWrites()
	}},
	{"cut the primary off one replica", func(h *history, primary, first, _ *group.Node) {
		h.w.cut(primary, first)
		h.w.cut(first, primary)
		h.w.endure(2)
	}},
	{"lose and delay packets", func(h *history, primary, first, second *group.Node) {
		for _, n := range []*group.Node{first, second} {
			h.w.net.Both(hostOf(primary), hostOf(n), netns.Fault{Loss: 0.15, Jitter: 100 * time.Millisecond})
		}
		h.w.endure(3)
	}},
}

var oneWayPartitions = []nemesis{
	{"lose what the primary sends", func(h *history, primary, first, second *group.Node) {
		h.w.cut(primary, first)
		h.w.cut(primary, second)
		h.replaced(primary)
	}},
	{"lose what the primary receives", func(h *history, primary, first, second *group.Node) {
		h.w.cut(first, primary)
		h.w.cut(second, primary)
		h.replaced(primary)
	}},
	{"lose what one replica acknowledges", func(h *history, primary, first, _ *group.Node) {
		h.w.cut(first, primary)
		h.w.endure(2)
	}},
}

var stuckDisks = []nemesis{
	{"the primary's disk is stuck", func(h *history, primary, _, _ *group.Node) {
		h.w.setFaults(primary, faults.Set{StuckDisk: true})
		h.replaced(primary)
		h.w.setFaults(primary, faults.Set{})
	}},
	{"a replica's disk is stuck", func(h *history, _, first, _ *group.Node) {
		h.w.setFaults(first, faults.Set{StuckDisk: true})
		h.w.endure(1)
		h.waitWrites()
		h.w.setFaults(first, faults.Set{})
	}},
}

// jumpClocks makes the time of day of the primary jump ahead and that of a replica back, and then
// runs another nemesis.
func jumpClocks(then nemesis) nemesis {
	return nemesis{"clocks jump; " + then.name, func(h *history, primary, first, second *group.Node) {
		h.w.setFaults(primary, faults.Set{ClockShift: time.Hour})
		h.w.setFaults(first, faults.Set{ClockShift: -time.Hour})
		h.w.setFaults(second, faults.Set{ClockShift: -5 * time.Second})
		h.waitWrites()
		then.run(h, primary, first, second)
	}}
}

// phase runs a nemesis on fresh keys, and waits until the group has recovered.
func (h *history) phase(n nemesis, rng *rand.Rand) {
	h.w.t.Helper()
	primary, first, second := h.w.roles()
	if rng.IntN(2) == 0 {
		first, second = second, first
	}
	h.freshObjects()
	h.waitWrites()

	h.w.step("%s (primary %s, replica %s)", n.name, primary.Name, first.Name)
	n.run(h, primary, first, second)
	h.w.step("heal")
	h.w.net.Heal()
	h.w.StartAll()
	h.w.roles()
	h.waitWrites()
}

func TestHistoriesAreLinearizable(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		setup   setup
		drifts  []float64 // of each node's clock
		nemeses []nemesis
	}{
		{name: "kills", nemeses: kills},
		{name: "pauses", nemeses: pauses, setup: setup{flags: []string{"--appendfsync", "always"}}},
		{name: "partitions", nemeses: partitions},
		{name: "one-way partitions", nemeses: oneWayPartitions},
		{name: "stuck disks", nemeses: stuckDisks, setup: setup{patched: true}},
		{
			name: "wrong clocks", setup: setup{patched: true}, drifts: []float64{-0.09, 0.09, 0},
			nemeses: []nemesis{jumpClocks(isolatePrimary), jumpClocks(pauses[0]), jumpClocks(isolateIdlePrimary)},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w, rng := newWorld(t, c.setup), newRand(0)
			for i, drift := range c.drifts {
				w.setFaults(w.Nodes[i], faults.Set{ClockDrift: drift})
			}
			w.StartAll()
			h := record(w)
			for range pick(1, 10) {
				for _, i := range rng.Perm(len(c.nemeses)) {
					h.phase(c.nemeses[i], rng)
				}
			}
			for _, violation := range h.check() {
				t.Error(violation)
			}
			w.converge()
		})
	}
}

// TestCheckCatchesABrokenProtocol shows that TestHistoriesAreLinearizable can fail. Without the
// lease, a primary that is cut off shows old values. Without the wait for members, it acknowledges
// writes that its successor lacks.
func TestCheckCatchesABrokenProtocol(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	for _, c := range []struct {
		name    string
		broken  faults.Set
		nemesis nemesis
	}{
		{"without the lease", faults.Set{NoLease: true}, isolateIdlePrimary},
		{"without the wait for members", faults.Set{NoWait: true}, isolatePrimary},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()

			// On a slow machine the clients can miss the moment, so there are several tries.
			for try := range 5 {
				w := newWorld(t, setup{patched: true})
				for _, n := range w.Nodes {
					w.setFaults(n, c.broken)
				}
				w.StartAll()
				primary, first, second := w.roles()
				h := record(w)
				h.waitWrites()
				c.nemesis.run(h, primary, first, second)
				primary.Kill()
				if violations := h.check(); len(violations) > 0 {
					t.Logf("try %d, %d violations; %s", try+1, len(violations), violations[0])
					return
				}
				first.Kill()
				second.Kill()
			}
			t.Error("all histories pass the check")
		})
	}
}
