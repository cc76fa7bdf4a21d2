package proc

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

// Release is a released version of kevy. Programs written for it and data written by it must work
// with every later version.
type Release struct {
	Commit string
	// Databases says that it has several databases, and logs the author of each change.
	Databases bool
	// Groups says that it has replica groups, clusters, FEED.FOLLOW and the relay.
	Groups bool
	// Encrypts says that it has archive-key-file.
	Encrypts bool
	// Format is the newest data format that it reads.
	Format int
}

// Releases are all released versions, oldest first.
var Releases = []Release{
	{Commit: "a1b4630", Format: 1},
	{Commit: "f74cd97", Format: 3, Databases: true},
	{Commit: "bead28c", Format: 4, Databases: true, Groups: true},
	{Commit: "3476c82", Format: 5, Databases: true, Groups: true},
	{Commit: "2bc5348", Format: 6, Databases: true, Groups: true},
	{Commit: "18c4b577", Format: 7, Databases: true, Groups: true},
	{Commit: "ba0e286b", Format: 7, Databases: true, Groups: true},
	{Commit: "7dffa9b1", Format: 7, Databases: true, Groups: true, Encrypts: true},
}

// ReleasesVariable is the environment variable that names a folder for the binaries of releases.
// Build takes kevy-COMMIT from there, and builds it only if it is missing.
const ReleasesVariable = "TESTKIT_RELEASES"

// buildingRelease makes parallel tests wait for one build.
var buildingRelease sync.Mutex

// Build builds the release from the repository's history, and returns the path of the binary. It
// skips the test in a copy of the source that lacks this history.
func (r Release) Build(t testing.TB) string {
	t.Helper()
	tier.Long(t)
	binary, err := filepath.Abs(filepath.Join(cmp.Or(os.Getenv(ReleasesVariable), t.TempDir()), "kevy-"+r.Commit))
	if err != nil {
		t.Fatal(err)
	}
	buildingRelease.Lock()
	defer buildingRelease.Unlock()
	if _, err := os.Stat(binary); err == nil {
		return binary
	}

	// Other processes may use the folder, so the binary gets its name only when it is complete.
	partial := fmt.Sprint(binary, ".", os.Getpid())
	r.compile(t, partial)
	if err := os.Rename(partial, binary); err != nil {
		t.Fatal(err)
	}
	return binary
}

// compile unpacks the source of the release, and builds the binary from it.
func (r Release) compile(t testing.TB, binary string) {
	t.Helper()
	root, err := moduleRoot()
	if err != nil {
		t.Fatal(err)
	}
	source := filepath.Join(t.TempDir(), "source.tar")
	if out, err := exec.Command("git", "-C", root, "archive", "-o", source, r.Commit).CombinedOutput(); err != nil {
		t.Skipf("this copy of the source has no commit %s (git fetch --unshallow gets it): %v: %s", r.Commit, err, out)
	}

	// With -trimpath the build cache serves every later build, whatever its directory is.
	for _, args := range [][]string{{"tar", "xf", source}, {"go", "build", "-trimpath", "-o", binary, "./cmd/kevy"}} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = filepath.Dir(source)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
	}
}

// StartBinary is StartKevy for another build of kevy, such as a release.
func StartBinary(binary, dir string, flags ...string) (*Server, error) {
	return startOnFreePort(dir, func(port int) *exec.Cmd { return kevyCommand(binary, Loopback, port, dir, flags) })
}
