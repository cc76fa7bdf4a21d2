package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// refuses checks that a node answers a command with an error that has the given text.
func refuses(t *testing.T, n *group.Node, line, want string) {
	t.Helper()
	r, err := n.Do(strings.Fields(line)...)
	if err != nil || !r.IsError() || !strings.Contains(r.Text(), want) {
		t.Errorf("%s: %s, %v; want an error with %q", line, &r, err, want)
	}
}

// TestClusterCommandsBeforeFounding asks a founder that waits for the other founders.
func TestClusterCommandsBeforeFounding(t *testing.T) {
	n := group.New(t, group.Options{}).Nodes[0]
	n.Start()
	code, out, _ := kevyCluster(n.Addr(), "", "status")
	if code != exitDown || !strings.Contains(out, "This node is starting") {
		t.Errorf("exit code %d: %s", code, out)
	}
	if serving, problem := n.Info("group_serving"), n.Info("group_problem0"); serving != "0" || problem == "" {
		t.Errorf("group_serving is %q, group_problem0 is %q", serving, problem)
	}

	for _, line := range []string{"CLUSTER.FORGET a:1", "CLUSTER.RECOVER", "FAILOVER"} {
		refuses(t, n, line, "CLUSTERDOWN This node is starting")
	}
	for _, line := range []string{
		"REPLICAOF NO ONE", "SLAVEOF 127.0.0.1 1", "CONFIG SET slaveof x", "REPL.TAKEOVER id FORCE 1 0",
	} {
		refuses(t, n, line, "Use FAILOVER on the primary")
	}

	n.Must("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-@admin")
	for _, args := range [][]string{{"status"}, {"forget", "a:1", "--yes"}, {"recover", "--yes"}} {
		code, _, errs := kevyCluster(n.Addr(), "", append(args, "--user", "app", "--password", "secret")...)
		if code != exitFailed || !strings.Contains(errs, "NOPERM") {
			t.Errorf("%s: exit code %d: %s", args, code, errs)
		}
	}
}

// TestClusterCommands hands over to a chosen node, and forgets a node by the id that status shows.
func TestClusterCommands(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	g := group.Start(t, group.Options{Flags: []string{"--cluster-failover-time", "3s"}})
	old := g.WaitInSync()
	next, third := g.Others(old)[0], g.Others(old)[1]

	to := fmt.Sprintf("FAILOVER TO %s %d", proc.Loopback.IP(), next.Port)
	refuses(t, old, "FAILOVER ABORT", "ABORT is not allowed")
	refuses(t, old, "FAILOVER TO 127.0.0.1 1", "The nodes are: ")
	refuses(t, third, to, "not the primary")
	refuses(t, old, "PSYNC ? 0 FAILOVER", "Use FAILOVER on the primary")
	refuses(t, old, "CLUSTER.RECOVER x", "not an integer")
	refuses(t, old, "CLUSTER.RECOVER 1 2", "syntax error")

	old.Must(strings.Fields(to)...)
	if got := g.WaitPrimary(); got != next || next.Info("group_primary") != next.Addr() {
		t.Fatalf("node %s is the primary, want %s", got.Name, next.Name)
	}

	id := third.Info("group_node_id")[:8]
	third.Kill()
	g.Wait("status to show the dead node", func() error {
		if code, out, _ := kevyCluster(next.Addr(), "", "status"); code != exitDegraded ||
			!strings.Contains(out, id+"  replica  no       not for") {
			return fmt.Errorf("exit code %d: %s", code, out)
		}
		return nil
	})
	refuses(t, next, "CLUSTER.FORGET "+id+" 1", "changed")
	if code, out, errs := kevyCluster(next.Addr(), "y\n", "forget", id); code != exitOK {
		t.Fatalf("exit code %d: %s%s", code, out, errs)
	}
	if nodes := next.Info("group_nodes"); nodes != "2" {
		t.Errorf("%s nodes are left", nodes)
	}
}
