package replgroup

import (
	"slices"
	"testing"
	"time"
)

func TestSilentMemberIsDroppedAndAdded(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, _, c := w.three()
		w.pause(c)
		w.writesResume(800 * time.Millisecond)
		if s := a.node.Status(); w.inSync(c) || s.Drops != 1 || s.LeaseEnds != 0 {
			w.t.Errorf("status: %+v", s)
		}
		w.hasProblem(a, "start it, or run kevy cluster forget c:6379")
		w.resume(c)
		w.settle()
		w.wantEpoch(1)
	})
}

func TestLaggingMemberIsDropped(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, _, c := w.three()
		w.do(func() { c.noRounds = true })
		w.staysUnchanged(4 * time.Second)
		w.wantHold(a, HoldWrites)
		w.writesResume(2 * time.Second)
		w.staysUnchanged(3 * time.Second)
	})
}

func TestFlappingMemberWaitsLonger(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, _, c := w.three()
		for range 15 {
			w.pause(c)
			time.Sleep(time.Second)
			w.resume(c)
			time.Sleep(500 * time.Millisecond)
		}
		if drops := a.node.Status().Drops; drops > 7 {
			w.t.Errorf("%d drops in 15 pauses", drops)
		}

		// The wait ends when the group needs the node.
		w.kill(w.machines[1])
		w.writesResume(1500 * time.Millisecond)
	})
}

func TestStoppedMemberStallsNoWrite(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		_, _, c := w.three()
		c.node.Stop()
		w.kill(c)
		time.Sleep(time.Second)
		w.gapBelow(400 * time.Millisecond)
	})
}

func TestOvertakenReportIsIgnored(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, _, c := w.three()
		var early *message
		c.node.locked(func() { early = c.node.messageFor(&report{}) })
		c.node.Stop()
		w.kill(c)
		a.node.update(func() { a.node.answer(early) })
		time.Sleep(time.Second)
		w.gapBelow(400 * time.Millisecond)

		// The next process counts from 1 again.
		w.start(c)
		w.within(time.Second, "c is in sync", func() bool { return w.inSync(c) })
	})
}

func TestPriorityZeroIsNeverInSync(t *testing.T) {
	simulate(t, 2, 1, func(w *world) {
		c := w.addMachine()
		c.peer.Priority = 0
		w.start(c)
		time.Sleep(time.Second)
		w.kill(w.machines[1])
		w.staysUnchanged(2 * time.Second)
		if s := c.node.Status(); w.inSync(c) || s.Nodes[2].Note != "its replica-priority is 0" {
			w.t.Errorf("status: %+v", s)
		}
	})
}

func TestRestartWithAnotherPriority(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, _, c := w.three()
		restart := func(priority int64) {
			w.kill(c)
			w.do(func() { c.peer.Priority = priority })
			w.start(c)
		}
		restart(0)
		w.within(time.Second, "c is dropped", func() bool { return !w.inSync(c) })
		restart(1)
		w.settle()
		w.must(a.node.HandOver(w.t.Context(), ""))
		w.wantPrimary(c)
	})
}

func TestWritesWaitForEnoughCopies(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		for _, m := range w.machines {
			w.cutPower(m, 0)
		}
		w.do(func() { b.noRounds, c.noRounds = true, true })
		for _, m := range w.machines {
			w.start(m)
		}
		w.hasProblem(a, "Writes wait until 2 nodes")
		w.staysUnchanged(2 * time.Second)
		w.wantHold(a, HoldWrites)
		w.heal()
		w.settle()
	})
}

// The CAS that adds c times out. Then c is cut off, so the primary would like to go on without it.
func TestLateAdd(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		w.kill(c)
		w.writesResume(time.Second)
		w.do(func() { w.etcd.holding = true })
		w.start(c)
		w.within(time.Second, "a CAS", func() bool { return get(w, func() bool { return len(w.etcd.held) > 0 }) })
		w.cut(a, c)
		time.Sleep(3 * time.Second)
		w.wantHold(a, HoldAll)

		w.kill(a)
		w.do(func() {
			w.etcd.held[0]()
			w.etcd.holding, b.noEtcd = false, true
		})
		w.writesResume(3 * time.Second)
		w.wantPrimary(c)
	})
}

func TestRewriteEndsDoubt(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		_, _, c := w.three()
		w.kill(c)
		w.writesResume(time.Second)
		w.do(func() { w.etcd.holding = true })
		w.start(c)
		w.within(time.Second, "a CAS", func() bool { return get(w, func() bool { return len(w.etcd.held) > 0 }) })
		w.kill(c)
		time.Sleep(time.Second)
		w.do(func() { w.etcd.holding = false })
		w.writesResume(2 * time.Second)
		w.do(func() { w.etcd.held[0]() })
		if w.inSync(c) {
			w.t.Error("the late CAS has succeeded")
		}
	})
}

func TestMemberThatLostFramesCannotClaim(t *testing.T) {
	for name, lose := range map[string]func(*world, *machine){
		"unsynced frames": func(w *world, m *machine) { w.cutPower(m, 3) },
		"empty disk":      (*world).emptyDisk,
		"half a copy":     func(w *world, m *machine) { w.beginCopy(m); w.kill(m) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, 1, func(w *world) {
				a, b, c := w.three()
				w.kill(a)
				for _, m := range []*machine{b, c} {
					lose(w, m)
					w.start(m)
				}
				w.hasProblem(b, "no node that is known to have every write can take over")
				time.Sleep(2 * time.Second)
				w.wantEpoch(1)
				w.start(a)
				w.settle()
				w.wantPrimary(a)
			})
		})
	}
}

func TestNewNodeReplacesOldAtItsAddress(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		_, _, c := w.three()
		w.emptyDisk(c)
		w.start(c)
		w.settle()
		w.within(time.Second, "three nodes", func() bool { return len(w.record().Nodes) == 3 })
		if _, ok := w.record().Node("c1"); ok {
			w.t.Error("the old node is still in the record")
		}
	})
}

func TestCopiedDataDirectoryTakesNoPart(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		_, _, c := w.three()
		d := w.addMachine()
		w.do(func() { d.peer.ID, d.member, d.term, w.etcd.tampered = c.peer.ID, c.member, c.term, true })
		w.start(d)
		w.staysUnchanged(3 * time.Second)
		w.hasProblem(d, "a copy of that of c:6379")
		w.wantHold(d, HoldAll)

		// The same directory may move to another address.
		w.kill(c)
		w.kill(d)
		w.do(func() { d.frames = slices.Clone(c.frames) })
		w.start(d)
		w.settle()
		if p, _ := w.record().Node(c.peer.ID); p.Host != "d" {
			w.t.Errorf("the record has %+v", p)
		}
	})
}

// A node with a mistyped setting has become the primary. The status must not blame the others.
func TestPrimaryWithOtherSettings(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		w.failoverTime *= 2
		restart := func(m *machine) {
			w.kill(m)
			w.start(m)
			time.Sleep(5 * time.Second)
		}
		restart(b)
		w.hasProblem(a, "b:6379 has cluster-copies 2")
		restart(c)
		w.hasProblem(b, "The primary a:6379 has cluster-copies 2")
		if problems := a.node.Status().Problems; len(problems) != 1 {
			w.t.Errorf("the problems are %q", problems)
		}
	})
}
