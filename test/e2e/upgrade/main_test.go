package upgrade

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

func TestMain(m *testing.M) {
	if os.Getenv(proc.ReleasesVariable) != "" {
		os.Exit(proc.Main(m))
	}

	// The tests share one binary of each release.
	dir, err := os.MkdirTemp("", "kevy-releases-")
	if err == nil {
		err = os.Setenv(proc.ReleasesVariable, dir)
	}
	if err != nil {
		log.Fatal(err)
	}
	code := proc.Main(m)
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// today returns the binary of this tree.
func today(t *testing.T) string {
	t.Helper()
	binary, err := proc.Kevy()
	must(t, err)
	return binary
}

// fromEachRelease runs a test for each release that has replica groups and the relay. The test gets
// the binary of the release and that of this tree. The gate runs only the newest release.
func fromEachRelease(t *testing.T, test func(t *testing.T, old, now string)) {
	tier.Long(t)
	t.Parallel()
	for _, release := range proc.Releases {
		if release.Groups {
			t.Run(release.Commit, func(t *testing.T) {
				if release != proc.Releases[len(proc.Releases)-1] {
					tier.Full(t)
				}
				test(t, release.Build(t), today(t))
			})
		}
	}
}

// tool runs a command of the binary and returns what it has printed.
func tool(t *testing.T, binary string, args ...string) string {
	t.Helper()
	out, err := exec.Command(binary, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("kevy %q: %v\n%s", args, err, ending(out))
	}
	return string(out)
}

// endOfMillisecond returns a time after all earlier writes and before all later ones.
func endOfMillisecond() string {
	now := time.Now().UnixMilli()
	for time.Now().UnixMilli() <= now {
		time.Sleep(time.Millisecond)
	}
	return strconv.FormatInt(now, 10)
}

// run runs a command of the binary. Its error has what the command has printed.
func run(binary string, args ...string) error {
	if out, err := exec.Command(binary, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("kevy %q: %w\n%s", args, err, ending(out))
	}
	return nil
}

// ending returns the end of a command's output. The error comes last, possibly after a long plan.
func ending(out []byte) []byte { return out[max(0, len(out)-2000):] }
