package replgroup

import (
	"testing"
	"time"
)

// restartWith restarts a machine with the given cluster-nodes.
func (w *world) restartWith(m *machine, founders ...*machine) {
	w.kill(m)
	m.founders = nil
	for _, f := range founders {
		m.founders = append(m.founders, f.peer.ClusterAddr())
	}
	w.start(m)
	w.settle()
}

func TestFounderIsReplacedBeforeItIsForgotten(t *testing.T) {
	simulate(t, 4, 1, func(w *world) {
		a, b, c := w.three()
		d := w.machines[3]
		for _, m := range w.machines {
			w.restartWith(m, a, b, c)
		}
		w.kill(c)
		time.Sleep(3 * time.Second)

		const steps = "Put d:6379 in the place of c:6379 in cluster-nodes"
		for _, m := range []*machine{a, d} {
			w.hasProblem(m, steps)
			_, err := m.node.PlanForget(w.t.Context(), "c")
			w.wantError(err, steps)
		}

		w.restartWith(d, a, b, d)
		time.Sleep(3 * time.Second)
		for _, m := range []*machine{a, d} {
			_, err := m.node.PlanForget(w.t.Context(), "c")
			w.must(err)
		}

		// A shorter list is no way out.
		w.restartWith(a, a, b)
		w.hasProblem(d, "cluster-nodes has 2")
	})
}
