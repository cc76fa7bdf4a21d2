package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// digests returns the digest of the keys with a prefix in each of the first databases.
func digests(t *testing.T, c *wire.Conn, prefix string) (all string) {
	t.Helper()
	for db := range 5 {
		if _, err := c.Must("SELECT", fmt.Sprint(db)); err != nil {
			t.Fatal(err)
		}
		r, err := c.Must("PREFIX.DIGEST", prefix)
		if err != nil {
			t.Fatal(err)
		}
		all += fmt.Sprintf("%s %s; ", r.Elems[0].Text(), r.Elems[1].Text())
	}
	return all
}

// checkDatabases serves a directory, runs commands on it, if there are any, and compares its keys
// with a prefix.
func checkDatabases(t *testing.T, dir, prefix, want, commands string) {
	t.Helper()
	s := proc.StartIn(t, dir, "--databases", "16")
	defer s.Kill() //nolint:errcheck // the test is over
	c := wire.DialT(t, s.Addr)
	c.QueueRaw([]byte(commands + "*2\r\n$4\r\nECHO\r\n$3\r\nend\r\n"))
	if err := c.Flush(); err != nil {
		t.Fatal(err)
	}
	for end := false; !end; {
		r, err := c.Read()
		if err != nil || r.IsError() {
			t.Fatal(r.String(), err)
		}
		end = r.Text() == "end"
	}
	if got := digests(t, c, prefix); got != want {
		t.Errorf("%s has\n%s, the server\n%s", dir, got, want)
	}
}

// TestToolsDatabases: the tools keep the databases apart.
func TestToolsDatabases(t *testing.T) {
	tier.Long(t)
	dir, work := filepath.Join(t.TempDir(), "data"), t.TempDir()
	s := proc.StartIn(t, dir, "--shards", "3", "--databases", "16")
	c := wire.DialT(t, s.Addr)
	run := func(lines ...string) {
		t.Helper()
		for _, line := range lines {
			if r, err := c.Must(strings.Fields(line)...); err != nil || strings.Contains(r.String(), "ERR") {
				t.Fatal(line, r.String(), err)
			}
		}
	}
	expect := func(contains string, args ...string) string {
		t.Helper()
		code, out, errs := kevy(args...)
		if code != exitOK || !strings.Contains(out+errs, contains) {
			t.Fatalf("kevy %q: exit code %d, want %q\n%s%s", args, code, contains, out, errs)
		}
		return out
	}
	text, object := startTail(t, s), startTail(t, s, "--json")
	wait.For(t, "both follow", func() bool {
		run("SET probe x")
		return strings.Contains(text.out.String(), "probe") && strings.Contains(object.out.String(), "probe")
	})
	run("MSET a 0 b 0 c 0 d 0 user:1 0", "SELECT 1", "MSET a 1 b 1 c 1 d 1 user:1 1 user:2 1", "SAVE", "SELECT 2",
		"MSET a 2 b 2 c 2 d 2 user:1 2 user:3 2", "MULTI", "SET e before", "FLUSHDB", "MSET e 2 f 2 g 2 h 2 user:4 2",
		"SWAPDB 1 2", "SET a 2", "EXEC", "SELECT 4", "SET user:5 5")
	text.await(t, `(database 4) SET "user:5" "5"`)
	object.await(t, `"db":4,`)
	want, users := digests(t, c, ""), digests(t, c, "user:")

	running := filepath.Join(work, "running")
	expect("verified", "restore", "--from", "redis://"+s.Addr, "--to", running)
	checkDatabases(t, running, "", want, "")

	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	expect("", "verify", dir, "--deep")
	expect("", "log", "list", dir)
	expect(`(database 4) SET "user:5" "5"`, "log", "dump", dir)
	expect(`"db":4,`, "log", "dump", dir, "--json")
	if out := expect("SWAPDB", "log", "dump", dir, "--db", "1"); !strings.Contains(out, `"user:2"`) ||
		strings.Contains(out, "user:3") || strings.Contains(out, "probe") {
		t.Errorf("log dump --db 1:\n%s", out)
	}
	checkDatabases(t, filepath.Join(work, "piped"), "", want, expect("SELECT", "log", "dump", dir, "--format", "resp"))

	restored := filepath.Join(work, "restored")
	expect("", "restore", "--from", dir, "--prefix", "user:", "--to", restored)
	checkDatabases(t, restored, "", users, "")

	one := filepath.Join(work, "one")
	expect("", "restore", "--from", dir, "--db", "4", "--to", one)
	checkDatabases(t, one, "", strings.Repeat("0 0000000000000000; ", 4)+strings.SplitAfter(want, "; ")[4], "")
}

// TestFewerDatabases checks that a start names the databases whose keys no client can reach.
func TestFewerDatabases(t *testing.T) {
	dir := t.TempDir()
	s := proc.StartIn(t, dir, "--databases", "16")
	c := wire.DialT(t, s.Addr)
	for _, db := range []string{"3", "4"} {
		wire.Text(t, c, "SELECT", db)
		wire.Text(t, c, "SET", "k", "v")
	}
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}

	s = proc.StartIn(t, dir, "--databases", "4")
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	if log := s.Log(); strings.Count(log, "can't select") != 1 || !strings.Contains(log, "database=4 keys=1") {
		t.Errorf("want one warning, about database 4:\n%s", log)
	}
}
