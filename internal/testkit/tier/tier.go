// Package tier says how often a test runs. Each tier includes the ones above it:
//
//	tier    command         a test begins with   or chooses its size with
//	quick   go test ./...
//	gate    .ci/run         tier.Long(t)         tier.All(t)
//	full    make full       tier.Full(t)         tier.InFull(t)
//
// That call is all that a new test needs. Quick tests need no other server and no network.
//
// The variable TESTS chooses the tier: quick, gate or all. Without TESTS the tier is quick, but a
// test that -run names runs in its longest form.
//
// If TESTKIT_LONG_LIST names a file, a quick run appends a line to it for each test that calls Long
// or All: the test's name and its directory. The gate runs only those tests a second time.
package tier

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

// The values of TESTS.
const (
	quick = "quick"
	gate  = "gate"
	full  = "all"
)

// current returns the tier of this run. A mistyped TESTS fails the test, because a run that skips
// the wanted tests must not pass.
func current(t testing.TB) string {
	t.Helper()
	name := os.Getenv("TESTS")
	if name == "" {
		if run := flag.Lookup("test.run"); run != nil && run.Value.String() != "" {
			return full
		}
		return quick
	}
	if name != quick && name != gate && name != full {
		t.Fatalf("TESTS is %q, want %s, %s or %s", name, quick, gate, full)
	}
	return name
}

// All reports whether long tests run, as they do in the gate and in the full tier.
func All(t testing.TB) bool {
	t.Helper()
	if current(t) != quick {
		return true
	}
	if list := os.Getenv("TESTKIT_LONG_LIST"); list != "" {
		if err := appendTest(list, t.Name()); err != nil {
			t.Fatalf("TESTKIT_LONG_LIST: %v", err)
		}
	}
	return false
}

// Long skips the test in the quick tier.
func Long(t testing.TB) {
	t.Helper()
	if !All(t) {
		t.Skip("long: runs with TESTS=gate, or if -run names it")
	}
}

// InFull reports whether a test takes its size of the full tier. Under the race detector it never
// does: a simulated month runs the same goroutines as a few days, and would take hours there.
func InFull(t testing.TB) bool {
	t.Helper()
	return current(t) == full && !Race
}

// Full skips the test in the quick tier and in the gate.
func Full(t testing.TB) {
	t.Helper()
	if current(t) != full {
		t.Skip("full tier: runs with TESTS=all, or if -run names it")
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
