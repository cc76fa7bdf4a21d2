package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history"
)

const undoUsage = `Usage: kevy undo [flags]

Reverts the changes of a command, client, user or span of time on a running server, and keeps all
other changes. It shows what will change, and asks before it changes anything.

  kevy undo --command FLUSHALL                  the newest FLUSHALL
  kevy undo --since 10:42 --client pricing-v42  what this client has written since 10:42
  kevy undo --since -15m --command 'DEL user:*' these deletions of the last 15 minutes
  kevy undo --id ID                             an earlier undo

A field, member, value or TTL that another client has changed since is a conflict, and stays as it is.
The server finishes an undo even if this command is interrupted. To log in as a user, name it in --addr.
In a cluster --addr is any node, and all replica groups undo their part, each by itself.

` + loginUsage + `
Flags:
%s
Exit codes: 0 done or nothing to undo, 1 failed or not confirmed, 2 a wrong flag.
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
	server      serverAddr
	options     map[string]string // of PAST.UNDO
	dryRun, yes bool
	stdin       io.Reader
}

// undoCommand runs kevy undo.
func undoCommand(args []string, stdout, stderr io.Writer) int {
	return runUndo(args, os.Stdin, stdout, stderr)
}

// runUndo runs kevy undo, which reads the answer to its question from stdin.
func runUndo(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	u := &undoTool{tool: &tool{name: "kevy undo", usage: undoUsage, stdout: stdout, stderr: stderr}, stdin: stdin}
	if done, code := u.parseFlags(args); done {
		return code
	}
	c, err := u.server.connect(context.Background())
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

// parseFlags reads the command line. If done is true, the command ends with the exit code.
func (u *undoTool) parseFlags(args []string) (done bool, code int) {
	fs := newFlags("undo")
	for _, f := range undoFilters {
		fs.String(f[0], "", f[1])
	}
	fs.BoolVar(&u.dryRun, "dry-run", false, "only show what would change")
	fs.BoolVarP(&u.yes, "yes", "y", false, "do not ask")
	addr := fs.String("addr", "127.0.0.1:6379", "`server` whose changes are undone")

	return u.parse(fs, args, func() (err error) {
		u.options = map[string]string{}
		for _, f := range undoFilters {
			if fs.Changed(f[0]) {
				u.options[f[0]] = fs.Lookup(f[0]).Value.String()
			}
		}
		switch {
		case fs.NArg() > 0:
			return fmt.Errorf("unexpected argument %q: put a point or a command with spaces in quotes", fs.Arg(0))
		case !fs.Changed("since") && !fs.Changed("command") && !fs.Changed("id"):
			return errors.New("say which changes to undo, with --since, --command or --id")
		case u.json && !u.yes && !u.dryRun:
			return errors.New("--json needs --yes or --dry-run")
		}
		if u.server, err = parseHostPort(*addr); err != nil {
			return fmt.Errorf("--addr %w", err)
		}
		return u.localTimes()
	})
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
	return u.confirmed(u.stdin, fmt.Sprintf("Change %s on %s?", counted(plan.Keys, "key"), u.server.addr))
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
	c, err := u.server.connect(ctx)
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
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
}
