package cli

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/testkit/proc"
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

// TestNoRepeatedFlagIsDropped gives each flag of each tool two values. The flag must be a list, or
// a message must name it.
func TestNoRepeatedFlagIsDropped(t *testing.T) {
	values := map[string][2]string{"bool": {"true", "false"}, "duration": {"1s", "2s"}}
	tree().walk(func(c *command) {
		if c.define == nil {
			return
		}
		declared, _, _ := c.newTool(streams{})
		declared.flags.VisitAll(func(f *pflag.Flag) {
			_, isList := f.Value.(pflag.SliceValue)
			pair := cmp.Or(values[f.Value.Type()], [2]string{"1", "2"})
			for second, isNamed := range map[string]bool{pair[0]: false, pair[1]: !isList} {
				var said strings.Builder
				tl, _, _ := c.newTool(streams{stderr: &said})
				fmt.Fprint(&said, tl.parseFlags([]string{"--" + f.Name + "=" + pair[0], "--" + f.Name + "=" + second}))
				if strings.Contains(said.String(), f.Name+" is given twice") != isNamed {
					t.Errorf("%s --%s=%s --%[2]s=%[4]s: %s", c.path(), f.Name, pair[0], second, &said)
				}
			}
		})
	})
}

// TestRepeatedFlags checks which repeated flags end a tool, and which only cause a warning.
func TestRepeatedFlags(t *testing.T) {
	addr := proc.ForTest(t).Addr
	for _, tc := range []struct {
		line string
		code int
		want string
	}{
		{"undo --addr $SERVER --since -1h --since -2h", exitUsage, "--since is given twice"},
		{"restore --from a --from b --dry-run", exitUsage, "--from is given twice"},
		{"diff a@empty @latest --prefix a --prefix b", exitUsage, "--prefix is given twice"},
		{"ping --addr $SERVER --user a --login-user b", exitOK, "warning: --login-user is given twice"},
		{"ping --addr 6379 --addr $SERVER", exitOK, "warning: --addr is given twice"},
		{"feed relay --from $SERVER --to - --check --db 1 --db 2", exitOK, "flag=--db"},
		{"verify none --password a", exitFailed, "warning: --password has no effect"},
	} {
		if code, printed := runHere(t, tc.line, addr); code != tc.code || !strings.Contains(printed, tc.want) {
			t.Errorf("kevy %s: exit code %d: %s", tc.line, code, printed)
		}
	}
}
