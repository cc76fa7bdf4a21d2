package undo

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/log"
)

// ParseRequest reads a PAST.UNDO; past.ReplyHelp has its syntax. The request keeps no part of args.
// The caller sets ByUser and ByClient, and checks that the client may use the request's databases.
func ParseRequest(c *past.Client, args [][]byte) (req Request, err error) {
	if err := past.CheckSizes(args); err != nil {
		return req, err
	}
	args = longcopy.CloneArgs(args)
	options, lists, wrong := command.UndoOptions(args)
	if wrong > 0 {
		return req, syntaxError(c, args, wrong)
	}

	// An empty value comes from a variable that a script has not set.
	for _, option := range []string{"client", "user", "id", "cause", "except"} {
		if value, given := options[option]; (given && len(value) == 0) || slices.Contains(lists[option], "") {
			return req, errors.New("the value of " + ascii.Upper(option) + " is empty")
		}
	}
	text := func(name string) string { return string(options[name]) }
	req = Request{Clients: lists["client"], Users: lists["user"], ID: text("id"), NewID: text("newid"), MayUse: c.MayUseDB}
	if err := req.SetOnlyFields(lists["onlyfield"]); err != nil {
		return req, err
	}
	if err := cmp.Or(req.parseManner(options), req.parseWriteTo(options)); err != nil {
		return req, err
	}

	// The points are searched in the request's database, so the database is read first.
	if err := req.parseKeys(options, lists, c.Past.Engine.Databases()); err != nil {
		return req, err
	}
	_, req.Whole = options["whole"]
	_, req.Unnamed = options["unnamed"]
	if err := req.SetOrigin(lists["addr"], text("cause")); err != nil {
		return req, err
	}
	_, exact := options["exact"]
	if _, given := options["command"]; given {
		if req.Command, err = history.ParseSelection(text("command"), exact); err != nil {
			return req, err
		}
	} else if exact {
		return req, errors.New("syntax error: EXACT needs COMMAND")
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
// BYFIELD, PARTIAL, EVICT, COUNT and DRYRUN.
func (q *Request) parseManner(options map[string][]byte) error {
	_, byField := options["byfield"]
	_, partial := options["partial"]
	q.ByField, q.Partial = q.ByField || byField, q.Partial || partial
	_, q.Evict = options["evict"]
	_, q.DryRun = options["dryrun"]
	if word, given := options["onconflict"]; given {
		names := []string{Keep: "keep", Merge: "merge", Overwrite: "overwrite"}
		i := slices.IndexFunc(names, func(name string) bool { return past.IsWord(word, name) })
		if i < 0 {
			return past.SyntaxAt(word, "KEEP, MERGE or OVERWRITE")
		}
		q.OnConflict = Policy(i)
		if q.ByField && q.OnConflict != Merge {
			return errByFieldMerges
		}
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

// SetOrigin sets Addrs and Cause from their texts. cause may be "".
func (q *Request) SetOrigin(addrs []string, cause string) error {
	for _, text := range addrs {
		addr, err := ParseAddr(text)
		if err != nil {
			return err
		}
		q.Addrs = append(q.Addrs, addr)
	}
	for _, known := range []log.FrameCause{log.ByEviction, log.ByCopy} {
		if ascii.EqualFold(cause, known.String()) {
			q.Cause = known
		}
	}
	if cause != "" && q.Cause == log.ByClient {
		return fmt.Errorf("cause %.64q: want evicted or copy", cause)
	}
	return nil
}

// SetOnlyFields sets OnlyFields from its texts, and the options that it implies.
func (q *Request) SetOnlyFields(texts []string) error {
	if len(texts) > mostPaths {
		return fmt.Errorf("an undo takes at most %d paths", mostPaths)
	}
	for _, text := range texts {
		path, err := jsonfield.ParsePath(text)
		if err != nil {
			return err
		}
		q.OnlyFields = append(q.OnlyFields, path)
		q.ByField, q.Partial = true, true
	}
	return nil
}

// SetKeys sets Prefixes, Keys and Except.
func (q *Request) SetKeys(prefixes, keys, except []string) {
	convert := func(texts []string) (list [][]byte) {
		for _, text := range texts {
			list = append(list, []byte(text))
		}
		return list
	}
	q.Prefixes, q.Keys = convert(prefixes), convert(keys)
	q.Except = convert(except)
}

// parseKeys reads the options that say which keys the undo covers: PREFIX, KEY, EXCEPT and DB.
func (q *Request) parseKeys(options map[string][]byte, lists map[string][]string, databases int) (err error) {
	q.SetKeys(lists["prefix"], lists["key"], lists["except"])
	q.DB = history.AllDatabases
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
		"CLIENT, USER, ADDR, PREFIX, KEY, EXCEPT or ONLYFIELD with a value; SINCE, UNTIL, COMMAND, CAUSE, ID, DB, "+
			"ONCONFLICT or COUNT, each once and with a value; EXACT, UNNAMED, WHOLE, BYFIELD, PARTIAL, EVICT or DRYRUN"))
}
