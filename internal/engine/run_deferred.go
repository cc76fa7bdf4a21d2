package engine

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// Deferred is a long reply that is yet to be written, with a view that keeps its value as the
// command found it.
type Deferred struct {
	write func(w *resp.Writer)
	sh    *shard
	view  *state.View
	safe  Ticket // what the reply shows
}

// RunOrDefer does what Run does, but a command that reads very many elements may leave its reply
// unwritten. Then the result is not nil, and the caller must call its Write once.
func (e *Engine) RunOrDefer(c *command.Ctx, t *Ticket) *Deferred {
	mask, locked := e.begin(c)
	defer e.finish(locked, c.Now)
	c.CanDefer = true
	e.plan(c, mask, t)

	reply := c.TakeDeferred()
	if reply == nil {
		return nil
	}
	d := &Deferred{write: reply.Write, sh: e.shards[reply.Shard], view: c.Shards[reply.Shard].View()}
	e.noteRead(mask, &d.safe)
	return d
}

// Write appends the reply to w, while other commands continue. It adds to t what must be safe
// before the reply may leave.
func (d *Deferred) Write(w *resp.Writer, t *Ticket) {
	defer d.sh.close(d.view)
	t.Merge(&d.safe)
	d.write(w)
}
