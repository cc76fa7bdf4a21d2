package failover

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// replaceWithin is how many failover times a primary that can't commit may stay.
const replaceWithin = 10

// An ordeal is a round whose faults need an order, or a group that has no others. All nodes are in
// sync when it begins. The operator ends what it leaves behind.
type ordeal struct {
	name  string
	needs traits
	run   func(s *storm, primary, first, second *group.Node)
}

var ordeals = []*ordeal{
	&fullPrimary, &closedPrimary, &narrowPrimary, &fullDisks, &floodedEtcd,
	{"the replicas' disks are full", erasing, func(s *storm, _, first, second *group.Node) {
		s.begin(&fullDisk, first)
		s.begin(&fullDisk, second)
		s.expectDeletions()
	}},
	{"the replicas restart during a leak", 0, func(s *storm, primary, first, second *group.Node) {
		s.begin(&leak, primary)
		s.watch(1)
		s.begin(&restarted, first)
		s.begin(&restarted, second)
		s.end(s.active[2], "the storm")
		s.end(s.active[1], "the storm")
	}},
	{"a replica stops", 0, func(s *storm, _, first, _ *group.Node) {
		s.errand(first, func(c *wire.Conn) {
			for end := time.Now().Add(s.failoverTime); time.Now().Before(end); time.Sleep(time.Millisecond) {
				_, _ = c.Do("GET", probeKey)
			}
		})
		s.watch(0.3)
		s.change(func() { first.Stop(); first.Launch() })
	}},
	{"all links lose large packets", 0, func(s *storm, primary, first, _ *group.Node) {
		s.begin(&narrowLink, primary)
		s.begin(&narrowLink, first)
		s.watch(replaceWithin)
	}},
	{"two clocks are fast", wrongClocks | failpoints, func(s *storm, primary, first, _ *group.Node) {
		s.begin(&fastClock, primary)
		s.begin(&fastClock, first)
	}},
	{"an endless script", 0, func(s *storm, primary, _, _ *group.Node) { s.begin(&endlessScript, primary) }},
	{"a machine is gone", erasing, func(s *storm, _, _, _ *group.Node) { s.begin(&gone, s.fragile) }},
	{"all nodes are killed", 0, func(s *storm, primary, first, second *group.Node) {
		for _, n := range []*group.Node{first, primary, second} {
			s.begin(&killed, n)
		}
	}},
	{"all nodes lose power", fsyncAlways | failpoints, func(s *storm, _, _, _ *group.Node) {
		s.change(func() { s.cutPower(s.Nodes...); s.StartAll() })
	}},
	{"all nodes get new ports", erasing, newPorts},
	{"etcd is wiped", external, func(s *storm, _, _, _ *group.Node) { s.change(s.newEtcd); s.watch(3) }},
	{"two nodes return from old copies", erasing, oldCopies},
	{"DNS is down", longForm | builtIn | erasing, loseDNS},
	{"all nodes get new passwords", longForm, changePasswords},
	{"a founder is forgotten", longForm | builtIn | erasing, forgetFounder},
	{"no successor has enough memory", longForm, shrinkSuccessors},
}

var (
	fullPrimary   = replacedAfter("the primary's disk is full", &floodedDisk)
	closedPrimary = replacedAfter("the primary's cluster port is closed", &closedPort)
	narrowPrimary = replacedAfter("the primary loses large packets", &narrowLink)

	// The flood takes minutes, so a run has it once.
	floodedEtcd = ordeal{"users flood the built-in etcd", longForm | builtIn | finale, floodEtcd}

	fullDisks = ordeal{"all disks are full", erasing, func(s *storm, _, _, _ *group.Node) {
		for _, n := range s.Nodes {
			s.begin(&fullDisk, n)
		}
		s.expectDeletions()
	}}
)

// replacedAfter is an ordeal in which another node must take over in time, and acknowledge a write.
func replacedAfter(name string, h *hazard) ordeal {
	return ordeal{name, h.needs, func(s *storm, primary, _, _ *group.Node) {
		s.begin(h, primary)
		began := time.Now()
		s.until("a successor", func(h hearing) bool {
			successor := s.judge.writerSince(began)
			if successor != nil && successor != primary {
				return true
			}
			if h.steady > replaceWithin*ticksPerFailover {
				s.t.Fatalf("no node has replaced the primary within %d failover times\n%s", replaceWithin, h.text)
			}
			return false
		})
		s.step("%s: replaced within %.1f failover times", name, time.Since(began).Seconds()/s.failoverTime.Seconds())
		s.watch(3)
	}}
}

// expectDeletions checks that a group without room still reads and deletes.
func (s *storm) expectDeletions() {
	s.watch(3)
	s.ask("DEL", probeKey)
	s.ask("GET", probeKey)
	s.watch(3)
}

var (
	// Only a command of the status ends the script. A script that has written can't be killed.
	endlessScript = hazard{
		name: "endless script", harmless: true, stops: true,
		begin: func(s *storm, n, _ *group.Node) func() {
			var ended atomic.Bool // the node was no longer the primary
			s.errand(n, func(c *wire.Conn) {
				_, _ = c.Do("EVAL", "redis.call('SET', KEYS[1], 1) while true do end", "1", "script")
				ended.Store(true)
			})
			s.until("a status that names the script", func(h hearing) bool {
				return ended.Load() || slices.ContainsFunc(s.problems(h), func(p problem) bool { return p.Code == "script-busy" })
			})
			return nothing
		},
	}

	// The operator can't start this node. It adds a new one when the status asks for that.
	gone = hazard{
		name: "loss of the machine", codes: []string{"no-failover", "too-few-nodes"}, fragile: true,
		begin: func(s *storm, n, _ *group.Node) func() { s.wipe(n); return n.Launch },
	}
)

// newPorts starts all nodes with other ports for each other, and later with the usual ones.
func newPorts(s *storm, _, _, _ *group.Node) {
	var back []func()
	s.change(func() {
		for _, n := range s.Nodes {
			n.Kill()
		}
		for _, n := range s.Nodes {
			back = append(back, s.restartWith(n, "--cluster-port 16400 --cluster-etcd-port 17400"))
		}
	})
	s.mend()
	s.change(func() {
		for _, n := range s.Nodes {
			n.Kill()
		}
		for _, f := range back {
			f()
		}
	})
}

// oldCopies puts old copies in the place of two nodes' files. The third node has newer writes than
// the copies, but has left the in-sync set. So no node has the newest writes.
func oldCopies(s *storm, primary, first, second *group.Node) {
	copies := make(map[*group.Node]string)
	for _, n := range []*group.Node{primary, first} {
		copies[n] = filepath.Join(s.t.TempDir(), fmt.Sprint("copy-", n.Name))
		s.change(func() {
			n.Pause()
			must(s.t, os.CopyFS(copies[n], os.DirFS(n.Dir)))
			n.Resume()
		})
	}
	s.roles()
	s.history.waitWrites()
	s.change(second.Kill)
	s.history.waitWrites()

	s.mayLose = true
	s.change(func() {
		for n := range copies {
			n.Kill()
		}
		for n, dir := range copies {
			s.wipe(n)
			must(s.t, os.CopyFS(n.Dir, os.DirFS(dir)))
		}
		s.StartAll()
	})
}
