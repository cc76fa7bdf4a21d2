package failover

import (
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
)

// checkSurvival kills a node if kevy cluster status exits with 0 on any node. Writes must then
// resume without an operator, whatever other faults are active.
func (s *storm) checkSurvival() {
	s.t.Helper()
	victim := s.victim()
	if s.find(func(f *fault) bool { return f.latent || (f.node == victim && f.layer == inProcess) }) != nil {
		return
	}
	witness := s.healthyNode()
	if witness == nil {
		return
	}
	if _, err := runOn(s.clients, s.binary, "cluster", "status", "--addr", witness.Addr()); err != nil {
		return
	}

	s.step("the status of node %s exits with 0; active faults: %v", witness.Name, s.active)
	s.count("losses after a healthy status")
	s.survive(victim)
}

// survive kills a node, and waits until another one acknowledges a write.
func (s *storm) survive(victim *group.Node) {
	s.t.Helper()
	s.begin(&killed, victim)
	began := time.Now()
	s.until("a write after the loss of node "+victim.Name, func(hearing) bool {
		writer := s.judge.writerSince(began)
		return writer != nil && writer != victim
	})
}

// healthyNode returns a node that says "healthy" after it has had the time to notice each active
// fault. It returns nil if there is none, or if the machine is too busy to tell.
func (s *storm) healthyNode() *group.Node {
	for range 2 * reportWithin {
		h := s.hear()
		i := slices.IndexFunc(s.Nodes, func(n *group.Node) bool { return h.opinions[n].healthy() && !s.exempt(n) })
		switch {
		case i < 0:
			return nil
		case len(s.active) == 0 || h.steady > reportWithin:
			return s.Nodes[i]
		}
		time.Sleep(s.judge.tick)
	}
	return nil
}
