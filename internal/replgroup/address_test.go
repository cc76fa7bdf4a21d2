package replgroup

import (
	"testing"
	"time"
)

// Two new nodes remove their predecessors at about the same time, so one of them loses the CAS.
func TestTwoNewNodesReplaceTheOldOnes(t *testing.T) {
	for seed := range uint64(5) {
		simulate(t, 3, seed, func(w *world) {
			_, b, c := w.three()
			w.emptyDisk(b)
			w.emptyDisk(c)
			w.start(b)
			w.start(c)
			w.settle()
			w.within(2*time.Second, "three nodes", func() bool { return len(w.record().Nodes) == 3 })
		})
	}
}
