package relay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/testkit/memcluster"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// clusterRig is a relay of a cluster in memory.
type clusterRig struct {
	*rig
	*memcluster.Cluster
}

// newClusterRig starts a single server that can become the first group.
func newClusterRig(t *testing.T, seed uint64, emit sink.Emit) *clusterRig {
	t.Parallel()
	g := &clusterRig{&rig{t: t, sink: &memory{t: t}}, memcluster.Start(t, seed)}
	servers := &feedclient.Servers{List: []client.Endpoint{{Addr: g.Groups[0].Addr}}}
	g.cfg = Config{
		Emit: emit, DB: AllDBs, OnGap: GapStop, MaxValue: DefaultMaxValue, Log: slog.New(slog.DiscardHandler),
		Dial: servers.Dial, Cluster: feedclient.NewCluster(servers),
	}
	return g
}

// grow makes a cluster of three groups, each with a third of the slots.
func (g *clusterRig) grow() {
	g.Found()
	for i := 1; i < 3; i++ {
		g.AddGroup()
		g.Move(g.Groups[0], g.Groups[i], slot.SetOf(slot.Range{First: i * 5461, Last: i*5461 + 5460}))
	}
}

// lists returns the keys that a consumer has after the events.
func (g *clusterRig) lists() memcluster.Lists {
	if len(g.ended) > 0 {
		g.rig.t.Fatalf("the relay has ended: %v", <-g.ended)
	}
	lists := memcluster.Lists{}
	if g.cfg.Emit == sink.Documents {
		for key, row := range g.table() {
			var list []string
			_ = json.Unmarshal(row.Value, &list)
			lists[memcluster.Key{DB: key.db, Name: key.key}] = list
		}
		return lists
	}
	for _, e := range g.sink.all() {
		if e.Op == "change" {
			lists.Apply(*e.DB, e.command())
		} else if e.Op == "reset" {
			slots, _ := slot.ParseSet(e.Slots)
			maps.DeleteFunc(lists, func(k memcluster.Key, _ []string) bool {
				return (e.DB == nil || k.DB == *e.DB) && (e.Slots == "" || slots.HasKey([]byte(k.Name)))
			})
		}
	}
	return lists
}

// begin starts a relay, and waits until it has a position. It does not wait for a relay that may
// have to read a document of a closed slot first.
func (g *clusterRig) begin() {
	g.launch()
	g.until("the relay has a position", func() bool {
		return g.relay.Status().Commits > 0 || g.cfg.Emit == sink.Documents && g.Closed()
	})
}

// churn moves slots while relays come and go. The sink refuses commits, and loses replies.
func (g *clusterRig) churn(seed uint64, flushes bool) {
	rng := rand.New(rand.NewPCG(seed, 1))
	var commits atomic.Uint64
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		n := commits.Add(1)
		if n%3 == 0 && len(events) > 1 {
			return sink.ErrRejected
		}
		if store(); n%199 == 0 {
			return fmt.Errorf("the reply is lost")
		}
		return nil
	}
	for range 4 {
		g.Churn(rng.IntN(40), flushes)
		g.begin()
		g.Churn(rng.IntN(40), flushes)
		g.stop()
	}
	g.Settle()
	g.launch()
	g.Await(g.lists)
}

// TestClusterChanges: a relay of a single server continues when the server has become a cluster.
// The sink gets each change once and in order, and nothing for a move.
func TestClusterChanges(t *testing.T) {
	forSomeSeeds(t, 2, 4, func(t *testing.T, seed uint64) {
		t.Helper()
		g := newClusterRig(t, seed, sink.Changes)
		g.begin()
		g.Write(20)
		if seed%2 == 0 {
			g.stop()
		}
		if g.grow(); seed%2 == 1 {
			g.stop()
		}
		g.churn(seed, true)

		seen := map[string]bool{}
		for _, e := range g.sink.all() {
			what := e.ID
			if len(e.Cmd) == 3 {
				what = string(e.Cmd[2])
			}
			if seen[e.ID] || seen[what] || e.Op == "gap" || strings.Contains(e.json, `"moved"`) {
				t.Fatalf("unexpected: %s", e.json)
			}
			seen[e.ID], seen[what] = true, true
		}
	})
}

// TestClusterCopy: the first copy begins in the middle of moves, and slots move while it runs.
func TestClusterCopy(t *testing.T) {
	tier.Long(t)
	for _, emit := range []sink.Emit{sink.Changes, sink.Documents} {
		t.Run(string(emit), func(t *testing.T) {
			forSomeSeeds(t, 2, 4, func(t *testing.T, seed uint64) {
				t.Helper()
				g := newClusterRig(t, seed, emit)
				g.cfg.Copy, g.cfg.MaxEvents, g.cfg.Partial = true, 2, emit == sink.Documents && seed%2 == 1
				g.grow()
				g.Write(80)
				g.churn(seed, seed%4 < 2)
				g.until("the copy has ended", func() bool { return !g.relay.Status().Copying })
				g.Await(g.lists)
			})
		})
	}
}

// TestDocumentOfAMovedKey: a key has left its group before the relay reads it.
func TestDocumentOfAMovedKey(t *testing.T) {
	g := newClusterRig(t, 0, sink.Documents)
	g.Found()
	g.AddGroup()
	g.begin()
	g.until("the copy has ended", func() bool { return !g.relay.Status().Copying })
	g.stop()

	g.Write(10)
	g.Move(g.Groups[0], g.Groups[1], slot.All())
	g.launch()
	g.Await(g.lists)
	for _, e := range g.sink.all() {
		if _, exists := g.Want[memcluster.Key{Name: string(e.Key)}]; e.Op == "delete" && *e.DB == 0 && exists {
			t.Errorf("a moved key looks deleted: %s", e.json)
		}
	}
	if err := New(g.cfg, g.sink).Check(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestGapInOneGroup: the gap names the group's slots, and only these are copied again.
func TestGapInOneGroup(t *testing.T) {
	g := newClusterRig(t, 0, sink.Changes)
	g.grow()
	g.begin()
	g.Write(100)
	g.Await(g.lists)
	g.stop()
	before := len(g.sink.all())

	g.Write(50)
	g.Overflow(g.Groups[1])
	g.launch()
	g.fails(ErrGap, "5461-10921")
	g.cfg.OnGap = GapCopy
	g.launch()
	g.Await(g.lists)
	var wide []string
	for _, e := range g.sink.all()[before:] {
		if e.Op != "change" {
			wide = append(wide, e.Op+" "+e.Slots)
		}
	}
	if want := []string{"gap 5461-10921", "reset 5461-10921"}; !slices.Equal(wide, want) {
		t.Errorf("got %q, want %q", wide, want)
	}
}

// warnings counts the records of a log that are warnings.
type warnings struct{ atomic.Int32 }

func (w *warnings) Write(line []byte) (int, error) {
	w.Add(int32(strings.Count(string(line), "level=WARN")))
	return len(line), nil
}

// TestOutageOfAGroupIsLoggedOnce: the relay tries often, and warns only the first time.
func TestOutageOfAGroupIsLoggedOnce(t *testing.T) {
	g := newClusterRig(t, 0, sink.Changes)
	g.grow()
	var down atomic.Bool
	var logged warnings
	cutOff := g.Groups[1].Addr
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		if addr == cutOff && down.Load() {
			return nil, errors.New("no route")
		}
		return client.DialTCP(ctx, addr)
	}
	seeds := []client.Endpoint{{Addr: g.Groups[0].Addr, Dial: dial}}
	g.cfg.Cluster = feedclient.NewCluster(&feedclient.Servers{List: seeds})
	g.begin()
	g.stop()

	down.Store(true)
	g.cfg.Log = slog.New(slog.NewTextHandler(&logged, nil))
	g.launch()
	g.until("three attempts", func() bool { return g.relay.Status().Retries >= 3 })
	down.Store(false)
	g.Write(30)
	g.Await(g.lists)
	if n := logged.Load(); n != 1 {
		t.Errorf("%d warnings, want 1", n)
	}
}

// TestGapsWhileSlotsMove: a gap can hide whole moves.
func TestGapsWhileSlotsMove(t *testing.T) {
	tier.Long(t)
	forSomeSeeds(t, 2, 4, func(t *testing.T, seed uint64) {
		t.Helper()
		g := newClusterRig(t, seed, sink.Changes)
		g.cfg.OnGap = GapCopy
		g.grow()
		for i := range 3 {
			g.begin()
			g.Churn(20, false)
			g.stop()
			g.Churn(30, false)
			g.Overflow(g.Groups[i])
		}
		g.Settle()
		g.launch()
		g.Await(g.lists)
	})
}
