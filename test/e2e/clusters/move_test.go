package clusters

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// moveTool runs kevy cluster against a node, and returns what it has printed.
func moveTool(t *testing.T, at *group.Node, stdin string, args ...string) (out string, err error) {
	t.Helper()
	binary, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), binary, append([]string{"cluster"}, args...)...)
	cmd.Args, cmd.Stdin = append(cmd.Args, "--addr", at.Addr(), "--password", "secret"), strings.NewReader(stdin)
	text, err := cmd.CombinedOutput()
	return string(text), err
}

// countWhileSlotsMove increments a key until ctx ends, and follows MOVED. Each reply must be one
// more than the one before.
func countWhileSlotsMove(ctx context.Context, c *group.Cluster, key string) error {
	conns := map[string]*wire.Conn{}
	for _, n := range c.Nodes() {
		conn, err := n.Dial()
		if err != nil {
			return err
		}
		defer conn.Close()
		conns[n.Addr()] = conn
	}
	for addr, count := c.Nodes()[0].Addr(), 0; ctx.Err() == nil; {
		r, err := conns[addr].Do("INCR", key)
		switch text := r.Text(); {
		case err != nil:
			return err
		case strings.HasPrefix(text, "MOVED "):
			addr = strings.Fields(text)[2]
		case strings.HasPrefix(text, "TRYAGAIN"), strings.HasPrefix(text, "CLUSTERDOWN"): // a busy machine
		case text != strconv.Itoa(count+1):
			return fmt.Errorf("INCR %s after %d: %s", key, count, text)
		default:
			count++
		}
	}
	return nil
}

func TestRebalanceAndDrain(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := group.StartCluster(t, group.Options{Nodes: 1, Password: "secret", Flags: []string{
		"--cluster-failover-time", "10s", "--cluster-copies", "1", "--feed-enabled", "no",
	}})
	first := c.Groups[0].Nodes[0]
	c.AddGroup("g2", 2)
	third := c.AddGroup("g3", 1).Nodes[0]

	// The hash tags b, c and a are in the first, the second and the last third of the slots.
	first.Must("EVAL", "for i = 1, 20000 do redis.call('ZADD', KEYS[1], i, i) end", "1", "{a}large")
	first.Must("SET", "{c}ttl", "v", "PXAT", "9999999999999")
	dump := first.Must("DUMP", "{a}large").Str

	if out, err := moveTool(t, third, "n\n", "rebalance"); err == nil || !strings.Contains(out, "not confirmed") ||
		!strings.Contains(out, "5461 slots from g1 to g3: 10923-16383") {
		t.Fatalf("%v\n%s", err, out)
	}

	counting, stop := context.WithCancel(t.Context())
	var counters sync.WaitGroup
	defer counters.Wait()
	defer stop()
	for _, key := range []string{"{a}n", "{c}n"} {
		counters.Go(func() {
			if err := countWhileSlotsMove(counting, c, key); err != nil {
				t.Error(err)
			}
		})
	}
	run := func(want string, args ...string) {
		t.Helper()
		if out, err := moveTool(t, third, "y\n", args...); err != nil || !strings.Contains(out, want) {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
	}
	run("5461 slots from g1 to g2: moved", "rebalance")
	if got := c.Group("g2").WaitPrimary().Must("PEXPIRETIME", "{c}ttl").Text(); got != "9999999999999" {
		t.Errorf("the TTL has become %s", got)
	}
	run(`"done":true`, "drain", "g2", "--yes", "--json")
	run("No slots have to move", "rebalance")
	stop()
	counters.Wait()

	c.WaitMap("two halves", func(m *topology.Map) error {
		if g := m.Topology.Groups; g[0].Slots.String() != "0-8191" || g[2].Slots.String() != "8192-16383" || !g[1].Drained {
			return fmt.Errorf("the slots are %s and %s", g[0].Slots, g[2].Slots)
		}
		return nil
	})
	if !bytes.Equal(third.Must("DUMP", "{a}large").Str, dump) {
		t.Error("the large key has changed")
	}
	checkDrainWithoutRoom(t, third, first)
}

// checkDrainWithoutRoom drains the group of third into that of first, which is at maxmemory. Each
// try fails, and the tool says why.
func checkDrainWithoutRoom(t *testing.T, third, first *group.Node) {
	third.Must("SET", "{a}value", strings.Repeat("x", 1<<20))
	first.Must("CONFIG", "SET", "maxmemory", "1")
	out, err := moveTool(t, third, "", "drain", "g3", "--yes")
	if err == nil || !strings.Contains(out, "failed 5 times") || !strings.Contains(out, "maxmemory") {
		t.Errorf("%v\n%s", err, out)
	}
	newest := third.Must("CLUSTER", "GETSLOTMIGRATIONS").Elems[0]
	if state, _ := newest.Field("state"); state.Text() != "failed" || third.Must("ZCARD", "{a}large").Text() != "20000" {
		t.Errorf("the last move: %s", newest.String())
	}
	first.Must("FLUSHALL") // ends the cleanup, if that is still under way
}
