// Package tier divides the tests into quick ones and long ones.
//
// `go test ./...` runs the quick tests. They take three minutes on two cores, cover every package,
// and need no other server and no network. TESTS=all runs the long ones too: sweeps over many
// seeds and crashes, and comparisons with other servers. A test that -run names runs in any case.
//
// If TESTKIT_LONG_LIST names a file, a quick run appends a line to it for each test that is long or
// has a long form: the test's name and its directory. The gate runs only those tests a second time.
package tier

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

// All reports whether long tests run. A quick test asks this to choose between its two forms.
func All(t testing.TB) bool {
	t.Helper()
	if run := flag.Lookup("test.run"); os.Getenv("TESTS") == "all" || run != nil && run.Value.String() != "" {
		return true
	}
	if list := os.Getenv("TESTKIT_LONG_LIST"); list != "" {
		if err := appendTest(list, t.Name()); err != nil {
			t.Fatalf("TESTKIT_LONG_LIST: %v", err)
		}
	}
	return false
}

// Long skips the test unless long tests run.
func Long(t testing.TB) {
	t.Helper()
	if !All(t) {
		t.Skip("long: runs with TESTS=all, or if -run names it")
	}
}

// NoRace skips the test under the race detector, for the given reason.
func NoRace(t testing.TB, why string) {
	t.Helper()
	if Race {
		t.Skip("not under the race detector: " + why)
	}
}

// packageDir is read at the start, because a test may change its directory.
var packageDir, errNoDir = os.Getwd()

// appendTest adds a test to the list, or for a subtest its top-level test. The tests of several
// packages share the file, so the line is one write.
func appendTest(list, name string) error {
	f, err := os.OpenFile(list, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	top, _, _ := strings.Cut(name, "/")
	_, err = fmt.Fprintln(f, top, packageDir)
	return errors.Join(errNoDir, err, f.Close())
}

// BenchmarkSize returns n, or a hundredth of it if BENCH_SHORT is set. Benchmarks then show only
// whether they work, as those of kevy bench do.
func BenchmarkSize(n int) int {
	if os.Getenv("BENCH_SHORT") != "" {
		return n / 100
	}
	return n
}
