package failover

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// Faults that come from the upkeep of a group.
var (
	// The default user of a storm takes any password, so the login names another user.
	wrongLogin = hazard{
		name: "wrong masterauth", needs: longForm, codes: flagsWrong, deaf: true,
		begin: func(s *storm, n, _ *group.Node) func() {
			return s.restartWith(n, "--masteruser node --masterauth new")
		},
	}

	// REQUIRES: the nodes share their users. Otherwise the password locks the clients out.
	ignoredPassword = hazard{
		name: "changed requirepass", codes: []string{"settings-differ"},
		begin: func(s *storm, n, _ *group.Node) func() { return s.restartWith(n, "--requirepass new") },
	}

	forgottenFounder = hazard{
		name: "forgotten founder", codes: []string{"etcd-member", "no-failover", "too-few-nodes"}, fragile: true,
		begin: func(s *storm, n, _ *group.Node) func() { s.wipe(n); s.forget(n); return n.Launch },
	}
)

// restartAll kills all nodes, starts them with more flags, and waits until the group is healthy. It
// returns the function that takes the flags back in the same way.
func (s *storm) restartAll(more ...string) (back func()) {
	use := func(flags []string) {
		s.step("all nodes restart with %q", flags)
		s.change(func() {
			for _, n := range s.Nodes {
				n.Kill()
				n.Flags = flags
			}
			s.StartAll()
		})
		s.mend()
	}
	usual := s.Nodes[0].Flags
	use(slices.Concat(usual, more))
	return func() { s.mend(); use(usual) }
}

// shareUsers lets the nodes share their users, until the result is called.
func (s *storm) shareUsers() (end func()) {
	end = s.restartAll("--cluster-share-users", "yes", "--user", "node on >old ~* &* +@all")
	for _, n := range s.Nodes {
		s.waitFor("shared users on node "+n.Name, func() bool { return n.Info("group_users_shared") == "1" })
	}
	return end
}

// awaitProblem waits until some node has a problem with one of the codes.
func (s *storm) awaitProblem(codes ...string) {
	s.t.Helper()
	s.until(fmt.Sprint("a problem of ", codes), func(h hearing) bool {
		return slices.ContainsFunc(s.problems(h), func(p problem) bool { return slices.Contains(codes, p.Code) })
	})
}

// changePasswords restarts all nodes with passwords that the stored users do not have.
func changePasswords(s *storm, _, _, _ *group.Node) {
	end := s.shareUsers()
	for _, h := range []*hazard{&ignoredPassword, &wrongLogin} {
		for _, n := range s.Nodes {
			s.begin(h, n)
		}
		s.awaitProblem("settings-differ")
		s.watch(6)
		s.checkSurvival()
		s.mend()
	}
	end()
}

// floodEtcd changes a large set of shared users until the built-in etcd has taken more than its
// quota. Each change writes the whole set.
func floodEtcd(s *storm, _, _, _ *group.Node) {
	const quota, setSize = 256 << 20, 850 << 10
	s.leaveRoom(4 * quota)
	end := s.shareUsers()
	s.ask("ACL", "SETUSER", "large", "reset", "~"+strings.Repeat("k", setSize/4*3)) // etcd gets it in base64
	for i := range quota/setSize + 10 {
		s.ask("ACL", "SETUSER", fmt.Sprint("user", i))
		s.hear()
		if i%20 == 0 {
			s.history.freshObjects() // in so long a round, all objects would reach maxOpenWrites
		}
	}
	s.mend()
	s.survive(s.primary())
	end()
	s.leaveRoom(diskSize)
}

// leaveRoom resizes the disk of each node, so that a number of bytes is free.
func (s *storm) leaveRoom(free uint64) {
	for _, n := range s.Nodes {
		var disk syscall.Statfs_t
		must(s.t, syscall.Statfs(n.Dir, &disk))
		used := (disk.Blocks - disk.Bfree) * uint64(disk.Bsize)
		s.step("node %s uses %d MiB of its disk", n.Name, used>>20)
		_, err := runOn(proc.Loopback, "mount", "-o", fmt.Sprint("remount,size=", used+free), n.Dir)
		must(s.t, err)
	}
}

// loseDNS lets the founders find each other by name, and kills the primary while no name resolves.
func loseDNS(s *storm, _, _, _ *group.Node) {
	names := s.useNames()
	back := s.restartAll(namedFounders...)
	s.step("DNS is down")
	names.fail()
	s.mend()
	s.survive(s.primary())

	s.step("DNS is back")
	names.serve()
	back()
	for _, n := range s.Nodes {
		n.Binary = s.binary
	}
}

// forgetFounder replaces a founder by a node that is not in cluster-nodes. Three nodes are then in
// sync, but etcd would not survive the loss of a second founder, so no status may exit with 0.
func forgetFounder(s *storm, _, _, _ *group.Node) {
	s.begin(&forgottenFounder, s.fragile)

	// The clients do not know the added node, so it is the last choice for a primary.
	added := s.spareNode()
	added.Flags = append([]string{"--replica-priority", "1000"}, s.fragile.Flags...)
	added.Start()
	members := append(s.Others(s.fragile), added)
	s.WaitInSync(members...)
	hasProblem(added, "etcd", true)
	for _, n := range members {
		if text, err := runOn(s.clients, s.binary, "cluster", "status", "--addr", n.Addr()); err == nil {
			s.t.Errorf("the status of node %s exits with 0:\n%s", n.Name, text)
		}
	}
	s.change(added.Stop)
	s.forget(added)
}

// forget removes a node that does not run from the group.
func (s *storm) forget(n *group.Node) {
	s.t.Helper()
	s.Wait("the group to forget "+n.Addr(), func() error {
		_, err := runOn(s.clients, s.binary, "cluster", "forget", n.Addr(), "--yes", "--addr", s.WaitPrimary().Addr())
		if err != nil {
			time.Sleep(retryPause)
		}
		return err
	})
}

// shrinkSuccessors gives both replicas a maxmemory with which they would refuse all writes.
func shrinkSuccessors(s *storm, _, first, second *group.Node) {
	s.begin(&lowMemory, first)
	s.begin(&lowMemory, second)
	s.awaitProblem(lowMemory.codes...)
}
