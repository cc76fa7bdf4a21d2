// Package memcluster is a cluster inside a test, for the consumers of the feed. Each group is one
// server with its data in memory. There is no etcd: the test logs the markers of each move itself,
// one step at a time, and writes between the steps.
//
// All keys are lists of numbers that never repeat. So a consumer that gets a change twice, never or
// out of order ends with other lists.
package memcluster

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/server"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

const (
	keys      = 40
	databases = 2
	window    = 256 << 10 // of each shard's feed
)

// Key is a key of a database.
type Key struct {
	DB   int
	Name string
}

// Lists is the content of a cluster, or of a consumer.
type Lists map[Key][]string

// Apply runs a change of the feed. It skips the key of Overflow.
func (l Lists) Apply(db int, argv []string) {
	switch key := (Key{db, argv[1]}); argv[0] {
	case "RPUSH":
		l[key] = append(l[key], argv[2:]...)
	case "DEL":
		delete(l, key)
	}
}

// Diff returns the first difference from other lists, or "".
func (l Lists) Diff(want Lists) string {
	for _, key := range slices.Concat(slices.Collect(maps.Keys(want)), slices.Collect(maps.Keys(l))) {
		if !slices.Equal(l[key], want[key]) {
			return fmt.Sprintf("%v in slot %d is %v, want %v", key, slot.Of([]byte(key.Name)), l[key], want[key])
		}
	}
	return ""
}

// Cluster is the groups, and what their keys should be. Only the test's goroutine may use it.
type Cluster struct {
	Groups []*Group
	Want   Lists

	t        testing.TB
	rng      *rand.Rand
	topology topology.Topology
	source   source
	written  int
}

// Group is a replica group of one server.
type Group struct {
	Name, Addr string
	Engine     *engine.Engine

	server *server.Server
	conn   *wire.Conn
	move   *move // that the group takes part in
}

// move is a move that is under way.
type move struct {
	topology.Move

	from, to *Group
	steps    []func()
}

// source is a topology.Source that only has a map.
type source struct {
	topology.Source

	now atomic.Pointer[topology.Map]
}

func (s *source) Map() *topology.Map       { return s.now.Load() }
func (s *source) Changed() <-chan struct{} { return nil }

// Start starts a single server with cluster-enabled. Found makes it the first group.
func Start(t testing.TB, seed uint64) *Cluster {
	c := &Cluster{t: t, rng: rand.New(rand.NewPCG(seed, 32)), Want: Lists{}}
	c.topology = topology.Topology{Version: topology.Version, ID: "test", Serial: 1}
	c.startGroup()
	return c
}

func (c *Cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// startGroup starts a server. The groups have different clocks and numbers of shards.
func (c *Cluster) startGroup() *Group {
	cfg, err := config.Load([]string{"--cluster-enabled", "yes"}, nil, io.Discard)
	c.check(err)
	g := &Group{Name: fmt.Sprint("g", len(c.Groups))}
	skew, logger := c.rng.Int64N(200)-100, slog.New(slog.DiscardHandler)
	g.Engine, _, err = engine.Open(engine.Options{
		Now: func() int64 { return time.Now().UnixMilli() + skew }, Logger: logger, Databases: int(cfg.Databases),
		Log: log.Options{FS: vfs.NewMem(), Dir: "data", Shards: 1 + (len(c.Groups)+1)%3, Window: window},
	})
	c.check(err)
	g.server, err = server.New(server.Options{Config: cfg, Engine: g.Engine, Logger: logger, Version: "test"})
	c.check(err)
	addr, err := g.server.ListenOn("tcp", "127.0.0.1:0", 0)
	c.check(err)
	served := make(chan error, 1)
	go func() { served <- g.server.Serve() }()
	g.Addr = addr.String()
	g.conn, err = wire.Dial(g.Addr)
	c.check(err)
	c.t.Cleanup(func() {
		g.conn.Close()
		g.server.Shutdown(context.Background())
		<-served
		g.Engine.Close(false)
	})
	c.Groups = append(c.Groups, g)
	return g
}

// Found makes the first server a group with all slots, and closes its connections as a restart
// would.
func (c *Cluster) Found() {
	c.join(c.Groups[0], slot.All())
	c.do(c.Groups[0], "CLIENT", "KILL", "TYPE", "normal")
}

// AddGroup adds a group without slots.
func (c *Cluster) AddGroup() { c.join(c.startGroup(), slot.Set{}) }

func (c *Cluster) join(g *Group, slots slot.Set) {
	_, err := g.Engine.Mark(func(*slot.Marker, int64) (*slot.Marker, error) {
		return &slot.Marker{Event: slot.Joined, Slots: slots, Owned: slots, Cluster: "test", Group: g.Name}, nil
	}, 0)
	c.check(err)
	c.topology.Groups = append(c.topology.Groups, topology.Group{Name: g.Name, Slots: slots})
	c.publish()
	g.server.SetTopology(&c.source)
}

// publish gives the servers a new map.
func (c *Cluster) publish() {
	c.topology.Serial++
	t := c.topology
	t.Groups, t.Moves = slices.Clone(t.Groups), nil
	m := &topology.Map{Topology: &t, Records: map[string]*replgroup.Record{}}
	for _, g := range c.Groups {
		host, text, _ := net.SplitHostPort(g.Addr)
		port, _ := strconv.Atoi(text)
		node := replgroup.Peer{ID: g.Name, Host: host, Port: port, ClusterPort: 1}
		m.Records[g.Name] = &replgroup.Record{Primary: g.Name, Nodes: []replgroup.Peer{node}}
		if g.move != nil && g.move.from == g {
			t.Moves = append(t.Moves, g.move.Move)
		}
	}
	c.source.now.Store(m)
}

func (c *Cluster) do(g *Group, args ...string) {
	c.t.Helper()
	_, err := g.conn.Must(args...)
	c.check(err)
}

// Owner returns the group that serves a key, or nil while its slot is released.
func (c *Cluster) Owner(key string) *Group {
	for _, g := range c.Groups {
		if g.Engine.Serves([]byte(key)) {
			return g
		}
	}
	return nil
}

// Closed reports whether a move has released slots that no group serves yet.
func (c *Cluster) Closed() bool {
	served := 0
	for _, g := range c.Groups {
		m := g.Engine.Marker()
		if m == nil {
			return false
		}
		served += m.Owned.Len()
	}
	return served < slot.Count
}

// Write makes about n changes.
func (c *Cluster) Write(n int) {
	for range n {
		c.written++
		db, argv := c.rng.IntN(databases), []string{"RPUSH", fmt.Sprint("k", c.rng.IntN(keys)), strconv.Itoa(c.written)}
		if c.rng.IntN(20) == 0 {
			argv = []string{"DEL", argv[1]}
		}
		if g := c.Owner(argv[1]); g != nil {
			c.do(g, "SELECT", strconv.Itoa(db))
			c.do(g, argv...)
			c.Want.Apply(db, argv)
		}
	}
}

// Flush runs FLUSHALL or FLUSHDB on a random group, unless slots move there.
func (c *Cluster) Flush() {
	g, db := c.Groups[c.rng.IntN(len(c.Groups))], c.rng.IntN(databases+1)
	if g.move != nil {
		return
	}
	c.do(g, "SELECT", strconv.Itoa(db))
	if db < databases {
		c.do(g, "FLUSHDB")
	} else {
		c.do(g, "FLUSHALL")
	}
	maps.DeleteFunc(c.Want, func(k Key, _ []string) bool {
		return c.Owner(k.Name) == g && (db == databases || db == k.DB)
	})
}

// Overflow pushes the earlier changes of a group out of the feed's window, with a key that it
// deletes again. A group without slots stays as it is.
func (c *Cluster) Overflow(g *Group) {
	for i := range 1000 {
		if key := fmt.Sprint("pad", i); c.Owner(key) == g {
			for range 20 {
				c.do(g, "SET", key, string(make([]byte, window/16)))
			}
			c.do(g, "DEL", key)
			return
		}
	}
}

// Step takes a random move one step further, or begins one. Some moves take all slots of a group,
// and some are aborted.
func (c *Cluster) Step() {
	from, to := c.Groups[c.rng.IntN(len(c.Groups))], c.Groups[c.rng.IntN(len(c.Groups))]
	if from.move == nil && to.move == nil && from != to {
		slots := from.Engine.Marker().Owned
		if first := c.rng.IntN(slot.Count); c.rng.IntN(4) > 0 {
			slots = slots.Intersect(slot.SetOf(slot.Range{First: first / 2, Last: first}))
		}
		if !slots.Empty() {
			c.begin(from, to, slots, c.rng.IntN(5) == 0)
		}
	}
	if m := from.move; m != nil {
		m.steps[0]()
		m.steps = m.steps[1:]
	}
}

// Move moves slots from one group to another. REQUIRES: both take part in no move.
func (c *Cluster) Move(from, to *Group, slots slot.Set) {
	c.begin(from, to, slots, false)
	c.Settle()
}

// Settle ends all moves.
func (c *Cluster) Settle() {
	for _, g := range c.Groups {
		if m := g.move; m != nil {
			for _, step := range m.steps {
				step()
			}
		}
	}
}

// begin records a move with its steps.
func (c *Cluster) begin(from, to *Group, slots slot.Set, aborted bool) {
	m := &move{from: from, to: to}
	m.Move = topology.Move{ID: c.topology.Serial + 1, From: from.Name, To: to.Name, Slots: slots, State: topology.Copying}
	from.move, to.move = m, m
	c.publish()

	clockMS := c.topology.ClockMS
	mark := func(g, other *Group, event slot.Event) func() {
		return func() {
			marked, err := g.Engine.Mark(func(now *slot.Marker, timeMS int64) (*slot.Marker, error) {
				return now.Next(event, m.ID, slots, other.Name, timeMS), nil
			}, clockMS)
			c.check(err)
			clockMS = marked.TimeMS
		}
	}
	m.steps = []func(){mark(to, from, slot.Importing), mark(from, to, slot.Released), func() { c.copyKeys(m) }}
	left, other := from, to
	if aborted {
		left, other = to, from
		m.steps = append(m.steps, mark(from, to, slot.Kept), mark(to, from, slot.Abandoned))
	} else {
		m.steps = append(m.steps, func() {
			source, target := c.topology.Group(from.Name), c.topology.Group(to.Name)
			source.Slots, target.Slots = source.Slots.Without(slots), target.Slots.Union(slots)
			c.publish()
		}, mark(to, from, slot.Acquired), mark(from, to, slot.Ceded))
	}
	m.steps = append(m.steps, func() { c.check(left.Engine.DropMoved(c.t.Context())) }, func() {
		mark(left, other, slot.Cleaned)()
		from.move, to.move, c.topology.ClockMS = nil, nil, max(c.topology.ClockMS, clockMS)
		c.publish()
	})
}

// copyKeys gives the target the keys of a move.
func (c *Cluster) copyKeys(m *move) {
	var ticket engine.Ticket
	for key, list := range c.Want {
		if m.Slots.HasKey([]byte(key.Name)) {
			args := wire.Bytes(append([]string{key.Name}, list...)...)
			push := effect.Effect{Op: effect.RPush, DB: uint16(key.DB), Args: args}
			c.check(m.to.Engine.Import([]effect.Effect{push}, &ticket))
		}
	}
	c.check(m.to.Engine.Await(&ticket))
}

// Churn makes n random steps of moves, with writes between them. With flushes it also flushes.
func (c *Cluster) Churn(n int, flushes bool) {
	for range n {
		c.Write(2)
		c.Step()
		switch dice := c.rng.IntN(60); {
		case dice == 0 && len(c.Groups) < 4:
			c.AddGroup()
		case dice == 1 && flushes:
			c.Flush()
		}
	}
}

// Await waits until a consumer has the lists of the cluster.
func (c *Cluster) Await(lists func() Lists) {
	c.t.Helper()
	for limit := time.Now().Add(time.Minute); ; time.Sleep(2 * time.Millisecond) {
		if diff := lists().Diff(c.Want); diff == "" {
			return
		} else if time.Now().After(limit) {
			c.t.Fatal(diff)
		}
	}
}
