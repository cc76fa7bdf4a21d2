package undo

import (
	"cmp"
	"errors"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
)

// ParseRequest reads PAST.UNDO [SINCE point] [UNTIL point] [CLIENT name] [USER name] [COMMAND verb]
// [ID id] [PREFIX p | KEY k] [DB n] [NEWID id] [DRYRUN]. The request keeps no part of args. The
// caller sets ByUser and ByClient, and checks that the client may use the request's databases.
func ParseRequest(c *past.Client, args [][]byte) (req Request, err error) {
	args = longcopy.CloneArgs(args)
	options, wrong := command.UndoOptions(args)
	if wrong > 0 {
		return req, syntaxError(c, args, wrong)
	}

	// An empty name would select everybody's changes.
	text := func(name string) string { return string(options[name]) }
	for _, name := range []string{"client", "user", "id"} {
		if value, given := options[name]; given && len(value) == 0 {
			return req, errors.New("the value of " + strings.ToUpper(name) + " is empty")
		}
	}
	req = Request{Client: text("client"), User: text("user"), ID: text("id"), NewID: text("newid"), MayUse: c.MayUseDB}
	_, req.DryRun = options["dryrun"]

	// The points are searched in the request's database, so the database is read first.
	if err := req.parseKeys(options, c.Past.Engine.Databases()); err != nil {
		return req, err
	}
	if _, given := options["command"]; given {
		req.Command = new(history.Pattern)
		if *req.Command, err = history.ParsePattern(text("command")); err != nil {
			return req, err
		}
	}
	if since, given := options["since"]; given {
		req.Since = new(history.Point)
		if *req.Since, err = c.ParsePoint(since, req.DB); err != nil {
			return req, err
		}
	}
	if until, given := options["until"]; given {
		req.Until, err = c.ParsePoint(until, req.DB)
	}
	return req, err
}

// parseKeys reads the options that say which keys the undo covers: PREFIX, KEY and DB.
func (q *Request) parseKeys(options map[string][]byte, databases int) (err error) {
	q.Prefix, q.DB = options["prefix"], history.AllDatabases
	if key, given := options["key"]; given {
		if _, both := options["prefix"]; both {
			return errors.New("syntax error: give PREFIX or KEY, not both")
		}
		q.Prefix, q.OneKey = key, true
	}
	if db, given := options["db"]; given {
		if q.DB, err = strconv.Atoi(string(db)); err != nil || q.DB < 0 || q.DB >= databases {
			return errors.New("ERR DB index is out of range") // without ERR, DB would be the error's code
		}
	}
	return nil
}

// syntaxError returns the error for a PAST.UNDO whose word args[at] is wrong.
func syntaxError(c *past.Client, args [][]byte, at int) error {
	// The word may be the rest of the previous option's value, which then lacks its quotes.
	var hint error
	if at >= 3 {
		switch option := args[at-2]; {
		case past.IsWord(option, "since") || past.IsWord(option, "until"):
			hint = c.UnquotedPoint(args, at-1)
		case past.IsWord(option, "command"):
			hint = past.SyntaxAt(args[at], "an option. Put a command with arguments in quotes")
		}
	}
	return cmp.Or(hint, past.SyntaxAt(args[at],
		"SINCE, UNTIL, CLIENT, USER, COMMAND, ID, PREFIX, KEY or DB, each once and with a value, or DRYRUN"))
}
