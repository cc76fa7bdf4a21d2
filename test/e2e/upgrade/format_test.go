package upgrade

import (
	"fmt"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
)

// The values of data_format in INFO: what the releases read, and what today's version prefers.
const oldFormat, newFormat = "4", "5"

// replTimeout is the nodes' repl-timeout in seconds. A primary waits so long for older replicas.
const replTimeout = 3

// wantOldFormat checks that no upgraded node writes the new format while another node is old.
func (r *rolling) wantOldFormat() {
	r.t.Helper()
	isOld := func(n *group.Node) bool { return n.Binary != r.now }
	if !slices.ContainsFunc(r.nodes, isOld) {
		return
	}
	for _, n := range r.nodes {
		if isOld(n) || !n.Running() {
			continue
		}
		if got := n.Info("data_format"); got != oldFormat {
			r.t.Fatalf("node %s has the format %s, although another node is not upgraded", n.Name, got)
		}
	}
}

// outlastTimeout lets the load run until only the old nodes are a reason to keep the old format.
func (r *rolling) outlastTimeout() {
	r.t.Helper()
	time.Sleep(replTimeout * time.Second)
	r.load.advance()
	r.wantOldFormat()
}

// waitNewFormat waits until the nodes have changed to the new format by themselves, and the writers
// have written in that format.
func (l *load) waitNewFormat(nodes ...*group.Node) {
	l.t.Helper()
	for _, n := range nodes {
		n.Group().Wait("the new format on node "+n.Name, func() error {
			if got := n.Info("data_format"); got != newFormat {
				return fmt.Errorf("it has %s: %s", got, n.Info("data_format_reason"))
			}
			return nil
		})
	}
	l.advance()
}
