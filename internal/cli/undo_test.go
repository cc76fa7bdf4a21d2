package cli

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// readerFunc is an io.Reader.
type readerFunc func(p []byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// TestUndoCommand: kevy undo shows what will change, and changes it only after a yes.
func TestUndoCommand(t *testing.T) {
	s := proc.StartIn(t, t.TempDir())
	c := wire.DialT(t, s.Addr)
	send := func(lines ...string) (last string) {
		for _, line := range lines {
			last = wire.Text(t, c, strings.Fields(line)...)
		}
		return last
	}
	undo := func(stdin io.Reader, code int, flags string, texts ...string) string {
		t.Helper()
		var out bytes.Buffer
		got := runKevy(append(strings.Fields("undo "+flags), "--addr", s.Addr), streams{stdin, &out, &out})
		for _, text := range texts {
			if got != code || !strings.Contains(out.String(), text) {
				t.Errorf("kevy undo %s: exit code %d, want %d and %q in\n%s", flags, got, code, text, &out)
			}
		}
		return out.String()
	}
	nothing := strings.NewReader("")
	send("HSET u plan free city Rome", "CLIENT SETNAME v42", "HSET u plan pro city \x1b[2J", "CLIENT SETNAME app",
		"HSET u city Bern\x1b")

	const deploy = "--since -1h --client v42"
	undo(nothing, exitUsage, "--client v42", "--since, --command or --id")
	undo(nothing, exitUsage, deploy+" --json", "--json needs --yes")
	undo(nothing, exitOK, deploy+" --dry-run", "1 key will change", `db 0  "u"  field "plan"  "pro" -> "free"`,
		"1 conflict", `"Bern\x1b", was "Rome"`)
	undo(nothing, exitFailed, deploy, "not confirmed")
	undo(strings.NewReader("n\n"), exitFailed, deploy, "not confirmed")
	if got := send("HGET u plan"); got != "pro" {
		t.Fatalf("without a yes the field is %s", got)
	}
	out := strings.Fields(undo(strings.NewReader("y\n"), exitOK, deploy, "Changed 1 key, with 1 conflict."))
	undo(nothing, exitOK, deploy, "No key has to change")

	var reply undoReply
	text := undo(nothing, exitOK, "--yes --json --id "+out[len(out)-1], `"former":"pro"`)
	if err := json.Unmarshal([]byte(text), &reply); err != nil || reply.Keys != 1 || send("HGET u plan") != "pro" {
		t.Errorf("%s: %v", text, err)
	}

	// The FLUSHALL that was shown is undone, not one that comes while the user reads.
	send("FLUSHALL")
	undo(readerFunc(func(p []byte) (int, error) {
		send("SET later 1", "FLUSHALL")
		return copy(p, "yes\n"), nil
	}), exitOK, "--command FLUSHALL", "Changed 1 key")
	if send("EXISTS u") != "1" || send("EXISTS later") != "0" {
		t.Error("the other FLUSHALL was undone")
	}
}
