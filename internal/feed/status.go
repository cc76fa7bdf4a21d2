package feed

import (
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// Status is what WITHSTATUS adds to a reply of FEED.FOLLOW. A cache needs it to bound the age of
// its entries: on a busy server no reply is empty, and a short one may have stopped before a large
// transaction.
type Status string

// With the first two, the consumer has every change that was visible when its request began.
const (
	StatusPrimary Status = "primary"
	StatusReplica Status = "replica"
	StatusStale   Status = "stale"  // the server knows that it lacks changes of its primary
	StatusBehind  Status = "behind" // more events are waiting
)

// goal is where a request has caught up. The zero value is that of a request without WITHSTATUS.
type goal struct {
	status Status
	tails  []log.Cursor
}

// goalNow returns the goal of a request that begins. It asks for the status first, so the tails of
// a replica that has just caught up include what it had lacked.
func (f *Feed) goalNow(by *Caller) goal {
	g := goal{status: StatusPrimary}
	if by.Status != nil {
		g.status = by.Status()
	}
	dir := f.dir()
	g.tails = make([]log.Cursor, dir.Shards())
	for i := range g.tails {
		g.tails[i] = dir.Log(i).VisibleTail()
	}
	return g
}

// appendStatus adds a third element to the reply that begins at start, and has come to at.
func (g *goal) appendStatus(w *resp.Writer, start int, at *position) {
	if g.status == "" {
		return
	}
	status := g.status
	for i, tail := range g.tails {
		if i >= len(at.shards) || at.shards[i].next.Less(tail) {
			status = StatusBehind
		}
	}
	copy(w.Buf[start:], "*3")
	w.BulkString(string(status))
}
