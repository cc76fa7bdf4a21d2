package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// followAdvice runs the last line of an output in a shell, answers yes, and returns what it prints.
func followAdvice(t *testing.T, out string, env ...string) string {
	t.Helper()
	binary, err := proc.Kevy()
	bin := t.TempDir()
	if err == nil {
		err = os.Symlink(binary, filepath.Join(bin, "kevy"))
	}
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(out), "\n")
	cmd := exec.CommandContext(t.Context(), "bash", "-c", lines[len(lines)-1])
	cmd.Env, cmd.Stdin = append(env, "PATH="+bin), strings.NewReader("y\n")
	printed, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s\n%v\n%s", out, err, printed)
	}
	return string(printed)
}

// TestUndoLeadsToTheEnd: each run ends with the conflicts that are left and with the next command,
// until none is left. That command has no password, and selects no later change.
func TestUndoLeadsToTheEnd(t *testing.T) {
	u := startUndoTest(t)
	const name = `it's-$(bad)`
	u.send("SET n:hits 10", "SET n:name Ada", "RPUSH q:jobs a b", "SET start 1", "CLIENT SETNAME "+name,
		"INCRBY n:hits 1000", "SET n:name Eve", "SET n:junk 1", "CLIENT SETNAME v2", "DEL q:jobs",
		"CLIENT SETNAME app", "INCR n:hits", "RPUSH q:jobs c", "DEL n:name", "SADD n:name x",
		"ACL SETUSER ops on >s3cret ~* +@all")

	u.addr = "redis://ops:s3cret@" + u.addr
	out := u.undo("", exitOK, "--since -1h --client v2 --client "+name+" --yes",
		`"n:"  1 key   2 conflicts`, `"q:"  0 keys  1 conflict`, `"1011", was "10"; a merge gives "11"`,
		"Changed 1 key, with 3 conflicts.")
	if strings.Contains(out, "s3cret") {
		t.Errorf("the password is in\n%s", out)
	}

	time.Sleep(2 * time.Millisecond) // the span ends with its last millisecond
	u.send("CLIENT SETNAME v2", "SET later 1", "CLIENT SETNAME app")
	followAdvice(t, out, "PASSWORD=s3cret")
	u.expect("GET n:hits", "11", "LLEN q:jobs", "3", "LINDEX q:jobs 2", "c", "GET later", "1")
}

// TestUndoOverwrites: for a conflict that no merge resolves, the next command overwrites it.
func TestUndoOverwrites(t *testing.T) {
	u := startUndoTest(t)
	u.send("RPUSH l a b", "CLIENT SETNAME bad", "LPUSH l x", "CLIENT SETNAME app", "LSET l 1 y")
	followAdvice(t, u.undo("", exitOK, "--since -1h --client bad --on-conflict merge --yes", "lose the later changes"))
	u.expect("LLEN l", "2", "LINDEX l 0", "a")
}

// TestUndoOffersAMerge: the answer m shows the plan of a merge, and asks again.
func TestUndoOffersAMerge(t *testing.T) {
	u := startUndoTest(t)
	u.send("SET ids 7", "SET other 1", "FLUSHALL", "INCR ids")
	u.undo("m\n", exitFailed, "--command FLUSHALL", "[y/m/N]", `"1" -> "8"`, "not confirmed")
	u.undo("m\ny\n", exitOK, "--command FLUSHALL", "A merge resolves 1 of 1 conflict.", "1 collision", "Changed 2 keys")
	u.expect("GET ids", "8", "GET other", "1")

	// The offered command means the flush that was undone, also after a newer one.
	u.send("SELECT 1", "SET n 5", "FLUSHDB", "INCR n")
	out := u.undo("", exitOK, "--command FLUSHDB --yes", "To merge:")
	u.send("SELECT 2", "SET m 1", "FLUSHDB")
	followAdvice(t, out)
	u.expect("EXISTS m", "0", "SELECT 1", "OK", "GET n", "6")
}

func TestUndoPlanExplains(t *testing.T) {
	u := startUndoTest(t)
	u.send("MSET a 100 b 100", "CLIENT SETNAME bad", "MULTI", "DECRBY a 50", "INCRBY b 50", "EXEC",
		"CLIENT SETNAME app", "INCR b")
	const plan = "--since -1h --dry-run --client "
	u.undo("", exitOK, plan+"bad", "No key has to change", "leaves 1 transaction whole", "2 conflicts")
	u.undo("", exitOK, plan+"bad --partial", `"50" -> "100"`)
	u.undo("", exitOK, plan+"bad --prefix a", "cuts through 1 transaction")
	u.undo("", exitOK, plan+"bda --client bad", `"bda" wrote nothing`, `client "app"`, "2 conflicts")
	u.undo("", exitUsage, plan+"bad --on-conflict both", "want keep, merge or overwrite")
	u.undo("", exitUsage, plan+"bad --user=", "--user is empty")

	u.send("MULTI", "SET token x PX 100", "PERSIST token", "EXEC", "SET clock x PX 100")
	wait.For(t, "the former TTL", func() bool { return u.send("EXISTS clock") == "0" })
	u.undo("", exitOK, "--command PERSIST --dry-run", "The former TTL of 1 key has passed")
}

// TestUndoJSONHasEveryConflict checks a plan, also that of a replica, and a result.
func TestUndoJSONHasEveryConflict(t *testing.T) {
	tier.Long(t)
	u := startUndoTest(t)
	replica := proc.StartIn(t, t.TempDir(), "--replicaof", strings.Replace(u.addr, ":", " ", 1))
	follows := func() {
		key, c := "mark"+u.send("DBSIZE"), wire.DialT(t, replica.Addr)
		u.send("SET " + key + " 1")
		wait.For(t, "the replica", func() bool { return wire.Text(t, c, "EXISTS", key) == "1" })
	}
	follows()
	for i := range 50 {
		u.send(fmt.Sprintf("SET n:%d 5", i), fmt.Sprintf("SET s:%d x", i))
	}
	u.send("FLUSHALL")
	for i := range 50 {
		u.send(fmt.Sprintf("INCR n:%d", i))
	}
	follows()

	primary := u.addr
	for _, run := range [][2]string{{replica.Addr, "--dry-run"}, {primary, "--dry-run"}, {primary, "--yes"}} {
		var r undoReply
		u.addr = run[0]
		text := u.undo("", exitOK, "--command FLUSHALL --json "+run[1], `"merged":"6"`)
		err := json.Unmarshal([]byte(text), &r)
		if err != nil || r.Keys != 51 || len(r.FirstKeys) != mostListed || r.Mergeable != 50 || len(r.FirstConflicts) != 50 {
			t.Errorf("%v: %v\n%s", run, err, text)
		}
	}
}

func TestShellWord(t *testing.T) {
	for _, text := range []string{"", "a", "a b", "~", "*", "=x", "it's", `"$x" \ !`, "ü", "a\nb", "\x1b[2J1'\\!", "\xff"} {
		out, err := exec.CommandContext(t.Context(), "bash", "-c", "printf '[%s]' "+shellWord(text)).Output()
		if err != nil || string(out) != "["+text+"]" || strings.ContainsAny(shellWord(text), "\n\x1b") {
			t.Errorf("%q is quoted as %s, which gives %q (%v)", text, shellWord(text), out, err)
		}
	}
}

// TestUndoMergesWhatLibrariesDo: the conditions of writes get from the client through the log into
// the merge, and its findings into the plan.
func TestUndoMergesWhatLibrariesDo(t *testing.T) {
	u := startUndoTest(t)
	u.send("ZADD best 1000 ada", "SET quota 500", "RPUSH cache a b", "XADD events 1-1 n 1", "XGROUP CREATE events g 0")
	u.send("FLUSHALL")
	u.send("ZADD best GT 42 ada", "SET quota 0 NX", "INCRBY quota 1", "RPUSH cache b c")
	u.send("XGROUP CREATE events g 0 MKSTREAM", "XADD events 2-1 n 2", "XREADGROUP GROUP g c STREAMS events >")

	u.undo("", exitOK, "--command FLUSHALL --on-conflict merge --yes --json", "XGROUP SETID events g", `"rebuilt"`)
	u.expect("ZSCORE best ada", "1000", "GET quota", "501", "XLEN events", "2")
}
