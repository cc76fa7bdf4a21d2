package server

import (
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// fillUp flushes 300 keys of 1 KB, writes so many others with a TTL, and leaves 100 KB free.
func (c *client) fillUp(policy string, cached int) {
	value := strings.Repeat("v", 1000)
	for i := range 300 {
		c.all("SET old:" + strconv.Itoa(i) + " " + value)
	}
	c.all("FLUSHALL")
	for i := range cached {
		c.all("SET page:" + strconv.Itoa(i) + " " + value + " EX 9000")
	}
	used, _ := strconv.Atoi(c.field("memory", "used_memory"))
	c.all("CONFIG SET maxmemory-policy " + policy + " maxmemory " + strconv.Itoa(used+100_000))
}

var repairsOfAFlush = []string{
	"PAST.UNDO COMMAND FLUSHALL", "PAST.RESTORE before:FLUSHALL PREFIX old:",
	"PAST.RESTORE before:FLUSHALL PREFIX old: INPARTS",
}

// TestEvictAsAdvised: the refusal names EVICT, and the same command works with it.
func TestEvictAsAdvised(t *testing.T) {
	for _, repair := range repairsOfAFlush {
		c := start(t, testOptions{}).client()
		c.fillUp("volatile-lru", 600)
		c.has(repair, "-OOM the keys need ", past.EvictAdvice)
		if plan := c.do(repair + " DRYRUN"); strings.Contains(plan, "to-evict") {
			t.Errorf("%s: a plan without EVICT has its fields", repair)
		}
		plan := c.do(repair + " EVICT DRYRUN")
		if !strings.Contains(plan, "keys :300") || strings.Contains(plan, "to-evict :0") {
			t.Errorf("%s: the plan is %s", repair, plan)
		}
		c.want("DBSIZE", ":600")

		result := c.do(repair + " EVICT")
		evicted := c.field("stats", "evicted_keys")
		for _, want := range []string{"keys :300 ", " evicted :", "own-evicted :0 first-own-evicted *[]"} {
			if evicted == "0" || !strings.Contains(result, want) || strings.Contains(result, " evicted :0") {
				t.Errorf("%s: want %q after %s evictions in %s", repair, want, evicted, result)
			}
		}
		c.has("PREFIX.STATS old:", ":300")
	}
}

// TestEvictIsRefused: without keys to evict, EVICT is not advised and changes nothing.
func TestEvictIsRefused(t *testing.T) {
	for policy, why := range map[string]string{
		"noeviction": "is noeviction", "volatile-lru": "only keys with a TTL", "allkeys-lru": "more than maxmemory",
	} {
		c := start(t, testOptions{}).client()
		c.fillUp(policy, 20)
		for _, repair := range repairsOfAFlush {
			if got := c.do(repair); !fits(got, "-OOM the keys need *") || strings.Contains(got, "EVICT") {
				t.Errorf("%s with %s: %s", repair, policy, got)
			}
			c.has(repair+" EVICT", "-OOM ", "nothing was changed", why)
			c.has(repair+" EVICT DRYRUN", "-OOM ", why)
		}
		c.want("DBSIZE", ":20")
		c.has("PAST.RESTORE before:FLUSHALL KEY old:1 EVICT", "keys :1 evicted :0") // it needs no room
	}
}

func TestEvictSyntax(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.all("MSET k 1 EVICT 1", "FLUSHALL")
	c.want("PAST.UNDO COMMAND FLUSHALL EVICT WRITETO id", "-ERR syntax error: give EVICT or WRITETO*")
	c.want("COMMAND GETKEYS PAST.RESTORE x KEY k EVICT", "*[k]")
	c.want("COMMAND GETKEYS PAST.RESTORE x KEYS 2 k EVICT EVICT", "*[k EVICT]")

	c.all("ACL SETUSER app on nopass ~k +@all", "AUTH app x")
	for _, line := range []string{
		"RESTORE before:FLUSHALL KEY EVICT", "RESTORE before:FLUSHALL KEYS 2 k EVICT", "UNDO COMMAND FLUSHALL KEY EVICT",
	} {
		c.want("PAST."+line, "-NOPERM *")
	}
	c.has("PAST.RESTORE before:FLUSHALL KEY k EVICT", "keys :1")
	c.all("AUTH default x")
	c.want("PAST.RESTORE before:FLUSHALL KEY EVICT", ":1")
}

// TestEvictInAGroup: the replicas get the evictions with the keys.
func TestEvictInAGroup(t *testing.T) {
	g := startGroup(t, 2, testOptions{})
	c, replica := g.nodes[0].client(), g.nodes[1].client()
	c.fillUp("volatile-lru", 600)
	c.undo(300, 0, "COMMAND", "FLUSHALL", "EVICT")
	if c.field("stats", "evicted_keys") == "0" {
		t.Error("no key was evicted")
	}
	wait.For(t, "the replica", func() bool { return replica.do("DEBUG DIGEST") == c.do("DEBUG DIGEST") })
}
