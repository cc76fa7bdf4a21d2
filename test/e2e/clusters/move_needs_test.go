package clusters

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// twoGroups starts two groups of one node. The first has all slots.
func twoGroups(t *testing.T) (first, second *group.Node) {
	t.Helper()
	c := group.StartCluster(t, group.Options{Nodes: 1, Password: "secret", Flags: []string{
		"--cluster-failover-time", "2s", "--cluster-copies", "1", "--shards", "2",
	}})
	return c.Groups[0].Nodes[0], c.AddGroup("g2", 1).Nodes[0]
}

func library(name, function, result string) string {
	return fmt.Sprintf("#!lua name=%s\nredis.register_function('%s', function() return '%s' end)", name, function, result)
}

func TestMoveBringsFunctionsAndScripts(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	first, second := twoGroups(t)
	first.Must("FUNCTION", "LOAD", library("shop", "price", "\xff1"))
	first.Must("FUNCTION", "LOAD", library("both", "same", "x"))
	second.Must("FUNCTION", "LOAD", library("both", "same", "x"))
	sha := first.Must("SCRIPT", "LOAD", "return 7").Text()

	for _, conflict := range []struct{ name, function, want string }{
		{"shop", "price", "both have a library 'shop', with different code"},
		{"other", "price", "Function price already exists"},
	} {
		second.Must("FUNCTION", "LOAD", library(conflict.name, conflict.function, "2"))
		if out, err := moveTool(t, first, "", "rebalance", "--yes"); err == nil || !strings.Contains(out, conflict.want) {
			t.Fatalf("a rebalance with other code in the library %s: %v\n%s", conflict.name, err, out)
		}
		second.Must("FUNCTION", "DELETE", conflict.name)
	}

	if out, err := moveTool(t, first, "", "rebalance", "--yes"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if got := second.Must("EVALSHA", sha, "1", "{a}").Text(); got != "7" {
		t.Errorf("EVALSHA: %q", got)
	}
	second.Kill()
	second.Start()
	second.Group().WaitPrimary()
	if got := second.Must("FCALL", "price", "1", "{a}").Text(); got != "\xff1" {
		t.Errorf("FCALL: %q", got)
	}
}

func TestMoveRefusesKeysOfAMissingDatabase(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	first, second := twoGroups(t)
	second.Stop()
	second.Flags = append(second.Flags, "--databases", "2")
	second.Start()
	second.Group().WaitPrimary()
	first.Must("EVAL", "redis.call('SELECT', 5) redis.call('SET', KEYS[1], 'v')", "1", "{a}")
	if out, err := moveTool(t, first, "", "rebalance", "--yes"); err == nil || !strings.Contains(out, "in database 5") {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestDrainAFullCache(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	first, second := twoGroups(t)
	if out, err := moveTool(t, first, "", "rebalance", "--yes"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	number := func(n *group.Node, field string) int { v, _ := strconv.Atoi(n.Info(field)); return v }

	// Each node gets more keys than fit. It answers MOVED for those of the other group.
	for _, n := range []*group.Node{first, second} {
		limit := strconv.Itoa(number(n, "used_memory") + 8<<20)
		n.Must("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", "allkeys-lru")
		conn, err := n.Dial()
		for i := 0; err == nil && i < 3000; i++ {
			_, err = conn.Do("SET", "key:"+strconv.Itoa(i), strings.Repeat("v", 8000))
		}
		if err != nil || number(n, "evicted_keys") == 0 {
			t.Fatalf("node %s is not full: %v", n.Name, err)
		}
		conn.Close()
	}

	before, _ := strconv.Atoi(first.Must("DBSIZE").Text())
	if out, err := moveTool(t, first, "", "drain", "g2", "--yes"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	after, _ := strconv.Atoi(first.Must("DBSIZE").Text())
	if left := second.Must("DBSIZE").Text(); left != "0" || after < before/2 || after > before*3/2 {
		t.Errorf("the target had %d keys and has %d; the source has %s", before, after, left)
	}
}
