package health

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// kevy runs a tool of the node's version.
func kevy(n *group.Node, args ...string) (code int, output string) {
	cmd := exec.Command(n.Binary, args...)
	out, _ := cmd.CombinedOutput() // the exit code says the same
	return cmd.ProcessState.ExitCode(), string(out)
}

// awaitStatus waits until kevy cluster status on a node has an exit code, and prints a text.
func awaitStatus(n *group.Node, want int, text string, flags ...string) (output string) {
	n.Group().Wait(fmt.Sprintf("node %s: exit code %d and %q", n.Name, want, text), func() error {
		var code int
		code, output = kevy(n, append([]string{"cluster", "status", "--addr", n.Addr()}, flags...)...)
		if code != want || !strings.Contains(output, text) {
			return fmt.Errorf("exit code %d: %s", code, output)
		}
		return nil
	})
	return output
}

// awaitInfo waits until a node's INFO has all texts.
func awaitInfo(n *group.Node, texts ...string) {
	n.Group().Wait(fmt.Sprintf("node %s: INFO with %q", n.Name, texts), func() error {
		r, err := n.Do("INFO", "cluster", "topology", "group")
		if err == nil && slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(r.Text(), text) }) {
			err = errors.New(r.Text())
		}
		return err
	})
}

// awaitWrite waits until some node acknowledges a write, and returns that node.
func awaitWrite(g *group.Group, among ...*group.Node) (primary *group.Node) {
	g.Wait("a write", func() (err error) {
		for _, primary = range among {
			var r wire.Reply
			if r, err = primary.Do("SET", "probe", "1"); err == nil {
				err = r.Err()
			}
			if err == nil {
				break
			}
		}
		return err
	})
	return primary
}

func TestTwoFoundersAreAProblem(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	g := group.Start(t, group.Options{Nodes: 2})
	for _, n := range g.Nodes {
		awaitStatus(n, 3, "No failover is possible")
		awaitStatus(n, 0, "", "--ready")
		awaitInfo(n, "group_takes_writes:yes", "group_problem_codes:no-failover")
	}
}

func TestTwoOfThreeNodesAreDead(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	g := group.Start(t, group.Options{})
	a, b, c := g.Nodes[0], g.Nodes[1], g.Nodes[2]
	b.Kill()
	c.Kill()
	first := regexp.MustCompile(fmt.Sprintf(`Problems:\n  \* Start (%s or %s|%[2]s or %[1]s): `, b.Addr(), c.Addr()))
	g.Wait("advice that works", func() error {
		out := awaitStatus(a, 4, "cannot reach etcd")
		if !first.MatchString(out) || !strings.Contains(out, "In sync: 1 of 3") || strings.Contains(out, "forget") {
			return errors.New(out)
		}
		return nil
	})

	// Nobody should suspect the password.
	conn, err := wire.Dial(a.PrimaryAddr())
	must(t, err)
	defer conn.Close()
	if r, err := conn.Do("AUTH", "secret"); err == nil && strings.Contains(r.Text(), "The cluster is down") {
		t.Errorf("the primary port answers %s", r.Text())
	}

	b.Start()
	awaitWrite(g, a, b)
	awaitStatus(a, 3, "kevy cluster forget "+c.Addr())
}

// TestRefusedWrites covers the settings with which a primary that commits still takes no write.
func TestRefusedWrites(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	g := group.Start(t, group.Options{Flags: []string{"--cluster-failover-time", "2s"}})
	for _, c := range []struct {
		setting, value string
		ready          int
	}{{"min-replicas-to-write", "5", 4}, {"maxmemory", "1", 0}} {
		for _, n := range g.Nodes {
			n.Must("CONFIG", "SET", c.setting, c.value)
		}
		for _, n := range g.Nodes {
			awaitStatus(n, 4, c.setting)
			awaitStatus(n, c.ready, c.setting, "--ready")
			awaitInfo(n, "group_takes_writes:no")
		}
		for _, n := range g.Nodes {
			n.Must("CONFIG", "SET", c.setting, "0")
		}
		awaitStatus(g.Nodes[0], 0, "healthy")
	}
}

func TestPausedClients(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	n := group.Start(t, group.Options{Nodes: 1, Flags: []string{"--cluster-copies", "1"}}).Nodes[0]
	n.Must("CLIENT", "PAUSE", "3600000", "WRITE")
	awaitStatus(n, 4, "send CLIENT UNPAUSE")
	awaitInfo(n, "group_takes_writes:no", "group_problem_codes:writes-refused")
	n.Must("CLIENT", "UNPAUSE")
	awaitStatus(n, 0, "healthy")

	// A pause that has run out does not count, although no client has written since.
	n.Must("CLIENT", "PAUSE", "1", "WRITE")
	awaitStatus(n, 0, "healthy")
}

// TestEndlessScript follows the command of the status. The script has written, so SCRIPT KILL can't
// end it.
func TestEndlessScript(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	g := group.Start(t, group.Options{})
	var old *group.Node
	var running atomic.Bool
	g.Wait("a forced failover", func() error {
		// An unplanned failover ends the script too.
		if running.CompareAndSwap(false, true) {
			old = awaitWrite(g, g.Nodes...)
			go func(n *group.Node) {
				defer running.Store(false)
				_, _ = n.Do("EVAL", "redis.call('SET', 'half', 1) while true do end", "0") // it gets no reply
			}(old)
		}

		var status health.List
		code, out := kevy(old, "cluster", "status", "--json", "--addr", g.Others(old)[0].Addr())
		if code != 4 || json.Unmarshal([]byte(out), &status) != nil || !status.Has(health.ScriptBusy) {
			return fmt.Errorf("exit code %d: %s", code, out)
		}
		i := slices.IndexFunc(status.Details, func(p health.Problem) bool { return p.Code == health.ScriptBusy })
		if code, out := kevy(old, append(strings.Fields(status.Details[i].Commands[0])[1:], "--yes")...); code != 0 {
			return errors.New(out)
		}
		return nil
	})

	awaitWrite(g, g.Nodes...)
	awaitStatus(old, 0, "healthy")
	for _, n := range g.Nodes {
		g.Wait("only the probe on "+n.Name, func() error {
			r, err := n.Do("DBSIZE")
			if err == nil && r.Text() != "1" {
				err = errors.New(r.Text())
			}
			return err
		})
	}
}

func TestAnotherGroupIsDead(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	c := group.StartCluster(t, group.Options{Nodes: 1})
	a, b := c.Nodes()[0], c.AddGroup("g2", 1).Nodes[0]
	c.Wait("the rebalance", func() error {
		if code, out := kevy(a, "cluster", "rebalance", "--addr", a.Addr(), "--yes"); code != 0 {
			return errors.New(out)
		}
		return nil
	})
	awaitStatus(a, 0, "healthy")

	b.Kill()
	awaitInfo(a, "nodes=1,in_sync=0", "g2: No node answers", "cluster_takes_writes:unknown", "group_takes_writes:yes")
	awaitStatus(a, 4, "g2: No node answers")
	awaitStatus(a, 0, "", "--ready")
	b.Start()
	awaitInfo(a, "cluster_takes_writes:yes", "cluster_problems:0")
}

// TestGroupThatCannotJoin starts a group with the data of another cluster, and follows the advice.
func TestGroupThatCannotJoin(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	c := group.StartCluster(t, group.Options{Nodes: 1})
	a, second := c.Nodes()[0], c.NewGroup("g2", proc.Loopback)
	b := second.Nodes[0]
	foreign := group.StartCluster(t, group.Options{Nodes: 1}).Nodes()[0]
	foreign.Stop()
	must(t, errors.Join(os.RemoveAll(foreign.Dir+"/etcd"), os.Remove(foreign.Dir+"/NODE")))
	empty := b.Dir
	b.Dir = foreign.Dir
	b.Start()

	const reason = "its data belongs to the cluster"
	for _, out := range []string{
		awaitStatus(b, 4, reason, "--group"), awaitStatus(b, 3, reason), awaitStatus(a, 3, reason),
	} {
		if strings.Count(out, reason) != 1 || !strings.Contains(out, "run kevy cluster forget g2") {
			t.Errorf("the status is:\n%s", out)
		}
	}

	b.Stop()
	if code, out := kevy(a, "cluster", "forget", "g2", "--addr", a.Addr(), "--yes"); code != 0 {
		t.Fatal(out)
	}
	b.Dir = empty
	second.Join()
	awaitStatus(a, 0, "It has 2 groups")
}

func TestUnannouncedReplica(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	g := group.Start(t, group.Options{})
	sentinel := g.Nodes[0].SentinelAddr()
	for announced, want := range map[string]int{"no": 0, "yes": 2} {
		for _, n := range g.Nodes {
			n.Must("CONFIG", "SET", "replica-announced", announced)
		}
		g.Wait(fmt.Sprint(want, " replicas"), func() error {
			c, err := wire.Dial(sentinel)
			if err != nil {
				return err
			}
			defer c.Close()
			r, err := c.Must("SENTINEL", "REPLICAS", "kevy")
			if err == nil && len(r.Elems) != want {
				err = fmt.Errorf("there are %d", len(r.Elems))
			}
			return err
		})
	}
}
