package failover

import (
	"flag"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
)

var gustsFlag = flag.Int("failover.gusts", 12, "how many faults TestStorm causes")

// A gust is a fault of one node, or of its link to another one. begin returns the function that
// ends the fault.
type gust struct {
	name  string
	begin func(w *world, n, other *group.Node) (end func())
}

func linkGust(name string, out, in netns.Fault) gust {
	return gust{name, func(w *world, n, other *group.Node) func() {
		w.net.Set(hostOf(n), hostOf(other), out)
		w.net.Set(hostOf(other), hostOf(n), in)
		return func() { w.net.Both(hostOf(n), hostOf(other), netns.Fault{}) }
	}}
}

// commandGust sends a command and does not wait for its reply, which may be an error.
func commandGust(args ...string) gust {
	return gust{args[0], func(_ *world, n, _ *group.Node) func() {
		go func() { _, _ = n.Do(args...) }()
		return func() {}
	}}
}

var (
	pauseGust   = gust{"pause", func(_ *world, n, _ *group.Node) func() { n.Pause(); return n.Resume }}
	isolateGust = gust{"isolate", func(w *world, n, _ *group.Node) func() { w.isolate(n); return w.net.Heal }}
)

var gusts = []gust{
	{"kill", func(_ *world, n, _ *group.Node) func() { n.Kill(); return n.Launch }},
	{"restart", func(_ *world, n, _ *group.Node) func() { n.Launch(); return func() {} }},
	{"SIGTERM, then kill", func(w *world, n, _ *group.Node) func() {
		must(w.t, syscall.Kill(n.Process().Pid(), syscall.SIGTERM))
		return n.Launch
	}},
	pauseGust,
	isolateGust,
	linkGust("cut", netns.Fault{Down: true}, netns.Fault{Down: true}),
	linkGust("cut outwards", netns.Fault{Down: true}, netns.Fault{}),
	linkGust("cut inwards", netns.Fault{}, netns.Fault{Down: true}),
	linkGust("delay", netns.Fault{Delay: 200 * time.Millisecond}, netns.Fault{Loss: 0.1}),
	commandGust("FAILOVER"),
	commandGust("BGSAVE"),
}

// TestStorm does not wait for the group to recover, so faults also hit a node that starts,
// claims, rewinds or catches up. Up to two nodes have a fault at a time.
func TestStorm(t *testing.T) {
	t.Parallel()
	t.Logf("seed %d", *seedFlag)
	w, _, _, _ := startWorld(t, setup{flags: append([]string{"--log-segment-size", "1mb"}, wholeFeed...)})
	sink := startRelay(w)
	l := startLoad(w, *longFlag)
	consumer, h := startConsumer(w, l.start), record(w)

	type fault struct {
		node *group.Node
		end  func()
	}
	var active []fault
	rng := newRand(0)
	for i := 0; i < *gustsFlag && !t.Failed(); i++ {
		for len(active) > 1 || len(active) == 1 && rng.IntN(3) > 0 {
			w.step("node %s recovers", active[0].node.Name)
			active[0].end()
			active = active[1:]
			w.endure(rng.Float64())
		}
		if i%4 == 0 {
			h.freshObjects()
		}
		free := slices.DeleteFunc(slices.Clone(w.Nodes), func(n *group.Node) bool {
			return len(active) > 0 && active[0].node == n
		})
		n := w.victim(free, rng)
		g, other := oneOf(rng, gusts), oneOf(rng, w.Others(n))
		w.step("%s: node %s (and %s)", g.name, n.Name, other.Name)
		active = append(active, fault{n, g.begin(w, n, other)})
		w.endure(1.5 * rng.Float64())
	}
	for _, f := range active {
		f.end()
	}

	w.step("calm")
	w.net.Heal()
	l.waitWrites()
	l.stop()
	for _, violation := range h.check() {
		t.Error(violation)
	}
	w.converge()
	logged := l.check()
	consumer.check(logged)
	sink.check(logged)
	w.step("epoch %d", w.epoch(w.Nodes[0]))
}

// victim returns one of the nodes, and more often the primary than another one.
func (w *world) victim(nodes []*group.Node, rng *rand.Rand) *group.Node {
	n := oneOf(rng, nodes)
	if rng.IntN(2) == 0 {
		return n
	}
	for _, candidate := range nodes {
		if s, err := candidate.Status(); err == nil && s.Leading {
			return candidate
		}
	}
	return n
}
