package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/activity"
	"github.com/kevydb/kevy/internal/history/undo"
)

const undoHelp = `Usage: kevy undo [flags]

Reverts the changes of a command, client, user or span of time on a running server, and keeps all
other changes. It shows what will change, and asks before it changes anything.

  kevy undo                                     on a terminal: pick a row of kevy history
  kevy undo --command FLUSHALL                  the newest FLUSHALL
  kevy undo --since 10:42 --client pricing-v42  what this client has written since 10:42
  kevy undo --since -15m --command 'DEL user:*' these deletions of the last 15 minutes
  kevy undo --id ID                             an earlier undo

A field, member, value or TTL that another client has changed since is a conflict. --on-conflict says
what happens to it: keep leaves it as it is, merge repeats the later changes on its former value, and
overwrite writes its former value. A transaction is undone whole or not at all.

An application that saves whole objects writes a bad value again with each save. --by-field repairs
such fields of JSON objects and hashes too, and keeps those that others have really changed.
If a deploy has spoiled one field and has also done good work, --only-field .price repairs only that
field. The plan counts the changes by path.
An undo that does not fit maxmemory is refused. With --evict it makes room by maxmemory-policy.
The server finishes an undo even if this command is interrupted. --user is a filter; --login-user logs in.
In a cluster --addr is any node, and all replica groups undo their part, each by itself.
If --addr is a replica of kevy, the undo runs on its primary.
Beside a Redis, --write-to writes the undo into that Redis. --addr is then 127.0.0.1:6380 by default.
`

const undoExitCodes = `Exit codes: 0 done or nothing to undo, 1 failed or not confirmed, 2 a wrong flag.
`

// undoTool is a running kevy undo.
type undoTool struct {
	*tool
	server      client.Endpoint
	request     undoRequest
	redis       followedRedis
	link        linkInfo
	dryRun, yes bool

	accidents *activity.Review // of the first plan; nil before it
	paths     []undo.PathCount // of the last plan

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
	for _, s := range undoSelectors {
		switch s.takes {
		case noValue:
			t.flags.Bool(s.flag, false, s.help)
		case oneValue:
			t.flags.String(s.flag, "", s.help)
		case manyValues:
			t.flags.StringArray(s.flag, nil, s.help+"; can be repeated")
		}
	}
	t.flags.Bool("hex-keys", false, "--prefix, --only-key and --except-prefix are hexadecimal, for binary keys")
	t.alias("before", "command") // as kevy restore spells it
	q := &u.request
	t.flags.StringVar(&q.onConflict, "on-conflict", keepConflicts, "`choice` for conflicts: keep, merge or overwrite")
	t.flags.BoolVar(&q.byField, "by-field", false, "merge, and also repair the fields that others have only saved again")
	t.flags.StringArrayVar(&q.onlyFields, "only-field", nil,
		"repair only this `path` of hashes and JSON objects, such as .price; can be repeated")
	t.flags.BoolVar(&q.partial, "partial", false, "also undo a transaction in part, if its other parts are conflicts")
	t.flags.BoolVar(&q.evict, "evict", false, "make room by maxmemory-policy, if the keys do not fit maxmemory")
	t.flags.BoolVar(&u.dryRun, "dry-run", false, "only show what would change")
	t.flags.BoolVarP(&u.yes, "yes", "y", false, "do not ask")
	u.defineWriteTo()
	t.addrFlags("`server` whose changes are undone")
	return u.check, u.run
}

// check checks the command line, and completes the request.
func (u *undoTool) check() (err error) {
	q := &u.request
	q.onConflict = strings.ToLower(q.onConflict)
	if err := new(undo.Request).SetOnlyFields(q.onlyFields); err != nil {
		return fmt.Errorf("--only-field: %w", err)
	}
	byField := "--by-field"
	if q.onlyFields != nil {
		q.byField, byField = true, "--only-field"
	}
	if q.byField && !u.flags.Changed("on-conflict") {
		q.onConflict = mergeConflicts
	}
	if err := u.readSelectors(); err != nil {
		return err
	}
	selects := u.flags.Changed("since") || u.flags.Changed("command") || u.flags.Changed("id")
	picks := q.isEmpty() && u.mayPick()
	switch {
	case u.flags.NArg() > 0:
		return fmt.Errorf("%w: put a point or a command with spaces in quotes", u.noArguments())
	case u.flags.Changed("key") && !u.flags.Changed("cert"):
		return errors.New("--key is the TLS key for --cert. To undo the changes of one key, use --only-key")
	case u.value("exact") == "true" && !u.flags.Changed("command"):
		return errors.New("--exact needs --command")
	case !slices.Contains([]string{keepConflicts, mergeConflicts, overwriteConflicts}, q.onConflict):
		return fmt.Errorf("--on-conflict %q: want keep, merge or overwrite", u.value("on-conflict"))
	case q.byField && q.onConflict != mergeConflicts:
		return fmt.Errorf("%s is a merge, so it does not go with --on-conflict %s", byField, q.onConflict)
	case q.evict && u.flags.Changed("write-to"):
		return errors.New("--evict does not go with --write-to, because kevy can't tell what Redis would evict")
	case !selects && !picks:
		return errors.New("say which changes to undo, with --since, --command or --id; kevy history finds them")
	case u.json && !u.yes && !u.dryRun:
		return errors.New("--json needs --yes or --dry-run")
	}
	if err := u.checkWriteTo(); err != nil {
		return err
	}
	if u.server, err = u.endpoint("addr"); err != nil {
		return err
	}
	return u.localTimes()
}

// readSelectors puts the flags of undoSelectors into the request.
func (u *undoTool) readSelectors() error {
	q := &u.request
	q.options, q.lists = map[string]string{}, map[string][]string{}
	for _, s := range undoSelectors {
		switch list, isList := u.flags.Lookup(s.flag).Value.(pflag.SliceValue); {
		case !u.flags.Changed(s.flag):
		// The flag selects nothing.
		case isList:
			// An empty prefix means all keys. Beside other prefixes it comes from an unset variable.
			values := list.GetSlice()
			if slices.Contains(values, "") && (s.flag != "prefix" || len(values) > 1) {
				return fmt.Errorf("--%s is empty", s.flag)
			}
			q.set(s, values)
		case s.takes == oneValue:
			q.set(s, []string{u.value(s.flag)})
		case u.value(s.flag) == "true":
			q.set(s, nil)
		}
	}
	if u.value("hex-keys") == "true" {
		return q.decodeHexKeys()
	}
	return nil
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
	c, err := u.connect()
	if err != nil {
		return u.fail(err)
	}
	defer c.Close()

	// Later changes count too, because a merge repeats them.
	u.warnIfNotRecording(c, u.link, cmp.Or(u.value("since"), "-24h"), "")
	if u.request.isEmpty() {
		if err := u.pick(c); err != nil {
			return u.fail(err)
		}
	}
	if err := u.findRedis(c); err != nil {
		return u.fail(err)
	}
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

	if u.redis.lacksFlag() {
		return u.fail(u.errLacksWriteTo())
	}
	planned := u.sameSpan() // afterwards a cluster's span is that of the groups that have succeeded
	result, err := target.apply()
	if err != nil {
		err = u.adviseEvict(err, planned)
	}
	if result == nil {
		return u.fail(err)
	}
	code := u.print(result, func() []byte { return u.resultText(result) })
	if err != nil {
		return u.fail(err)
	}
	return code
}

// connect connects to the server, or to its primary if it is a replica of kevy and has to write.
func (u *undoTool) connect() (*client.Conn, error) {
	c, err := u.server.Connect(context.Background())
	if err != nil {
		return nil, err
	}
	u.link = linkOf(c)
	primary := u.link.primary()
	if u.dryRun || primary == "" || u.link.redisURL() != "" {
		return c, nil
	}
	if cluster, _, _ := clusterOf(c, u.server); cluster != nil { // it knows its primaries
		return c, nil
	}
	c.Close()
	fmt.Fprintf(u.stderr, "%s is a replica. The undo goes to its primary, %s.\n", u.server.Addr, primary)
	u.server = u.server.At(primary)
	if c, err = u.server.Connect(context.Background()); err != nil {
		return nil, fmt.Errorf("%w; name the primary with --addr", err)
	}
	u.link = linkOf(c)
	return c, nil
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
		u.noteLeft(r)
		u.paths = r.Paths
		ends := u.dryRun || r.Keys == 0
		if code := u.print(plan, func() []byte { return u.planText(plan, ends) }); code != exitOK || ends {
			return code, false
		}
		if u.yes || u.redis.lacksFlag() {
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
