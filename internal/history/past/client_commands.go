package past

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// CommandOfAt returns the command that a PAST.AT point command [arg ...] is to run. The caller
// checks the client's permission for that command, and then calls At.
func (c *Client) CommandOfAt(args [][]byte) (*command.Command, error) {
	cmd, bad := command.Resolve(args[2:])
	if cmd == nil {
		return nil, cmp.Or(c.UnquotedPoint(args, 1), errors.New(bad))
	}
	if bad = Readable(cmd, args[2:]); bad != "" {
		return nil, errors.New(bad)
	}
	return cmd, nil
}

// At reads the rest of a PAST.AT. cmd is the result of CommandOfAt.
func (c *Client) At(args [][]byte, cmd *command.Command) (Question, error) {
	point, err := c.ParsePoint(args[1], c.DB)
	if err != nil {
		return nil, err
	}
	args = longcopy.CloneArgs(args[2:])

	// The names of deleted keys are secret, unlike present ones. Even EXISTS, which a rule such as
	// %W~log:* allows, would show them. The key count is not restricted.
	which := selectionOf(c.DB, cmd, args)
	if mayRead := c.Viewer(c.DB).MayUse; mayRead != nil && cmd.Name != "dbsize" {
		if slices.ContainsFunc(which.Keys, func(key []byte) bool { return !mayRead(key) }) {
			return nil, errors.New("NOPERM No permissions to access a key")
		}
		which.Only = mayRead
	}
	return func(ctx context.Context, w *resp.Writer) error { return c.Past.at(ctx, point, which, cmd, args, w) }, nil
}

// Point reads PAST.POINT point.
func (c *Client) Point(args [][]byte) (Question, error) {
	if len(args) > 2 {
		return nil, cmp.Or(c.UnquotedPoint(args, 1), SyntaxAt(args[2], "one point"))
	}
	point, err := c.ParsePoint(args[1], c.DB)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, w *resp.Writer) error {
		r, err := c.Past.Resolve(ctx, point)
		replyPoint(w, &r)
		return err
	}, nil
}

// defaultVersions is how many changes PAST.LOG lists without COUNT.
const defaultVersions = 10

// Log reads PAST.LOG key [COUNT n] [BEFORE cursor] [TEXT].
func (c *Client) Log(args [][]byte) (Question, error) {
	o, err := parseOptions(args[2:], "COUNT", "BEFORE", "TEXT")
	if err != nil {
		return nil, err
	}
	key := append([]byte(nil), args[1]...)
	return func(ctx context.Context, w *resp.Writer) error {
		list, err := c.Past.Log(ctx, c.DB, key, o.before, cmp.Or(o.count, defaultVersions))
		replyVersions(w, list, o.text)
		return err
	}, nil
}

// Diff reads PAST.DIFF from to [PREFIX p] [COUNT n] [PARTS n].
func (c *Client) Diff(args [][]byte) (Question, error) {
	o, err := parseDiff(args)
	if err != nil {
		return nil, cmp.Or(c.UnquotedPoint(args, 1), c.UnquotedPoint(args, 2), err)
	}
	from, err := c.ParsePoint(args[1], c.DB)
	if err != nil {
		return nil, err
	}
	to, err := c.ParsePoint(args[2], c.DB)
	if err != nil {
		return nil, err
	}
	which := Selection{DB: c.DB, Prefix: o.prefix, First: o.count}
	return func(ctx context.Context, w *resp.Writer) error {
		changes, err := c.Past.Diff(ctx, from, to, which, o.parts)
		replyDiff(w, changes, o.parts > 0)
		return err
	}, nil
}

func parseDiff(args [][]byte) (options, error) {
	return parseOptions(args[3:], "PREFIX", "COUNT", "PARTS")
}

// PrefixOfDiff returns the prefix whose keys a PAST.DIFF shows, for the permission check.
func PrefixOfDiff(args [][]byte) []byte {
	o, _ := parseDiff(args) // Diff reports the error
	return o.prefix
}

// maxTimeSpans is the most spans of time in which PAST.INFO counts writes.
const maxTimeSpans = 1000

// Starts are the times at which a server has started.
type Starts struct {
	Newest  time.Time
	Earlier []time.Time
}

// Info reads PAST.INFO [from to [COUNT n] [WRITERS] [EXACT]].
func (c *Client) Info(args [][]byte, starts Starts) (Question, error) {
	o, err := parseOptions(args[min(3, len(args)):], "COUNT", "WRITERS", "EXACT")
	if len(args) == 2 {
		err = SyntaxAt(args[1], "two times or none")
	}
	if err != nil {
		return nil, cmp.Or(c.UnquotedPoint(args, 1), c.UnquotedPoint(args, 2), err)
	}

	q := history.WritesQuery{Spans: min(max(o.count, 1), maxTimeSpans), Exact: o.exact}
	if o.writers {
		q.Writers = c.mayKnowWriter()
		q.AllWriters = c.MayUseDB == nil && c.Viewer(history.AllDatabases).SeesAll()
	}
	from, to := "", ""
	if len(args) > 2 {
		from, to = string(args[1]), string(args[2])
	}
	return func(ctx context.Context, w *resp.Writer) error {
		info, err := c.Past.Info(ctx, from, to, q)
		if err == nil {
			c.Past.replyInfo(w, info, starts, o.writers)
		}
		return err
	}, nil
}

// mayKnowWriter returns a func that reports whether the client may know who wrote a frame. That
// takes the permission to read what the frame has written. The func is for one goroutine.
func (c *Client) mayKnowWriter() func(*log.Frame) bool {
	viewer := c.Viewer(history.AllDatabases)
	var e effect.Effect
	return func(f *log.Frame) bool {
		return (c.MayUseDB == nil || c.MayUseDB(int(f.DB))) && viewer.MaySee(f, &e)
	}
}

// RestoreRequest has the arguments of a PAST.RESTORE.
type RestoreRequest struct {
	Point history.Point
	Selection
	RestoreOptions
}

// Restore reads PAST.RESTORE point KEY key... | KEYS n key... | PREFIX p [MISSING] [ALLDBS]
// [INPARTS] [EVICT] [DRYRUN]. The caller checks that the client may use the request's databases.
func (c *Client) Restore(args [][]byte) (q RestoreRequest, err error) {
	args, q.DB = longcopy.CloneArgs(args), c.DB
	if err := q.parse(args); err != nil {
		return q, cmp.Or(c.UnquotedPoint(args, 1), err)
	}
	q.Point, err = c.ParsePoint(args[1], q.DB)
	return q, err
}

// PrefixesOfRestore returns the prefix of a PAST.RESTORE that names no keys, for the permission
// check.
func PrefixesOfRestore(args [][]byte) [][]byte {
	var q RestoreRequest
	if err := q.parse(args); len(q.Keys) > 0 || (err != nil && q.Prefix == nil) {
		return nil
	}
	return [][]byte{q.Prefix}
}

// parse reads the arguments of PAST.RESTORE after the point.
func (q *RestoreRequest) parse(args [][]byte) error {
	// A key may be named like an option. RestoreKeys decides where the keys end, as it does for the
	// permission check, so both see the same keys.
	from, end, named := command.RestoreKeys(args)
	switch {
	case named:
		q.Keys = args[from:end]
	case IsWord(args[2], "prefix"):
		q.Prefix, end = args[3], 4
	case IsWord(args[2], "keys"):
		return SyntaxAt(args[3], "the number of keys, and then that many keys")
	default:
		return SyntaxAt(args[2], "KEY, KEYS or PREFIX")
	}

	for _, word := range args[end:] {
		switch command.RestoreOption(word) {
		case "missing":
			q.Missing = true
		case "alldbs":
			q.DB = history.AllDatabases
		case "inparts":
			q.InParts = true
		case "evict":
			q.Evict = true
		case "dryrun":
			q.DryRun = true
		default:
			return SyntaxAt(word, "MISSING, ALLDBS, INPARTS, EVICT or DRYRUN")
		}
	}
	return nil
}

// Forget reads PAST.FORGET BEFORE point [DRYRUN].
func (c *Client) Forget(args [][]byte) (before history.Point, dry bool, err error) {
	if !IsWord(args[1], "before") {
		return before, false, SyntaxAt(args[1], "BEFORE")
	}
	rest := args[3:]
	if len(rest) > 0 && IsWord(rest[0], "dryrun") {
		rest = rest[1:]
	}
	if len(rest) > 0 {
		return before, false, cmp.Or(c.UnquotedPoint(args, 2), SyntaxAt(rest[0], "one point and DRYRUN"))
	}
	before, err = c.ParsePoint(args[2], c.DB)
	return before, command.OnlyPlans(args), err
}
