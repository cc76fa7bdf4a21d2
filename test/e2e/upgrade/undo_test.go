package upgrade

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// TestUndoOnOldServer: today's kevy undo works with a released server, and names the flags that
// such a server lacks.
func TestUndoOnOldServer(t *testing.T) {
	old, now := beforeCommands(t)
	n := single(t, old)
	n.Start()
	n.Must("MSET", "a", "1", "b", "1")
	n.Must("FLUSHALL")
	n.Must("INCRBY", "b", "5")
	undo := "undo --addr " + n.Addr() + " --command FLUSHALL --yes "

	for flags, lacks := range map[string]string{
		"--on-conflict merge": "--on-conflict", "--partial": "--partial",
		"--client a --client b": "a repeated --client", "--user a --user b": "a repeated --user",
	} {
		err := run(now, strings.Fields(undo+flags)...)
		if err == nil || !strings.Contains(err.Error(), "older version of kevy, which lacks "+lacks) {
			t.Errorf("%s: %v", flags, err)
		}
	}
	out := tool(t, now, strings.Fields(undo+"--on-conflict keep")...)
	if !strings.Contains(out, "Changed 1 key, with 1 conflict.") || !strings.Contains(out, "It can't merge") {
		t.Errorf("the undo prints:\n%s", out)
	}
	if got := n.Must("GET", "a").Text(); got != "1" {
		t.Errorf("after the undo the key is %q", got)
	}
}

// TestMergeOnOldServer: today's kevy undo merges on the first release that can.
func TestMergeOnOldServer(t *testing.T) {
	tier.Full(t)
	n := single(t, proc.Release{Commit: "3476c82"}.Build(t))
	n.Start()
	n.Must("SET", "n", "1")
	n.Must("FLUSHALL")
	n.Must("INCRBY", "n", "5")
	out := tool(t, today(t), "undo", "--addr", n.Addr(), "--command", "FLUSHALL", "--on-conflict", "merge", "--yes")
	if got := n.Must("GET", "n").Text(); got != "6" {
		t.Errorf("after the merge the key is %q:\n%s", got, out)
	}
}
