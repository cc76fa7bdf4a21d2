package sharedusers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology/topologytest"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/resp"
)

// testGroup is two Sharers with an etcd in memory. It is their network and their node too.
type testGroup struct {
	t      *testing.T
	etcd   *topologytest.Store
	record *replgroup.Record
	nodes  [2]*Sharer
	holds  [2]atomic.Int64
}

func newGroup(t *testing.T) *testGroup {
	g := &testGroup{t: t, etcd: topologytest.NewStore()}
	peers := []replgroup.Peer{{ID: "0", Host: "localhost"}, {ID: "1", Host: "localhost", ClusterPort: 1}}
	g.etcd.PutRecord("kevy", peers...)
	g.record = topologytest.Record("kevy", peers...)
	for i := range g.nodes {
		cfg := config.Default()
		cfg.Dir, cfg.ClusterEtcd, cfg.ClusterShareUsers = t.TempDir(), []string{"unused"}, true
		var err error
		g.nodes[i], err = New(Options{
			Config: func() *config.Config { return cfg }, Users: acl.NewUsers(), Logger: slog.New(slog.DiscardHandler),
			Changed: func([]acl.Change) {}, Hold: func(h replgroup.Hold) { g.holds[i].Store(int64(h)) },
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return g
}

func (g *testGroup) run(i int) {
	var running sync.WaitGroup
	running.Go(func() {
		g.nodes[i].Run(g.t.Context(), Group{Self: g.record.Nodes[i].ID, Node: g, Store: g.etcd, Network: g})
	})
	g.t.Cleanup(running.Wait)
}

func startGroup(t *testing.T) *testGroup {
	g := newGroup(t)
	g.run(0)
	g.run(1)
	wait.For(t, "the start", func() bool { return g.nodes[0].Sharing() && g.nodes[1].Sharing() })
	return g
}

func (g *testGroup) Record() *replgroup.Record   { return g.record }
func (*testGroup) Changed() <-chan struct{}      { return nil }
func (*testGroup) Handle(string, func(net.Conn)) {}

func (g *testGroup) Dial(_ context.Context, addr, _ string) (net.Conn, error) {
	s := g.nodes[addr[len(addr)-1]-'0']
	if s.joined.Load() == nil {
		return nil, errors.New("the node is down")
	}
	near, far := net.Pipe()
	go s.Serve(far)
	return near, nil
}

func (g *testGroup) must(i int, command string) {
	var w resp.Writer
	g.nodes[i].Change(g.t.Context(), &w, &Request{
		Args: wire.Bytes(strings.Fields(command)...), Allowed: func() bool { return true }, Changed: func([]acl.Change) {},
	})
	if w.Buf[0] == '-' {
		g.t.Errorf("%s: %s", command, w.Buf)
	}
}

func (g *testGroup) wantUsers(n int) {
	g.t.Helper()
	for i, s := range g.nodes {
		if got := s.o.Users.Lines(); len(got) != n {
			g.t.Errorf("node %d has %q", i, got)
		}
	}
}

func TestChangesAtTheSameTimeAreAllKept(t *testing.T) {
	g := startGroup(t)
	var changing sync.WaitGroup
	for i := range 10 {
		changing.Go(func() { g.must(i%2, fmt.Sprintf("ACL SETUSER \xffuser%d on >pw (~\xfe* +get)", i)) })
	}
	changing.Wait()
	g.wantUsers(11)
}

func TestEtcdThatHasLostChanges(t *testing.T) {
	g := startGroup(t)
	g.must(0, "ACL SETUSER app on >secret")
	backup, at := g.nodes[0].current(), key(g.nodes[0].o.Config())
	if strings.Contains(fmt.Sprintf("%s", backup.Users), "secret") {
		t.Errorf("etcd has a password: %s", backup.Users)
	}
	g.must(1, "ACL DELUSER app")

	for _, lost := range []*set{backup, nil} {
		g.etcd.Put(at, lost.encode())
		g.must(0, "ACL SETUSER job on")
		g.wantUsers(2)
	}
}

func TestNewNodeWaitsForAnAnswer(t *testing.T) {
	g := newGroup(t)
	g.etcd.SetDown(true)
	g.nodes[1].joined.Store(&Group{Self: "1", Node: g, Store: g.etcd, Network: g})
	g.nodes[0].joined.Store(&Group{Self: "0", Node: g, Store: g.etcd, Network: g})
	replica := g.nodes[1]
	replica.Hold(replgroup.HoldNothing)

	// The primary answers, but has not asked etcd either.
	if replica.refresh(t.Context()); g.holds[1].Load() != int64(replgroup.HoldAll) {
		t.Error("the node serves with the users of its files")
	}
	g.etcd.SetDown(false)
	if replica.refresh(t.Context()); g.holds[1].Load() != int64(replgroup.HoldNothing) {
		t.Error("the node does not serve")
	}
}

// A changed bit in a rule could otherwise give a user other permissions.
func TestDamagedFileIsRefused(t *testing.T) {
	g := startGroup(t)
	g.must(0, "ACL SETUSER app on >secret ~app:* +get")
	cfg := g.nodes[0].o.Config().Clone()
	file, err := os.ReadFile(pathOf(cfg))
	if users := acl.NewUsers(); err != nil || Restore(users, cfg) != nil || len(users.Lines()) != 2 {
		t.Fatalf("the intact file: %v, %q", err, users.Lines())
	}

	cfg.Dir = t.TempDir()
	for i := range file {
		damaged := slices.Clone(file)
		damaged[i] ^= 1
		if err := os.WriteFile(pathOf(cfg), damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := Restore(acl.NewUsers(), cfg); !errors.Is(err, errDamaged) {
			t.Fatalf("byte %d is wrong: %v", i, err)
		}
	}
}
