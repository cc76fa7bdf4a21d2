package tier

import (
	"flag"
	"os"
	"path/filepath"
	"testing"
)

// A long test that is missing from the list would never run in the gate.
func TestQuickRunListsLongTests(t *testing.T) {
	list, run := filepath.Join(t.TempDir(), "list"), flag.Lookup("test.run").Value
	defer run.Set(run.String())
	run.Set("")
	t.Setenv("TESTS", "")
	t.Setenv("TESTKIT_LONG_LIST", list)
	dir, _ := os.Getwd()
	t.Chdir(t.TempDir())

	t.Run("long", func(t *testing.T) {
		Long(t)
		t.Error("a long test runs in a quick run")
	})
	t.Run("two forms", func(t *testing.T) {
		if All(t) {
			t.Error("the long form runs in a quick run")
		}
	})
	t.Setenv("TESTS", "all")
	if !All(t) {
		t.Error("the long form does not run with TESTS=all")
	}

	line := "TestQuickRunListsLongTests " + dir + "\n"
	if got, err := os.ReadFile(list); string(got) != line+line {
		t.Errorf("the list has %q (%v), want two times %q", got, err, line)
	}
}
