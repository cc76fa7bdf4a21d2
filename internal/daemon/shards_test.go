package daemon

import (
	"crypto/sha1"
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestReplicaTakesShards checks that a new replica gets as many shards as its primary, whatever its
// number of CPUs.
func TestReplicaTakesShards(t *testing.T) {
	primary := proc.StartIn(t, t.TempDir(), "--shards", "7")
	host, port, _ := strings.Cut(primary.Addr, ":")
	dir := t.TempDir()
	replica := proc.StartIn(t, dir, "--replicaof", host+" "+port)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(replica.Log())
		}
	})
	if _, err := wire.DialT(t, primary.Addr).Must("SET", "a", "1"); err != nil {
		t.Fatal(err)
	}
	c := wire.DialT(t, replica.Addr)
	wait.For(t, "the write arrives", func() bool {
		r, err := c.Do("GET", "a")
		return err == nil && r.Text() == "1"
	})
	if r, err := c.Must("FEED.SHARDS"); err != nil || r.String() != ":7" {
		t.Errorf("%s, %v", r.String(), err)
	}
}

// TestEmptyServerTakesShards attaches a running server, as Sentinel and operators do. What they
// have set up before must stay in force.
func TestEmptyServerTakesShards(t *testing.T) {
	tier.Long(t)
	primary := proc.StartIn(t, t.TempDir(), "--shards", "16")
	run := func(s *proc.Server, lines ...string) (last string) {
		c, err := s.Dial()
		if err != nil {
			return err.Error()
		}
		defer c.Close()
		for _, line := range lines {
			r, err := c.Must(strings.Fields(line)...)
			if err != nil {
				return err.Error()
			}
			last = r.String()
		}
		return last
	}
	run(primary, "SET a copied", "CONFIG SET requirepass secret")

	for name, flags := range map[string][]string{
		"on disk":   {"--dbfilename", "dump.rdb", "--import-on-start", "yes", "--archive-url", "file://" + t.TempDir()},
		"in memory": {"--in-memory", "yes"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := proc.StartIn(t, t.TempDir(), append(flags, "--shards", "4")...)
			want := func(pattern string, lines ...string) {
				t.Helper()
				wait.Match(t, lines[len(lines)-1], pattern, func() string { return run(s, lines...) })
			}
			run(s, "SAVE")
			want("OK", "CONFIG SET masterauth secret", "ACL SETUSER app on >pw ~* +@all", "SCRIPT LOAD return(7)",
				"ACL SETUSER default -get", "REPLICAOF "+strings.Replace(primary.Addr, ":", " ", 1))
			want("copied", "AUTH app pw", "GET a")
			want("NOPERM", "GET a")
			want(":16", "FEED.SHARDS")
			want(":7", fmt.Sprintf("EVALSHA %x 0", sha1.Sum([]byte("return(7)"))))
			if name == "in memory" {
				return
			}

			want(`archive_cursors:(\S+ ){15}`, "REPLICAOF NO ONE", "INFO all")
			want("archive_status:ok", "INFO all")
			if err := s.Stop(); err != nil {
				t.Fatal(err)
			}
			s = s.Again(t)
			want("copied", "GET a")
		})
	}
}
