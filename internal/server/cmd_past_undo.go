package server

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/resp"
)

// pastUndoCommand is PAST.UNDO [SINCE point] [UNTIL point] [CLIENT name] [USER name] [COMMAND verb]
// [ID id] [PREFIX p | KEY k] [DB n] [NEWID id] [DRYRUN].
func pastUndoCommand(s *session, args [][]byte) {
	req, bad := s.parseUndo(longcopy.CloneArgs(args))
	if bad != "" {
		s.w.Error(bad)
		return
	}
	if !s.mayUseDB(req.DB, "name one with DB") {
		return
	}
	req.ByUser, req.ByClient, req.MayUse = s.user, s.info().Name, s.usableDBs()

	srv := s.srv
	host := undo.Host{
		Engine: srv.eng, Admit: srv.admitRestore, Fits: srv.fits, Spare: srv.spare, Archive: srv.past().Archive,
		Former: srv.past().Former,
	}
	s.startJob(jobSeeks, func(j *job) {
		result, err := srv.undoer.Undo(j.ctx, host, req, &j.ticket)
		if err != nil {
			j.w.Error(errorReply(err))
			return
		}
		if !req.DryRun {
			srv.log.Info("changes were undone", "id", result.ID, "user", req.ByUser, "since", result.From,
				"keys", result.Keys, "conflicts", result.Conflicts)
		}
		replyUndo(&j.w, result, srv.eng.Now())
	})
}

// parseUndo reads the arguments of PAST.UNDO. bad is an error reply, or "".
func (s *session) parseUndo(args [][]byte) (req undo.Request, bad string) {
	options, wrong := command.UndoOptions(args)
	if wrong > 0 {
		return req, s.undoSyntax(args, wrong)
	}
	text := func(name string) string { return string(options[name]) }
	for _, name := range []string{"client", "user", "id"} {
		if value, given := options[name]; given && len(value) == 0 { // it would select everybody's changes
			return req, "ERR the value of " + strings.ToUpper(name) + " is empty"
		}
	}
	req = undo.Request{
		Client: text("client"), User: text("user"), ID: text("id"), Prefix: options["prefix"], DB: history.AllDatabases,
		NewID: text("newid"),
	}
	_, req.DryRun = options["dryrun"]
	if key, given := options["key"]; given {
		if _, both := options["prefix"]; both {
			return req, "ERR syntax error: give PREFIX or KEY, not both"
		}
		req.Prefix, req.OneKey = key, true
	}

	var err error
	if _, given := options["db"]; given {
		if req.DB, err = strconv.Atoi(text("db")); err != nil || req.DB < 0 || req.DB >= s.srv.eng.Databases() {
			return req, "ERR DB index is out of range"
		}
	}
	if _, given := options["command"]; given {
		req.Command = new(history.Pattern)
		if *req.Command, err = history.ParsePattern(text("command")); err != nil {
			return req, errorReply(err)
		}
	}
	for _, name := range []string{"since", "until"} {
		if _, given := options[name]; !given {
			continue
		}
		point, err := s.srv.past().Point(text(name))
		if err != nil {
			return req, errorReply(err)
		}
		if point = point.SeenBy(s.viewer(req.DB)); name == "since" {
			req.Since = &point
		} else {
			req.Until = point
		}
	}
	return req, ""
}

// undoSyntax returns the error reply for a PAST.UNDO whose word args[at] is wrong.
func (s *session) undoSyntax(args [][]byte, at int) string {
	hint := ""
	switch {
	case at < 3:
	case isName(args[at-2], "since") || isName(args[at-2], "until"):
		hint = s.unquotedPoint(args, at-1)
	case isName(args[at-2], "command"):
		hint = syntaxAt(args[at], "an option. Put a command with arguments in quotes")
	}
	return cmp.Or(hint, syntaxAt(args[at],
		"SINCE, UNTIL, CLIENT, USER, COMMAND, ID, PREFIX, KEY or DB, each once and with a value, or DRYRUN"))
}

// spare refuses an undo whose copy of the keys would exhaust the memory of the machine or
// container.
func (srv *Server) spare(bytes int64) error {
	startup, total := srv.memory.Last().Startup, srv.memory.Total()
	if free := total - total/10 - startup - srv.eng.UsedBytes(); total > 0 && bytes > free {
		return fmt.Errorf("OOM the undo needs at least %d bytes of memory, and the process has %d left: nothing was "+
			"changed. Undo fewer keys at a time with PREFIX or DB", bytes, max(free, 0))
	}
	return nil
}

// replyUndo appends the reply of PAST.UNDO.
func replyUndo(w *resp.Writer, r *undo.Result, nowMS int64) {
	w.Map(9 + 4*bit(r.Slots != nil))
	w.BulkString("id")
	replyText(w, r.ID, r.ID != "")
	w.BulkString("since")
	w.BulkString(r.Since)
	w.BulkString("until")
	w.BulkString(r.Until)
	w.BulkString("keys")
	w.Int(r.Keys)
	w.BulkString("conflicts")
	w.Int(r.Conflicts)
	w.BulkString("first-keys")
	replyParts(w, r.FirstKeys)
	w.BulkString("first-conflicts")
	replyParts(w, r.FirstConflicts)
	w.BulkString("since-cursors")
	w.BulkString(cmp.Or(r.FromText, history.FormatCursors(r.From)))
	w.BulkString("until-cursors")
	w.BulkString(cmp.Or(r.ToText, history.FormatCursors(r.To)))
	if r.Slots == nil {
		return
	}

	// With these fields kevy undo joins the replies of all groups of a cluster.
	w.BulkString("slots")
	w.BulkString(r.Slots.String())
	w.BulkString("time")
	w.Int(nowMS)
	w.BulkString("command-time")
	w.Int(r.CommandMS)
	w.BulkString("no-match")
	replyText(w, r.NoMatch, r.NoMatch != "")
}

// replyParts replies a map for each part of a key.
func replyParts(w *resp.Writer, parts undo.Sample) {
	value := func(name string, text *string) {
		if w.BulkString(name); text == nil {
			w.Null()
		} else {
			w.BulkString(*text)
		}
	}
	w.Array(len(parts))
	for _, p := range parts {
		w.Map(6)
		w.BulkString("db")
		w.Int(int64(p.DB))
		value("key", &p.Key)
		value("part", &p.Kind)
		value("name", &p.Name)
		value("found", p.Found)
		value("former", p.Former)
	}
}

// pastProgressCommand is PAST.PROGRESS.
func pastProgressCommand(s *session, _ [][]byte) {
	p, running := s.srv.undoer.Progress()
	if !running {
		s.w.Null()
		return
	}
	s.w.Map(4)
	s.w.BulkString("id")
	replyText(s.w, p.ID, p.ID != "")
	s.w.BulkString("phase")
	s.w.BulkString(p.Phase)
	s.w.BulkString("done")
	s.w.Int(p.Done)
	s.w.BulkString("total")
	s.w.Int(p.Total)
}
