package cli

import (
	"cmp"
	"context"

	"github.com/kevydb/kevy/internal/client"
)

// serverUndo is a kevy undo on a single server or replica group.
type serverUndo struct {
	*undoTool
	conn    *client.Conn
	openEnd bool       // the span ends when the undo runs
	planned *undoReply // the last plan; nil before the first one
}

func (u *serverUndo) String() string { return "on " + cmp.Or(u.redis.server.Addr, u.server.Addr) }

func (u *serverUndo) plan() (undoAnswer, error) {
	plan, err := u.send(true)
	if err != nil {
		return nil, err
	}
	if u.planned == nil {
		u.noteEarlierFlushes(u.conn, plan)
	} else {
		plan.EarlierFlushes = u.planned.EarlierFlushes
	}
	u.planned = plan
	if u.span == nil && u.request.options["id"] == "" {
		u.pin(plan)
	}
	return plan, nil
}

func (u *serverUndo) apply() (undoAnswer, error) {
	stop := u.explainInterrupt("")
	result, err := u.send(false)
	stop()
	if err != nil {
		return nil, err
	}
	if u.planned != nil {
		result.EarlierFlushes = u.planned.EarlierFlushes
	} else { // the keys of the last flush are back, so all that a dry run finds is from earlier ones
		rest := *result
		rest.Keys = 0
		u.noteEarlierFlushes(u.conn, &rest)
		result.EarlierFlushes = rest.EarlierFlushes
	}
	if u.openEnd {
		u.span["until"] = result.Until
	}
	return result, nil
}

// pin replaces the points by those that the user has seen. Otherwise "the newest FLUSHALL" could be
// another one by now. An open end stays open, because the client may still be writing.
func (u *serverUndo) pin(plan *undoReply) {
	options := u.request.options
	u.openEnd = options["since"] != "" && options["until"] == ""

	// A command that is shown to the user has times where they are exact, because cursors are long.
	u.span = map[string]string{"since": plan.SinceCursors, "until": plan.UntilCursors}
	if isTime(options["since"]) && isTime(plan.Since) {
		u.span["since"] = plan.Since
	}
	if (u.openEnd || isTime(options["until"])) && isTime(plan.Until) {
		u.span["until"] = plan.Until
	}

	options["since"] = plan.SinceCursors
	if !u.openEnd {
		options["until"] = plan.UntilCursors
	}
}

// isTime reports whether a point is a time.
func isTime(text string) bool { return timeOr(text, -1) >= 0 }

// send sends PAST.UNDO, and shows its progress while it waits for the reply.
func (u *serverUndo) send(dry bool) (*undoReply, error) {
	// A proxy may have dropped the connection while the user was reading the plan.
	c := u.conn
	if u.planned != nil && !u.yes {
		var err error
		if c, err = u.server.Connect(context.Background()); err != nil {
			return nil, err
		}
		defer c.Close()
	}
	defer u.watchServer(u.server, dry, "PAST.PROGRESS")()
	return u.ask(c, u.request, dry)
}
