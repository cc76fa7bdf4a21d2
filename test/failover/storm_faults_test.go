package failover

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
)

// layer is the part of a machine that a fault hits. A node has one fault at a time in each layer,
// and all nodes together have one in inEtcd.
type layer int

const (
	inProcess layer = iota
	inNetwork
	inDisk
	inClients
	inClock
	inEtcd
)

// hazard is a kind of fault in a storm.
type hazard struct {
	name  string
	layer layer
	needs traits
	begin func(s *storm, n, other *group.Node) (end func())
	codes []string // of the problems that name it; only these make the operator lift it

	brief    bool // it never lasts
	lasting  bool // it never passes before the group is healthy
	harmless bool // the group may be healthy in spite of it
	latent   bool // it may do its harm at any later time, so "healthy" promises nothing meanwhile
	stops    bool // the node may exit or refuse to start; its last words then name the fault
	fragile  bool // the node may lose data
	deaf     bool // the node may be unable to talk to the others
}

// fault is a hazard that has begun.
type fault struct {
	*hazard
	node, other *group.Node
	undo        func()
}

func (f *fault) String() string {
	if f.layer == inNetwork {
		return fmt.Sprintf("%s of node %s (and %s)", f.name, f.node.Name, f.other.Name)
	}
	return f.name + " of node " + f.node.Name
}

// begin begins a fault, unless the node has one in that layer.
func (s *storm) begin(h *hazard, n *group.Node) {
	s.t.Helper()
	if h.fragile {
		n = s.fragile
	}
	f := &fault{hazard: h, node: n, other: oneOf(s.rng, s.Others(n))}
	taken := func(g *fault) bool { return g.layer == h.layer && (g.node == n || h.layer == inEtcd) }
	if s.hear(); s.find(taken) != nil || h.layer == inProcess && !n.Running() {
		return
	}
	if h.layer == inClock && s.othersAreFast(n) {
		return // if all clocks are equally fast, they agree
	}

	s.step("%s", f)
	s.count(h.name)
	s.change(func() {
		s.setActive(append(slices.Clone(s.active), f))
		f.undo = h.begin(s, n, f.other)
	})
}

// end ends a fault.
func (s *storm) end(f *fault, who string) {
	s.t.Helper()
	s.hear()
	s.step("%s ends the %s", who, f)
	s.change(func() {
		if f.stops {
			s.doomed[f.node] = f.node.Process()
		}
		f.undo()
		s.setActive(slices.DeleteFunc(slices.Clone(s.active), func(g *fault) bool { return g == f }))

		// Faults of the network share links, so those that remain begin again.
		if f.layer == inNetwork {
			s.net.Heal()
			for _, g := range s.active {
				if g.layer == inNetwork {
					g.begin(s, g.node, g.other)
				}
			}
		}

		// A node that the fault has stopped starts again, unless another fault keeps it down.
		held := func(g *fault) bool { return g.node == f.node && g.layer == inProcess }
		if f.stops && !f.node.Running() && s.find(held) == nil {
			f.node.Launch()
		}
	})
}

// change runs f, and tells the judge.
func (s *storm) change(f func()) {
	s.judge.disturb()
	f()
	s.judge.disturb()
}

func (s *storm) setActive(active []*fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.active = active
}

// find returns the oldest active fault that matches, or nil.
func (s *storm) find(matches func(*fault) bool) *fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.active, matches); i >= 0 {
		return s.active[i]
	}
	return nil
}

// lift ends a fault that a problem names.
func (s *storm) lift(p problem) bool {
	s.t.Helper()
	about := nodeAt(s.Nodes, p.Node)
	f := s.find(func(f *fault) bool {
		switch {
		case p.Code == "clock-skew" && f.layer == inClock && about != nil && s.othersAreFast(about):
			// Of two fast clocks and a right one, the right one stands out.
			return strings.Contains(p.Text, f.node.Addr())
		case about != nil && about != f.node && f.layer != inNetwork && f.layer != inEtcd && p.Code != "node-refuses":
			return false
		case p.Code == "node-down" && f.stops && !f.node.Running():
			return true
		}
		return p.Code == "" || slices.Contains(f.codes, p.Code) // a release has no codes
	})
	if f != nil {
		s.count("lifted for " + p.Code)
		s.end(f, fmt.Sprintf("%s (%s): the operator", p.Code, strings.TrimSuffix(p.Text, ".")))
	} else if about != nil && about.Awake() && strings.Contains(p.Text, "send it BGSAVE") {
		_, _ = about.Do("BGSAVE") // the next status tells
	}
	return f != nil
}

// othersAreFast reports whether all nodes but n have a fast clock.
func (s *storm) othersAreFast(n *group.Node) bool {
	return !slices.ContainsFunc(s.Others(n), func(other *group.Node) bool { return s.injected[other].ClockShift == 0 })
}

func (s *storm) cutOff(a, b *group.Node) bool {
	return s.net.Fault(hostOf(a), hostOf(b)) != netns.Fault{} || s.net.Fault(hostOf(b), hostOf(a)) != netns.Fault{} ||
		s.find(func(f *fault) bool { return f.deaf && (f.node == a || f.node == b) }) != nil
}

func (s *storm) unhealthy() string {
	if f := s.find(func(f *fault) bool { return !f.harmless }); f != nil {
		return f.String()
	}
	return ""
}

// exempt is true for a node that runs the last release. While such a node is the primary, it is
// true for all nodes, because they have only its word.
func (s *storm) exempt(n *group.Node) bool {
	primary := s.judge.writerSince(time.Time{})
	return s.find(func(f *fault) bool { return f.hazard == &oldBinary && (f.node == n || f.node == primary) }) != nil
}
