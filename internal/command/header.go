package command

import (
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// Some replies begin with a count or a cursor that is known only after their elements are written.

// headerFirst moves the header at the end of a reply to its beginning. The reply begins at start,
// and the header at end. REQUIRES: the header has at most 64 bytes.
func headerFirst(w *resp.Writer, start, end int) {
	var header [64]byte
	n := copy(header[:], w.Buf[end:])
	w.Buf = longcopy.Insert(w.Buf[:end], start, header[:n])
}

// arrayFrom makes an array of the n replies that were written from position start on.
func arrayFrom(w *resp.Writer, start, n int) {
	end := len(w.Buf)
	w.Array(n)
	headerFirst(w, start, end)
}

// mapFrom makes a map of the n pairs of replies that were written from position start on.
func mapFrom(w *resp.Writer, start, n int) {
	end := len(w.Buf)
	w.Map(n)
	headerFirst(w, start, end)
}

// insertID inserts an ID before the replies that were written from position start on.
func insertID(w *resp.Writer, start int, id state.StreamID) {
	end := len(w.Buf)
	replyID(w, id)
	headerFirst(w, start, end)
}
