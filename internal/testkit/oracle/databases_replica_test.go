package oracle

import (
	"fmt"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// playDatabases runs a random stream in several databases of a server, and makes values of every
// encoding in one of them.
func playDatabases(t *testing.T, target *Target, seed uint64) {
	t.Helper()
	for _, st := range newDatabasesGen(seed).Stream(streamLen) {
		if _, err := target.run(st); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		time.Sleep(st.Sleep)
	}
	if _, err := target.conns[1].Must("SELECT", strconv.FormatUint(seed%someDatabases, 10)); err != nil {
		t.Fatal(err)
	}
	large(t, target.conns[1], int(seed%7))
	many := []string{"MSET"} // the stream may have left few keys
	for i := range 30 {
		many = append(many, fmt.Sprint("many", i), "x")
	}
	if _, err := target.conns[1].Must(many...); err != nil {
		t.Fatal(err)
	}
}

// allDumps returns what dumps returns, for every database.
func allDumps(t *testing.T, c *wire.Conn) (out []string) {
	t.Helper()
	for db := range someDatabases {
		if _, err := c.Must("SELECT", strconv.Itoa(db)); err != nil {
			t.Fatal(err)
		}
		for _, line := range dumps(t, c) {
			out = append(out, fmt.Sprint(db, " ", line))
		}
	}
	return out
}

// TestDatabasesReplicated has kevy follow a redis-server, and a redis-server follow kevy, while
// random commands use several databases. Both must then have the same keys by DUMP.
func TestDatabasesReplicated(t *testing.T) {
	for i, from := range []string{"redis-server", "kevy"} {
		servers := [2]*proc.Server{
			proc.RedisForTest(t, "--databases", "16", "--repl-diskless-sync-delay", "0"),
			proc.ForTest(t, "--databases", "16", "--shards", "3"),
		}
		primary, replica := emptied(t, from, servers[i]), emptied(t, "its replica", servers[1-i])
		playDatabases(t, primary, uint64(i)+40)
		r := replica.conns[0]
		if _, err := r.Must("REPLICAOF", "127.0.0.1", strconv.Itoa(servers[i].Port)); err != nil {
			t.Fatal(err)
		}
		wait.NoComplaint(t, "the link", func() string {
			if got := field(t, r, "master_link_status"); got != "up" {
				return got + " " + field(t, r, "repl_error")
			}
			return ""
		})
		for n := range 2 {
			playDatabases(t, primary, uint64(10*i+n)+50)
			equal(t, "the replica of "+from, func() (want, got []string) {
				return allDumps(t, primary.conns[2]), allDumps(t, r)
			})
		}
	}
}

// TestImportDatabasesAgain checks an import that follows a server and continues later, in the
// database that the server's stream had selected.
func TestImportDatabasesAgain(t *testing.T) {
	s, redis := stock(t, "--databases", "16", "--repl-diskless-sync-delay", "0", "--repl-backlog-size", "64mb")
	playDatabases(t, redis, 71)
	c, dir := redis.conns[1], filepath.Join(t.TempDir(), "new")
	for n := range 3 {
		if resumed, err := follow(t, s.Addr, dir); err != nil || (resumed > 0) != (n > 0) {
			t.Fatalf("run %d: %v, continued %d times", n, err, resumed)
		}
		if n == 2 {
			break
		}
		for i := range 50 { // in database 3, which is selected since the first run
			if _, err := c.Must("INCR", fmt.Sprint("counted", i%7)); err != nil {
				t.Fatal(err)
			}
		}
	}
	srv, err := proc.StartKevy(dir, "--databases", "16")
	if err != nil {
		t.Fatal(err)
	}
	defer srv.Kill() //nolint:errcheck // over
	k, err := srv.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	equal(t, "the imported keys", func() (want, got []string) { return allDumps(t, redis.conns[0]), allDumps(t, k) })
}
