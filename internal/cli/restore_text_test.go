package cli

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestRestoreNamesItsTime wants three lines, with a time that restores the same state.
func TestRestoreNamesItsTime(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	s := proc.StartIn(t, dir, "--shards", "2")
	c := wire.DialT(t, s.Addr)
	for _, line := range []string{"SET a 1", "SET b 2", "FLUSHALL", "SET c 3"} {
		wire.Text(t, c, strings.Fields(line)...)
		now := time.Now().UnixMilli()
		wait.For(t, "the clock moves", func() bool { return time.Now().UnixMilli() > now+1 })
	}

	check := func(keys, end string, point ...string) (when string) {
		t.Helper()
		_, out, errs := kevy(append([]string{"restore", "--from", dir, "--to", t.TempDir()}, point...)...)
		m := regexp.MustCompile(`^Restored ` + keys + ` into .*\nThe state is that of (\S+), ` + end +
			`\.\nStart it with: kevy --dir .*\n$`).FindStringSubmatch(out)
		if m == nil {
			t.Fatalf("restore %q:\n%s%s", point, out, errs)
		}
		return m[1]
	}
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	before := check("2 keys", `just before FLUSHALL at \S+`, "--before", "FLUSHALL")
	check("2 keys", "the newest one up to "+regexp.QuoteMeta(before), "--time", before)
	check("1 key", `the newest one up to \S+`, "--time", check("1 key", "the newest one"))
}
