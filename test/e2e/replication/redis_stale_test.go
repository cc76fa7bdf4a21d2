package replication

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestFollowerIsStaleWhileItCatchesUp lets only a part of Redis's backlog pass a new connection. A
// cache would serve hits from such a follower.
func TestFollowerIsStaleWhileItCatchesUp(t *testing.T) {
	redis := newStockRedis(t, "--repl-backlog-size", "10mb")
	link := proc.NewProxy(t, redis.port)
	follower := wire.Redial(t, proc.ForTest(t, "--replicaof", fmt.Sprint("127.0.0.1 ", link.Port)).Dial)
	status := func() string { return follower.Try("FEED.FOLLOW", "$", "WITHSTATUS").Flat() }
	wait.Match(t, "the first copy", "replica", status)

	link.Allow(0)
	for i := range 1000 {
		redis.Do("SET", fmt.Sprint("key:", i), strings.Repeat("x", 1000))
	}
	link.Cut()
	link.Allow(300_000)
	wait.Match(t, "a part of the backlog", "catching up", func() string { return follower.Do("FEED.INFO", "0").Flat() })
	if got := status(); !strings.Contains(got, "stale") {
		t.Errorf("the feed's reply is %q", got)
	}

	link.Allow(-1)
	wait.Match(t, "the whole backlog", "replica", status)
	if got := follower.Do("DBSIZE").Flat(); !strings.Contains(got, "1000") {
		t.Errorf("the follower has caught up with %s keys", got)
	}
}
