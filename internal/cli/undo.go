package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history"
)

const undoHelp = `Usage: kevy undo [flags]

Reverts the changes of a command, client, user or span of time on a running server, and keeps all
other changes. It shows what will change, and asks before it changes anything.

  kevy undo --command FLUSHALL                  the newest FLUSHALL
  kevy undo --since 10:42 --client pricing-v42  what this client has written since 10:42
  kevy undo --since -15m --command 'DEL user:*' these deletions of the last 15 minutes
  kevy undo --id ID                             an earlier undo

A field, member, value or TTL that another client has changed since is a conflict, and stays as it is.
The server finishes an undo even if this command is interrupted. --user is a filter; --login-user logs in.
In a cluster --addr is any node, and all replica groups undo their part, each by itself.
`

const undoExitCodes = `Exit codes: 0 done or nothing to undo, 1 failed or not confirmed, 2 a wrong flag.
`

// undoFilters are the flags that become options of PAST.UNDO with the same name.
var undoFilters = [][2]string{
	{"since", "undo changes after this `point`: a time such as 10:42 or -15m, or before:COMMAND"},
	{"until", "undo changes up to this `point` (default: now)"},
	{"command", "only this `command`; without --since the newest one that has changed something"},
	{"client", "only changes of connections with this `name` (CLIENT SETNAME)"},
	{"user", "only changes of this ACL `user`"},
	{"prefix", "only keys with this `prefix`"},
	{"db", "only the database with this `number` (default: all)"},
	{"id", "revert the undo with this `ID`"},
}

// undoTool is a running kevy undo.
type undoTool struct {
	*tool
	server      client.Endpoint
	options     map[string]string // of PAST.UNDO
	dryRun, yes bool
}

func undoCommand() *command {
	return &command{
		name: "undo", summary: "undo some changes on a running server, and keep all others",
		help: undoHelp, exitCodes: undoExitCodes,
		outputs: []jsonOutput{prints[undoReply]("of a single server or group"), prints[clusterUndone]("of a cluster")},
		define:  defineUndo,
	}
}

func defineUndo(t *tool) (check func() error, run func() int) {
	u := &undoTool{tool: t}
	for _, f := range undoFilters {
		t.flags.String(f[0], "", f[1])
	}
	t.flags.BoolVar(&u.dryRun, "dry-run", false, "only show what would change")
	t.flags.BoolVarP(&u.yes, "yes", "y", false, "do not ask")
	t.serverFlag("addr", defaultServer, "`server` whose changes are undone")
	return u.check, u.run
}

// run runs kevy undo.
func (u *undoTool) run() int {
	c, err := u.server.Connect(context.Background())
	if err != nil {
		return u.fail(err)
	}
	defer c.Close()
	if cluster, m, err := u.findCluster(c); err != nil {
		return u.fail(err)
	} else if m != nil {
		return (&clusterUndo{u, cluster}).run(m)
	}

	// Show what will change, unless only the result is wanted.
	if u.dryRun || !u.json {
		plan, err := u.send(c, true)
		if err != nil {
			return u.fail(err)
		}
		if code := u.print(plan, plan.preview); code != exitOK || u.dryRun || plan.Keys == 0 {
			return code
		}
		if !u.yes && !u.confirm(plan) {
			return u.fail(errNotConfirmed)
		}
		u.pin(plan)
	}

	result, err := u.send(c, false)
	if err != nil {
		return u.fail(err)
	}
	return u.print(result, result.summary)
}

// check checks the command line, and completes the options.
func (u *undoTool) check() (err error) {
	u.options = map[string]string{}
	for _, f := range undoFilters {
		if u.flags.Changed(f[0]) {
			u.options[f[0]] = u.value(f[0])
		}
	}
	switch {
	case u.flags.NArg() > 0:
		return fmt.Errorf("%w: put a point or a command with spaces in quotes", u.noArguments())
	case !u.flags.Changed("since") && !u.flags.Changed("command") && !u.flags.Changed("id"):
		return errors.New("say which changes to undo, with --since, --command or --id")
	case u.json && !u.yes && !u.dryRun:
		return errors.New("--json needs --yes or --dry-run")
	}
	if u.server, err = u.endpoint("addr"); err != nil {
		return err
	}
	return u.localTimes()
}

// localTimes writes the times in --since and --until with the time zone of this process. The server
// may have another zone.
func (u *undoTool) localTimes() error {
	for _, name := range []string{"since", "until"} {
		text, given := u.options[name]
		if !given {
			continue
		}
		exact, err := history.WithZone(text, time.Now())
		if err != nil {
			return fmt.Errorf("--%s: %w", name, err)
		}
		u.options[name] = exact
	}
	return nil
}

// confirm asks whether to go ahead.
func (u *undoTool) confirm(plan *undoReply) bool {
	return u.confirmed(fmt.Sprintf("Change %s on %s?", counted(plan.Keys, "key"), u.server.Addr))
}

// pin replaces the points by those that the user has seen. Otherwise "the newest FLUSHALL" could be
// another one by now. An open end stays open, because the client may still be writing.
func (u *undoTool) pin(plan *undoReply) {
	if u.options["id"] != "" {
		return
	}
	if u.options["until"] != "" || u.options["since"] == "" {
		u.options["until"] = plan.UntilCursors
	}
	u.options["since"] = plan.SinceCursors
}

// send sends PAST.UNDO, and shows its progress while it waits for the reply.
func (u *undoTool) send(c *client.Conn, dry bool) (*undoReply, error) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	if _, ok := terminal(u.stderr); ok {
		wg.Go(func() { u.followProgress(ctx, dry) })
	}
	stop := u.watch()
	reply, err := askUndo(c, u.options, dry)
	cancel()
	wg.Wait()
	stop()
	return reply, err
}

// askUndo sends PAST.UNDO and returns its reply.
func askUndo(c *client.Conn, options map[string]string, dry bool) (*undoReply, error) {
	args := []string{"PAST.UNDO"}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		args = append(args, name, options[name])
	}
	if dry {
		args = append(args, "DRYRUN")
	}
	reply, err := c.Do(0, args...)
	if _, refused := errors.AsType[client.Error](err); err != nil && !refused && !dry {
		return nil, fmt.Errorf("%w; the undo may be incomplete: run the same command again to finish it", err)
	}
	if err != nil {
		return nil, err
	}
	return parseUndoReply(reply), nil
}

// followProgress copies the server's progress into the meter until ctx ends. The undo does not
// depend on that, so errors only end the display.
func (u *undoTool) followProgress(ctx context.Context, dry bool) {
	c, err := u.server.Connect(ctx)
	if err != nil {
		return
	}
	defer c.Close()
	for ctx.Err() == nil {
		reply, err := c.Do(replyLimit, "PAST.PROGRESS")
		if err != nil {
			return
		}
		if f := replyFields(reply); f.text("phase") == "writing" && dry {
			u.meter.Set("comparing", uint64(f.number("done")), uint64(f.number("total")))
		} else if len(f) > 0 {
			u.meter.Set(f.text("phase"), uint64(f.number("done")), uint64(f.number("total")))
		}
		_ = retry.Sleep(ctx, 200*time.Millisecond) // the loop ends with ctx
	}
}
