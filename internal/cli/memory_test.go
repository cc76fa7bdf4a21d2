package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// runWithin runs a tool with so many bytes of memory, or with 0 with that of the system. It returns
// the exit code and the output.
func runWithin(t *testing.T, room int64, c *command, args ...string) string {
	t.Helper()
	var out strings.Builder
	tool, check, run := c.newTool(streams{stdout: &out, stderr: &out})
	if room > 0 {
		tool.memory = spare.Fixed(room)
	}
	if err := errors.Join(tool.parseFlags(args), check()); err != nil {
		t.Fatal(err)
	}
	code := run()
	return fmt.Sprintf("exit code %d\n%s", code, &out)
}

// storeOfManyKeys returns a directory with 300 KB of keys in two databases, a library, and two
// snapshot sets. Keys have changed between the sets, and the second one has lost a few.
func storeOfManyKeys(t *testing.T) string {
	t.Helper()
	dir, clock := t.TempDir(), &gate.Clock{MS: 1_000_000}
	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Log: log.Options{Dir: dir, Shards: 2, SegmentBytes: 1 << 20}, Databases: 2,
		Snapshots: &upkeep.Policy{Keep: 2, History: time.Hour},
	})
	if err != nil {
		t.Fatal(err)
	}
	s := gate.Over(t, e, vfs.OS(), clock)
	for i := range 300 {
		s.Do(fmt.Sprintf("SET k%d %s", i, strings.Repeat("v", 1000)))
		s.Do(fmt.Sprintf("HSET h%d f 1", i%20))
	}
	s.Do("APPEND k299 " + strings.Repeat("v", 20_000))
	if err := e.Snapshots().Save(); err != nil {
		t.Fatal(err)
	}

	clock.Advance(10)
	s.Do("DEL k0 k1 k2")
	s.Do(`FUNCTION LOAD '#!lua name=lib\nredis.register_function("f", function() end)'`)
	for i := range 20 {
		s.Do(fmt.Sprintf("MOVE k%d 1", 10+i))
		s.Do(fmt.Sprintf("HSET h%d f 2", i))
	}
	lost := effect.Effect{Op: effect.Del, Args: [][]byte{[]byte("k100"), []byte("k101"), []byte("k102")}}
	s.Spoil(func(ks *state.Keyspace) { _, _ = ks.Fold(&lost) })
	if err := errors.Join(e.Snapshots().SaveAfter(), e.Close(true)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestPassesChangeNoOutput gives verify and diff less memory than one state takes.
func TestPassesChangeNoOutput(t *testing.T) {
	dir := storeOfManyKeys(t)
	for _, c := range []struct {
		command    *command
		args, want string
	}{
		{verifyCommand(), "DIR", "314 keys, digest"},
		{verifyCommand(), "--deep DIR", "missing keys: 3, such as"},
		{diffCommand(), "DIR@before:DEL latest", "21 added, 26 removed, 20 changed"},
		{diffCommand(), "DIR@before:DEL latest --json --db 1", `"db":1,"key":"k29"`},
		{diffCommand(), "DIR@empty latest --format resp", "FUNCTION"},
		{diffCommand(), "DIR@latest --from-log", "3 added, 0 removed"},
		{diffCommand(), "DIR@empty latest --prefix k*", "is not a pattern"},
	} {
		args := strings.Fields(strings.Replace(c.args, "DIR", dir, 1))
		whole := runWithin(t, 1<<30, c.command, args...)
		if !strings.Contains(whole, c.want) {
			t.Errorf("%s: %s\nwant %s", c.args, whole[max(len(whole)-500, 0):], c.want)
		}
		if inPasses := runWithin(t, 250<<10, c.command, args...); inPasses != whole {
			t.Errorf("%s: in passes %.500s\nat once %.500s", c.args, inPasses, whole)
		}
	}
}

// TestToolsRefuseInTime checks that a lack of memory is no damage, and leaves nothing behind.
func TestToolsRefuseInTime(t *testing.T) {
	dir, to := storeOfManyKeys(t), filepath.Join(t.TempDir(), "restored")
	refused := func(what, got string) {
		t.Helper()
		if !strings.HasPrefix(got, "exit code 1") || !strings.Contains(got, what) ||
			!strings.Contains(got, "in another container") {
			t.Error(got)
		}
	}
	refused(`the key "k`, runWithin(t, 900, verifyCommand(), dir))
	refused(`the key "k`, runWithin(t, 900, diffCommand(), dir+"@empty", "latest", "--prefix", "k"))
	refused("this command", runWithin(t, 250<<10, restoreCommand(), "--from", dir, "--to", to))
	refused("this command", runWithin(t, 250<<10, restoreCommand(), "--from", dir, "--from-log", "--to", to))
	if _, err := os.Stat(to); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the target of the refused restore: %v", err)
	}
	got := runWithin(t, 1<<20, restoreCommand(), "--from", dir, "--to", to)
	if !strings.HasPrefix(got, "exit code 0") {
		t.Error(got)
	}
}

// TestCommandsCountAsMemory has room for a large key, but not for its command in a tmpfs too.
func TestCommandsCountAsMemory(t *testing.T) {
	from := storeOfManyKeys(t) + "@empty"
	for format, want := range map[string]string{"text": "10 added", "resp": `the key "k299" needs more memory`} {
		got := runWithin(t, 34<<10, diffCommand(), from, "latest", "--prefix", "k29", "--db", "0", "--format", format)
		if !strings.Contains(got, want) {
			t.Errorf("%s: %.300s", format, got)
		}
	}
}
