package upgrade

import (
	"strings"
	"testing"
)

// TestUndoOnOldServer: today's kevy undo works with a released server, and names the flags that
// such a server lacks.
func TestUndoOnOldServer(t *testing.T) {
	fromEachRelease(t, func(t *testing.T, old, now string) {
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
	})
}
