package undo

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
)

// ParseRequest reads PAST.UNDO [SINCE point] [UNTIL point] [CLIENT name]... [USER name]...
// [COMMAND verb] [ID id] [PREFIX p | KEY k] [DB n] [ONCONFLICT policy] [PARTIAL] [COUNT n]
// [NEWID id] [DRYRUN]. The request keeps no part of args. The caller sets ByUser and ByClient, and
// checks that the client may use the request's databases.
func ParseRequest(c *past.Client, args [][]byte) (req Request, err error) {
	args = longcopy.CloneArgs(args)
	options, names, wrong := command.UndoOptions(args)
	if wrong > 0 {
		return req, syntaxError(c, args, wrong)
	}

	// An empty value comes from a variable that a script has not set.
	for _, option := range []string{"client", "user", "id"} {
		if value, given := options[option]; given && len(value) == 0 || slices.Contains(names[option], "") {
			return req, errors.New("the value of " + strings.ToUpper(option) + " is empty")
		}
	}
	text := func(name string) string { return string(options[name]) }
	req = Request{Clients: names["client"], Users: names["user"], ID: text("id"), NewID: text("newid"), MayUse: c.MayUseDB}
	if err := req.parseManner(options); err != nil {
		return req, err
	}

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

// parseManner reads the options that say how the changes are undone and reported: ONCONFLICT,
// PARTIAL, COUNT and DRYRUN.
func (q *Request) parseManner(options map[string][]byte) error {
	_, q.Partial = options["partial"]
	_, q.DryRun = options["dryrun"]
	if word, given := options["onconflict"]; given {
		names := []string{Keep: "keep", Merge: "merge", Overwrite: "overwrite"}
		i := slices.IndexFunc(names, func(name string) bool { return past.IsWord(word, name) })
		if i < 0 {
			return past.SyntaxAt(word, "KEEP, MERGE or OVERWRITE")
		}
		q.OnConflict = Policy(i)
	}
	if word, given := options["count"]; given {
		n, err := strconv.Atoi(string(word))
		if err != nil || n < 0 {
			return past.SyntaxAt(word, "a number for COUNT, or 0 for all")
		}
		q.Count = cmp.Or(n, All)
	}
	return nil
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
		"CLIENT or USER with a name; SINCE, UNTIL, COMMAND, ID, PREFIX, KEY, DB, ONCONFLICT or COUNT, "+
			"each once and with a value; PARTIAL or DRYRUN"))
}
