package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/replgroup"
)

const failoverHelp = `Usage: kevy cluster failover [flags]

Makes another node that is in sync the primary of a replica group. No acknowledged write is lost. The
command shows what will happen, and asks before it changes anything.
`

func failoverCommand() *command {
	return &command{
		name: "failover", summary: "make another node the primary",
		help: failoverHelp, exitCodes: changeExitCodes, outputs: []jsonOutput{prints[plannedChange]("")},
		define: func(t *tool) (func() error, func() int) {
			to := t.flags.String("to", "", "the new primary, as `HOST:PORT`; default: any node that is in sync")
			force := t.flags.Bool("force", false, "also if the primary can't commit its writes, or runs an endless script")
			c := newChangeTool(t, "")
			return c.check, func() int { return c.failover(*to, *force) }
		},
	}
}

// failover runs kevy cluster failover: it finds the primary, and sends it FAILOVER.
func (c *clusterTool) failover(to string, force bool) int {
	status, err := askNode[replgroup.Status](c, "CLUSTER.STATUS")
	if err != nil {
		return c.fail(err)
	}
	i := slices.IndexFunc(status.Nodes, func(n replgroup.NodeStatus) bool { return n.Primary })
	if i < 0 {
		return c.fail(errors.New("the group has no primary; kevy cluster status says why"))
	}
	primary, request, successor := &status.Nodes[i], []string{"FAILOVER"}, "another node that is in sync"

	if to != "" {
		i := slices.IndexFunc(status.Nodes, func(n replgroup.NodeStatus) bool { return n.Addr() == to })
		if i < 0 {
			return c.fail(fmt.Errorf("--to: the group has no node %q; kevy cluster status lists the nodes", to))
		}
		request, successor = append(request, "TO", status.Nodes[i].Host, strconv.Itoa(status.Nodes[i].Port)), to
	}
	plan := replgroup.Plan{Steps: []string{fmt.Sprintf("The primary %s hands over to %s.", primary.Addr(), successor)}}
	if force {
		request = append(request, "FORCE")
		plan.Steps = append(plan.Steps,
			"If the primary can't commit its last writes, its clients are disconnected, and a running script is undone.")
	}

	if primary.ID != status.Self.ID {
		c.server.Addr = c.addrOf(&primary.Peer)
	}
	return c.carryOut(plan, "Fail over?", request)
}
