package undo

import (
	"cmp"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/resp"
)

// Reply appends the reply of PAST.UNDO.
func (r *Result) Reply(w *resp.Writer, nowMS int64) {
	r.NowMS = nowMS
	r.SinceCursors = cmp.Or(r.SinceCursors, history.FormatCursors(r.From))
	r.UntilCursors = cmp.Or(r.UntilCursors, history.FormatCursors(r.To))

	// A changed part is no conflict, and only a merge gives it another value than the former one.
	omit := []string{"first-keys.mergeable", "first-keys.cause", "first-keys.detail"}
	if r.OnConflict != Merge {
		omit = append(omit, "first-keys.merged")
	}
	if !r.ByField {
		omit = append(omit, "first-keys.path", "first-conflicts.path", "first-overwritten.path", "first-collisions.path")
	}
	if !r.Evict {
		omit = append(omit, "to-evict", "to-evict-bytes", "own-evicted", "first-own-evicted")
	}
	if r.Examples == nil {
		omit = append(omit, "examples")
	}
	if r.Slots == nil {
		omit = append(omit, "slots", "time", "command-time", "no-match", "unmatched-paths")
	}
	respmap.Write(w, r, omit...)
}

// ReplyProgress appends the reply of PAST.PROGRESS.
func (u *Undoer) ReplyProgress(w *resp.Writer) {
	if p, running := u.Progress(); running {
		respmap.Write(w, p)
	} else {
		w.Null()
	}
}
