package cli

import (
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// readerFunc is an io.Reader.
type readerFunc func(p []byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// undoTest is a server on which a test runs kevy undo.
type undoTest struct {
	t    *testing.T
	conn *wire.Conn
	addr string // for --addr
}

func startUndoTest(t *testing.T) *undoTest {
	s := proc.StartIn(t, t.TempDir())
	return &undoTest{t, wire.DialT(t, s.Addr), s.Addr}
}

// send sends commands, and returns the last reply.
func (u *undoTest) send(lines ...string) (last string) {
	for _, line := range lines {
		last = wire.Text(u.t, u.conn, strings.Fields(line)...)
	}
	return last
}

// expect checks pairs of a command and its reply.
func (u *undoTest) expect(pairs ...string) {
	u.t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if got := u.send(pair[0]); got != pair[1] {
			u.t.Errorf("%s: %q, want %q", pair[0], got, pair[1])
		}
	}
}

// undo runs kevy undo, checks its exit code and that its output has the texts, and returns the
// output.
func (u *undoTest) undo(answers string, code int, flags string, texts ...string) string {
	u.t.Helper()
	return u.undoWith(strings.NewReader(answers), code, flags, texts...)
}

func (u *undoTest) undoWith(stdin io.Reader, code int, flags string, texts ...string) string {
	u.t.Helper()
	var out bytes.Buffer
	got := runKevy(append(strings.Fields("undo "+flags), "--addr", u.addr), streams{stdin, &out, &out})
	for _, text := range texts {
		if got != code || !strings.Contains(out.String(), text) {
			u.t.Errorf("kevy undo %s: exit code %d, want %d and %q in\n%s", flags, got, code, text, &out)
		}
	}
	return out.String()
}

// TestUndoCommand: kevy undo shows what will change, and changes it only after a yes.
func TestUndoCommand(t *testing.T) {
	u := startUndoTest(t)
	send, undo := u.send, u.undo
	send("HSET u plan free city Rome", "CLIENT SETNAME v42", "HSET u plan pro city \x1b[2J", "CLIENT SETNAME app",
		"HSET u city Bern\x1b")

	const deploy = "--since -1h --client v42"
	undo("", exitUsage, "--client v42", "--since, --command or --id")
	undo("", exitUsage, deploy+" --json", "--json needs --yes")
	undo("", exitOK, deploy+" --dry-run", "1 key will change", `db 0  "u"  field "plan"  "pro" -> "free"`,
		"1 conflict", `"Bern\x1b", was "Rome"`)
	undo("", exitFailed, deploy, "not confirmed")
	undo("n\n", exitFailed, deploy, "not confirmed")
	if got := send("HGET u plan"); got != "pro" {
		t.Fatalf("without a yes the field is %s", got)
	}
	_, id, _ := strings.Cut(undo("y\n", exitOK, deploy, "Changed 1 key, with 1 conflict."), " --id ")
	undo("", exitOK, deploy, "No key has to change")

	var reply undoReply
	text := undo("", exitOK, "--yes --json --id "+strings.Fields(id)[0], `"former":"pro"`)
	if err := json.Unmarshal([]byte(text), &reply); err != nil || reply.Keys != 1 || send("HGET u plan") != "pro" {
		t.Errorf("%s: %v", text, err)
	}

	// The FLUSHALL that was shown is undone, not one that comes while the user reads.
	send("FLUSHALL")
	u.undoWith(readerFunc(func(p []byte) (int, error) {
		send("SET later 1", "FLUSHALL")
		return copy(p, "yes\n"), nil
	}), exitOK, "--command FLUSHALL", "Changed 1 key")
	if send("EXISTS u") != "1" || send("EXISTS later") != "0" {
		t.Error("the other FLUSHALL was undone")
	}
}
