package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/client"
)

// The values of --on-conflict.
const (
	keepConflicts      = "keep"
	mergeConflicts     = "merge"
	overwriteConflicts = "overwrite"
)

// undoRequest has the options of a PAST.UNDO.
type undoRequest struct {
	options        map[string]string // those that have one value, by their names
	clients, users []string
	onConflict     string
	partial        bool
}

// with returns a copy of the request in which an option has a value.
func (q undoRequest) with(name, value string) undoRequest {
	q.options = maps.Clone(q.options)
	q.options[name] = value
	return q
}

// args returns the command. It leaves out defaults, so that older servers understand it.
func (q undoRequest) args(dry bool) []string {
	args := []string{"PAST.UNDO"}
	for _, name := range slices.Sorted(maps.Keys(q.options)) {
		args = append(args, name, q.options[name])
	}
	for _, name := range q.clients {
		args = append(args, "CLIENT", name)
	}
	for _, name := range q.users {
		args = append(args, "USER", name)
	}
	if q.onConflict != keepConflicts {
		args = append(args, "ONCONFLICT", q.onConflict)
	}
	if q.partial {
		args = append(args, "PARTIAL")
	}
	if dry {
		args = append(args, "DRYRUN")
	}
	return args
}

// send sends PAST.UNDO and returns its reply.
func (q undoRequest) send(c *client.Conn, dry bool) (*undoReply, error) {
	reply, err := c.Do(0, q.args(dry)...)
	_, refused := errors.AsType[client.Error](err)
	switch {
	case err == nil:
		return parseUndoReply(reply)
	case !refused && !dry:
		return nil, fmt.Errorf("%w; the undo may be incomplete: run the same command again to finish it", err)
	}
	for word, flag := range newerOptions {
		if strings.HasPrefix(err.Error(), fmt.Sprintf("ERR syntax error at %q", word)) {
			return nil, fmt.Errorf("the server is an older version of kevy, which lacks %s: nothing was changed", flag)
		}
	}
	return nil, err
}

// newerOptions has the words at which an older server finds a syntax error, with their flags.
var newerOptions = map[string]string{
	"ONCONFLICT": "--on-conflict", "PARTIAL": "--partial", "CLIENT": "a repeated --client", "USER": "a repeated --user",
}

// ask sends a request to one server. With --json, the reply has every conflict.
func (u *undoTool) ask(c *client.Conn, q undoRequest, dry bool) (*undoReply, error) {
	r, err := q.send(c, dry)
	if err != nil || !u.json {
		return r, err
	}
	if err := r.listAll(c, q, dry); err != nil {
		fmt.Fprintf(u.stderr, "%s: warning: only %d of %s are listed: %v\n",
			u.name, len(r.FirstConflicts), counted(r.Conflicts, "conflict"), err)
	}
	return r, nil
}

// listAll completes the lists of the reply to a request with further dry runs. COUNT 0 in the first
// request would also list every changed key, and there may be millions. After an undo, a dry run
// finds only the conflicts that stay.
func (r *undoReply) listAll(c *client.Conn, q undoRequest, dry bool) error {
	if q.options["id"] == "" {
		q = q.with("since", r.SinceCursors).with("until", r.UntilCursors)
	}
	for {
		n := r.Conflicts
		complete := n <= int64(len(r.FirstConflicts))
		if dry {
			n = max(n, r.Collisions, r.Overwritten)
			complete = complete && r.Collisions <= int64(len(r.FirstCollisions)) &&
				r.Overwritten <= int64(len(r.FirstOverwritten))
		}
		asked, _ := strconv.ParseInt(q.options["count"], 10, 64) // 0 at first
		switch {
		case complete || n <= asked:
			return nil
		case r.oldServer:
			return errors.New("the server is an older version of kevy")
		}

		// Other clients may cause more conflicts meanwhile.
		q = q.with("count", strconv.FormatInt(2*n, 10))
		delete(q.options, "newid")
		again, err := q.send(c, true)
		if err != nil {
			return err
		}
		if dry {
			// The second request has named the points by their cursors, which say less.
			again.Since, again.Until = r.Since, r.Until
			again.CommandMS = r.CommandMS
			*r = *again
			r.FirstKeys = r.FirstKeys[:min(len(r.FirstKeys), mostListed)]
		} else {
			r.Conflicts, r.Mergeable, r.FirstConflicts = again.Conflicts, again.Mergeable, again.FirstConflicts
		}
	}
}
