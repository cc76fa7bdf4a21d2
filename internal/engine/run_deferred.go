package engine

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// Deferred is a long reply that is yet to be written, with a pin that keeps its value as the
// command found it. Or it is a command that writes much and has yet to run.
type Deferred struct {
	large *largeCommand // nil for a reply

	reply *command.Deferred
	sh    *shard
	pin   state.Pin
	safe  Ticket // what the reply shows
}

// RunOrDefer does what Run does, but a command that reads or writes very many elements may leave
// that for later. Then the result is not nil, and the caller must call its Write once, on a
// goroutine that may wait.
func (e *Engine) RunOrDefer(c *command.Ctx, t *Ticket) *Deferred {
	mask, locked := e.begin(c)
	defer e.finish(locked, c.Now)
	c.CanDefer = true
	e.plan(c, mask, t)

	reply := c.TakeDeferred()
	if reply == nil {
		return nil
	}
	if reply.Write == nil {
		return &Deferred{large: e.newLargeCommand(c, reply.TargetDB)}
	}
	d := &Deferred{reply: reply, sh: e.shards[reply.Shard], pin: c.Shards[reply.Shard].PinKey(c.Args[1])}
	e.noteRead(mask, &d.safe)
	return d
}

// RunToEnd is RunOrDefer for a caller that may wait: it also does what is deferred. A write first
// waits for a large command that has claimed one of its keys.
func (e *Engine) RunToEnd(c *command.Ctx, t *Ticket) {
	if c.Cmd.Flags&command.Write != 0 {
		if claim := e.ClaimOn(c.DB, c.Cmd, c.Args); claim != nil {
			claim.await()
		}
	}
	if d := e.RunOrDefer(c, t); d != nil {
		d.Write(c.W, t)
	}
}

// Write ends the command and appends its reply to w, while other commands continue. It adds to t
// what must be safe before the reply may leave. For a long reply, a w without a buffer gets one
// from resp.TakeBuffer.
func (d *Deferred) Write(w *resp.Writer, t *Ticket) {
	if d.large != nil {
		d.large.run(w, t)
		return
	}
	defer d.sh.close(&d.pin)
	t.Merge(&d.safe)
	if w.Buf == nil {
		const usual, most = 32, 4 << 20 // bytes of an element, and of the first buffer
		w.Buf = resp.TakeBuffer(min(d.reply.Elements, most/usual) * usual)
	}
	d.reply.Write(w)
}
