package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
)

const statusHelp = `Usage: kevy cluster status [flags]

Shows a replica group as one node sees it: who is the primary, who is in sync, and what is wrong. The
node answers also while the group or etcd is down.

In a cluster it asks a node of each group, and shows the groups with their slots, keys and memory, the
moves, and what is wrong. The exit code is then that of the whole cluster.
`

const statusExitCodes = `Exit codes: 0 healthy, 1 the node does not answer or is in no group, 2 a wrong flag, 3 the group takes
writes but has a problem, 4 it takes no writes, or the node can't tell. With --ready: 0 the node is
ready, 3 or 4 it is not.
`

// The values of groupStatus.Health.
const (
	healthy  = "healthy"
	degraded = "degraded"
	down     = "down"
)

// healthOf returns the verdict on a group or a cluster.
func healthOf(writes health.Writes, problems int) string {
	switch {
	case writes != health.Yes:
		return down
	case problems > 0:
		return degraded
	}
	return healthy
}

var exitOfHealth = map[string]int{healthy: exitOK, degraded: exitDegraded, down: exitDown}

// groupStatus is the output of kevy cluster status --json.
type groupStatus struct {
	Health string `json:"health"`
	replgroup.Status
	Cluster *clusterStatus `json:"cluster,omitempty"` // Health is then that of the cluster
}

func statusCommand() *command {
	return &command{
		name: "status", summary: "show who is the primary, who is in sync, and what is wrong",
		help: statusHelp, exitCodes: statusExitCodes,
		outputs: []jsonOutput{prints[groupStatus]("with a login"), prints[readiness]("with --ready and no valid login")},
		define: func(t *tool) (func() error, func() int) {
			groupOnly := t.flags.Bool("group", false, "in a cluster: show only the group of this node, with its nodes")
			readyOnly := t.flags.Bool("ready", false, "for readiness probes: succeed if reads and deletions work and this "+
				"node is in sync, whatever is wrong with other nodes; needs no password")
			c := newClusterTool(t)
			check := func() error {
				t.isProbe = *readyOnly
				return c.check()
			}
			return check, func() int { return c.status(*groupOnly, *readyOnly) }
		},
	}
}

// status runs kevy cluster status.
func (c *clusterTool) status(groupOnly, readyOnly bool) int {
	status, err := askNode[replgroup.Status](c, "CLUSTER.STATUS")
	switch {
	case err == nil:
		status.Complete()
	case readyOnly && refusedWith(err, "NOAUTH", "WRONGPASS", "NOPERM"):
		return c.readyWithoutLogin(err)
	case refusedWith(err, "WRONGPASS"):
		return c.fail(fmt.Errorf("%w With cluster-share-users, a restart changes no password: try the former one", err))
	}

	// A single server with cluster-enabled is in no group, but has a map.
	_, refused := errors.AsType[client.Error](err)
	if (status.Joined || refused) && !groupOnly && !readyOnly {
		if m := c.clusterMap(); m != nil {
			s := c.askGroups(m)
			whole := groupStatus{s.health, status, s}
			text := bytes.NewBuffer(s.text())
			whole.writeNotes(text)
			return cmp.Or(c.print(whole, text.Bytes), exitOfHealth[s.health])
		}
	}
	if err != nil {
		return c.fail(err)
	}

	s := groupStatus{Health: healthOf(status.TakesWrites, len(status.Problems)), Status: status}
	code := exitOfHealth[s.Health]
	if readyOnly && s.TakesDeletions {
		code = exitDegraded
		if s.Ready() {
			code = exitOK
		}
	}
	return cmp.Or(c.print(s, s.text), code)
}

// refusedWith reports whether err is an error reply with one of the given first words.
func refusedWith(err error, codes ...string) bool {
	reply, _ := errors.AsType[client.Error](err)
	code, _, _ := strings.Cut(string(reply), " ")
	return slices.Contains(codes, code)
}

// readiness is the output of kevy cluster status --ready --json without a valid login.
type readiness struct {
	Ready bool `json:"ready"`
}

// readyWithoutLogin runs kevy cluster status --ready after the node has refused the login. A pod
// keeps the old password in its environment until it restarts.
func (c *clusterTool) readyWithoutLogin(refusal error) int {
	c.server.User, c.server.Password = "", ""
	reply, err := c.send("CLUSTER.READY")
	if err != nil {
		return c.fail(refusal) // an older kevy lacks the command
	}
	text, code := "The node is not ready.\n", exitDown
	if reply == "1" {
		text, code = "The node is ready.\n", exitOK
	}
	return cmp.Or(c.print(readiness{code == exitOK}, func() []byte { return []byte(text) }), code)
}

// text returns the screen: the verdict, the nodes and the problems.
func (s *groupStatus) text() []byte {
	var b bytes.Buffer
	verdict := map[string]string{
		healthy:  "is healthy",
		degraded: "takes writes, but has " + counted(int64(len(s.Problems)), "problem"),
		down:     "takes no writes",
	}
	if s.TakesWrites == health.Unknown {
		verdict[down] = "may take no writes: this node can't tell"
	} else if s.TakesDeletions {
		verdict[down] = "takes no writes, except deletions"
	}
	fmt.Fprintf(&b, "Group %s %s.\n", harmless(s.Name), verdict[s.Health])

	if r := s.Record; r != nil {
		primary := "none"
		if p, ok := r.Node(r.Primary); ok {
			primary = harmless(p.Addr())
		}
		fmt.Fprintf(&b, "Primary: %s, epoch %d. In sync: %d of %d, at least %d needed.\n\n",
			primary, r.Epoch, s.NodesInSync(), len(s.Nodes), r.Copies)
		s.writeNodes(&b)
	}

	if len(s.Problems) > 0 {
		b.WriteString("\n")
		writeList(&b, "Problems:", s.Problems)
	}
	s.writeNotes(&b)
	return b.Bytes()
}

// writeNotes writes the notes of the node that was asked.
func (s *groupStatus) writeNotes(b *bytes.Buffer) {
	if len(s.Notes) > 0 {
		b.WriteString("\n")
		writeList(b, "Notes:", s.Notes)
	}
}

// writeNodes writes the table of the nodes.
func (s *groupStatus) writeNodes(b *bytes.Buffer) {
	rows := [][]string{{"NODE", "ID", "ROLE", "IN SYNC", "HEARD", "CHANGES", "VERSION", "NOTE"}}
	byAddress := func(a, b replgroup.NodeStatus) int { return strings.Compare(a.Addr(), b.Addr()) }
	for _, n := range slices.SortedStableFunc(slices.Values(s.Nodes), byAddress) {
		role, inSync := "replica", "no"
		if n.Primary {
			role = "primary"
		}
		if n.InSync {
			inSync = "yes"
		}

		heard := "now"
		switch {
		case n.ID == s.Self.ID:
			heard = "this node"
		case !n.Reachable:
			heard = "not for " + max(n.Silent, time.Second).Round(time.Second).String()
		}

		note := n.Note
		if n.Behind >= time.Second {
			note = strings.TrimSuffix(n.Behind.Round(time.Second).String()+" behind; "+note, "; ")
		}

		rows = append(rows, []string{
			n.Addr(), n.ID[:min(len(n.ID), replgroup.ShortID)], role, inSync, heard,
			strconv.FormatUint(n.Frames, 10), n.Version, note,
		})
	}
	writeTable(b, rows)
}

// writeTable writes rows of text from nodes in columns.
func writeTable(b *bytes.Buffer, rows [][]string) {
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	for _, cells := range rows {
		for i := range cells {
			cells[i] = harmless(cells[i])
		}
		fmt.Fprintln(w, strings.Join(cells, "\t"))
	}
	_ = w.Flush() // a Builder does not fail

	for line := range strings.Lines(table.String()) {
		b.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
}

// harmless returns text from a node with its control characters written as escapes, so that the
// text can't add lines or command the terminal.
func harmless(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strconv.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}
