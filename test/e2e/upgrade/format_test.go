package upgrade

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// newFormat is the value of data_format in INFO that today's version prefers.
var newFormat = strconv.Itoa(dataformat.Newest())

// replTimeout is the nodes' repl-timeout in seconds. A primary waits so long for older replicas.
const replTimeout = 3

// wantOldFormat checks that no upgraded node writes the new format while another node can't read
// it.
func (r *rolling) wantOldFormat() {
	r.t.Helper()
	isOld := func(n *group.Node) bool {
		return slices.ContainsFunc(proc.Releases, func(old proc.Release) bool {
			return strings.HasSuffix(n.Binary, old.Commit) && old.Format < dataformat.Newest()
		})
	}
	if !slices.ContainsFunc(r.nodes, isOld) {
		return
	}
	for _, n := range r.nodes {
		if isOld(n) || !n.Running() {
			continue
		}
		if got := n.Info("data_format"); got == newFormat {
			r.t.Fatalf("node %s has the format %s, although another node is not upgraded", n.Name, got)
		}
	}
}

// forceFormat sets data-format on an upgraded primary. It must go on waiting for the old nodes,
// because without them no write is committed.
func (r *rolling) forceFormat(primary *group.Node) {
	r.t.Helper()
	primary.Must("CONFIG", "SET", "data-format", newFormat)
	r.passed(primary, "is told to use the new format")
	primary.Must("CONFIG", "SET", "data-format", "auto")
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
