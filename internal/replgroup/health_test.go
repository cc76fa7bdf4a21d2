package replgroup

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// allSay waits until the machines give a verdict, and name a problem unless code is empty.
func (w *world) allSay(writes health.Writes, code health.Code, machines ...*machine) {
	w.t.Helper()
	w.within(5*w.failoverTime, fmt.Sprintf("all say %q, with %q", writes, code), func() bool {
		return !slices.ContainsFunc(machines, func(m *machine) bool {
			s := m.node.Status()
			return s.TakesWrites != writes || code != "" && !s.Has(code)
		})
	})
}

// keepsEpoch checks that the primary stays for a while. It may drop the member that is most behind.
func (w *world) keepsEpoch(d time.Duration) {
	w.t.Helper()
	before := w.record().Epoch
	if time.Sleep(d); w.record().Epoch != before {
		w.t.Fatalf("the primary has changed within %v: %+v", d, w.record())
	}
}

// each changes all machines.
func (w *world) each(change func(*machine)) {
	w.do(func() {
		for _, m := range w.machines {
			change(m)
		}
	})
}

func TestPrimaryGivesWay(t *testing.T) {
	for name, fault := range map[string]func(*machine){
		"full disk":      func(m *machine) { m.state.Room.Full = true },
		"snapshots fail": func(m *machine) { m.state.Refusal = SnapshotsFail },
		"no rounds":      func(m *machine) { m.noOutlet = true },
	} {
		for _, idle := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", idle ", idle), func(t *testing.T) {
				simulate(t, 3, 1, func(w *world) {
					a := w.machines[0]
					w.do(func() { w.idle = idle; fault(a) })
					took := w.within(10*time.Second, "a successor", func() bool { return w.primary() != a })
					w.do(func() { w.idle = false })
					w.writesResume(10*time.Second - took)
					time.Sleep(10 * time.Second)
					if epoch := w.record().Epoch; epoch != 2 {
						t.Errorf("the epoch is %d", epoch)
					}
				})
			})
		}
	}
}

func TestNodeThatMakesNoProgress(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		c := w.machines[2]
		w.do(func() { c.noRounds = true })
		time.Sleep(5 * time.Second)
		w.allSay(health.Yes, health.NodeStuck, w.machines...)
		w.do(func() { c.noRounds = false })
		w.within(5*time.Second, "no problem", func() bool { return len(c.node.Status().Problems) == 0 })
	})
}

// A node without any space can't even store the next epoch.
func TestFaultOnAFullDisk(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		c := w.machines[2]
		w.do(func() { c.state.Room.Full, c.fault = true, errors.New("no space left on device") })
		w.allSay(health.Yes, health.DiskFull, w.machines...)
	})
}

// A fault that all nodes share costs at most one failover for each, until they try again.
func TestNobodyCouldDoBetter(t *testing.T) {
	tier.Full(t)
	simulate(t, 3, 1, func(w *world) {
		w.each(func(m *machine) { m.state.Room.Full = true })
		w.allSay(health.No, health.DiskFull, w.machines...)
		w.staysUnchanged(15 * time.Second)
		if !w.machines[1].node.Status().TakesDeletions {
			t.Error("deletions don't work")
		}

		w.each(func(m *machine) { m.state.Room.Full, m.noOutlet = false, true })
		time.Sleep(30 * time.Second)
		w.allSay(health.No, health.NoCommits, w.machines...)
		w.staysUnchanged(15 * time.Second)
		if epoch := w.record().Epoch; epoch > 3 {
			t.Errorf("the epoch is %d", epoch)
		}

		// The member that has given way is repaired.
		primary := w.primary()
		w.each(func(m *machine) { m.noOutlet = m == primary })
		w.writesResume(retryTime)
	})
}

func TestSlownessCausesNoFailover(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		// The members acknowledge nothing, and the group is idle. Their links stay.
		w.each(func(m *machine) { w.idle, m.noRounds = true, true })
		w.allSay(health.No, health.NoCommits, w.machines...)
		w.keepsEpoch(15 * time.Second)
		w.each(func(m *machine) { m.noRounds = false })
		w.allSay(health.Yes, "", w.machines...)

		// A script keeps the members from connecting.
		a := w.machines[0]
		w.do(func() { a.state.Script, a.noOutlet = time.Minute, true })
		w.allSay(health.No, health.ScriptBusy, w.machines...)
		w.keepsEpoch(15 * time.Second)
		to := w.machines[2]
		if !w.inSync(to) {
			to = w.machines[1]
		}
		if err := a.node.ForceHandOver(w.t.Context(), to.peer.ID); err != nil || w.record().HandedOver {
			t.Fatalf("%v: %+v", err, w.record())
		}
		w.allSay(health.Yes, "", w.machines...)
		if w.primary() != to {
			t.Errorf("the primary is %s", w.record().Primary)
		}
	})
}

func TestNodeWithoutThePrimaryCannotTell(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.machines[0], w.machines[1], w.machines[2]
		for _, m := range []*machine{b, c} {
			w.cut(a, m)
			w.cut(m, a)
		}
		w.do(func() { a.noEtcd = true })
		w.allSay(health.Unknown, health.TooFewNodes, a)
		w.allSay(health.Yes, health.NodeDown, b, c)

		s := a.node.Status()
		if s.Details[0].Code != health.TooFewNodes || s.NodesInSync() != 1 ||
			slices.ContainsFunc(s.Details, func(p health.Problem) bool { return len(p.Commands) > 0 }) {
			t.Errorf("%d in sync: %+v", s.NodesInSync(), s.Details)
		}
	})
}

func TestNobodyLeadsWithoutEtcd(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a := w.machines[0]
		w.each(func(m *machine) { m.noEtcd = true })
		w.kill(a)
		w.start(a)
		time.Sleep(3 * time.Second)
		w.allSay(health.No, health.EtcdUnreachable, w.machines...)
	})
}

func TestClockSkewIsAProblem(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		w.each(func(m *machine) { m.state.ClockMS = 1000 })
		w.do(func() { w.machines[1].state.ClockMS += 300_000 })
		for _, m := range w.machines {
			w.hasProblem(m, "The clock of b:6379 is 5m0s ahead")
		}
		w.allSay(health.Yes, health.ClockSkew, w.machines...)
	})
}
