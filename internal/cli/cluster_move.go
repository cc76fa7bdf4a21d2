package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/cluster/rebalance"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

const rebalanceHelp = `Usage: kevy cluster rebalance [flags]

Moves slots so that all replica groups of a cluster have as many, while clients work. Groups that were
drained get none.
` + movesHelp

const drainHelp = `Usage: kevy cluster drain GROUP [flags]

Moves all slots of a replica group to the other groups of the cluster, while clients work. A later
rebalance gives the group no slots, unless --include names it.
` + movesHelp

const movesHelp = `
The command shows its plan, and asks before it changes anything. Moves between different groups run at the
same time. A move that fails, as in a failover, is tried up to five times. If the command is interrupted,
the moves under way continue; run it again for the rest.
`

// moveLimit is how long a node may take to answer while slots move. The cluster has other nodes.
const moveLimit = 10 * time.Second

var errInterrupted = errors.New("interrupted: the moves under way continue, and the same command does the rest")

// plannedMoves is the output of rebalance and drain with --json.
type plannedMoves struct {
	rebalance.Plan
	Done bool `json:"done"`
}

func rebalanceCommand() *command {
	return &command{
		name: "rebalance", summary: "move slots so that all groups of a cluster have as many",
		help: rebalanceHelp, exitCodes: changeExitCodes, outputs: []jsonOutput{prints[plannedMoves]("")},
		define: func(t *tool) (func() error, func() int) {
			include := t.flags.StringSlice("include", nil, "drained `groups` that take slots again")
			c := newChangeTool(t, "")
			return c.check, func() int { return c.moveSlots(rebalance.Options{Include: *include}) }
		},
	}
}

func drainCommand() *command {
	return &command{
		name: "drain", summary: "move all slots of a group to the other groups",
		help: drainHelp, exitCodes: changeExitCodes, outputs: []jsonOutput{prints[plannedMoves]("")},
		define: func(t *tool) (func() error, func() int) {
			c := newChangeTool(t, "the replica group, by its cluster-group")
			return c.check, func() int { return c.moveSlots(rebalance.Options{Drain: t.flags.Arg(0)}) }
		},
	}
}

// moveSlots runs rebalance or drain.
func (c *clusterTool) moveSlots(o rebalance.Options) int {
	nodes := &rebalance.Cluster{Addr: c.server.Addr, Ports: replgroup.PlainPort, Do: c.sendTo}
	if c.server.Dial != nil {
		nodes.Ports = replgroup.TLSPort
	}
	m, err := nodes.Map(context.Background())
	if err != nil {
		return c.fail(err)
	}
	plan, err := rebalance.New(m.Topology, o)
	if err != nil {
		return c.fail(err)
	}
	if c.dryRun || !c.json {
		code := c.print(plannedMoves{Plan: plan}, func() []byte { return movesText(&plan) })
		if code != exitOK || c.dryRun {
			return code
		}
	}
	if !c.yes && len(plan.Moves) > 0 && !c.confirmed("Move the slots?") {
		return c.fail(errNotConfirmed)
	}

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	shown := newMoveDisplay(c.stderr)
	err = nodes.Run(ctx, &plan, shown)
	shown.clear()
	if err != nil && ctx.Err() != nil {
		err = errInterrupted
	}
	if err != nil {
		return c.fail(err)
	}
	return c.print(plannedMoves{Plan: plan, Done: true}, func() []byte { return []byte("Done.\n") })
}

// sendTo runs one command on a node of the cluster, with the login of --addr.
func (c *clusterTool) sendTo(ctx context.Context, addr string, args ...string) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, moveLimit)
	defer cancel()
	conn, err := c.server.ConnectTo(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()
	reply, err := conn.Do(moveLimit, args...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	return reply, nil
}

// movesText describes a plan.
func movesText(plan *rebalance.Plan) []byte {
	var b bytes.Buffer
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "GROUP\tSLOTS NOW\tAFTERWARDS")
	for _, g := range plan.Groups {
		note := ""
		if g.Drained {
			note = " (drained)"
		}
		fmt.Fprintf(w, "%s\t%d\t%d%s\n", harmless(g.Name), g.Before, g.After, note)
	}
	_ = w.Flush() // a buffer takes everything

	var steps []string
	for _, mv := range plan.Moves {
		step := fmt.Sprintf("%s: %s", moveTitle(mv.From, mv.To, mv.Slots), mv.Slots)
		if mv.UnderWay {
			step += " (under way)"
		}
		steps = append(steps, step)
	}
	if len(steps) == 0 {
		b.WriteString("\nNo slots have to move.\n")
	} else {
		writeList(&b, "\nMoves:", steps)
	}
	return b.Bytes()
}

func moveTitle(from, to string, slots slot.Set) string {
	if slots.Len() == 1 {
		return harmless(fmt.Sprintf("1 slot from %s to %s", from, to))
	}
	return harmless(fmt.Sprintf("%d slots from %s to %s", slots.Len(), from, to))
}

// moveDisplay shows the progress of moves. On a terminal it rewrites a line for each move.
// Elsewhere it adds these lines every few seconds.
type moveDisplay struct {
	w       io.Writer
	inPlace bool
	lines   int // that the next output replaces
	shown   time.Time
}

func newMoveDisplay(w io.Writer) *moveDisplay {
	_, inPlace := terminal(w)
	return &moveDisplay{w: w, inPlace: inPlace, shown: time.Now()}
}

// clear removes the lines of the moves that are under way.
func (d *moveDisplay) clear() {
	fmt.Fprint(d.w, strings.Repeat("\x1b[A\x1b[K", d.lines))
	d.lines = 0
}

// Ended implements rebalance.Observer.
func (d *moveDisplay) Ended(mv *topology.Move) {
	d.clear()
	outcome := "moved"
	if mv.Cancelled {
		outcome = "cancelled"
	} else if mv.State != topology.Done {
		outcome = "failed: " + harmless(mv.Why)
	}
	fmt.Fprintf(d.w, "%s: %s\n", moveTitle(mv.From, mv.To, mv.Slots), outcome)
}

// Running implements rebalance.Observer.
func (d *moveDisplay) Running(moves []rebalance.Progress) {
	every := 5 * time.Second
	if d.inPlace {
		every = 200 * time.Millisecond
	}
	if time.Since(d.shown) < every {
		return
	}
	d.shown = time.Now()
	d.clear()
	for i := range moves {
		p := &moves[i]
		line := fmt.Sprintf("%s: %s, %d of %d keys, %.1f MB, %d changes behind", moveTitle(p.From, p.To, p.Slots),
			harmless(p.Doing), p.Keys, p.TotalKeys, float64(p.Bytes)/1e6, p.Lag)
		if d.inPlace {
			line = "\x1b[?7l" + line + "\x1b[?7h" // a long line is cut off, so that it takes one row
			d.lines++
		}
		fmt.Fprintln(d.w, line)
	}
}
