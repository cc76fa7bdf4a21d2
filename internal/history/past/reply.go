package past

import (
	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/resp"
)

// PointReply is the reply of PAST.POINT.
type PointReply struct {
	Time    string `resp:"time,null"`
	Before  string `resp:"before,null"`
	Cursors string `resp:"cursors,null"`
}

func replyPoint(w *resp.Writer, r *history.Resolved) {
	reply := PointReply{Before: r.Change, Cursors: history.FormatCursors(r.Cursors)}
	if r.TimeMS != 0 {
		reply.Time = history.FormatMS(r.TimeMS)
	}
	respmap.Write(w, reply)
}

// LogEntry is a change in the reply of PAST.LOG.
type LogEntry struct {
	Cursor  string   `resp:"cursor" json:"cursor"`
	TimeMS  int64    `resp:"time" json:"time"`
	Cause   string   `resp:"cause" json:"cause"`
	User    string   `resp:"user" json:"user"`
	Client  string   `resp:"client" json:"client"`
	Effect  []string `resp:"effect" json:"effect"`
	Command string   `resp:"command" json:"command"`
	Address string   `resp:"address" json:"address"`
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
		entry := LogEntry{
			Cursor: v.Cursor.String(), TimeMS: v.TimeMS, Cause: v.Cause.String(),
			User: v.User, Client: v.Client, Command: v.Command.String(), Address: v.Address,
		}
		for _, word := range v.Argv {
			entry.Effect = append(entry.Effect, string(word))
		}
		respmap.Write(w, entry)
	}
}

// ReplyForgotten appends the reply of PAST.FORGET. pending names the places that may still have
// earlier states, and rdbFiles the RDB files that kevy leaves alone. archive says what the archive
// loses, if there is one.
func ReplyForgotten(w *resp.Writer, horizon upkeep.Horizon, archive string, pending, rdbFiles []string) {
	var omit []string
	if archive == "" {
		omit = []string{"archive"}
	}
	respmap.Write(w, struct {
		From     string   `resp:"history-from"`
		Cursors  string   `resp:"cursors"`
		Pending  []string `resp:"pending"`
		RDBFiles []string `resp:"rdb-files"`
		Archive  string   `resp:"archive"`
	}{history.FormatMS(horizon.TimeMS), history.FormatCursors(horizon.Cursors), pending, rdbFiles, archive}, omit...)
}

// Reply appends the reply of PAST.RESTORE: the number of keys, or for a dry run a map for each
// change. The maps have the database if the request covers all databases.
func (q *RestoreRequest) Reply(w *resp.Writer, done Restored) {
	switch {
	case q.Evict:
		respmap.Write(w, done)
	case !q.DryRun:
		w.Int(int64(done.Keys))
	case q.DB == history.AllDatabases:
		replyChanges(w, done.Changes, "parts", "parts-total")
	default:
		replyChanges(w, done.Changes, "parts", "parts-total", "db")
	}
}

// replyDiff appends the reply of PAST.DIFF.
func replyDiff(w *resp.Writer, changes []history.Change, withParts bool) {
	if withParts {
		replyChanges(w, changes, "db")
	} else {
		replyChanges(w, changes, "db", "parts", "parts-total")
	}
}

// changeReply is a key that differs between two points. A value is only described, as kevy diff
// prints it: its type, its TTL, and the text or the length of a string.
type changeReply struct {
	Key        []byte         `resp:"key"`
	Change     string         `resp:"change"`
	Old        string         `resp:"old,null"`
	New        string         `resp:"new,null"`
	DB         int            `resp:"db"`
	Parts      []history.Part `resp:"parts"` // the first differences within the value
	PartsTotal int            `resp:"parts-total"`
}

// replyChanges appends a changeReply for each change, without the fields in omit.
func replyChanges(w *resp.Writer, changes []history.Change, omit ...string) {
	w.Array(len(changes))
	for i := range changes {
		c := &changes[i]
		reply := changeReply{Key: c.Key, Change: c.Kind(), DB: c.DB, Parts: c.Parts.First, PartsTotal: c.Parts.Total}
		if c.Old != nil {
			reply.Old = c.Old.String()
		}
		if c.New != nil {
			reply.New = c.New.String()
		}
		respmap.Write(w, reply, omit...)
	}
}
