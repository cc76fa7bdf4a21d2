package past

import (
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/resp"
)

// ReplyText appends text, or null if ok is false.
func ReplyText(w *resp.Writer, text string, ok bool) {
	if ok {
		w.BulkString(text)
	} else {
		w.Null()
	}
}

// bit returns 1 for true and 0 for false.
func bit(on bool) int {
	if on {
		return 1
	}
	return 0
}

// replyPoint appends the reply of PAST.POINT.
func replyPoint(w *resp.Writer, r *history.Resolved) {
	w.Map(3)
	w.BulkString("time")
	ReplyText(w, history.FormatMS(r.TimeMS), r.TimeMS != 0)
	w.BulkString("before")
	ReplyText(w, r.Change, r.Change != "")
	w.BulkString("cursors")
	ReplyText(w, history.FormatCursors(r.Cursors), r.Cursors != nil)
}

// replyVersions appends the reply of PAST.LOG: a map for each change, or with asText a line.
func replyVersions(w *resp.Writer, list []history.Version, asText bool) {
	w.Array(len(list))
	for i := range list {
		v := &list[i]
		if asText {
			w.BulkString(v.String())
			continue
		}
		w.Map(7)
		w.BulkString("cursor")
		w.BulkString(v.Cursor.String())
		w.BulkString("time")
		w.Int(v.TimeMS)
		w.BulkString("cause")
		w.BulkString(v.Cause.String())
		w.BulkString("user")
		w.BulkString(v.User)
		w.BulkString("client")
		w.BulkString(v.Client)
		w.BulkString("effect")
		w.Array(len(v.Argv))
		for _, a := range v.Argv {
			w.Bulk(a)
		}
		w.BulkString("command")
		w.BulkString(v.Command.String())
	}
}

// ReplyForgotten appends the reply of PAST.FORGET. pending names the places that may still have
// earlier states, and rdbFiles the RDB files that kevy leaves alone.
func ReplyForgotten(w *resp.Writer, horizon engine.Horizon, pending, rdbFiles []string) {
	list := func(name string, texts []string) {
		w.BulkString(name)
		w.Array(len(texts))
		for _, text := range texts {
			w.BulkString(text)
		}
	}
	w.Map(4)
	w.BulkString("history-from")
	w.BulkString(history.FormatMS(horizon.TimeMS))
	w.BulkString("cursors")
	w.BulkString(history.FormatCursors(horizon.Cursors))
	list("pending", pending)
	list("rdb-files", rdbFiles)
}

// Reply appends the reply of PAST.RESTORE: the number of keys, or for a dry run a map for each
// change. The maps have the database if the request covers all databases.
func (q *RestoreRequest) Reply(w *resp.Writer, done Restored) {
	if !q.DryRun {
		w.Int(int64(done.Keys))
		return
	}
	withDB := q.DB == history.AllDatabases
	w.Array(len(done.Changes))
	for i := range done.Changes {
		replyChange(w, &done.Changes[i], bit(withDB))
		if withDB {
			w.BulkString("db")
			w.Int(int64(done.Changes[i].DB))
		}
	}
}

// replyDiff appends the reply of PAST.DIFF.
func replyDiff(w *resp.Writer, changes []history.Change, withParts bool) {
	w.Array(len(changes))
	for i := range changes {
		replyChange(w, &changes[i], 2*bit(withParts))
		if withParts {
			replyChangedParts(w, changes[i].Parts)
		}
	}
}

// replyChange begins a map with the key, the word for the change, and the values before and after
// it. A value is only described, as kevy diff prints it: its type, its TTL, and the text or the
// length of a string. The caller adds more entries.
func replyChange(w *resp.Writer, c *history.Change, more int) {
	value := func(v *history.Value) {
		if v == nil {
			w.Null()
		} else {
			w.BulkString(v.String())
		}
	}
	w.Map(4 + more)
	w.BulkString("key")
	w.Bulk(c.Key)
	w.BulkString("change")
	w.BulkString(c.Kind())
	w.BulkString("old")
	value(c.Old)
	w.BulkString("new")
	value(c.New)
}

// replyChangedParts writes two entries of a change's map: the first differences within the value,
// and the number of all.
func replyChangedParts(w *resp.Writer, parts history.Parts) {
	bulk := func(name string, b []byte) {
		w.BulkString(name)
		if b == nil {
			w.Null()
		} else {
			w.Bulk(b)
		}
	}
	w.BulkString("parts")
	w.Array(len(parts.First))
	for i := range parts.First {
		p := &parts.First[i]
		w.Map(6)
		bulk("kind", []byte(p.Kind))
		bulk("name", p.Name)
		bulk("old", p.Old)
		bulk("new", p.New)
		w.BulkString("skipped")
		w.Int(int64(p.Skipped))
		w.BulkString("cut")
		w.Int(int64(bit(p.Cut)))
	}
	w.BulkString("parts-total")
	w.Int(int64(parts.Total))
}
