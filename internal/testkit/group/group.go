// Package group runs replica groups of real kevy processes for tests, on the loopback address or on
// hosts of package netns.
//
//	g := group.Start(t, group.Options{})
//	old := g.WaitInSync()
//	old.Must("SET", "k", "v")
//	old.Kill()
//	got := g.WaitPrimary().Must("GET", "k")
//
// A busy machine can cause a failover at any time. A test that needs a steady primary sets a long
// cluster-failover-time in Options.Flags.
//
// StartCluster runs several groups as a cluster.
//
// The nodes end with the test. If the test has failed, their logs are printed. Packages that use
// this one call proc.Main from TestMain.
package group

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// Patience bounds every wait. It is long, so that only a group that makes no progress fails a test.
var Patience = 90 * time.Second

// Options describe a group. The zero value is three founders on the loopback address.
type Options struct {
	Nodes    int         // how many founders, if Hosts is empty; default 3
	Hosts    []proc.Host // one for each founder; they run without protected mode
	Flags    []string    // for every node
	Binary   string      // default: kevy built from this tree
	Etcd     string      // cluster-etcd, which then replaces cluster-nodes
	Password string      // of the default user, for clients and between the nodes
}

func (o Options) withBinary(t testing.TB) Options {
	t.Helper()
	if o.Binary == "" {
		var err error
		if o.Binary, err = proc.Kevy(); err != nil {
			t.Fatal(err)
		}
	}
	return o
}

// hosts returns the host of each founder.
func (o Options) hosts() []proc.Host {
	if len(o.Hosts) > 0 {
		return o.Hosts
	}
	return slices.Repeat([]proc.Host{proc.Loopback}, cmp.Or(o.Nodes, 3))
}

// Group is the nodes of one replica group. Methods that wait fail the test after Patience, so they
// are for the test's goroutine.
type Group struct {
	Name  string // cluster-group; empty outside a cluster
	Nodes []*Node

	t        testing.TB
	options  Options
	founders []string
	cluster  *Cluster // or nil
}

// Start starts a group and waits until all nodes are in sync.
func Start(t testing.TB, o Options) *Group {
	t.Helper()
	g := New(t, o)
	g.StartAll()
	g.WaitInSync()
	return g
}

// New prepares a group and starts nothing. The test may then change a node's flags or directory.
func New(t testing.TB, o Options) *Group {
	t.Helper()
	g := &Group{t: t, options: o.withBinary(t)}
	for _, host := range o.hosts() {
		g.founders = append(g.founders, g.Add(host).Addr())
	}
	return g
}

// Add prepares one more node, which is no founder, and does not start it.
func (g *Group) Add(host proc.Host) *Node {
	g.t.Helper()
	index := len(g.Nodes)
	if c := g.cluster; c != nil {
		index = c.nodes
		c.nodes++
	}
	n := &Node{Name: string(rune('a' + index)), Host: host, Port: 6379, Binary: g.options.Binary, group: g}
	if host == proc.Loopback {
		n.Port = ReservePort(g.t)
	}
	n.Dir = filepath.Join(g.t.TempDir(), n.Name, "data")
	if err := os.MkdirAll(filepath.Dir(n.Dir), 0o700); err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(n.end)
	g.Nodes = append(g.Nodes, n)
	return n
}

// Founders returns the value of cluster-nodes.
func (g *Group) Founders() string {
	if g.cluster != nil {
		return strings.Join(g.cluster.founders, ",")
	}
	return strings.Join(g.founders, ",")
}

// SetPassword changes Options.Password, for later starts and connections.
func (g *Group) SetPassword(password string) { g.options.Password = password }

// flags returns the flags that all nodes on a host have.
func (g *Group) flags(host proc.Host) []string {
	flags := []string{"--cluster-nodes", g.Founders()}
	if g.options.Etcd != "" {
		flags = []string{"--cluster-etcd", g.options.Etcd}
	}
	if host != proc.Loopback {
		flags = append(flags, "--protected-mode", "no")
	}
	if password := g.options.Password; password != "" {
		flags = append(flags, "--requirepass", password, "--masterauth", password)
	}
	return append(flags, g.options.Flags...)
}

// StartAll starts the nodes that do not run, and waits until they answer.
func (g *Group) StartAll() {
	g.t.Helper()
	stopped := slices.DeleteFunc(slices.Clone(g.Nodes), (*Node).Running)
	for _, n := range stopped {
		n.Launch()
	}
	for _, n := range stopped {
		n.waitReady()
	}
}

// Others returns all nodes except the given ones.
func (g *Group) Others(except ...*Node) []*Node {
	return slices.DeleteFunc(slices.Clone(g.Nodes), func(n *Node) bool { return slices.Contains(except, n) })
}

// awake returns the nodes that run and are not paused.
func (g *Group) awake() []*Node {
	return slices.DeleteFunc(slices.Clone(g.Nodes), func(n *Node) bool { return !n.Awake() })
}

// Wait calls check until it returns nil.
func (g *Group) Wait(what string, check func() error) {
	g.t.Helper()
	err := wait.Poll(Patience, func() error {
		err := check()
		for _, n := range g.Nodes {
			if err != nil && n.crashed() {
				g.t.Fatalf("node %s ended while the test waited for %s: %v", n.Name, what, err)
			}
		}
		return err
	})
	if err != nil {
		g.t.Fatalf("waited %s for %s: %v\n%s", Patience, what, err, g.Describe())
	}
}

// WaitPrimary waits until one of the given nodes is the primary and takes writes, and returns that
// node. Without arguments it asks all nodes that run and are not paused.
func (g *Group) WaitPrimary(among ...*Node) (primary *Node) {
	g.t.Helper()
	if len(among) == 0 {
		among = g.awake()
	}
	g.Wait("a primary", func() (err error) {
		primary, _, err = findPrimary(among)
		return err
	})
	return primary
}

func findPrimary(among []*Node) (*Node, *replgroup.Record, error) {
	var errs []error
	for _, n := range among {
		s, err := n.Status()
		if err == nil && s.Leading && s.Serving {
			return n, s.Record, nil
		}
		errs = append(errs, err)
	}
	return nil, nil, errors.Join(append(errs, errors.New("no node leads with a lease"))...)
}

// WaitInSync waits until the given nodes are in sync and follow the same primary, which is one of
// them. It returns the primary. Without arguments it waits for all nodes that run and are not
// paused.
func (g *Group) WaitInSync(nodes ...*Node) (primary *Node) {
	g.t.Helper()
	if len(nodes) == 0 {
		nodes = g.awake()
	}
	g.Wait("the nodes to be in sync", func() (err error) {
		var record *replgroup.Record
		if primary, record, err = findPrimary(nodes); err != nil {
			return err
		}
		for _, n := range nodes {
			s, err := n.Status()
			if err != nil {
				return err
			}
			if !s.Serving || s.Record == nil || s.Record.Term() != record.Term() ||
				!slices.Contains(record.InSync, s.Self) || !slices.Contains(s.Record.InSync, s.Self) {
				return fmt.Errorf("node %s is not in sync", n.Name)
			}
		}
		return nil
	})
	return primary
}

// Describe returns what each node that is awake says of the group, for a test's log.
func (g *Group) Describe() string {
	var b strings.Builder
	for _, n := range g.awake() {
		r, err := n.Do("CLUSTER.STATUS")
		if err != nil {
			r.Str = []byte(err.Error())
		}
		fmt.Fprintf(&b, "node %s: %s\n", n.Name, r.Str)
	}
	return b.String()
}
