package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/replgroup"
)

const clusterUsage = `Usage: kevy cluster status|forget|recover|rebalance|drain [flags]

Administers a replica group or a cluster through any of its nodes.

  status       shows who is the primary, who is in sync, and what is wrong
  forget NODE  removes a node, or a group of a cluster, that is gone for good
  recover      gives a primary to a group that is down and can't choose one
  rebalance    moves slots so that all groups of a cluster have as many
  drain GROUP  moves all slots of a group to the other groups

kevy cluster COMMAND --help lists the flags.
`

const forgetUsage = `Usage: kevy cluster forget NODE [flags]

Removes a node that is gone for good from its replica group. NODE is its HOST:PORT or its id, as
kevy cluster status shows them. The command shows what will happen, and asks before it changes anything.

In a cluster, the name of a stopped group in place of NODE removes that group. --addr is then a node of
another group.

` + loginUsage + changeFlagsUsage

const recoverUsage = `Usage: kevy cluster recover [flags]

Gives a primary to a replica group that is down and can't choose one, because no node that was in sync
has its log. Start all nodes that still exist first. Acknowledged writes may be lost. The command shows
what will happen and what may be lost, and asks before it changes anything.

` + loginUsage + changeFlagsUsage

const changeFlagsUsage = `
Flags:
%s
Exit codes: 0 done, 1 failed or not confirmed, 2 a wrong flag.
`

// clusterTool is a running kevy cluster.
type clusterTool struct {
	*tool
	server serverAddr
	stdin  io.Reader
}

// clusterCommand runs kevy cluster.
func clusterCommand(args []string, stdout, stderr io.Writer) int {
	return runCluster(args, os.Stdin, stdout, stderr)
}

// runCluster runs kevy cluster, which reads the answers to its questions from stdin.
func runCluster(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	if len(args) == 0 || args[0] == "help" || args[0] == "-h" || args[0] == "--help" {
		fmt.Fprint(stdout, clusterUsage)
		return exitOK
	}
	c := &clusterTool{tool: &tool{name: "kevy cluster " + args[0], stdout: stdout, stderr: stderr}, stdin: stdin}
	switch args[0] {
	case "status":
		c.usage = statusUsage
		return c.status(args[1:])
	case "forget":
		c.usage = forgetUsage
		return c.change(args[1:], "CLUSTER.FORGET", "the node, by its HOST:PORT or its id", "Forget this node?")
	case "recover":
		c.usage = recoverUsage
		return c.change(args[1:], "CLUSTER.RECOVER", "", "Recover the group?")
	case "rebalance":
		c.usage = rebalanceUsage
		return c.moveSlots(args[1:], false)
	case "drain":
		c.usage = drainUsage
		return c.moveSlots(args[1:], true)
	}
	fmt.Fprintf(stderr, "kevy cluster: unknown command %q\n\n%s", args[0], clusterUsage)
	return exitUsage
}

// parseFlags adds the flags that name the node to fs, and reads the command line. operand describes
// the command's one argument, if it has one. If done is true, the command ends with the exit code.
func (c *clusterTool) parseFlags(fs *pflag.FlagSet, args []string, operand string) (done bool, code int) {
	var flags serverFlags
	flags.add(fs, "127.0.0.1:6379", "any `node` of the group")
	return c.parse(fs, args, func() (err error) {
		extra := fs.Args()
		if operand != "" {
			if fs.Arg(0) == "" {
				return errors.New("name " + operand)
			}
			extra = extra[1:]
		}
		if len(extra) > 0 {
			return fmt.Errorf("unexpected argument %q", extra[0])
		}
		c.server, err = flags.server(fs)
		return err
	})
}

// parseChange is parseFlags for a command that shows a plan and asks before it changes anything.
func (c *clusterTool) parseChange(fs *pflag.FlagSet, args []string, operand string) (dryRun, yes, done bool, code int) {
	fs.BoolVar(&dryRun, "dry-run", false, "only show what would happen")
	fs.BoolVarP(&yes, "yes", "y", false, "do not ask")
	if done, code = c.parseFlags(fs, args, operand); !done && c.json && !yes && !dryRun {
		fmt.Fprintf(c.stderr, "%s: --json needs --yes or --dry-run\n", c.name)
		done, code = true, exitUsage
	}
	return dryRun, yes, done, code
}

// fail prints err, which may have text from a node, and returns the exit code of a failed command.
func (c *clusterTool) fail(err error) int { return c.tool.fail(errors.New(harmless(err.Error()))) }

// send runs one command on a connection of its own. A node closes its connections when the primary
// changes, which may happen while the administrator reads a plan.
func (c *clusterTool) send(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), replyLimit)
	defer cancel()
	conn, err := c.server.connect(ctx)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	reply, err := conn.Do(replyLimit, args...)
	if err != nil {
		return "", fmt.Errorf("%s: %w", c.server.addr, err)
	}
	return fmt.Sprint(reply), nil
}

// askNode runs a command whose reply is JSON.
func askNode[T any](c *clusterTool, args ...string) (v T, err error) {
	text, err := c.send(args...)
	if err != nil {
		return v, err
	}
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		return v, fmt.Errorf("%s: the reply to %s: %w", c.server.addr, args[0], err)
	}
	return v, nil
}

// plannedChange is the output of forget and recover with --json.
type plannedChange struct {
	replgroup.Plan
	Done bool `json:"done"`
}

// change runs forget or recover: it shows the plan, asks, and confirms the plan by its revision.
// The node refuses the change if the group has changed since the plan.
func (c *clusterTool) change(args []string, command, operand, question string) int {
	fs := newFlags(c.name)
	dryRun, yes, done, code := c.parseChange(fs, args, operand)
	if done {
		return code
	}

	request := append([]string{command}, fs.Args()...)
	plan, err := askNode[replgroup.Plan](c, request...)
	if err != nil {
		return c.fail(err)
	}
	if dryRun || !c.json {
		code := c.print(plannedChange{Plan: plan}, func() []byte { return planText(plan) })
		if code != exitOK || dryRun {
			return code
		}
	}
	if !yes && !c.confirmed(c.stdin, question) {
		return c.fail(errNotConfirmed)
	}

	if _, err := c.send(append(request, strconv.FormatInt(plan.Revision, 10))...); err != nil {
		if _, refused := errors.AsType[client.Error](err); !refused {
			err = fmt.Errorf("%w; the change may have been made: run kevy cluster status", err)
		}
		return c.fail(err)
	}
	return c.print(plannedChange{Plan: plan, Done: true}, func() []byte { return []byte("Done.\n") })
}

// planText describes a plan.
func planText(plan replgroup.Plan) []byte {
	var b bytes.Buffer
	writeList(&b, "What will happen:", plan.Steps)
	if len(plan.Risks) == 0 {
		b.WriteString("No acknowledged write is lost.\n")
	} else {
		writeList(&b, "What may be lost:", plan.Risks)
	}
	return b.Bytes()
}

// writeList writes a heading, and sentences from a node below it.
func writeList(b *bytes.Buffer, heading string, sentences []string) {
	b.WriteString(heading + "\n")
	for _, s := range sentences {
		b.WriteString("  * " + harmless(s) + "\n")
	}
}
