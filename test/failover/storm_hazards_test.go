package failover

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

const (
	maxClients  = 60
	clusterPort = 16379
	otherPort   = 16400
)

var (
	nodeDown   = []string{"node-down"}
	networkBad = []string{"node-down", "node-stuck", "no-commits", "primary-unreachable"}
	flagsWrong = []string{"node-down", "node-refuses", "node-stuck", "settings-differ"}
)

// hazards are the faults of a storm. Those that are listed twice are twice as likely.
var hazards = []*hazard{
	&killed, &killed, &restarted, &terminated, &paused, &paused,
	&powerCut, &powerCut, &damaged, &damaged, &emptied,
	&wrongFlag, &wrongFlag, &wrongLogin, &lowMemory, &minReplicas, &oldBinary, &oldBinary, &oldBinary,
	&isolated, &isolated, &closedPort, &narrowLink,
	linkHazard("cut", netns.Fault{Down: true}, netns.Fault{Down: true}),
	linkHazard("cut outwards", netns.Fault{Down: true}, netns.Fault{}),
	linkHazard("cut inwards", netns.Fault{}, netns.Fault{Down: true}),
	linkHazard("delay", netns.Fault{Delay: 200 * time.Millisecond}, netns.Fault{Loss: 0.1}),
	&fullDisk, &fullDisk, &floodedDisk, &stuckDisk, &leak, &leak, &fastClock,
	&stoppedEtcd, &fullEtcd, &alarmedEtcd, &cutEtcd,
}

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

var (
	pauseGust   = gust{"pause", func(_ *world, n, _ *group.Node) func() { n.Pause(); return n.Resume }}
	isolateGust = gust{"isolate", func(w *world, n, _ *group.Node) func() { w.isolate(n); return w.net.Heal }}
)

func (g gust) inStorm(s *storm, n, other *group.Node) func() { return g.begin(s.world, n, other) }

func nothing() {}

// Faults of a process.
var (
	killed = hazard{name: "kill", codes: nodeDown, begin: func(_ *storm, n, _ *group.Node) func() {
		n.Kill()
		return n.Launch
	}}
	restarted = hazard{name: "restart", brief: true, begin: func(_ *storm, n, _ *group.Node) func() {
		n.Launch()
		return nothing
	}}
	terminated = hazard{name: "SIGTERM", codes: nodeDown, stops: true, begin: func(s *storm, n, _ *group.Node) func() {
		must(s.t, syscall.Kill(n.Process().Pid(), syscall.SIGTERM))
		return n.Launch
	}}
	paused = hazard{name: "pause", codes: nodeDown, begin: pauseGust.inStorm}

	wrongFlag = hazard{
		name: "wrong flag", needs: erasing, codes: flagsWrong, harmless: true, stops: true, deaf: true,
		begin: func(s *storm, n, _ *group.Node) func() {
			return s.restartWith(n, oneOf(s.rng, []string{
				"--cluster-group other", "--shards 2", "--cluster-copies 3", "--cluster-failover-time 700ms",
				"--requirepass other", "--masterauth other", fmt.Sprint("--cluster-port ", otherPort), "--no-such-flag",
			}))
		},
	}
	lowMemory = hazard{
		name: "low maxmemory", codes: []string{"writes-refused", "successor-unfit"}, harmless: true,
		begin: func(s *storm, n, _ *group.Node) func() { return s.restartWith(n, "--maxmemory 1") },
	}
	minReplicas = hazard{
		name: "high min-replicas-to-write", codes: []string{"writes-refused", "no-failover"},
		begin: func(s *storm, n, _ *group.Node) func() { return s.restartWith(n, "--min-replicas-to-write 2") },
	}

	// The release has no failpoints, so its boot id differs as after a power cut.
	oldBinary = hazard{
		name: "old binary", needs: erasing | mixed, codes: []string{"node-down", "upgrade-needed"},
		harmless: true, stops: true, fragile: true,
		begin: func(s *storm, n, _ *group.Node) func() {
			flags := n.Flags
			n.Binary, n.Flags = s.release, nil
			n.Launch()
			return func() { n.Binary, n.Flags = s.binary, flags; n.Launch() }
		},
	}
)

// restartWith restarts a node with more flags, and returns the function that takes them back.
func (s *storm) restartWith(n *group.Node, more string) func() {
	s.step("node %s gets %s", n.Name, more)
	flags := n.Flags
	n.Flags = append(strings.Fields(more), flags...)
	n.Launch()
	return func() { n.Flags = flags; n.Launch() }
}

// Faults of the network.
var (
	isolated   = hazard{name: "isolation", layer: inNetwork, codes: networkBad, begin: isolateGust.inStorm}
	closedPort = hazard{
		name: "closed cluster port", layer: inNetwork, codes: networkBad,
		begin: func(s *storm, n, _ *group.Node) func() {
			for _, from := range s.Others(n) {
				s.net.Set(hostOf(from), hostOf(n), netns.Fault{Port: clusterPort})
			}
			return nothing
		},
	}
	narrowLink = hazard{
		name: "loss of large packets", layer: inNetwork, codes: networkBad,
		begin: func(s *storm, n, _ *group.Node) func() {
			for _, other := range s.Others(n) {
				s.net.Both(hostOf(n), hostOf(other), netns.Fault{Above: 1400})
			}
			return nothing
		},
	}
)

func linkHazard(name string, out, in netns.Fault) *hazard {
	return &hazard{
		name: name, layer: inNetwork, codes: networkBad, brief: !out.Down && !in.Down,
		begin: linkGust(name, out, in).inStorm,
	}
}

// leak is an application that opens connections whenever the node takes one, and never closes them.
var leak = hazard{
	name: "leak of connections", layer: inClients, harmless: true, latent: true,
	begin: func(s *storm, n, _ *group.Node) func() {
		return s.repeat(func(ctx context.Context) {
			for ctx.Err() == nil {
				c, err := proc.DialFrom(s.clients, n.Addr())
				if err != nil {
					return
				}
				context.AfterFunc(ctx, c.Close)
				if _, err := c.Must("GET", "leak"); err != nil {
					c.Close()
					return
				}
			}
		})
	},
}

// repeat calls step twice in each failover time, until the result is called or the test ends.
func (s *storm) repeat(step func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; sleep(ctx, s.failoverTime/2) {
			step(ctx)
		}
	})
	return func() { cancel(); running.Wait() }
}

var fastClock = hazard{
	name: "fast clock", layer: inClock, needs: wrongClocks | failpoints, codes: []string{"clock-skew"},
	begin: func(s *storm, n, _ *group.Node) func() {
		s.inject(n, func(f *faults.Set) { f.ClockShift = 5 * time.Minute })
		return func() { s.inject(n, func(f *faults.Set) { f.ClockShift = 0 }) }
	},
}

// inject changes the failpoints of a node.
func (s *storm) inject(n *group.Node, change func(*faults.Set)) {
	s.t.Helper()
	change(s.injected[n])
	s.setFaults(n, *s.injected[n])
}
