package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/group"
)

// newestMarker reads the newest marker in the directory of a node.
func newestMarker(t *testing.T, n *group.Node) *slot.Marker {
	t.Helper()
	h, err := history.Open(history.Source{Dir: n.Dir})
	must(t, err)
	defer h.Close()
	m, err := h.NewestMarker(nil)
	must(t, err)
	return m
}

// awaitFormat waits until the nodes would log their next write in the format that has ids.
func awaitFormat(nodes ...*group.Node) {
	for _, n := range nodes {
		n.Group().Wait("the new format", func() error {
			if n.Info("data_format") != newFormat {
				return fmt.Errorf("node %s: %s", n.Name, n.Info("data_format_reason"))
			}
			return nil
		})
	}
}

// TestGroupsOfAReleaseGetIDs lets a release drain and forget a group, and found another one with
// the same name. Its markers and archives have no ids. After an upgrade node by node, the two
// groups are told apart all the same, and the next move logs ids.
func TestGroupsOfAReleaseGetIDs(t *testing.T) {
	old, now := beforeCommands(t)
	archive := "file://" + t.TempDir()
	c := group.StartCluster(t, group.Options{Nodes: 1, Binary: old, Flags: nodeFlags(archive)})
	first := c.Groups[0].Nodes[0]
	cluster := func(args ...string) {
		tool(t, first.Binary, append(append([]string{"cluster"}, args...), "--addr", first.Addr(), "--yes")...)
	}
	grow := func() *group.Node {
		n := c.AddGroup("g2", 1).Nodes[0]
		cluster("rebalance")
		return n
	}

	// The key a is in the second half of the slots.
	forgotten := grow()
	forgotten.Must("SET", "a", "deleted")
	full := endOfMillisecond()
	forgotten.Must("DEL", "a")
	cluster("drain", "g2")
	forgotten.Stop()
	cluster("forget", "g2")
	second := grow()
	before, err := first.Map()
	must(t, err)

	for _, n := range []*group.Node{second, first} {
		n.Stop()
		n.Binary = now
		n.Start()
		waitHealthy(n)
	}
	if got := second.Must("PAST.AT", full, "GET", "a").Text(); got != "deleted" {
		t.Errorf("PAST.AT in the time of the forgotten group: %q", got)
	}
	tool(t, now, "undo", "--addr", first.Addr(), "--since", full, "--yes")
	if got := second.Must("GET", "a").Text(); got != "deleted" {
		t.Errorf("after the undo the key is %q", got)
	}
	undone := endOfMillisecond()
	for _, ms := range []string{undone, full} {
		c.Wait("the archives", func() error {
			return run(now, "restore", "--cluster", "--from", archive, "--time", ms, "--dry-run")
		})
	}

	// The ids are those that the records of the release imply.
	awaitFormat(first, second)
	cluster("drain", "g2")
	if line := first.Must("INFO", "topology").Text(); !strings.Contains(line, ",id="+before.GroupID("g2")) {
		t.Errorf("INFO lacks the id %s:\n%s", before.GroupID("g2"), line)
	}
	first.Stop()
	m := newestMarker(t, first)
	if last := m.Arrivals[len(m.Arrivals)-1]; m.GroupID != before.GroupID("g1") || last.FromID != before.GroupID("g2") {
		t.Errorf("the marker has the ids %q and %q", m.GroupID, last.FromID)
	}
}
