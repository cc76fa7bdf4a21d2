package oracle

import (
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// clusterRows are commands that behave differently in cluster mode.
func clusterRows(databases bool) []row {
	keys := []string{"a", "b", "{a}1", "{a}2", "{a}3", "{}a", "{b}1"}
	words := map[string][]string{
		"key":      keys,
		"pattern":  {"#", "w*", "{a}*", "{a}*->f", "*{a}", "{a*}", "{b}*", "a", "nosort", "{}*", "{a}?*", `\{a}*`},
		"slot":     {"15495", "3300", "0", "-1", "16384", "x"},
		"db":       {"0"},
		"declared": {"return redis.pcall('exists', KEYS[1])", "#!lua\nreturn redis.pcall('exists', KEYS[1])"},
		// Valkey names a script differently in its errors, so these raise none.
		"script": {
			"return redis.pcall('incr', ARGV[1])", "return redis.pcall('mget', ARGV[1], ARGV[2])",
			"redis.pcall('exists', ARGV[1]) return redis.pcall('exists', ARGV[2])",
			"#!lua\nredis.pcall('exists', ARGV[1]) return redis.pcall('exists', ARGV[2])",
			"#!lua flags=allow-cross-slot-keys\nredis.pcall('exists', ARGV[1]) return redis.pcall('exists', ARGV[2])",
			"#!lua flags=no-cluster\nreturn 1", "return redis.pcall('cluster', 'countkeysinslot', 15495)",
			"return redis.pcall('sort', ARGV[1], 'by', '{a}*')", "#!lua\nreturn redis.pcall('spublish', ARGV[1], 1)",
		},
	}
	forms := []string{
		"EVAL script 0 key key", "EVAL script 1 key key key", "EVAL script 2 key key key key", // see clusterStream
		"MSET key 1 key 2", "MGET key key", "RENAME key key", "RPUSH key 2 1", "DEL key key", "LMPOP 2 key key LEFT",
		"SORT key BY pattern", "SORT key GET pattern BY pattern", "SORT_RO key LIMIT 0 x GET pattern",
		"SORT key GET pattern STORE key", "EVAL declared 1 key", "EVAL declared 2 key key",
		"SPUBLISH key x", "PUBLISH key x", "CLUSTER KEYSLOT key",
		"CLUSTER COUNTKEYSINSLOT slot", "CLUSTER GETKEYSINSLOT slot 0", "CLUSTER REPLICAS key", "READONLY",
		"READWRITE", "ASKING", "SWAPDB db db", "REPLICAOF NO ONE", "CLUSTER FAILOVER", "CLUSTER LINKS",
	}
	if databases {
		// Only Valkey has databases in a cluster. Its errors for keys of several slots in a
		// transaction or script differ from those of Redis, which kevy follows.
		words["key"] = []string{"a", "{a}1", "{a}2", "{a}3"}
		words["db"] = []string{"0", "1", "2"}
		forms = append(forms, "SELECT db", "MOVE key db", "COPY key key DB db")
	}

	var rows []row
	for _, form := range forms {
		rows = append(rows, row{weight: 10, fixed: true, make: func(g *Gen) []string {
			args := strings.Fields(form)
			for i, word := range args {
				if choices := words[word]; choices != nil {
					args[i] = g.pick(choices)
				}
			}
			return args
		}})
	}
	return rows
}

// clusterStream returns pipelines and transactions of clusterRows, and of no other commands.
func clusterStream(seed uint64, databases bool) (steps []Step) {
	g, rows := NewGen(seed), clusterRows(databases)
	use := func(rows []row) { g.table, g.total = rows, len(rows)*rows[0].weight }
	for range 25 {
		use(rows)
		steps = append(steps, g.pipeline())

		// In Redis, the commands before a script in its transaction decide which undeclared keys the
		// script may use. So the first three rows are left out.
		use(rows[3:])
		steps = append(steps, g.transaction()...)
	}
	return steps
}

// clusterPeer starts a real server as a cluster of one.
func clusterPeer(t *testing.T, name string, flags ...string) *proc.Server {
	t.Helper()
	bus, err := proc.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	s := proc.PeerForTest(t, name, append(flags, "--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(bus))...)
	c, err := s.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Must("CLUSTER", "ADDSLOTSRANGE", "0", "16383"); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the cluster is up", func() bool {
		r, err := c.Do("CLUSTER", "INFO")
		return err != nil || strings.Contains(r.Text(), "cluster_state:ok")
	})
	return s
}

// TestClusterModeSameAsPeers compares random commands and transactions in cluster mode.
func TestClusterModeSameAsPeers(t *testing.T) {
	tier.Long(t)
	for name, flags := range map[string][]string{"redis88": nil, "valkey91": {"--cluster-databases", "16"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			peer := clusterPeer(t, name, flags...)
			kevy := proc.ForTest(t, "--cluster-enabled", "yes", "--shards", "4", "--appendfsync", "no")
			p := &Pair{Want: target(name, peer), Got: target("kevy", kevy)}
			t.Cleanup(p.Close)
			runStreamsOf(t, p, *timeFlag/10, func(seed uint64) []Step { return clusterStream(seed, flags != nil) })
		})
	}
}
