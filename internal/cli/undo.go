package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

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

A field, member, value or TTL that another client has changed since is a conflict. --on-conflict says
what happens to it: keep leaves it as it is, merge repeats the later changes on its former value, and
overwrite writes its former value. A transaction is undone whole or not at all.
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
	{"prefix", "only keys with this `prefix`"},
	{"db", "only the database with this `number` (default: all)"},
	{"id", "revert the undo with this `ID`"},
}

// undoTool is a running kevy undo.
type undoTool struct {
	*tool
	server      client.Endpoint
	request     undoRequest
	dryRun, yes bool

	// span has --since and --until for a further undo of exactly the same changes.
	span map[string]string
}

// undoTarget is a single server or a cluster.
type undoTarget interface {
	fmt.Stringer
	// plan makes a dry run.
	plan() (undoAnswer, error)
	// apply runs the last plan. It returns an answer and an error if only a part has failed.
	apply() (undoAnswer, error)
}

// undoAnswer is the plan or the result of an undoTarget. --json prints it.
type undoAnswer interface {
	// heading returns the lines that come before the report.
	heading(isPlan bool) string
	report() *undoReply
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
	q := &u.request
	t.flags.StringArrayVar(&q.clients, "client", nil,
		"only changes of connections with this `name` or pattern (CLIENT SETNAME); can be repeated")
	t.flags.StringArrayVar(&q.users, "user", nil, "only changes of this ACL `user` or pattern; can be repeated")
	t.flags.StringVar(&q.onConflict, "on-conflict", keepConflicts, "`choice` for conflicts: keep, merge or overwrite")
	t.flags.BoolVar(&q.partial, "partial", false, "also undo a transaction in part, if its other parts are conflicts")
	t.flags.BoolVar(&u.dryRun, "dry-run", false, "only show what would change")
	t.flags.BoolVarP(&u.yes, "yes", "y", false, "do not ask")
	t.serverFlag("addr", defaultServer, "`server` whose changes are undone")
	return u.check, u.run
}

// check checks the command line, and completes the request.
func (u *undoTool) check() (err error) {
	q := &u.request
	q.options, q.onConflict = map[string]string{}, strings.ToLower(q.onConflict)
	for _, f := range undoFilters {
		if u.flags.Changed(f[0]) {
			q.options[f[0]] = u.value(f[0])
		}
	}
	switch {
	case u.flags.NArg() > 0:
		return fmt.Errorf("%w: put a point or a command with spaces in quotes", u.noArguments())
	case slices.Contains(q.clients, ""):
		return errors.New("--client is empty")
	case slices.Contains(q.users, ""):
		return errors.New("--user is empty")
	case !slices.Contains([]string{keepConflicts, mergeConflicts, overwriteConflicts}, q.onConflict):
		return fmt.Errorf("--on-conflict %q: want keep, merge or overwrite", u.value("on-conflict"))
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
		text, given := u.request.options[name]
		if !given {
			continue
		}
		exact, err := history.WithZone(text, time.Now())
		if err != nil {
			return fmt.Errorf("--%s: %w", name, err)
		}
		u.request.options[name] = exact
	}
	return nil
}

// run runs kevy undo.
func (u *undoTool) run() int {
	c, err := u.server.Connect(context.Background())
	if err != nil {
		return u.fail(err)
	}
	defer c.Close()
	target, err := u.findTarget(c)
	if err != nil {
		return u.fail(err)
	}

	// Show what will change, unless only the result is wanted.
	if u.dryRun || !u.json {
		if code, agreed := u.review(target); !agreed {
			return code
		}
	}

	result, err := target.apply()
	if result == nil {
		return u.fail(err)
	}
	code := u.print(result, func() []byte { return u.resultText(result) })
	if err != nil {
		return u.fail(err)
	}
	return code
}

// review shows the plan, and asks whether to run it. If a merge would resolve conflicts, the user
// can ask for the plan of the merge. code is the exit code if the undo is not to run.
func (u *undoTool) review(target undoTarget) (code int, agreed bool) {
	for {
		plan, err := target.plan()
		if err != nil {
			return u.fail(err), false
		}
		r := plan.report()
		ends := u.dryRun || r.Keys == 0
		if code := u.print(plan, func() []byte { return u.planText(plan, ends) }); code != exitOK || ends {
			return code, false
		}
		if u.yes {
			return exitOK, true
		}

		choices := "[y/N]"
		if r.Mergeable > 0 {
			choices = "m shows the plan of a merge. [y/m/N]"
		}
		switch answer := u.answer(fmt.Sprintf("Change %s %s? %s", counted(r.Keys, "key"), target, choices)); {
		case isYes(answer):
			return exitOK, true
		case r.Mergeable > 0 && (answer == "m" || answer == mergeConflicts):
			u.request.onConflict = mergeConflicts
		default:
			return u.fail(errNotConfirmed), false
		}
	}
}
