package engine

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// Deferred is a long reply that is yet to be written, with a view that keeps its value as the
// command found it.
type Deferred struct {
	reply *command.Deferred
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
	d := &Deferred{reply: reply, sh: e.shards[reply.Shard], view: c.Shards[reply.Shard].View()}
	e.noteRead(mask, &d.safe)
	return d
}

// Write appends the reply to w, while other commands continue. It adds to t what must be safe
// before the reply may leave. A w without a buffer gets one from resp.TakeBuffer.
func (d *Deferred) Write(w *resp.Writer, t *Ticket) {
	defer d.sh.close(d.view)
	t.Merge(&d.safe)
	if w.Buf == nil {
		const usual, most = 32, 4 << 20 // bytes of an element, and of the first buffer
		w.Buf = resp.TakeBuffer(min(d.reply.Elements, most/usual) * usual)
	}
	d.reply.Write(w)
}
