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

// undoSelector is a flag of kevy undo that says which changes are meant.
type undoSelector struct {
	flag, option string // option is that of PAST.UNDO
	takes        arity
	help         string
}

// arity is the number of values that a flag takes.
type arity int

const (
	noValue arity = iota
	oneValue
	manyValues
)

var undoSelectors = []undoSelector{
	{"since", "since", oneValue, "undo changes after this `point`: a time such as 10:42 or -15m, or before:COMMAND"},
	{"until", "until", oneValue, "undo changes up to this `point` (default: now)"},
	{"client-addr", "addr", manyValues, "only changes from this `address`: 10.0.3.7, 10.0.3.7:51422, a pattern or none"},
	{"client", "client", manyValues, "only changes of connections with this `name` or pattern (CLIENT SETNAME)"},
	{"unnamed", "unnamed", noValue, "only changes of connections without a name, and those of --client"},
	{"user", "user", manyValues, "only changes of this ACL `user` or pattern"},
	{"command", "command", oneValue, "only this `command`; without --since the newest one that has changed something"},
	{"exact", "exact", noValue, "only the typed --command, without variants such as UNLINK for DEL"},
	{"cause", "cause", oneValue, "only changes with this `cause`: evicted, or copy for a full resync from Redis"},
	{"prefix", "prefix", manyValues, "only keys with this `prefix`"},
	{"only-key", "key", manyValues, "only this `key`"},
	{"except-prefix", "except", manyValues, "no keys with this `prefix`"},
	{"db", "db", oneValue, "only the database with this `number` (default: all)"},
	{"whole", "whole", noValue, "also the rest of each selected transaction"},
	{"id", "id", oneValue, "revert the undo with this `ID`"},
}

// undoRequest has the options of a PAST.UNDO.
type undoRequest struct {
	options    map[string]string   // those that have one value, by their names
	lists      map[string][]string // those that have many values, or none
	onConflict string
	byField    bool     // it counts only in a merge
	onlyFields []string // they need byField
	partial    bool
	evict      bool
	writeTo    []string // WRITETO and its companions, with their values
}

func (q undoRequest) set(s undoSelector, values []string) {
	if s.takes == oneValue {
		q.options[s.option] = strings.Join(values, "")
	} else {
		q.lists[s.option] = values
	}
}

// isEmpty reports whether the request has no selector at all.
func (q undoRequest) isEmpty() bool { return len(q.options)+len(q.lists) == 0 }

// flags returns the request as flags of kevy undo. more comes before --on-conflict.
func (q undoRequest) flags(more ...string) (words []string) {
	if q.hasBinaryKeys() {
		q, words = q.withHexKeys(), []string{"--hex-keys"}
	}
	for _, s := range undoSelectors {
		if value, given := q.options[s.option]; given {
			words = append(words, "--"+s.flag, value)
		} else if values, given := q.lists[s.option]; given {
			words = appendOption(words, "--"+s.flag, values)
		}
	}
	if q.evict {
		more = append(more, "--evict")
	}
	if q.onlyFields != nil {
		return append(appendOption(words, "--only-field", q.onlyFields), more...)
	}
	if q.partial {
		words = append(words, "--partial")
	}
	if q.mergesByField() {
		return append(append(words, more...), "--by-field")
	}
	return append(append(words, more...), "--on-conflict", q.onConflict)
}

func (q undoRequest) mergesByField() bool { return q.byField && q.onConflict == mergeConflicts }

// appendOption appends a name before each value, or once if there are none.
func appendOption(words []string, name string, values []string) []string {
	if len(values) == 0 {
		return append(words, name)
	}
	for _, value := range values {
		words = append(words, name, value)
	}
	return words
}

// with returns a copy of the request in which an option has a value.
func (q undoRequest) with(name, value string) undoRequest {
	q.options = maps.Clone(q.options)
	q.options[name] = value
	return q
}

// args returns the command. It leaves out defaults, so that older servers understand it.
func (q undoRequest) args(dry bool) []string {
	args := append([]string{"PAST.UNDO"}, q.writeTo...)
	for _, name := range slices.Sorted(maps.Keys(q.options)) {
		args = append(args, name, q.options[name])
	}
	for _, name := range slices.Sorted(maps.Keys(q.lists)) {
		args = appendOption(args, strings.ToUpper(name), q.lists[name])
	}
	if q.onlyFields != nil {
		args = appendOption(args, "ONLYFIELD", q.onlyFields)
	}
	if q.onConflict != keepConflicts {
		args = append(args, "ONCONFLICT", q.onConflict)
	}
	if q.mergesByField() {
		args = append(args, "BYFIELD")
	}
	if q.partial {
		args = append(args, "PARTIAL")
	}
	if q.evict {
		args = append(args, "EVICT")
	}
	if dry {
		args = append(args, "DRYRUN")
	}
	return args
}

// send sends PAST.UNDO and returns its reply.
func (q undoRequest) send(c *client.Conn, dry bool) (*undoReply, error) {
	reply, err := c.DoLong(client.LongSilence, q.args(dry)...)
	_, refused := errors.AsType[client.Error](err)
	switch {
	case err == nil:
		return parseUndoReply(reply)
	case strings.HasPrefix(err.Error(), "READONLY"):
		return nil, fmt.Errorf("%w Nothing was changed: name its primary with --addr", err)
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
	"WRITETO": "--write-to", "WHOLE": "--whole", "BYFIELD": "--by-field", "ONLYFIELD": "--only-field",
	"ONCONFLICT": "--on-conflict", "PARTIAL": "--partial", "CLIENT": "a repeated --client", "USER": "a repeated --user",
	"ADDR": "--client-addr", "UNNAMED": "--unnamed", "EXACT": "--exact", "cause": "--cause", "EXCEPT": "--except-prefix",
	"PREFIX": "a repeated --prefix", "KEY": "a repeated --only-key", "EVICT": "--evict",
}

// ask sends a request to one server. With --json, the reply has every conflict.
func (u *undoTool) ask(c *client.Conn, q undoRequest, dry bool) (*undoReply, error) {
	// Only the undo itself learns which keys of a Redis are busy. And after a merge, no dry run finds
	// what it has left to others.
	const mostOfAnUndo = "10000"
	first := q
	if u.json && !dry && (q.writeTo != nil || q.onConflict == mergeConflicts) {
		first = q.with("count", mostOfAnUndo)
	}
	r, err := first.send(c, dry)
	if err != nil || !u.json {
		return r, err
	}
	r.FirstKeys = r.FirstKeys[:min(len(r.FirstKeys), mostListed)]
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
		case !dry && q.writeTo != nil:
			return errors.New("a further dry run would not find the busy keys")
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
