package clusters

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// startFeedTool runs kevy feed until the test ends. It returns a function that reads the values
// that the tool has printed for each list.
func startFeedTool(t *testing.T, args ...string) (lists func() map[string][]string) {
	t.Helper()
	binary, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), binary, append([]string{"feed"}, args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "KEVY_REQUIREPASS=secret"), out, t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait(); out.Close() })

	return func() map[string][]string {
		text, _ := os.ReadFile(out.Name())
		lists := map[string][]string{}
		for line := range strings.Lines(string(text)) {
			var e struct{ Argv, Cmd []string }
			if json.Unmarshal([]byte(line), &e) != nil {
				break // the tool is writing this line
			}
			if argv := append(e.Argv, e.Cmd...); len(argv) > 1 {
				lists[argv[1]] = append(lists[argv[1]], strings.Join(slices.Delete(argv, 1, 2), " "))
			}
		}
		return lists
	}
}

// TestFeedOfACluster: the relay and kevy feed tail print each change once and in order, while a
// group joins, gets slots, fails over and is drained.
func TestFeedOfACluster(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := group.StartCluster(t, group.Options{Nodes: 1, Password: "secret", Flags: []string{
		"--cluster-failover-time", "10s",
	}})
	first := c.Groups[0].Nodes[0]
	tools := []func() map[string][]string{
		startFeedTool(t, "tail", "--json", "--addr", first.Addr()),
		startFeedTool(t, "relay", "--emit", "changes", "--from", first.Addr(), "--to", "-"),
	}
	for _, lists := range tools {
		c.Wait("the tool has begun", func() error {
			if first.Must("SET", "begun", "1"); lists()["begun"] == nil {
				return os.ErrNotExist
			}
			return nil
		})
	}

	// The keys a and b are in the last and in the first half of the slots.
	var want []string
	push := func() {
		value := strconv.Itoa(len(want))
		want = append(want, "RPUSH "+value)
		for _, key := range []string{"a", "b"} {
			c.Wait("the write of "+key, func() error {
				r, err := c.Owner(slot.Of([]byte(key))).WaitPrimary().Do("RPUSH", key, value)
				if err != nil {
					t.Fatal(err)
				}
				return r.Err()
			})
		}
	}
	move := func(args ...string) {
		if out, err := moveTool(t, first, "y\n", args...); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
		push()
	}
	push()
	second := c.AddGroup("g2", 2)
	move("rebalance")
	old := second.WaitInSync()
	old.Must("FAILOVER")
	second.WaitPrimary(second.Others(old)...)
	push()
	move("drain", "g2")

	for _, lists := range tools {
		c.Wait("the tool has all changes", func() error {
			if got := lists(); !slices.Equal(got["a"], want) || !slices.Equal(got["b"], want) {
				return fmt.Errorf("a has %q and b has %q, want %q", got["a"], got["b"], want)
			}
			return nil
		})
	}
}
