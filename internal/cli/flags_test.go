package cli

import (
	"strings"
	"testing"
	"time"
)

// TestFlagValues checks that the tools read durations, sizes and paths as the server does.
func TestFlagValues(t *testing.T) {
	t.Setenv("HOME", "/home/op")
	tl := &tool{flags: newFlags()}
	fs := tl.flags
	keep, size, to := fs.Duration("keep-time", 0, ""), fs.Int("size", 0, ""), fs.String("to", "", "")
	if err := tl.parseFlags([]string{"--keep-time", "1w", "--size=1KiB", "--to=~/restored"}); err != nil {
		t.Fatal(err)
	}
	if *keep != 7*24*time.Hour || *size != 1024 || *to != "/home/op/restored" || !fs.Changed("to") {
		t.Errorf("read %s, %d and %s", *keep, *size, *to)
	}

	var stdout, stderr strings.Builder
	code := run([]string{"snapshot", "prune", t.TempDir(), "--keep-time", "7"}, &stdout, &stderr)
	if code != exitUsage || !strings.Contains(stderr.String(), `--keep-time "7": the number needs a unit`) {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
}
