package undo

import (
	"cmp"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/resp"
)

// Reply appends the reply of PAST.UNDO.
func (r *Result) Reply(w *resp.Writer, nowMS int64) {
	fields := 9
	if r.Slots != nil {
		fields += 4
	}
	w.Map(fields)
	w.BulkString("id")
	past.ReplyText(w, r.ID, r.ID != "")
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
	past.ReplyText(w, r.NoMatch, r.NoMatch != "")
}

// replyParts replies a map for each part of a key.
func replyParts(w *resp.Writer, parts Sample) {
	value := func(name string, text *string) {
		w.BulkString(name)
		if text == nil {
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

// ReplyProgress appends the reply of PAST.PROGRESS.
func (u *Undoer) ReplyProgress(w *resp.Writer) {
	p, running := u.Progress()
	if !running {
		w.Null()
		return
	}
	w.Map(4)
	w.BulkString("id")
	past.ReplyText(w, p.ID, p.ID != "")
	w.BulkString("phase")
	w.BulkString(p.Phase)
	w.BulkString("done")
	w.Int(p.Done)
	w.BulkString("total")
	w.Int(p.Total)
}
