package tier

import (
	"flag"
	"os"
	"path/filepath"
	"testing"
)

func TestChoiceOfTier(t *testing.T) {
	run := flag.Lookup("test.run").Value
	defer run.Set(run.String())
	t.Setenv("TESTKIT_LONG_LIST", "")
	for _, c := range []struct{ tests, run, want string }{
		{"", "", ""},
		{"", "TestOne", "long full "},
		{"quick", "TestOne", ""},
		{"gate", "", "long "},
		{"gate", "TestOne", "long "},
		{"all", "", "long full "},
	} {
		t.Setenv("TESTS", c.tests)
		run.Set(c.run)
		ran := ""
		t.Run("long", func(t *testing.T) {
			Long(t)
			ran += "long "
		})
		t.Run("full", func(t *testing.T) {
			Full(t)
			ran += "full "
		})
		if ran != c.want {
			t.Errorf("TESTS=%s with -run=%s runs %q, want %q", c.tests, c.run, ran, c.want)
		}
	}
}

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
