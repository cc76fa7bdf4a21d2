package cli

import (
	"fmt"

	"github.com/kevydb/kevy/internal/cluster/rebalance"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

const assignHelp = `Usage: kevy cluster assign GROUP [flags]

Gives the slots that have no owner to a replica group. That is needed after a group was restored from
a backup that is older than some of its moves. The keys come from the newest state in any group's log
or archive. The command shows what will happen and what may be lost, and asks before it changes anything.
`

func assignCommand() *command {
	return &command{
		name: "assign", summary: "give the slots without an owner to a group",
		help: assignHelp, exitCodes: changeExitCodes, outputs: []jsonOutput{prints[plannedChange]("")},
		define: func(t *tool) (func() error, func() int) {
			c := newChangeTool(t, "the replica group, by its cluster-group")
			return c.check, func() int { return c.assign(t.flags.Arg(0)) }
		},
	}
}

// assign runs kevy cluster assign. The group's primary does the work.
func (c *clusterTool) assign(group string) int {
	text, err := c.send("CLUSTER.MAP")
	if err != nil {
		return c.fail(err)
	}
	m, err := topology.Decode([]byte(text))
	if err != nil {
		return c.fail(err)
	}
	if m.Topology.Group(group) == nil {
		return c.fail(rebalance.UnknownGroup(m.Topology, group))
	}
	primary, ok := m.Primary(group)
	if !ok {
		return c.fail(fmt.Errorf("the replica group %s has no primary", group))
	}

	c.server, c.patient = c.server.At(c.addrOf(&primary)), true
	return c.change("Assign the slots?", "CLUSTER.ASSIGN")
}
