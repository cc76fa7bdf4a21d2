package cli

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestHistoryByDefault undoes a FLUSHALL with kevy restore and with kevy diff, on default settings
// and after three snapshots.
func TestHistoryByDefault(t *testing.T) {
	if _, err := exec.LookPath("redis-cli"); err != nil {
		t.Skip("redis-cli is not installed (apt-get install redis-tools)")
	}
	home := t.TempDir()
	s := proc.StartIn(t, filepath.Join(home, "kevy-data"))
	c := wire.DialT(t, s.Addr)
	must := func(args ...string) string {
		t.Helper()
		r, err := c.Must(args...)
		if err != nil {
			t.Fatal(err)
		}
		return r.String()
	}
	for i := range 100 {
		must("SET", fmt.Sprint("key:", i), fmt.Sprint("value ", i))
	}
	want := must("PREFIX.DIGEST", "")
	must("FLUSHALL")
	for i := range 3 {
		must("SET", "new", fmt.Sprint(i))
		must("SAVE")
	}
	must("DEL", "new")

	code, restored, errs := kevy("restore", "--from", s.Dir, "--to", filepath.Join(home, "restored"),
		"--before", "FLUSHALL")
	if code != exitOK {
		t.Fatalf("restore: exit code %d\n%s%s", code, restored, errs)
	}
	past := proc.StartIn(t, filepath.Join(home, "restored"))
	r, err := wire.DialT(t, past.Addr).Must("PREFIX.DIGEST", "")
	if err != nil || r.String() != want {
		t.Errorf("restored: %v %v, want %s\n%s", r.String(), err, want, restored)
	}

	code, undo, errs := kevy("diff", s.Dir+"@latest", s.Dir+"@before:FLUSHALL", "--only", "added", "--format", "resp")
	if code != exitOK {
		t.Fatalf("diff: exit code %d\n%s", code, errs)
	}
	pipe := exec.Command("redis-cli", "-p", fmt.Sprint(s.Port), "--pipe")
	pipe.Stdin = strings.NewReader(undo)
	if out, err := pipe.CombinedOutput(); err != nil {
		t.Fatalf("redis-cli --pipe: %v\n%s", err, out)
	}
	if got := must("PREFIX.DIGEST", ""); got != want {
		t.Errorf("after the recipe: %s, want %s", got, want)
	}

	// The limit can be changed at run time, and INFO shows the effect.
	must("CONFIG", "SET", "history-max-size", "1")
	must("SAVE")
	if info := must("INFO", "disk"); !strings.Contains(info, "history_max_bytes:1") ||
		!strings.Contains(info, "history_shortened_by:size") {
		t.Errorf("INFO disk: %s", info)
	}
	if code, out, _ := kevy("restore", "--from", s.Dir, "--dry-run", "--before", "FLUSHALL"); code == exitOK {
		t.Errorf("history is kept beyond its bound: %s", out)
	}
}
