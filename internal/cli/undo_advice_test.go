package cli

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func (u *undoTest) each(n int, format string) {
	for i := range n {
		u.send(fmt.Sprintf(format, i))
	}
}

// history runs kevy history, and checks that its output has the texts.
func (u *undoTest) history(args string, texts ...string) string {
	u.t.Helper()
	var out bytes.Buffer
	runKevy(strings.Fields("history --addr "+u.addr+" "+args), streams{nil, &out, &out})
	for _, text := range texts {
		if !strings.Contains(out.String(), text) {
			u.t.Errorf("kevy history %s: want %q in\n%s", args, text, &out)
		}
	}
	return out.String()
}

func TestUndoPointsToEarlierFlushes(t *testing.T) {
	u := startUndoTest(t)
	u.each(100, "SET real:%d 1")
	u.send("FLUSHALL", "SET fixture 1", "FLUSHALL", "SET fixture 2", "FLUSHALL")
	u.undo("", exitOK, "--command FLUSHALL --dry-run --json", `"earlier_flushes":{"since":`)
	followAdvice(t, u.undo("", exitOK, "--command FLUSHALL --yes", "changes 100 keys", "delete it again", "Changed 1 key"))
	u.expect("EXISTS real:0 real:99", "2")

	// Flushes that are undone need no advice.
	u.send("FLUSHALL")
	if out := u.undo("", exitOK, "--command FLUSHALL --dry-run"); strings.Contains(out, "earlier flushes") {
		t.Error(out)
	}
}

func TestUndoAdvisesPartial(t *testing.T) {
	u := startUndoTest(t)
	u.each(100, "SET price:%d 5")
	u.send("CLIENT SETNAME bad", "MULTI")
	u.each(100, "SET price:%d 0")
	u.send("EXEC", "CLIENT SETNAME app", "SET price:7 6")
	out := followAdvice(t, u.undo("", exitOK, "--since -1h --client bad --on-conflict merge --yes", "100 SET  127.0.0.1:"))
	u.expect("GET price:1", "5", "GET price:7", "6")
	if strings.Contains(out, "delete it again") {
		t.Errorf("no key comes back in\n%s", out)
	}

	u.send("SWAPDB 0 1", "SET price:8 9")
	followAdvice(t, u.undo("", exitOK, "--command SWAPDB --on-conflict merge --yes", "--partial --on-conflict merge"))
	u.expect("GET price:1", "5", "GET price:8", "9")
	u.undo("", exitUsage, "--since -1h --key price:1", "--only-key")
}

// TestHistoryOnAReplica: the undo that a replica's list prints runs on the primary.
func TestHistoryOnAReplica(t *testing.T) {
	u := startUndoTest(t)
	u.history("", "Read the changes from", "Found no change")
	replica := proc.StartIn(t, t.TempDir(), "--replicaof", strings.Replace(u.addr, ":", " ", 1))
	c := wire.DialT(t, replica.Addr)
	u.send("SET start 1")
	if out := u.history("", "Found no flush", "1 SET"); strings.Contains(out, "kevy undo") {
		t.Errorf("a usual row has an undo:\n%s", out)
	}
	wait.For(t, "the first copy", func() bool { return wire.Text(t, c, "DBSIZE") == "1" })
	u.send("INCRBY n 5", "SET \x1b[2J:1 x", "FLUSHALL", "INCR n")
	wait.For(t, "the replica", func() bool { return wire.Text(t, c, "GET", "n") == "1" })

	u.addr = replica.Addr
	u.history("", `1 SET on "\x1b[2J:"`)
	u.history("n", "INCRBY    SET n 5", "127.0.0.1:")
	u.history("n --json --count 1", `"effect":["SET","n","1"]`)
	u.history("n --db 1", "no change of this key")
	if out := followAdvice(t, u.history("--count 1", "1 FLUSHALL  flush")); !strings.Contains(out, "its primary") {
		t.Error(out)
	}
	u.expect("GET n", "6")
}

// TestUndoPicksARow runs kevy undo on the terminal of util-linux's script.
func TestUndoPicksARow(t *testing.T) {
	if exec.CommandContext(t.Context(), "script", "-V").Run() != nil {
		t.Skip("needs script of util-linux")
	}
	u := startUndoTest(t)
	u.send("SET a 1", "FLUSHALL")
	binary, _ := proc.Kevy()
	cmd := exec.CommandContext(t.Context(), "script", "-qec", shellWord(binary)+" undo --addr "+u.addr, os.DevNull)
	cmd.Stdin = strings.NewReader("1\ny\n")
	if out, err := cmd.CombinedOutput(); err != nil || u.send("GET a") != "1" {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestUndoInterrupted: the server finishes the undo, and the printed command takes it back.
func TestUndoInterrupted(t *testing.T) {
	tier.Long(t)
	u := startUndoTest(t)
	wire.Text(t, u.conn, "EVAL", "for i = 1, 200000 do redis.call('SET', i, i) end", "0")
	u.send("FLUSHALL")
	binary, _ := proc.Kevy()
	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), binary, "undo", "--addr", u.addr, "--command", "FLUSHALL", "--yes")
	cmd.Stderr = &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	// A pause holds the undo between two of its groups.
	wait.For(t, "the first key", func() bool { return u.send("DBSIZE") != "0" })
	u.send("CLIENT PAUSE 60000 WRITE")
	back, _ := strconv.Atoi(u.send("DBSIZE"))
	cmd.Process.Signal(os.Interrupt)
	cmd.Wait()
	u.send("CLIENT UNPAUSE")
	if back > 190_000 {
		t.Skip("the undo was faster than the test")
	}
	wait.For(t, "all keys", func() bool { return u.send("DBSIZE") == "200000" })
	if cmd.ProcessState.ExitCode() != 130 || !strings.Contains(out.String(), "The server continues") {
		t.Fatalf("%v\n%s", cmd.ProcessState, &out)
	}
	followAdvice(t, out.String())
	u.expect("DBSIZE", "0")
}

func TestSessionsAreNoCollisions(t *testing.T) {
	u := startUndoTest(t)
	u.send("SET sess:1 old EX 1000", "SET job:1 old", "FLUSHALL", "SET sess:1 new EX 1000", "SET job:1 new")
	u.undo("", exitOK, "--command FLUSHALL --on-conflict merge --dry-run --json", `"collisions":1,`)
}

// Spring's keys have a NUL, at which a shell would cut the prefix.
func TestAdviceWithBinaryKeys(t *testing.T) {
	const spring = "\xac\xed\x00\x05"
	u := startUndoTest(t)
	u.send("SET "+spring+"user:1 5", "SET "+spring+"order:1 5", "FLUSHALL", "INCR "+spring+"user:1")
	flags := fmt.Sprintf("--command FLUSHALL --yes --hex-keys --prefix %x", spring+"user:")
	followAdvice(t, u.undo("", exitOK, flags, "To merge"))
	u.expect("GET "+spring+"user:1", "6", "EXISTS "+spring+"order:1", "0")

	u.undo("", exitUsage, "--command FLUSHALL --hex-keys --prefix user:", `--hex-keys: "user:"`)
}

func TestHistoryOfAReplicaWithoutLink(t *testing.T) {
	primary, u := proc.StartIn(t, t.TempDir()), startUndoTest(t)
	link := func(want string) {
		wait.For(t, "the link to be "+want, func() bool { return wire.InfoField(t, u.conn, "master_link_status") == want })
	}
	u.send(fmt.Sprint("REPLICAOF 127.0.0.1 ", primary.Port))
	link("up")
	if out := u.history(""); strings.Contains(out, "not recording") {
		t.Error(out)
	}

	if err := primary.Stop(); err != nil {
		t.Fatal(err)
	}
	link("down")
	u.history("", "not recording", primary.Addr+" has been down for")
	u.history("k", "not recording")
}
