package daemon

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// cannedPrimary starts a Redis primary that answers each PSYNC with the same RDB file and the same
// commands. It returns its port, and the number of copies that it was asked for.
func cannedPrimary(t *testing.T, file string, commands []byte) (port int, copies *atomic.Int32) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	copies = new(atomic.Int32)
	serve := func(nc net.Conn) {
		defer nc.Close()
		in := bufio.NewReader(nc)
		for {
			if next, err := in.Peek(1); err == nil && next[0] == '\n' { // a replica's sign of life
				_, _ = in.Discard(1)
				continue
			}
			r, err := wire.ReadReply(in)
			if err != nil {
				return
			}
			switch name := r.Elems[0].Text(); {
			case name == "PSYNC":
				copies.Add(1)
				fmt.Fprintf(nc, "+FULLRESYNC %040d 0\r\n$%d\r\n%s%s", 1, len(file), file, commands)
			case name == "PING", name == "REPLCONF" && r.Elems[1].Text() != "ACK":
				fmt.Fprint(nc, "+OK\r\n")
			case name != "REPLCONF":
				fmt.Fprintf(nc, "-ERR unknown command '%s'\r\n", name)
			}
		}
	}
	go func() {
		for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
			go serve(nc)
		}
	}()
	return l.Addr().(*net.TCPAddr).Port, copies
}

// TestNewerCommandsMigrate checks that commands of Redis 8 and Valkey 9 arrive, from an append-only
// file and from a primary. It needs no such server.
func TestNewerCommandsMigrate(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct{ writes, read, want string }{
		"SET IFEQ":   {"SET k 1, SET k 2 IFEQ 1", "GET k", "2"},
		"MSETEX":     {"MSETEX 2 j 1 k 2 PXAT 2600000000002", "PEXPIRETIME k", "2600000000002"},
		"BITOP DIFF": {"SET a c, SET b !, BITOP DIFF k a b", "GET k", "B"},
		"XADD IDMP":  {"XADD k IDMP p i 1-1 f v", "XLEN k", "1"},
		"XDELEX":     {"XADD k 1-1 f v, XADD k 2-1 f v, XDELEX k DELREF IDS 1 1-1", "XLEN k", "1"},
		"XACKDEL": {
			"XADD k 1-1 f v, XADD k 2-1 f v, XGROUP CREATE k g 0, XCLAIM k g c 0 1-1 FORCE, XACKDEL k g IDS 1 1-1",
			"XLEN k", "1",
		},
	} {
		var commands []byte
		for line := range strings.SplitSeq(c.writes+", SET last 1", ",") {
			commands = wire.AppendCommand(commands, wire.Bytes(strings.Fields(line)...))
		}
		arrived := func(t *testing.T, s *proc.Server) {
			t.Helper()
			conn := wire.DialT(t, s.Addr)
			wait.For(t, "the last command arrives", func() bool {
				if problem := wire.InfoField(t, conn, "repl_error"); problem != "" {
					t.Fatal(problem)
				}
				return wire.Text(t, conn, "GET", "last") == "1"
			})
			if got := wire.Text(t, conn, strings.Fields(c.read)...); got != c.want {
				t.Errorf("%s: %q, want %q", c.read, got, c.want)
			}
		}

		t.Run(name+" in a file", func(t *testing.T) {
			file, to := filepath.Join(t.TempDir(), "a.aof"), filepath.Join(t.TempDir(), "new")
			if err := os.WriteFile(file, commands, 0o600); err != nil {
				t.Fatal(err)
			}
			if code, _, errs := proc.Run(t, "import", "--aof", file, "--to", to, "--shards", "1"); code != 0 {
				t.Fatalf("exit code %d: %s", code, errs)
			}
			arrived(t, proc.StartIn(t, to))
		})
		t.Run(name+" from a primary", func(t *testing.T) {
			port, _ := cannedPrimary(t, "REDIS0004\xff", commands)
			arrived(t, proc.ForTest(t, "--shards", "1", "--replicaof", fmt.Sprint("127.0.0.1 ", port)))
		})
	}
}

// TestUnreadablePrimaryIsSpared checks that a primary whose copy can't be read is not asked for the
// next one at once. Each copy costs it a fork.
func TestUnreadablePrimaryIsSpared(t *testing.T) {
	tier.Long(t)
	const moduleValue = "\x07\x01m\x81\xbd\xe7\x2d\xa2\xbb\x1e\xb4\x00\x02\x05\x05\x01x\x00"
	port, copies := cannedPrimary(t, "REDIS0010"+moduleValue+"\xff"+string(make([]byte, 8)), nil)
	c := wire.DialT(t, proc.ForTest(t, "--shards", "1", "--replicaof", fmt.Sprint("127.0.0.1 ", port)).Addr)
	wait.For(t, "the copy is refused", func() bool {
		return strings.Contains(wire.InfoField(t, c, "repl_error"),
			"module")
	})
	time.Sleep(1500 * time.Millisecond) // enough for several attempts after a lost connection
	if n := copies.Load(); n != 1 {
		t.Errorf("the primary was asked for %d copies", n)
	}
}
