package replgroup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup/health"
)

func (w *world) wantText(lines []string, text string) {
	w.t.Helper()
	if !strings.Contains(strings.Join(lines, "\n"), text) {
		w.t.Fatalf("%q lacks %q", lines, text)
	}
}

// recoverAt plans a recovery on a node and carries it out.
func (w *world) recoverAt(m *machine) Plan {
	w.t.Helper()
	plan, err := m.node.PlanRecover(w.t.Context())
	w.must(err)
	w.wantError(m.node.Recover(w.t.Context(), plan.Revision+1), "has changed")
	w.must(m.node.Recover(w.t.Context(), plan.Revision))
	return plan
}

func TestServiceContinuesWithoutEtcd(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, _, c := w.three()
		w.do(func() { w.etcd.down = true })
		w.hasProblem(a, "cannot reach etcd")
		time.Sleep(10 * time.Second)
		w.gapBelow(400 * time.Millisecond)

		// A member that restarts gets the record from the others.
		w.kill(c)
		time.Sleep(time.Second)
		w.wantHold(a, HoldAll)
		w.start(c)
		w.writesResume(time.Second)
		w.heal()
		w.settle()
		w.wantEpoch(1)
	})
}

func TestAllLostPower(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		time.Sleep(time.Second)
		w.do(func() { w.mayLose = true })
		w.cutPower(a, 30)
		w.cutPower(b, 20)
		w.cutPower(c, 5)
		w.start(a)
		w.start(b)
		w.staysUnchanged(3 * time.Second)
		w.start(c)
		w.settle()
		w.wantPrimary(c)
	})
}

func TestRecoverWithoutMember(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		_, err := b.node.PlanRecover(w.t.Context())
		w.wantError(err, "nothing to recover: a:6379 is the primary")

		time.Sleep(time.Second)
		w.do(func() { w.mayLose = true })
		w.kill(a)
		w.cutPower(b, 20)
		w.cutPower(c, 5)
		w.start(b)
		w.start(c)
		w.hasProblem(b, "run kevy cluster recover")
		plan := w.recoverAt(b)
		w.wantText(plan.Steps[:1], "c:6379 (epoch 1, ")
		w.wantText(plan.Risks, "a:6379 does not answer")
		w.settle()
		w.wantPrimary(c)
		w.wantEpoch(2)
		w.start(a)
		w.settle()
	})
}

func TestRecoverWipedEtcdUnderRunningGroup(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, _ := w.three()
		w.do(w.etcd.wipe)
		w.hasProblem(b, "record is missing")
		w.staysUnchanged(3 * time.Second)
		w.gapBelow(400 * time.Millisecond)
		if plan := w.recoverAt(b); len(plan.Risks) > 0 {
			w.t.Errorf("risks: %q", plan.Risks)
		}
		w.settle()
		w.wantPrimary(a)
	})
}

// All nodes restart without a record, so none of them knows the others.
func TestRecoverWipedEtcdAfterRestart(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		w.do(w.etcd.wipe)
		for _, m := range w.machines {
			w.kill(m)
		}
		w.heal()
		w.staysUnchanged(3 * time.Second)
		w.wantHold(w.machines[0], HoldAll)
		if plan := w.recoverAt(w.machines[2]); len(plan.Steps) != 4 {
			w.t.Errorf("steps: %q", plan.Steps)
		}
		w.settle()
		if r := w.record(); r.Shards != 4 || r.Seed != 7 || !slices.Equal(r.OldIDs, []string{"group"}) {
			w.t.Errorf("record: %+v", r)
		}
	})
}

func TestRecordOfAnotherGroupReplacesNoData(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, _ := w.three()
		d := w.addMachine()
		w.do(w.etcd.wipe)
		w.found(d, "other")
		w.kill(a)
		w.start(a)
		w.hasProblem(a, "belongs to another group")
		w.hasProblem(b, "belongs to another group")
		w.staysUnchanged(3 * time.Second)
		w.recoverAt(a)
		w.settle()
	})
}

func TestOlderRecordAllowsNoClaim(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		backup := get(w, func() Stored { return w.etcd.keys[RecordKey("kevy")] })
		w.kill(a)
		w.writesResume(2 * time.Second)
		w.kill(w.primary())
		w.do(func() {
			w.etcd.put(RecordKey("kevy"), backup.Value)
			w.etcd.tampered = true
		})
		w.kill(b)
		w.kill(c)
		w.heal()
		w.hasProblem(b, "(epoch 1) is older than one that this node has read (epoch 2)")

		// To a, the record looks right, and with a new node it has enough witnesses.
		w.start(w.addMachine())
		w.hasProblem(a, "the record in etcd is older than one that")
		w.staysUnchanged(3 * time.Second)
		w.wantEpoch(1)
		w.recoverAt(a)
		w.settle()
		w.wantEpoch(3)
	})
}

func TestForget(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		refused := func(node, why string) {
			_, err := b.node.PlanForget(w.t.Context(), node)
			w.wantError(err, why)
		}
		refused("x", `has no node "x"`)
		refused("c", "c:6379 is running")
		w.kill(c)
		w.writesResume(time.Second)
		w.kill(b)
		w.start(b)
		refused("c", "does not know yet")
		time.Sleep(1500 * time.Millisecond)
		plan, err := b.node.PlanForget(w.t.Context(), "c:6379")
		w.must(err)
		w.wantError(b.node.Forget(w.t.Context(), "c1", plan.Revision-1), "has changed")
		w.must(b.node.Forget(w.t.Context(), "c1", plan.Revision))
		if s := b.node.Status(); len(s.Nodes) != 2 || s.Has(health.NodeDown) {
			w.t.Errorf("status: %+v", s)
		}

		w.kill(a)
		time.Sleep(1500 * time.Millisecond)
		refused("a", "is the primary")
		w.start(a)
		w.settle()
		w.kill(a)
		time.Sleep(1500 * time.Millisecond)
		refused("a", "start another node first")
	})
}
