package founding

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/identity"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// alone starts a server without the group's settings on a node's port and directory.
func alone(t *testing.T, n *group.Node, flags ...string) *proc.Server {
	t.Helper()
	s, err := proc.StartKevyOn(proc.Loopback, n.Port, n.Dir, flags...)
	must(t, err)
	t.Cleanup(func() { _ = s.Kill() })
	return s
}

// fill gives a node's directory a history of its own, in which k has a value.
func fill(t *testing.T, n *group.Node, value string) {
	t.Helper()
	s := alone(t, n)
	n.Must("SET", "k", value)
	must(t, s.Stop())
}

// waitProblem waits until a node's status has a problem with the text.
func waitProblem(g *group.Group, n *group.Node, text string) {
	g.Wait("node "+n.Name+" to report "+text, func() error {
		s, err := n.Status()
		if err == nil && !strings.Contains(strings.Join(s.Problems, " "), text) {
			err = fmt.Errorf("it reports %q", s.Problems)
		}
		return err
	})
}

// waitExit waits until a node has ended by itself, and returns that node.
func waitExit(t *testing.T, g *group.Group) *group.Node {
	t.Helper()
	i := -1
	wait.For(t, "a node ends", func() bool {
		i = slices.IndexFunc(g.Nodes, func(n *group.Node) bool { return n.Process() != nil && !n.Running() })
		return i >= 0
	})
	g.Nodes[i].Kill()
	return g.Nodes[i]
}

func wantLogged(t *testing.T, n *group.Node, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(n.Log(), text) {
			t.Errorf("the log of node %s lacks %q", n.Name, text)
		}
	}
}

// wantValue waits until k has the value on all nodes that run.
func wantValue(g *group.Group, value string) {
	g.Wait("k to be "+value, func() error {
		for _, n := range g.Nodes {
			if !n.Running() {
				continue
			}
			if r, err := n.Do("GET", "k"); err != nil || r.Text() != value {
				return fmt.Errorf("node %s has %q, %v", n.Name, r.Text(), err) //nolint:errorlint // err may be nil
			}
		}
		return nil
	})
}

// write sets k once all nodes are in sync, and waits until all have the value.
func write(g *group.Group, value string) {
	g.Wait("a write", func() error {
		r, err := g.WaitInSync().Do("SET", "k", value)
		return cmp.Or(err, r.Err())
	})
	wantValue(g, value)
}

// The founders differ in their number of shards, as machines with different CPUs do. Only b has
// data.
func TestStartOrders(t *testing.T) {
	tier.Full(t)
	for _, order := range []string{"cab", "abc", "acb", "bac", "bca", "cba"} {
		t.Run(order, func(t *testing.T) {
			g := group.New(t, group.Options{})
			s := alone(t, g.Nodes[1], "--shards", "3")
			g.Nodes[1].Must("SET", "k", "old")
			must(t, s.Stop())

			for _, name := range order {
				n := g.Nodes[name-'a']
				n.Flags = []string{"--shards", strconv.Itoa(int(name-'a') + 1)}
				n.Start()
			}
			g.WaitInSync()
			wantValue(g, "old")
			wantLogged(t, g.Nodes[1], "it begins with this node's data")
		})
	}
}

func TestPrimaryAndReplicasBecomeFounders(t *testing.T) {
	tier.Long(t)
	g := group.New(t, group.Options{})
	behind, replica, primary := g.Nodes[0], g.Nodes[1], g.Nodes[2]
	of := []string{"--replicaof", "127.0.0.1", strconv.Itoa(primary.Port)}
	servers := []*proc.Server{alone(t, primary), alone(t, behind, of...), alone(t, replica, of...)}
	for i, value := range []string{"1", "2"} {
		primary.Must("SET", "k", value)
		g.Wait("the replica", func() error {
			if r, err := g.Nodes[i].Do("GET", "k"); err != nil || r.Text() != value {
				return fmt.Errorf("it has %q", r.Text())
			}
			return nil
		})
		must(t, servers[i+1].Stop())
	}
	primary.Must("SET", "k", "3")
	must(t, servers[0].Kill())

	g.StartAll()
	g.WaitInSync()
	wantValue(g, "3")
	if strings.Contains(replica.Log()+primary.Log(), "full resync") {
		t.Error("a node with the group's history has taken a full copy")
	}
}

func TestUnrelatedDataIsRefused(t *testing.T) {
	tier.Long(t)
	g := group.New(t, group.Options{})
	a, b := g.Nodes[0], g.Nodes[1]
	fill(t, a, "of a")
	fill(t, b, "of b")
	a.Launch()
	b.Launch()
	wantLogged(t, waitExit(t, g), "have unrelated data", a.Addr(), b.Addr())
	a.Kill()
	b.Kill()

	// The data of b moves to a fourth node, which meets an existing group.
	d := g.Add(proc.Loopback)
	must(t, os.Rename(b.Dir, d.Dir))
	for _, n := range g.Others(d) {
		n.Start()
	}
	g.WaitInSync()
	wantValue(g, "of a")
	d.Launch()
	wantLogged(t, waitExit(t, g), "is unrelated to that of the replica group", d.Addr())
	alone(t, d)
	if got := d.Must("GET", "k").Text(); got != "of b" {
		t.Errorf("the refused node has %q", got)
	}
}

// member returns what a node is once all nodes are in sync.
func member(t *testing.T, g *group.Group, n *group.Node) replgroup.Member {
	t.Helper()
	g.WaitInSync()
	s, err := n.Status()
	must(t, err)
	return s.Self
}

// TestLifeOfNodes takes one group through the work of an administrator.
func TestLifeOfNodes(t *testing.T) {
	tier.Full(t)
	g := group.Start(t, group.Options{Password: "secret"})
	writes := 0
	check := func() {
		t.Helper()
		writes++
		write(g, strconv.Itoa(writes))
	}
	check()

	// A rolling restart, and a kill, keep the members.
	for i, n := range g.Nodes {
		was := member(t, g, n)
		if i == 0 {
			n.Kill()
		} else {
			n.Stop()
		}
		n.Start()
		if now := member(t, g, n); now != was {
			t.Errorf("node %s was %v, and is %v", n.Name, was, now)
		}
		check()
	}

	// A node does not start without the group's settings. It can leave the group, and come back.
	a, b, c := g.Nodes[0], g.Nodes[1], g.Nodes[2]
	a.Stop()
	if s, err := proc.StartKevyOn(proc.Loopback, a.Port, a.Dir); err == nil {
		_ = s.Kill()
		t.Fatal("a node's directory runs without the group's settings")
	} else if !strings.Contains(err.Error(), "To leave the group") {
		t.Fatal(err)
	}
	must(t, errors.Join(os.Remove(filepath.Join(a.Dir, "NODE")), os.RemoveAll(filepath.Join(a.Dir, "etcd"))))
	s := alone(t, a)
	if got := a.Must("GET", "k").Text(); got != strconv.Itoa(writes) {
		t.Errorf("after leaving, k is %q", got)
	}
	must(t, s.Stop())
	a.Start()
	check()

	// A copy of a directory becomes a fourth node, and a founder gets an empty disk.
	d := g.Add(proc.Loopback)
	b.Stop()
	must(t, os.CopyFS(d.Dir, os.DirFS(b.Dir)))
	g.StartAll()
	if member(t, g, d).ID == member(t, g, b).ID {
		t.Error("the copy has the id of the original")
	}
	c.Kill()
	must(t, os.RemoveAll(c.Dir))
	c.Flags = []string{"--shards", "7"}
	c.Start()
	check()
}

func TestNodeUserWithoutPsync(t *testing.T) {
	tier.Long(t)
	g := group.Start(t, group.Options{Flags: []string{
		"--user", "node on >p ~* &* +@admin", "--masteruser", "node", "--masterauth", "p",
		"--rename-command", "PSYNC", "",
	}})
	g.WaitInSync().Must("SET", "k", "v")
}

func TestNodesLogInWithTLSAndAUser(t *testing.T) {
	tier.Long(t)
	cert, key := proc.Certificate(t)
	g := group.New(t, group.Options{Flags: []string{
		"--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert, "--tls-replication", "yes",
		"--user", "node on >p ~* &* +@admin", "--masteruser", "node", "--masterauth", "p",
	}})

	// The nodes know each other by their TLS ports. The test uses the plain ones.
	var founders []string
	for _, n := range g.Nodes {
		founders = append(founders, "127.0.0.1:"+strconv.Itoa(n.Port+1))
	}
	for _, n := range g.Nodes {
		n.Flags = []string{"--tls-port", strconv.Itoa(n.Port + 1), "--cluster-nodes", strings.Join(founders, ",")}
	}
	a, c := g.Nodes[0], g.Nodes[2]
	c.Flags = append(c.Flags, "--masterauth", "wrong")
	g.StartAll()
	waitProblem(g, c, "wrong user or password")
	g.Wait("an entry in ACL LOG", func() error {
		if len(a.Must("ACL", "LOG").Elems) == 0 {
			return errors.New("there is none")
		}
		return nil
	})

	c.Must("CONFIG", "SET", "masterauth", "p")
	write(g, "v")
}

// A node that waits for the other founders answers, and stops at a signal or SHUTDOWN.
func TestWaitingNodeStops(t *testing.T) {
	tier.Long(t)
	g := group.New(t, group.Options{})
	a := g.Nodes[0]
	a.Start()
	waitProblem(g, a, "needs all voting nodes")
	a.Stop()
	a.Start()
	_, _ = a.Do("SHUTDOWN") // has no reply
	waitExit(t, g)
	if n := strings.Count(a.Log(), "stopped cleanly"); n != 2 {
		t.Errorf("%d clean stops", n)
	}
}

func TestSingleServerOpensNoFurtherPort(t *testing.T) {
	g := group.New(t, group.Options{})
	a := g.Nodes[0]
	alone(t, a, "--cluster-port", strconv.Itoa(a.Port+config.ClusterPortOffset), "--cluster-copies", "3")
	for _, offset := range []int{
		config.PrimaryPortOffset, config.ClusterPortOffset, config.EtcdPortOffset, config.SentinelPortOffset,
	} {
		l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(a.Port+offset))
		must(t, err)
		must(t, l.Close())
	}
	for _, name := range []string{identity.FileName, "etcd"} {
		if _, err := os.Stat(filepath.Join(a.Dir, name)); err == nil {
			t.Errorf("the data directory has %s", name)
		}
	}
}

func TestTypoInOneList(t *testing.T) {
	tier.Long(t)
	g := group.New(t, group.Options{})
	a, b, c := g.Nodes[0], g.Nodes[1], g.Nodes[2]
	typo := "127.0.0.1:" + strconv.Itoa(b.Port+1)
	c.Flags = []string{"--cluster-nodes", strings.Replace(g.Founders(), b.Addr(), typo, 1)}
	g.StartAll()
	waitProblem(g, a, c.Addr()+" has other cluster-nodes")
	waitProblem(g, b, "only there: "+typo+"; only here: "+b.Addr())

	c.Flags = nil
	c.Start()
	g.WaitInSync()
}
