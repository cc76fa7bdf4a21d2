package cli

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// TestLargeKeyAboveSoftLimit has a limit that the kernel does not enforce, as with memory.high. A
// key that is larger than a tool's passes can still be checked.
func TestLargeKeyAboveSoftLimit(t *testing.T) {
	dir, clock := t.TempDir(), &gate.Clock{MS: 1_000_000}
	e, _, err := engine.Open(engine.Options{Now: clock.Now, Log: log.Options{Dir: dir, Shards: 1}})
	if err != nil {
		t.Fatal(err)
	}
	gate.Over(t, e, vfs.OS(), clock).Do("SETRANGE large 70000000 v")
	if err := e.Close(true); err != nil {
		t.Fatal(err)
	}

	t.Setenv(memoryLimitVariable, "1mb")
	got := runWithin(t, 0, diffCommand(), dir+"@empty", "latest")
	if !strings.HasPrefix(got, "exit code 4") || !strings.Contains(got, "\n1 added") {
		t.Error(got)
	}
}
