package oracle

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// redisReplicaOf starts a Redis that follows a server, and waits for its link.
func redisReplicaOf(t *testing.T, primary *proc.Server, flags ...string) *wire.Conn {
	t.Helper()
	c := dial(t, proc.PeerForTest(t, "redis88", append(flags, "--replicaof", "127.0.0.1", strconv.Itoa(primary.Port))...))
	linkUp(t, c)
	return c
}

// TestPendingOfDeletedEntries checks that a Redis replica keeps the pending entries whose messages
// were deleted or trimmed, whichever command makes the stream again.
func TestPendingOfDeletedEntries(t *testing.T) {
	srv := proc.ForTest(t, "--shards", "2")
	c, redis := dial(t, srv), redisReplicaOf(t, srv)
	for key, removals := range map[string][]string{
		"deleted": {"XDEL K 1-1 3-1 5-1"}, "trimmed": {"XTRIM K MAXLEN 3"}, "both": {"XTRIM K MAXLEN 4", "XDEL K 4-1"},
		"empty": {"XTRIM K MAXLEN 0"},
	} {
		run := func(lines ...string) {
			t.Helper()
			for _, line := range lines {
				send(t, c, strings.ReplaceAll(line, " K", " "+key))
			}
		}
		run("XADD K 1-1 f 1", "XADD K 2-1 f 2", "XADD K 3-1 f 3", "XADD K 4-1 f 4", "XADD K 5-1 f 5",
			"XGROUP CREATE K g 0", "XGROUP CREATE K h 0", "XREADGROUP GROUP g a COUNT 2 STREAMS K >",
			"XREADGROUP GROUP g b STREAMS K >", "XREADGROUP GROUP h a COUNT 3 STREAMS K >")
		run(removals...)
		payload, err := c.Must("DUMP", key)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Must("RESTORE", key+":restored", "0", payload.Text()); err != nil {
			t.Fatal(err)
		}
		run("COPY K K:copy", "COPY K K:a", "RENAME K:a K:renamed", "COPY K K:b", "MOVE K:b 1", "COPY K K:past")
		send(t, c, "DEL "+key+":past")
		if _, err := c.Must("PAST.RESTORE", "before:DEL "+key+":past", "KEY", key+":past"); err != nil {
			t.Fatal(err)
		}
		for _, made := range []string{":restored", ":copy", ":renamed", ":past"} {
			if got, err := c.Must("DUMP", key+made); err != nil || got.Text() != payload.Text() {
				t.Errorf("%s%s differs from its source: %v", key, made, err)
			}
		}
	}
	send(t, c, "WAIT 1 30000")
	sameKeys(t, c, redis, 0, 1)
	if d := difference(dumps(t, c), dumps(t, redis)); d != "" { // with the greatest deleted IDs
		t.Error(d)
	}

	// The commands of kevy diff make the same streams in Redis, and in kevy.
	bin, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	commands, err := exec.Command(bin, "diff", srv.Dir+"@empty", "@latest", "--format", "resp").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, target := range []*proc.Server{proc.PeerForTest(t, "redis88"), proc.ForTest(t)} {
		pipe := dial(t, target)
		pipe.QueueRaw(commands)
		if err := pipe.Flush(); err != nil {
			t.Fatal(err)
		}
		sameKeys(t, c, dial(t, target), 0, 1)
	}
}

// TestIdleRedisReplica checks that an idle link outlasts the repl-timeout of the replica. The
// replica's offset counts the PINGs that it gets.
func TestIdleRedisReplica(t *testing.T) {
	srv := proc.ForTest(t)
	redis := redisReplicaOf(t, srv, "--repl-timeout", "5")
	const ping = len("*1\r\n$4\r\nPING\r\n")
	wait.NoComplaint(t, "seven PINGs", func() string {
		offset := field(t, redis, "slave_repl_offset")
		if n, _ := strconv.Atoi(offset); n < 7*ping {
			return "offset " + offset
		}
		return ""
	})
	if r, err := dial(t, srv).Must("INFO", "stats"); err != nil ||
		!strings.Contains(r.Text(), "sync_full:1\r\nsync_partial_ok:0\r\n") {
		t.Errorf("the replica has connected again: %s, %v", r.Text(), err)
	}
}

// TestDumpFormat checks that every RDB file and DUMP payload follows dump-format.
func TestDumpFormat(t *testing.T) {
	for format, peer := range map[string]string{"redis": "redis88", "valkey": "valkey91"} {
		target := dial(t, proc.PeerForTest(t, peer))
		srv := proc.ForTest(t, "--dump-format", format, "--dbfilename", "saved.rdb")
		c := dial(t, srv)
		send(t, c, "SET s 1", "SELECT 2", "HSET h a 1 b 2", "HPEXPIREAT h 9999999999999 FIELDS 1 a", "SAVE")
		for _, line := range []string{"DUMP h", "PAST.AT latest DUMP h"} {
			payload, err := c.Must(strings.Fields(line)...)
			if err == nil {
				_, err = target.Must("RESTORE", "h", "0", payload.Text(), "REPLACE")
			}
			if err != nil {
				t.Errorf("%s for %s: %v", line, peer, err)
			}
		}

		files := t.TempDir()
		cli := filepath.Join(filepath.Dir(proc.Peer("redis88")), "redis-cli")
		fetch := exec.Command(cli, "-p", strconv.Itoa(srv.Port), "--rdb", filepath.Join(files, "fetched.rdb"))
		if out, err := fetch.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		sameKeys(t, c, dial(t, proc.PeerForTest(t, peer, "--dir", files, "--dbfilename", "fetched.rdb")), 0, 2)
		sameKeys(t, c, dial(t, proc.PeerForTest(t, peer, "--dir", srv.Dir, "--dbfilename", "saved.rdb")), 0, 2)
	}
}

// TestSecondsBehindWithoutLink checks that the lag of a replica grows while it has no link, with
// either kind of primary, and also if there never was a link.
func TestSecondsBehindWithoutLink(t *testing.T) {
	for _, primary := range []*proc.Server{
		proc.PeerForTest(t, "redis88", "--repl-diskless-sync-delay", "0"), proc.ForTest(t),
	} {
		c := dial(t, proc.ForTest(t))
		follow := "REPLICAOF 127.0.0.1 " + strconv.Itoa(primary.Port)
		lags := func(want bool) {
			t.Helper()
			wait.NoComplaint(t, "repl_seconds_behind", func() string {
				if got := field(t, c, "repl_seconds_behind"); (got != "0.00") != want {
					return "is " + got
				}
				return ""
			})
		}
		send(t, c, follow)
		linkUp(t, c)
		lags(false)
		if err := primary.Kill(); err != nil {
			t.Fatal(err)
		}
		lags(true)
		send(t, c, "REPLICAOF NO ONE", follow)
		lags(true)
	}
}
