package move

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/replgroup/topology/topologytest"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// testCluster has real Movers and engines, in groups of one node. The first group has all slots.
type testCluster struct {
	t       *testing.T
	etcd    *topologytest.Store
	a, b, c *testGroup

	// before, if set, is called before a target sends a request.
	before atomic.Pointer[func(verb)]
}

type testGroup struct {
	*testCluster
	name   string
	peer   replgroup.Peer
	eng    *engine.Engine
	source topology.Source
	limit  atomic.Int64 // of the memory for keys

	mover *Mover
	serve atomic.Pointer[func(net.Conn)]
}

func startCluster(t *testing.T) *testCluster {
	c := &testCluster{t: t, etcd: topologytest.NewStore()}
	c.etcd.PutTopology(&topology.Topology{
		Version: topology.Version, ID: "test", Serial: 1,
		Groups: []topology.Group{{Name: "a", Slots: slot.All()}, {Name: "b"}, {Name: "c"}},
	})
	c.a, c.b, c.c = c.startGroup("a", 2, slot.All()), c.startGroup("b", 3, slot.Set{}), c.startGroup("c", 1, slot.Set{})
	for _, g := range []*testGroup{c.a, c.b, c.c} {
		wait.For(c.t, "all records", func() bool { m := g.source.Map(); return m != nil && len(m.Records) == 3 })
	}
	return c
}

func (c *testCluster) startGroup(name string, shards int, slots slot.Set) *testGroup {
	g := &testGroup{testCluster: c, name: name, source: c.etcd.Source(c.t)}
	eng, _, err := engine.Open(engine.Options{
		Databases: 4, Log: log.Options{FS: vfs.NewMem(), Dir: name, Shards: shards, SegmentBytes: 1 << 20},
	})
	c.must(err)
	c.t.Cleanup(func() { eng.Close(true) })
	g.eng = eng
	eng.SetHost(engine.Host{KeyLimit: func() (int64, bool) { return g.limit.Load(), g.limit.Load() > 0 }})
	eng.CountSlots()
	_, err = eng.Mark(func(*slot.Marker, int64) (*slot.Marker, error) {
		return &slot.Marker{Event: slot.Joined, Cluster: "test", Group: name, Owned: slots}, nil
	}, 0)
	c.must(err)

	l, err := net.Listen("tcp", "127.0.0.1:0")
	c.must(err)
	c.t.Cleanup(func() { l.Close() })
	g.start()
	c.t.Cleanup(func() { g.mover.Stop() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() { defer conn.Close(); (*g.serve.Load())(conn) }()
		}
	}()
	g.peer = replgroup.Peer{
		ID: strings.Repeat(name, 40), Host: "127.0.0.1", ClusterPort: l.Addr().(*net.TCPAddr).Port, ClusterEnabled: true,
	}
	c.etcd.PutRecord(name, g.peer)
	return g
}

// start starts a Mover that knows only the log and etcd, as after a restart or a failover.
func (g *testGroup) start() {
	g.mover = Start(Options{
		Group: g.name, Node: g, Engine: g.eng, Topology: g.source, Network: g, FailoverTime: time.Minute,
		Logger: slog.New(slog.NewTextHandler(g.t.Output(), nil)).With("group", g.name),
	})
}

func (g *testGroup) Status() replgroup.Status {
	return replgroup.Status{Leading: true, Record: &replgroup.Record{ID: g.name, Epoch: 1}}
}

func (g *testGroup) Changed() <-chan struct{} { return nil }

func (g *testGroup) Handle(_ string, serve func(net.Conn)) { g.serve.Store(&serve) }

func (g *testGroup) Dial(ctx context.Context, addr, _ string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	return watchedConn{conn, g.testCluster}, err
}

type watchedConn struct {
	net.Conn
	c *testCluster
}

func (w watchedConn) Write(line []byte) (int, error) {
	var req request
	if before := w.c.before.Load(); before != nil && json.Unmarshal(line, &req) == nil {
		(*before)(req.Verb)
	}
	return w.Conn.Write(line)
}

// holdAt makes the next move wait before its first request of a kind. reached waits for that.
func (c *testCluster) holdAt(v verb) (reached, proceed func()) {
	var first sync.Once
	arrived, released := make(chan struct{}), make(chan struct{})
	before := func(now verb) {
		if now == v {
			first.Do(func() { close(arrived); <-released })
		}
	}
	c.before.Store(&before)
	proceed = sync.OnceFunc(func() { close(released) })
	c.t.Cleanup(proceed)
	return func() { <-arrived }, proceed
}

func (c *testCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func words(line string) (args [][]byte) {
	for word := range strings.FieldsSeq(line) {
		args = append(args, []byte(word))
	}
	return args
}

// do runs a command in a database, and returns its reply in one line.
func (g *testGroup) do(db int, format string, args ...any) string {
	var t engine.Ticket
	reply := g.run(db, fmt.Sprintf(format, args...), &t)
	if err := g.eng.Await(&t); err != nil {
		return err.Error()
	}
	return reply
}

// run is do without the wait. The command's frames stay in memory.
func (g *testGroup) run(db int, line string, t *engine.Ticket) string {
	var w resp.Writer
	c := g.eng.NewCtx()
	c.Args, c.W = words(line), &w
	c.Cmd, _ = command.Resolve(c.Args)
	c.Select(db)
	g.eng.RunToEnd(c, t)
	return strings.Join(strings.Fields(string(w.Buf)), " ")
}

// migrate starts a move of the upper half of the slots, which has the hash tag {a}.
func (g *testGroup) migrate(to *testGroup) {
	g.t.Helper()
	g.must(g.mover.Migrate(g.t.Context(), words("SLOTSRANGE 8192 16383 NODE "+to.peer.ID)))
}

var upperHalf = slot.SetOf(slot.Range{First: 8192, Last: 16383})

// settle waits until all moves have ended, and each group has exactly the slots of the topology. It
// returns the last move.
func (c *testCluster) settle() topology.Move {
	c.t.Helper()
	var t *topology.Topology
	wait.For(c.t, "the end of the moves", func() bool {
		m, err := c.a.source.Read(c.t.Context())
		c.must(err)
		t = m.Topology
		for _, g := range []*testGroup{c.a, c.b, c.c} {
			if marker := g.eng.Marker(); marker.Moving() || marker.Owned != t.Group(g.name).Slots {
				return false
			}
		}
		return t.Moves[len(t.Moves)-1].Ended()
	})
	for _, g := range []*testGroup{c.a, c.b, c.c} {
		if n := g.eng.CountInSlots(slot.All().Without(g.eng.Marker().Owned)); n != 0 {
			c.t.Errorf("the group %s has %d keys of other groups", g.name, n)
		}
	}
	return t.Moves[len(t.Moves)-1]
}

// digest describes the keys of the upper half of the slots.
func (g *testGroup) digest() string {
	views, err := g.eng.FreezeSlots(upperHalf)
	g.must(err)
	defer views.Close()
	keys, digest := views.Digest()
	return fmt.Sprint(keys, " keys, ", digest)
}

func setEffect(key, value string) []effect.Effect {
	return []effect.Effect{{Op: effect.Set, Args: words(key + " " + value)}}
}
