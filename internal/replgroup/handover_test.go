package replgroup

import (
	"strings"
	"testing"
	"time"
)

func (w *world) wantError(err error, text string) {
	w.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		w.t.Fatalf("got the error %v, want one with %q", err, text)
	}
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func TestHandOver(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		w.wantError(b.node.HandOver(w.t.Context(), ""), "not the primary")
		w.wantError(a.node.HandOver(w.t.Context(), "x"), "x is not in sync")

		w.must(a.node.HandOver(w.t.Context(), c.peer.ID))
		w.wantPrimary(c)
		w.writesResume(time.Second)
		w.gapBelow(700 * time.Millisecond) // less than a fence; the fake replication is slow
		w.wantDisconnects(a, true)

		// SIGTERM.
		w.settle()
		w.must(c.node.HandOver(w.t.Context(), ""))
		c.node.Stop()
		w.kill(c)
		w.writesResume(time.Second)
		w.wantDisconnects(c, true)
		if s := w.primary().node.Status(); w.inSync(c) || s.LeaseEnds > 0 || !s.Record.HandedOver {
			w.t.Errorf("status: %+v", s)
		}
	})
}

func TestHandOverWithoutEtcdHoldsNothing(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		w.do(func() { w.etcd.down = true })
		w.wantError(w.machines[0].node.HandOver(w.t.Context(), ""), "etcd does not answer")
		w.gapBelow(400 * time.Millisecond)
	})
}

func TestHandOverInDoubt(t *testing.T) {
	for _, applied := range []bool{false, true} {
		simulate(t, 3, 1, func(w *world) {
			a, b, _ := w.three()
			w.do(func() { w.etcd.holding = true })
			w.wantError(a.node.HandOver(w.t.Context(), b.peer.ID), "etcd has not confirmed")
			time.Sleep(200 * time.Millisecond)
			if a.node.Leased() {
				w.t.Fatal("the primary has a lease while its CAS may still name a successor")
			}

			// Only the primary's own requests count here: the others would replace it.
			w.do(func() {
				for _, m := range w.machines[1:] {
					m.noEtcd = true
				}
				if w.etcd.holding = false; applied {
					w.etcd.held[0]()
				}
			})
			w.writesResume(3 * time.Second)
			if (w.primary() == b) != applied {
				w.t.Errorf("the record is %+v", w.record())
			}
		})
	}
}
