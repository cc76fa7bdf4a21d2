package clusters

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// pastTool runs kevy with arguments, answers its question with yes, and returns its output.
func pastTool(t *testing.T, args ...string) (out string, err error) {
	t.Helper()
	binary, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), binary, args...)
	cmd.Stdin = strings.NewReader("y\n")
	text, err := cmd.CombinedOutput()
	return string(text), err
}

// mustPrint runs a tool, which must succeed and print want. It returns the output.
func mustPrint(t *testing.T, want string, args ...string) string {
	t.Helper()
	out, err := pastTool(t, args...)
	if err != nil || !strings.Contains(out, want) {
		t.Fatalf("%q: %v\n%s", args, err, out)
	}
	return out
}

// expectReply checks that a node's reply begins with want.
func expectReply(t *testing.T, n *group.Node, want string, args ...string) {
	t.Helper()
	if r, err := n.Do(args...); err != nil || !strings.HasPrefix(r.Text(), want) {
		t.Errorf("%q: %q, %v; want %q", args, r.Text(), err, want)
	}
}

// endOfMillisecond returns a time after all earlier writes and before all later ones.
func endOfMillisecond() string {
	now := time.Now().UnixMilli()
	for time.Now().UnixMilli() <= now {
		time.Sleep(time.Millisecond)
	}
	return strconv.FormatInt(now, 10)
}

func TestPastOfACluster(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	archive, restored := "file://"+t.TempDir(), filepath.Join(t.TempDir(), "new")
	c := group.StartCluster(t, group.Options{Nodes: 1, Flags: []string{
		"--cluster-failover-time", "10s", "--archive-url", archive, "--archive-interval", "200ms",
	}})
	first, second := c.Groups[0].Nodes[0], c.AddGroup("g2", 1).Nodes[0]

	// Key b stays in the first group, and key a moves to the second.
	first.Must("SET", "a", "good")
	first.Must("SET", "b", "good")
	good := endOfMillisecond()
	first.Must("SET", "a", "bad")
	first.Must("DEL", "b")
	mustPrint(t, "moved", "cluster", "rebalance", "--addr", first.Addr())
	expectReply(t, first, "MOVED", "PAST.AT", good, "GET", "a")
	expectReply(t, second, "good", "PAST.AT", good, "GET", "a")
	got := second.Must("PAST.LOG", "a", "TEXT").Elems
	if len(got) != 2 || !strings.HasSuffix(got[1].Text(), "SET a good") {
		t.Errorf("PAST.LOG: %v", got)
	}

	// An undo covers both groups, and so does its ID.
	out := mustPrint(t, "Changed 2 keys", "undo", "--addr", second.Addr(), "--since", good)
	expectReply(t, second, "good", "GET", "a")
	expectReply(t, first, "good", "GET", "b")
	undone := endOfMillisecond()
	id := strings.TrimSpace(out[strings.LastIndex(out, " "):])
	mustPrint(t, "Changed 2 keys", "undo", "--addr", first.Addr(), "--id", id)
	expectReply(t, second, "bad", "GET", "a")
	first.Must("SET", "b", "again")
	first.Must("FLUSHALL")
	second.Must("FLUSHALL")
	mustPrint(t, "Changed 2 keys", "undo", "--addr", first.Addr(), "--command", "FLUSHALL")

	// The newest command is that of all groups.
	first.Must("SET", "b", "older")
	endOfMillisecond()
	second.Must("SET", "a", "newer")
	mustPrint(t, "Changed 1 key", "undo", "--addr", first.Addr(), "--command", "SET")
	expectReply(t, first, "older", "GET", "b")
	expectReply(t, second, "bad", "GET", "a")

	mergeInCluster(t, first, second)
	historyOfCluster(t, first, second)
	evictInCluster(t, first, second)

	// The archives reach later times although nobody writes.
	idle := endOfMillisecond()
	c.Wait("the archives", func() error {
		if out, err := pastTool(t, "restore", "--cluster", "--from", archive, "--time", idle, "--dry-run"); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	out = mustPrint(t, "", "restore", "--cluster", "--from", archive, "--time", undone, "--to", restored, "--json")

	// The past of a group that is gone is in its archive.
	mustPrint(t, "moved", "cluster", "drain", "g2", "--addr", first.Addr())
	second.Stop()
	expectReply(t, first, "good", "PAST.AT", undone, "GET", "a")
	first.Stop()
	checkRestoredCluster(t, out)
}

// historyOfCluster checks that the flushes of two groups are one row, whose undo covers both.
func historyOfCluster(t *testing.T, first, second *group.Node) {
	mustPrint(t, "SET a newer", "history", "a", "--addr", first.Addr())
	first.Must("FLUSHALL")
	second.Must("FLUSHALL")
	out := mustPrint(t, " 1 FLUSHALL", "history", "--count", "1", "--addr", second.Addr())
	_, command, _ := strings.Cut(out, " kevy ")
	mustPrint(t, "Changed 4 keys", strings.Fields(command)...)
}

// evictInCluster checks that the command which one full group's refusal offers finishes the undo.
func evictInCluster(t *testing.T, first, second *group.Node) {
	second.Must("SETRANGE", "large:{a}", "500000", "x")
	first.Must("FLUSHALL")
	endOfMillisecond()
	second.Must("FLUSHALL")
	second.Must("SETRANGE", "page:{a}", "900000", "x")
	second.Must("EXPIRE", "page:{a}", "9000")
	used, _ := client.ParseInfo(second.Must("INFO", "memory").Text()).Int("used_memory")
	second.Must("CONFIG", "SET", "maxmemory-policy", "volatile-lru", "maxmemory", fmt.Sprint(used+200_000))
	defer second.Must("CONFIG", "SET", "maxmemory", "0")

	out, _ := pastTool(t, "undo", "--addr", first.Addr(), "--command", "FLUSHALL")
	_, offered, found := strings.Cut(out, "To make room by evicting keys:\n  kevy ")
	if !found {
		t.Fatalf("the undo offers no --evict:\n%s", out)
	}
	mustPrint(t, "Evicted 1 key, and none", strings.Fields(offered)...)
	expectReply(t, second, "x", "GETRANGE", "large:{a}", "-1", "-1")
}

// mergeInCluster checks that kevy undo adds up the reports of two groups, and that the command
// which it offers merges in both.
func mergeInCluster(t *testing.T, first, second *group.Node) {
	since := endOfMillisecond()
	for key, n := range map[string]*group.Node{"n:{b}": first, "n:{a}": second} {
		c := wire.DialT(t, n.Addr())
		wire.Text(t, c, "CLIENT", "SETNAME", "bad-"+key[3:4])
		wire.Text(t, c, "INCRBY", key, "100")
		n.Must("INCR", key)
	}

	// Each group knows one of the names.
	out := mustPrint(t, "A merge resolves 2 of 2 conflicts.", "undo", "--addr", first.Addr(), "--since", since,
		"--client", "bad-a", "--client", "bad-b", "--client", "typo")
	for _, want := range []string{`"n:"  0 keys  2 conflicts`, "\n\n\"typo\" wrote nothing in this span.\nThese"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
	_, offered, _ := strings.Cut(out, "To merge:\n  kevy ")
	mustPrint(t, "Changed 2 keys, with 0 conflicts", strings.Fields(offered)...)
	if a, b := second.Must("GET", "n:{a}").Text(), first.Must("GET", "n:{b}").Text(); a != "1" || b != "1" {
		t.Errorf("the merge has made the counters %s and %s", a, b)
	}

	// The command that follows an undo of the newest flush means the same flush.
	first.Must("FLUSHALL")
	second.Must("FLUSHALL")
	second.Must("INCRBY", "n:{a}", "5")
	out = mustPrint(t, "Changed 3 keys, with 1 conflict", "undo", "--addr", first.Addr(), "--command", "FLUSHALL")
	_, offered, _ = strings.Cut(out, "To merge:\n  kevy ")
	mustPrint(t, "Changed 1 key, with 0 conflicts", strings.Fields(offered)...)
	expectReply(t, second, "6", "GET", "n:{a}")
}

// checkRestoredCluster starts a new cluster from the directories that the output of
// `kevy restore --json` names, and reads a key of each group.
func checkRestoredCluster(t *testing.T, out string) {
	var result struct{ Groups []struct{ Group, To string } }
	if err := json.Unmarshal([]byte(out), &result); err != nil || len(result.Groups) != 2 {
		t.Fatalf("%v\n%s", err, out)
	}
	next := group.NewCluster(t, group.Options{Flags: []string{"--cluster-failover-time", "10s"}})
	for i, dir := range result.Groups {
		g := next.NewGroup(dir.Group, proc.Loopback)
		if g.Nodes[0].Dir = dir.To; i == 0 {
			g.Found()
		}
		g.Join()
	}
	for i, key := range []string{"b", "a"} {
		next.Wait("key "+key, func() error {
			r, err := next.Groups[i].Nodes[0].Do("GET", key)
			if err == nil && r.Text() != "good" {
				err = fmt.Errorf("it is %q", r.Text())
			}
			return err
		})
	}
}
