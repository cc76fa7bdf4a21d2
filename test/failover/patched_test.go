package failover

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/failpoint"
)

const root = "../.."

var patchedFlag = flag.String("failover.patched", "", "absolute path of the binary with failpoints; built if missing")

var patchedDir string

var buildPatched = sync.OnceValues(func() (binary string, err error) {
	if _, err := os.Stat(*patchedFlag); err == nil {
		return *patchedFlag, nil
	}
	if patchedDir, err = os.MkdirTemp("", "kevy-patched-"); err != nil {
		return "", err
	}
	overlay, err := failpoint.Overlay(root, patchedDir)
	if err != nil {
		return "", err
	}
	binary = cmp.Or(*patchedFlag, filepath.Join(patchedDir, "kevy"))
	out, err := exec.Command("go", "-C", root, "build", "-overlay", overlay, "-o", binary, "./cmd/kevy").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("building kevy with failpoints: %w\n%s", err, out)
	}
	return binary, nil
})

// patchedKevy returns the path of a binary with failpoints. It behaves like the real one until a
// test gives it faults.
func patchedKevy(t testing.TB) string {
	t.Helper()
	binary, err := buildPatched()
	must(t, err)
	return binary
}

func removePatched() {
	if patchedDir != "" {
		_ = os.RemoveAll(patchedDir)
	}
}

// TestPatchesFitTheSource is not parallel, so the build ends before the other tests need the CPUs.
func TestPatchesFitTheSource(t *testing.T) { patchedKevy(t) }
