package replgroup

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

var randomSeeds = flag.Uint64("cluster.seeds", 30, "how many seeds TestRandomFailuresOverManySeeds runs")

func (w *world) three() (a, b, c *machine) { return w.machines[0], w.machines[1], w.machines[2] }

func (w *world) wantEpoch(want uint64) {
	w.t.Helper()
	if got := w.record().Epoch; got != want {
		w.t.Fatalf("the epoch is %d, want %d", got, want)
	}
}

func (w *world) wantPrimary(want *machine) {
	w.t.Helper()
	if got := w.primary(); got != want {
		w.t.Fatalf("the primary is %s, want %s", got.peer.Host, want.peer.Host)
	}
}

func (w *world) wantHold(m *machine, want Hold) {
	w.t.Helper()
	if got := get(w, func() Hold { return m.hold }); got != want {
		w.t.Fatalf("%s has the hold %d, want %d", m.peer.Host, got, want)
	}
}

func (w *world) wantDisconnects(m *machine, planned ...bool) {
	w.t.Helper()
	if got := get(w, func() []bool { return m.disconnects }); !slices.Equal(got, planned) {
		w.t.Fatalf("%s has called Disconnect with %v, want %v", m.peer.Host, got, planned)
	}
}

func TestIdleGroupWritesNothing(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		changed := w.machines[1].node.Changed()
		w.staysUnchanged(5 * time.Second)
		w.wantEpoch(1)
		for _, m := range w.machines {
			w.wantHold(m, HoldNothing)
			if s := m.node.Status(); len(s.Problems) > 0 || s.Leading != (m == w.machines[0]) || s.LeaseEnds > 0 {
				w.t.Errorf("status: %+v", s)
			}
		}
		select {
		case <-changed:
			w.t.Error("Changed reports a change")
		default:
		}
	})
}

func TestKillPrimaryThatLeadsEtcd(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		for i := range uint64(5) {
			old := w.primary()
			w.do(func() { w.etcd.leader = old })
			w.kill(old)
			w.writesResume(2 * time.Second)
			w.start(old)
			w.settle()
			w.wantEpoch(i + 2)
		}
	}, builtInEtcd)
}

func TestKillReplicaThatLeadsEtcd(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		_, _, c := w.three()
		w.do(func() { w.etcd.leader = c })
		w.kill(c)
		w.writesResume(2 * time.Second)
		w.staysUnchanged(3 * time.Second)
		w.wantEpoch(1)
	}, builtInEtcd)
}

func TestPausedPrimaryIsDeposed(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, _, _ := w.three()
		w.pause(a)
		w.writesResume(2 * time.Second)
		if a.node.Leased() {
			w.t.Error("the old primary has a lease")
		}
		w.resume(a)
		w.settle()
		w.wantDisconnects(a, false)
		if !a.node.Leased() {
			w.t.Error("Leased is false on a replica")
		}
	})
}

// A machine that stands still, with all nodes on it, looks to each of them like the others'
// silence.
func TestStarvedNodesDecideNothing(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		serial := w.record().Serial
		for _, d := range []time.Duration{700 * time.Millisecond, 1500 * time.Millisecond, 7 * time.Second} {
			for _, m := range w.machines {
				w.pause(m)
			}
			time.Sleep(d)
			w.do(func() { w.machines[2].fault = errors.New("no frame has reached the disk meanwhile") })
			for _, m := range slices.Backward(w.machines) {
				w.resume(m)
				time.Sleep(50 * time.Millisecond)
			}
			w.do(func() { w.machines[2].fault = nil })
			w.writesResume(time.Second)
			time.Sleep(time.Second)
		}
		if w.record().Serial != serial {
			w.t.Errorf("the record has changed: %+v", w.record())
		}
		w.wantDisconnects(w.machines[0])
	})
}

func TestLongestLogGoesFirst(t *testing.T) {
	for behind := 1; behind <= 2; behind++ {
		simulate(t, 3, 1, func(w *world) {
			w.do(func() { w.machines[behind].noRounds = true })
			time.Sleep(300 * time.Millisecond)
			w.do(func() { w.etcd.leader = w.machines[0] })
			w.kill(w.machines[0])
			w.do(func() { w.machines[behind].noRounds = false })
			w.writesResume(2 * time.Second)
			w.wantPrimary(w.machines[3-behind])
		}, builtInEtcd)
	}
}

func TestRestartedNodeClaimsLast(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		w.do(func() { b.noRounds = true })
		time.Sleep(200 * time.Millisecond)
		w.kill(a)
		w.kill(c)
		w.heal()
		w.settle()
		w.wantPrimary(b)
	})
}

func TestRestartOfAllNodes(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		for _, m := range w.machines {
			w.kill(m)
		}
		w.heal()
		w.writesResume(2500 * time.Millisecond)
		w.wantEpoch(2)
	})
}

func TestSlowSuccessorIsNotDeposed(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		w.do(func() { b.slowDisk, c.slowDisk = 2*time.Second, 2*time.Second })
		w.kill(a)
		w.writesResume(7 * time.Second)
		w.wantEpoch(2)
	})
}

func TestFailedLogCausesFailover(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, _ := w.three()
		w.do(func() { a.fault = errors.New("the disk is stuck") })
		w.within(2*time.Second, "a failover", func() bool { return w.primary() != a })
		w.writesResume(time.Second)
		w.hasProblem(b, "The log of a:6379 has failed: the disk is stuck.")
		w.staysUnchanged(2 * time.Second)
	})
}

func TestSuccessorWithAStuckDiskGivesWay(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		w.do(func() { b.slowDisk, c.noRounds = time.Minute, true })
		time.Sleep(200 * time.Millisecond)
		w.kill(a)
		w.within(5*time.Second, "a claim", func() bool { return w.record().Epoch == 2 })
		w.do(func() { c.noRounds = false })
		w.start(a)
		w.writesResume(15 * time.Second)
		w.wantPrimary(c)
	})
}

func TestNodeThatCannotLeadGivesWay(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		w.do(func() { b.leadErr, c.noRounds = errors.New("no space left"), true })
		time.Sleep(200 * time.Millisecond)
		w.kill(a)
		w.heal()
		w.do(func() { b.leadErr = errors.New("no space left") })
		w.writesResume(4 * time.Second)
		w.wantPrimary(c)
		w.wantEpoch(3)
	})
}

func TestLastNodeWaits(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		w.kill(a)
		w.kill(b)
		w.staysUnchanged(3 * time.Second)
		w.wantHold(c, HoldWrites)
		w.hasProblem(c, "A failover needs 2 nodes")
		w.start(b)
		w.writesResume(2 * time.Second)
	})
}

func TestPrimaryWithoutMembers(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		w.kill(b)
		w.kill(c)
		w.staysUnchanged(2 * time.Second)
		w.wantHold(a, HoldAll)
		w.hasProblem(a, "no lease: no answer from b:6379, c:6379")
		w.wantDisconnects(a)
		w.staysUnchanged(7 * time.Second)
		w.wantDisconnects(a, false)
		w.start(c)
		w.writesResume(1500 * time.Millisecond)
		w.wantEpoch(1)
	})
}

func TestTimesScale(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		w.pause(w.machines[0])
		w.staysUnchanged(2 * time.Second)

		// The successor has another setting, and must still wait for the old lease.
		w.failoverTime = time.Second
		w.resume(w.machines[0])
		for _, m := range w.machines[1:] {
			w.kill(m)
			w.start(m)
			w.writesResume(time.Second)
		}
		w.hasProblem(w.machines[0], "has cluster-copies 2 and cluster-failover-time 4s, and most nodes have other values")
		w.pause(w.machines[0])
		w.writesResume(6 * time.Second)
		if got := w.record().FailoverTime; got != time.Second {
			w.t.Errorf("the failover time is %v", got)
		}
	}, func(w *world) { w.failoverTime = 4 * time.Second })
}

// A primary that has lost etcd and one member is still heard by the other member, which can claim.
func TestStrandedPrimaryIsReplaced(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, _, c := w.three()
		w.do(func() { a.noEtcd = true })
		w.kill(c)
		w.writesResume(6 * time.Second)
		w.staysUnchanged(3 * time.Second)
		w.wantEpoch(2)
	})
}

// claimNow makes a member claim although it hears the primary, which must be safe at any time.
func (w *world) claimNow(m *machine) {
	var next *Record
	m.node.locked(func() { next = m.node.record.nextEpoch(m.node.report()) })
	value, err := next.encode(nil)
	if err != nil {
		w.t.Fatal(err)
	}
	w.do(func() { w.etcd.put(RecordKey("kevy"), value) })
	m.node.wakeReader.send()
}

func TestFence(t *testing.T) {
	for _, restart := range []bool{false, true} {
		simulate(t, 3, 1, func(w *world) {
			a, b, _ := w.three()
			var beat message
			a.node.locked(func() { beat.report = *a.node.report() })
			w.pause(a)
			if restart {
				w.kill(b)
				w.start(b)
				time.Sleep(simStep)
			}
			w.claimNow(b)
			w.within(2*time.Second, "b leads", func() bool { return b.node.Status().Leading })
			if a.node.Leased() {
				w.t.Error("the successor leads while the old primary has a lease")
			}
			b.node.update(func() {
				if b.node.answer(&beat).Echo {
					w.t.Error("the successor echoes the old primary")
				}
			})
		})
	}
}

// cutCase is a set of one-way cuts between three machines. Bit 3*from+to stands for one.
func cutCase(t *testing.T, cuts uint, etcdLeader int) {
	t.Helper()
	t.Run(fmt.Sprintf("cuts %09b etcd %d", cuts, etcdLeader), func(t *testing.T) {
		simulate(t, 3, uint64(cuts), func(w *world) {
			if etcdLeader >= 0 {
				w.do(func() { w.etcd.builtIn, w.etcd.leader = true, w.machines[etcdLeader] })
			}
			for bit := range 9 {
				if cuts&(1<<bit) != 0 {
					w.cut(w.machines[bit/3], w.machines[bit%3])
				}
			}
			time.Sleep(3 * time.Second)
			w.staysUnchanged(3 * time.Second)
			w.gapBelow(3 * time.Second)
			if epoch := w.record().Epoch; epoch > 2 {
				w.t.Errorf("the epoch has risen to %d", epoch)
			}
			w.heal()
			w.within(2500*time.Millisecond, "all are in sync", func() bool { return len(w.record().InSync) == 3 })
		})
	})
}

const (
	cutAB, cutAC, cutBC = 1 << 1, 1 << 2, 1 << 5
	cutBA, cutCA, cutCB = 1 << 3, 1 << 6, 1 << 7
)

func TestCutLinks(t *testing.T) {
	for etcdLeader := range 3 {
		cutCase(t, cutAB, etcdLeader)
		cutCase(t, cutBA|cutCA, etcdLeader)
	}
	cutCase(t, cutAB|cutAC, -1)
}

// All cuts that leave two machines that can talk, with etcd's leader on each machine or outside.
func TestCutLinksInEveryWay(t *testing.T) {
	tier.Full(t)
	for cuts := uint(1); cuts < 1<<8; cuts++ {
		all := cuts&(cutAB|cutBA) != 0 && cuts&(cutAC|cutCA) != 0 && cuts&(cutBC|cutCB) != 0
		if cuts&(1<<0|1<<4) == 0 && !all {
			for etcdLeader := -1; etcdLeader < 3; etcdLeader++ {
				cutCase(t, cuts, etcdLeader)
			}
		}
	}
}

// randomFailures piles up failures, and checks that the group recovers when they have ended. At
// most one log is lost in each pile.
func randomFailures(t *testing.T, seed uint64) {
	t.Helper()
	t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
		simulate(t, 3+int(seed%4/3), seed, func(w *world) {
			for range 2 {
				spare := true
				for range 10 {
					w.randomFailure(&spare)
					time.Sleep(time.Duration(w.intN(1200)) * time.Millisecond)
				}
				w.heal()
				w.settle()
			}
		}, func(w *world) { w.etcd.builtIn = seed%2 == 0 })
	})
}

func (w *world) intN(n int) int { return get(w, func() int { return w.rand.IntN(n) }) }

func (w *world) randomFailure(spareLog *bool) {
	m, other := w.machines[w.intN(len(w.machines))], w.machines[w.intN(len(w.machines))]
	if w.intN(3) == 0 {
		m = w.primary()
	}
	switch kind := w.intN(18); {
	case kind == 0:
		w.kill(m)
	case kind == 1:
		w.kill(m)
		w.start(m)
	case kind == 2:
		w.pause(m)
	case kind == 3:
		w.resume(m)
	case kind <= 6 && m != other:
		w.cut(m, other)
	case kind == 7:
		w.note("%s loses etcd", m.peer.Host)
		w.do(func() { m.noEtcd = true })
	case kind <= 9:
		w.note("etcd is unreliable")
		w.do(func() { w.etcd.unreliable = true })
	case kind == 10:
		w.note("the network and the disk of %s are slow", m.peer.Host)
		w.do(func() { w.latency, m.slowDisk = 400*time.Millisecond, 700*time.Millisecond })
	case kind == 11:
		w.note("replication to %s is stuck", m.peer.Host)
		w.do(func() { m.noRounds = true })
	case kind <= 13:
		node := w.primary().node
		w.jobs.Go(func() { w.note("handover: %v", node.HandOver(node.ctx, "")) })
	case kind == 14 && *spareLog:
		*spareLog = false
		w.cutPower(m, w.intN(50))
		w.start(m)
	case kind == 15 && *spareLog:
		*spareLog = false
		w.beginCopy(m)
	default:
		w.heal()
	}
}

func TestRandomFailures(t *testing.T) {
	for seed := range uint64(4) {
		randomFailures(t, seed)
	}
}

func TestRandomFailuresOverManySeeds(t *testing.T) {
	tier.Long(t)
	for seed := range *randomSeeds {
		randomFailures(t, 100+seed)
	}
}
