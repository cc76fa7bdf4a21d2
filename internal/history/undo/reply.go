package undo

import (
	"cmp"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/resp"
)

// Reply appends the reply of PAST.UNDO.
func (r *Result) Reply(w *resp.Writer, nowMS int64) {
	fields := 21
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
	replyNumber(w, "keys", r.Keys)
	replyNumber(w, "conflicts", r.Conflicts)
	w.BulkString("first-keys")
	replyKeys(w, r.FirstKeys, r.OnConflict == Merge)
	w.BulkString("first-conflicts")
	replyParts(w, r.FirstConflicts)
	w.BulkString("since-cursors")
	w.BulkString(cmp.Or(r.FromText, history.FormatCursors(r.From)))
	w.BulkString("until-cursors")
	w.BulkString(cmp.Or(r.ToText, history.FormatCursors(r.To)))
	r.replyMerge(w)
	r.replySelection(w)
	if r.Slots == nil {
		return
	}

	// With these fields kevy undo joins the replies of all groups of a cluster.
	w.BulkString("slots")
	w.BulkString(r.Slots.String())
	replyNumber(w, "time", nowMS)
	replyNumber(w, "command-time", r.CommandMS)
	w.BulkString("no-match")
	past.ReplyText(w, r.NoMatch, r.NoMatch != "")
}

// replyMerge appends the fields that say what a merge does, or would do.
func (r *Result) replyMerge(w *resp.Writer) {
	replyNumber(w, "mergeable", r.Mergeable)
	replyNumber(w, "resolved", r.Resolved)
	replyNumber(w, "overwritten", r.Overwritten)
	w.BulkString("first-overwritten")
	replyParts(w, r.FirstOverwritten)
	replyNumber(w, "expired", r.Expired)
	replyNumber(w, "collisions", r.Collisions)
	w.BulkString("first-collisions")
	replyParts(w, r.FirstCollisions)
}

// replySelection appends the fields that say what the request has selected.
func (r *Result) replySelection(w *resp.Writer) {
	replyNumber(w, "kept-transactions", r.KeptTransactions)
	replyNumber(w, "cut-transactions", r.CutTransactions)
	w.BulkString("prefixes")
	w.Array(len(r.Prefixes))
	for _, p := range r.Prefixes {
		w.Map(3)
		replyText(w, "prefix", &p.Prefix)
		replyNumber(w, "keys", p.Keys)
		replyNumber(w, "conflicts", p.Conflicts)
	}

	w.BulkString("unknown-names")
	w.Array(len(r.UnknownNames))
	for _, name := range r.UnknownNames {
		w.BulkString(name)
	}
	w.BulkString("writers")
	w.Array(len(r.Writers))
	for _, a := range r.Writers {
		w.Map(3)
		replyText(w, "user", &a.User)
		replyText(w, "client", &a.Client)
		replyNumber(w, "changes", a.Changes)
	}
}

// replyKeys replies a map for each changed part. Only a merge writes other values than the former
// ones, so only then the maps have the merged value.
func replyKeys(w *resp.Writer, parts []Part, merged bool) {
	w.Array(len(parts))
	for i := range parts {
		if p := &parts[i]; merged {
			p.reply(w, 1)
			replyText(w, "merged", p.Merged)
		} else {
			p.reply(w, 0)
		}
	}
}

// replyParts replies a map for each part that is a conflict, was overwritten, or is a collision.
func replyParts(w *resp.Writer, parts []Part) {
	w.Array(len(parts))
	for _, p := range parts {
		mergeable := int64(0)
		if p.Mergeable {
			mergeable = 1
		}
		p.reply(w, 4)
		replyNumber(w, "mergeable", mergeable)
		replyText(w, "merged", p.Merged)
		replyText(w, "cause", new(string(p.Cause)))
		replyText(w, "detail", &p.Detail)
	}
}

// reply begins the map of a part. The caller appends so many more fields.
func (p *Part) reply(w *resp.Writer, more int) {
	w.Map(6 + more)
	replyNumber(w, "db", int64(p.DB))
	replyText(w, "key", &p.Key)
	replyText(w, "part", &p.Kind)
	replyText(w, "name", &p.Name)
	replyText(w, "found", p.Found)
	replyText(w, "former", p.Former)
}

func replyNumber(w *resp.Writer, name string, n int64) {
	w.BulkString(name)
	w.Int(n)
}

// replyText appends a field with a text, or with null if text is nil.
func replyText(w *resp.Writer, name string, text *string) {
	w.BulkString(name)
	if text == nil {
		w.Null()
	} else {
		w.BulkString(*text)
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
	replyNumber(w, "done", p.Done)
	replyNumber(w, "total", p.Total)
}
