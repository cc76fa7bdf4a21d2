package replication

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// Vector sets are the type of a module that Redis 8 has built in.
func TestReplicaLeavesOutModules(t *testing.T) {
	tier.Long(t)
	peer := proc.PeerForTest(t, "redis88", "--repl-diskless-sync-delay", "0")
	redis := withClient(&node{t: t, name: "redis", host: proc.Loopback, port: peer.Port, Server: peer})
	run := func(lines ...string) {
		for _, line := range lines {
			redis.Do(strings.Fields(line)...)
		}
	}
	replica := newNode(t, "replica")
	waitInfo := func(field, text string) {
		t.Helper()
		wait.For(t, field+" has "+text, func() bool { return strings.Contains(replica.Info(field), text) })
	}
	waitKey := func(key string) {
		t.Helper()
		wait.For(t, "the replica has "+key, func() bool { return !replica.Do("GET", key).Null })
	}

	// The error names the setting, and the advice works.
	run("VADD v VALUES 2 1 0 a", "MSET renamed old copied old restored old first 1")
	replica.follow(redis)
	waitInfo("repl_error", "replica-leave-out")
	replica.Do("CONFIG", "SET", "replica-leave-out", "yes")
	replica.follow(redis)
	waitKey("first")
	waitInfo("repl_left_out", "1")

	// Commands on the missing keys neither stop the replica, nor leave replaced values behind.
	run("VADD v VALUES 2 0 1 b", "EXPIRE v 1000")
	redis.Do("RESTORE", "restored", "0", redis.Do("DUMP", "v").Text(), "REPLACE")
	run("RENAME v renamed", "ARSET array 0 x", "COPY array copied REPLACE", "SET second 2")
	waitKey("second")
	if n, _ := replica.Do("EXISTS", "renamed", "copied", "restored").Int(); n != 0 {
		t.Errorf("%d replaced keys have their old values", n)
	}
	waitInfo("repl_left_out", "6")

	// A restart continues with the count.
	replica.flags = append(replica.flags, "--replica-leave-out", "yes")
	if err := replica.Stop(); err != nil {
		t.Fatal(err)
	}
	replica.restart()
	run("SET third 3")
	waitKey("third")
	waitInfo("repl_left_out", "6")

	if priority := replica.Info("slave_priority"); priority != "0" {
		t.Errorf("Sentinel sees priority %s", priority)
	}
	if r := replica.Try("REPLICAOF", "NO", "ONE"); !strings.Contains(r.Text(), "CONFIG SET replica-leave-out no") {
		t.Fatalf("REPLICAOF NO ONE: %s", r)
	}
	replica.Do("CONFIG", "SET", "replica-leave-out", "no")
	replica.promote()
	replica.Do("SET", "k", "v")
}
