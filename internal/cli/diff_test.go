package cli

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestDiffShowsParts checks that kevy diff names the fields that differ, as text and as JSON.
func TestDiffShowsParts(t *testing.T) {
	dir := t.TempDir()
	s := proc.StartIn(t, dir, "--shards", "1")
	c := wire.DialT(t, s.Addr)
	for _, line := range []string{
		"HSET user:1 plan free name Ada", "SELECT 2", "SADD tags a", "SADD tags \xff", "SELECT 0", "HSET user:1 plan pro",
	} {
		if _, err := c.Must(strings.Fields(line)...); err != nil {
			t.Fatal(line, err)
		}
	}
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}

	for flags, want := range map[string]string{
		"--db 0":           "changed  \"user:1\"  hash  ->  hash  (plan: free -> pro)\n0 added",
		"--db 0 --parts 0": "changed  \"user:1\"  hash  ->  hash\n0 added",
		"--db 2":           `(+a, +"\xff")` + "\n",
		"--db 0 --json":    `"parts":[{"kind":"field","name":"plan","old":"free","new":"pro"}],"parts_total":1`,
		"--db 2 --json":    `"name_base64":"/w=="`,
	} {
		args := []string{"diff", dir + "@before:SADD tags a", "@latest"}
		code, out, errs := kevy(append(args, strings.Fields(flags)...)...)
		if strings.Contains(flags, "json") {
			out = strings.Join(strings.Fields(out), "")
		}
		if code != exitFound || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d: %s%s\nwant %s", flags, code, out, errs, want)
		}
	}
}

// TestCommandsBeginWithSelect checks that --format resp names its database also if that is 0. The
// connection that gets the commands may have selected another one.
func TestCommandsBeginWithSelect(t *testing.T) {
	s := proc.ForTest(t)
	wire.Text(t, wire.DialT(t, s.Addr), "SET", "k", "v")
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	want := wire.AppendCommand(wire.AppendCommand(nil, wire.Bytes("SELECT", "0")), wire.Bytes("SET", "k", "v"))
	for _, args := range [][]string{{"diff", s.Dir + "@empty", "@latest"}, {"log", "dump", s.Dir}} {
		if _, out, errs := kevy(append(args, "--format", "resp")...); out != string(want) {
			t.Errorf("kevy %s: %q %s", args[0], out, errs)
		}
	}
	if _, out, _ := kevy("diff", s.Dir+"@latest", "@latest", "--format", "resp"); out != "" {
		t.Errorf("no difference gives %q", out)
	}
}
