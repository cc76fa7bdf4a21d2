package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// linked waits until the replica is connected to its primary.
func linked(t *testing.T, c *wire.Conn) {
	t.Helper()
	wait.For(t, "the replica has the link", func() bool {
		r, err := c.Must("INFO", "replication")
		return err == nil && strings.Contains(r.Text(), "master_link_status:up")
	})
}

// TestReplicaArchive checks a replica that archives. After a full copy it must archive the new
// directory that has replaced the old one.
func TestReplicaArchive(t *testing.T) {
	tier.Long(t)
	a := proc.StartIn(t, filepath.Join(t.TempDir(), "a"), "--shards", "2")
	place := filepath.Join(t.TempDir(), "archive")
	b := proc.StartIn(t, filepath.Join(t.TempDir(), "b"), "--shards", "2", "--archive-url", "file://"+place,
		"--archive-interval", "50ms")
	ca, cb := wire.DialT(t, a.Addr), wire.DialT(t, b.Addr)
	archived(t, cb) // an empty store with its own hash seed
	must := func(c *wire.Conn, args ...string) string {
		t.Helper()
		r, err := c.Must(args...)
		if err != nil {
			t.Fatal(err)
		}
		return r.String()
	}
	for i := range 200 {
		must(ca, "MSET", fmt.Sprint("x", i), "1", fmt.Sprint("y", i), "2")
	}
	must(cb, "REPLICAOF", "127.0.0.1", fmt.Sprint(a.Port))
	linked(t, cb)
	must(ca, "SET", "last", "1")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(b.Log())
		}
	})
	want := must(ca, "PREFIX.DIGEST", "")
	wait.For(t, "the replica is as its source", func() bool { return must(cb, "PREFIX.DIGEST", "") == want })
	wait.For(t, "the snapshot is in the archive, which is the log's way in", func() bool {
		r, err := cb.Must("INFO", "persistence")
		return err == nil && !strings.Contains(r.Text(), "archive_last_set:\r\n")
	})
	archived(t, cb)
	if code, out, errs := verifyRun("file://"+place, "--deep"); code != exitOK {
		t.Fatalf("exit %d: %s%s", code, out, errs)
	}
	to := filepath.Join(t.TempDir(), "restored")
	var out, errs bytes.Buffer
	if code := run([]string{"restore", "--from", "file://" + place, "--to", to, "--latest"}, &out, &errs); code != exitOK {
		t.Fatalf("exit %d: %s%s", code, out.Bytes(), errs.Bytes())
	}
	if got := must(wire.DialT(t, proc.StartIn(t, to).Addr), "PREFIX.DIGEST", ""); got != want {
		t.Errorf("restored: %s, want %s", got, want)
	}
}

// verifyRun runs kevy verify.
func verifyRun(args ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	code = run(append([]string{"verify"}, args...), &out, &errs)
	return code, out.String(), errs.String()
}

// TestVerifyReplica checks that kevy verify --replica has different exit codes for a difference and
// for a server that cannot be asked.
func TestVerifyReplica(t *testing.T) {
	tier.Long(t)
	a := proc.StartIn(t, filepath.Join(t.TempDir(), "a"), "--shards", "2")
	b := proc.StartIn(t, filepath.Join(t.TempDir(), "b"), "--shards", "2", "--replicaof",
		fmt.Sprintf("127.0.0.1 %d", a.Port))
	if _, err := wire.DialT(t, a.Addr).Must("MSET", "user:1", "1", "x", "2"); err != nil {
		t.Fatal(err)
	}
	linked(t, wire.DialT(t, b.Addr))
	code, out, errs := verifyRun("--replica", "redis://"+b.Addr, "--prefix", "user:", "--json")
	var c comparison
	if err := json.Unmarshal([]byte(out), &c); err != nil || code != exitOK || !c.Equal || c.Keys != 1 ||
		c.SourceKeys != 1 || len(c.Cursors) != 2 ||
		c.Source != a.Addr || c.Replica != b.Addr {
		t.Errorf("exit %d: %s%s (%v)", code, out, errs, err)
	}
	liar := replying(t, "*3\r\n:2\r\n$16\r\n0000000000000001\r\n*0\r\n")
	if code, out, errs = verifyRun("--replica", b.Addr, "--of", liar); code != exitFound ||
		!strings.Contains(out, "DIFFERENT: ") {
		t.Errorf("a difference: exit %d: %s%s", code, out, errs)
	}
	for _, bad := range []string{"*3\r\n:2\r\n:1\r\n*0\r\n", "*1\r\n:2\r\n", "$1\r\nx\r\n", "-ERR no\r\n"} {
		if code, out, errs = verifyRun("--replica", b.Addr, "--of", replying(t, bad)); code != exitFailed || errs == "" {
			t.Errorf("the source replies %q: exit %d: %s%s", bad, code, out, errs)
		}
	}
	for _, args := range [][]string{
		{"--replica", a.Addr}, {"--replica", b.Addr, "--of", b.Addr}, {"--replica", "127.0.0.1:1"},
	} {
		if code, out, errs := verifyRun(args...); code != exitFailed || out != "" || errs == "" {
			t.Errorf("%v: exit %d: %s%s", args, code, out, errs)
		}
	}
	for _, args := range [][]string{
		{"--replica", "6379"},
		{"--replica", b.Addr, "dir"},
		{"--replica", b.Addr, "--deep"},
		{"--of", a.Addr, "dir"},
		{"--prefix", "x", "dir"},
		{"--replica", b.Addr, "--of", "redis://"},
		{},
	} {
		if code, out, errs := verifyRun(args...); code != exitUsage || out != "" || errs == "" {
			t.Errorf("%v: exit %d: %s%s", args, code, out, errs)
		}
	}
}

// replying returns the address of a server that gives the same reply to every command.
func replying(t *testing.T, reply string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			for lines := bufio.NewScanner(nc); lines.Scan(); {
				if strings.HasPrefix(lines.Text(), "*") {
					_, _ = io.WriteString(nc, reply)
				}
			}
			_ = nc.Close()
		}
	}()
	return l.Addr().String()
}
