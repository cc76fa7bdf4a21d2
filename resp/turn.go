package resp

import (
	"io"
	"runtime/debug"
	"time"
)

// What one connection may do in one turn before the others continue.
const (
	turnCommands = 1 << 10  // commands
	turnReplies  = 64 << 10 // bytes of replies
	turnReads    = 4        // reads of an argument that is larger than the buffer
	pipelined    = 32       // requests in a Pipeline
)

// Limits for the functions of Conn.Post: see tasks.
const (
	turnPosts     = 128     // functions in one turn
	overtakeBytes = 8 << 10 // of requests that may run before the other functions
)

// After a protocol error the socket stays open for lingerTime, so that the client can read the
// reason. Up to lingerBytes of its input are thrown away meanwhile.
const (
	lingerTime  = 2 * time.Second
	lingerBytes = 64 << 20
)

// transport moves the bytes of connections. Its methods are called on the loop.
type transport interface {
	// flush sends W.Buf and queued output as far as possible without waiting. It arranges for the
	// rest to be sent later.
	flush(c *Conn)
	// requeue sets c's state to queued, so that c gets another turn. c has input left, or its
	// socket may have more.
	requeue(c *Conn)
	// unreadInput reports whether the socket of a stopped connection has bytes left.
	unreadInput(c *Conn) bool
	// drop closes the socket. Afterwards c is not used any more.
	drop(c *Conn)
	// release passes the open socket and the input to c.detach. Afterwards c is not used any more.
	release(c *Conn, input []byte)
}

// turn is the part of a loop that does not depend on how bytes are moved. Each turn has these
// steps:
//
//  1. Run the commands of connections with input: execute.
//  2. Run the tasks of other goroutines: tasks.
//  3. Call Handler.EndTurn with the connections that took part: finish.
//  4. Send the replies that are not withheld: finish.
//
// The goroutine of the loop owns a turn. Only post may be called by others.
type turn struct {
	srv       *Server
	tr        transport
	sc        *scratch
	mb        mailbox
	traffic   *traffic
	touched   []*Conn
	replied   int      // bytes of replies that the commands of this turn have made
	overtaken int      // bytes of requests that have run since the mailbox was refilled
	now       int64    // unix nanoseconds at the start of the turn
	draining  bool     // the server is shutting down: no other command runs
	pipeline  Pipeline // of the connection whose commands run
	data      any      // belongs to the handler: see Conn.LoopData
}

// post passes a task to the loop. It may be called by any goroutine.
func (t *turn) post(k task) { t.mb.put(k) }

// touch makes c part of this turn and gives it an output buffer.
func (t *turn) touch(c *Conn) {
	if c.state&touched == 0 {
		c.state |= touched
		t.touched = append(t.touched, c)
	}
	if c.W.Buf == nil {
		c.W.Buf = t.sc.pool.get(int(c.hint))
	}
}

// recycle takes back the output buffer of c after everything in it was sent.
func (t *turn) recycle(c *Conn) {
	b := c.W.Buf
	c.W.Buf = nil
	// The hint grows quickly and shrinks slowly. Each connection has its own, because one
	// connection's large replies say nothing about another's.
	if len(b) > 0 {
		c.hint = max(uint32(min(len(b), turnReplies)), c.hint-c.hint>>4)
	}
	t.sc.pool.put(b)
}

// execute runs commands of c that have arrived, unless c is stopped or its client must first read
// replies.
func (t *turn) execute(c *Conn) {
	if c.state&stopped != 0 || c.rd.Buffered() == 0 || t.draining {
		c.rd.EndTurn()
		return
	}

	// A client that continues to send without reading would fill the input buffer and be closed. So
	// with much input its commands run all the same.
	if c.mustRead() && c.rd.err == nil && !c.rd.halfFull() {
		c.state |= waiting
		c.rd.EndTurn()
		return
	}

	t.touch(c)
	before, input := len(c.W.Buf), c.rd.Buffered()
	more := t.commands(c)
	t.overtaken += input - c.rd.Buffered()
	t.replied += len(c.W.Buf) - before
	c.rd.EndTurn()
	if more {
		t.tr.requeue(c)
	}
}

// refuse ends a connection whose input breaks the protocol or a limit. Replies to earlier commands
// are sent first.
func (t *turn) refuse(c *Conn, err error) {
	if isProtocolError(err) {
		c.W.Error("ERR " + err.Error())
	}
	t.srv.cfg.Logger.Debug("closing client", "id", c.id, "addr", c.remote, "error", err)
	c.reason = err
	c.state |= closing
}

// panicked ends a connection whose handler has panicked. The reply that began at mark is replaced
// by an error. Replies that are withheld stay so until they are released.
func (t *turn) panicked(c *Conn, mark int, p any) {
	stack := debug.Stack()
	t.srv.cfg.Logger.Error("panic in handler", "id", c.id, "addr", c.remote, "panic", p, "stack", string(stack))
	if hook := t.srv.cfg.OnPanic; hook != nil {
		hook(c, p, stack)
	}

	c.W.Buf = c.W.Buf[:min(mark, len(c.W.Buf))]
	c.W.Error("ERR internal error")
	c.reason = ErrPanic
	c.state = c.state&^(parked|running) | closing
}

// call runs fn for c and handles a panic. REQUIRES: c is touched.
func (t *turn) call(c *Conn, fn func()) {
	mark := len(c.W.Buf)
	defer func() {
		if p := recover(); p != nil {
			t.panicked(c, mark, p)
		}
	}()
	fn()
}

// open calls Handler.Opened for a new connection, unless it is closed already.
func (t *turn) open(c *Conn) {
	if c.state&closed != 0 {
		return
	}
	c.state |= opened
	t.touch(c)
	t.call(c, func() { t.srv.h.Opened(c) })
}

// tasks runs tasks of the mailbox. Tasks that arrive meanwhile wait for the next turn.
//
// A message for many subscribers takes several turns. So other clients wait less, and the messages
// that are published meanwhile leave with the same system call. Publishers must not
// get far ahead, so after overtakeBytes of requests the remaining tasks run at once.
func (t *turn) tasks() {
	if t.mb.refill() {
		t.overtaken = 0
	}
	for posts := 0; posts < turnPosts || t.overtaken > overtakeBytes; {
		k, ok := t.mb.pop()
		if !ok {
			return
		}
		if k.kind == taskPost {
			posts++
		}
		t.task(k)
	}
}

// task runs one task.
func (t *turn) task(k task) {
	c := k.c
	switch {
	case k.kind == taskLoop:
		k.fn()
		return
	case c.state&closed != 0:
		return
	case k.kind == taskClose:
		t.close(c, ErrClosed)
		return
	}

	// The state changes before fn runs, because fn may park c again or ask whether c is held.
	switch k.kind {
	case taskResume:
		c.state &^= parked | running
		c.claim.Store(unclaimed)
	case taskRelease:
		c.holds = max(0, c.holds-1) // a panic in EndTurn may have ended all Holds already
		if c.holds == 0 {
			c.state &^= held
		}
	}

	if k.fn != nil {
		t.touch(c)
		t.call(c, k.fn)
	}

	switch k.kind {
	case taskResume:
		t.touch(c)
		t.proceed(c)
	case taskRelease:
		if c.state&held == 0 {
			t.touch(c) // EndTurn decides whether replies of this turn must be withheld
			t.tr.requeue(c)
		}
	}
}

// proceed continues with the input that arrived while c was stopped.
func (t *turn) proceed(c *Conn) {
	if c.rd.Buffered() > 0 {
		t.execute(c)
	}
	if c.state&closed == 0 {
		t.tr.requeue(c)
	}
}

// finish ends the turn: it calls EndTurn and sends the replies.
func (t *turn) finish() {
	if len(t.touched) == 0 {
		return
	}
	t.endTurn()
	for i, c := range t.touched {
		c.state &^= touched
		t.touched[i] = nil
		if c.state&(held|closed) == 0 {
			t.send(c)
		}
	}
	t.touched, t.replied = t.touched[:0], 0
}

// endTurn calls Handler.EndTurn. If EndTurn panics, it is unknown which writes are durable and
// which connections were held. So no reply of this turn is sent, and the connections are closed.
func (t *turn) endTurn() {
	defer func() {
		if p := recover(); p != nil {
			for _, c := range t.touched {
				if c.state&closed == 0 {
					t.panicked(c, 0, p)
					c.state &^= held
					c.holds = 0
				}
			}
		}
	}()
	t.srv.h.EndTurn(t.touched)
}

// send sends the output of c, and closes c if nothing else is to be done.
func (t *turn) send(c *Conn) {
	if len(c.W.Buf) > 0 || c.out.size > 0 {
		if n := c.unread(); c.exceeds(n) {
			t.srv.cfg.Logger.Warn("closing client: output buffer limit", "id", c.id, "addr", c.remote, "bytes", n)
			t.close(c, ErrOutputLimit)
			return
		}

		t.tr.flush(c)
		if c.state&closed != 0 {
			return
		}
		c.outputChanged()
	} else if c.W.Buf != nil {
		t.recycle(c)
	}
	t.settle(c)
}

// settle closes c if nothing else is to be done for it: all output has been sent, and the
// connection is closing, its client is gone, or the server is shutting down.
func (t *turn) settle(c *Conn) {
	switch {
	case c.state&(held|closed) != 0:
	case c.out.size > 0 || len(c.W.Buf) > 0:
	case c.state&closing != 0:
		t.close(c, c.reason)
	case c.state&parked != 0:
		if c.state&(ended|hungup) != 0 && c.forfeit() {
			t.close(c, io.EOF)
		} else if t.draining && c.forfeit() {
			t.close(c, ErrShutdown)
		}
	case t.draining:
		t.close(c, ErrShutdown)
	case c.state&(ended|queued) == ended:
		t.close(c, io.EOF)
	}
}

// hangup records that the client has stopped sending. If no reply is being prepared, c closes.
func (t *turn) hangup(c *Conn) {
	c.state |= ended
	if c.state&touched == 0 {
		t.settle(c)
	}
}

// close closes c at once.
func (t *turn) close(c *Conn, err error) {
	if c.state&closed != 0 {
		return
	}
	c.state |= closed
	c.claim.Store(forfeited) // the socket's number may soon be that of another client

	// A client that sees its connection end may ask another loop at once, and must be gone there.
	t.srv.clients.Add(-1)
	if c.state&opened != 0 {
		t.closedHook(c, err)
	}

	t.endSocket(c, err)
	c.rd.Close()
	if c.W.Buf != nil {
		t.sc.pool.put(c.W.Buf)
		c.W.Buf = nil
	}

	c.out = output{}
	if c.soft.timer != nil {
		c.soft.timer.Stop()
	}
}

// closedHook calls Handler.Closed and handles a panic.
func (t *turn) closedHook(c *Conn, err error) {
	defer func() {
		if p := recover(); p != nil {
			stack := debug.Stack()
			t.srv.cfg.Logger.Error("panic in handler", "id", c.id, "panic", p, "stack", string(stack))
			if hook := t.srv.cfg.OnPanic; hook != nil {
				hook(c, p, stack)
			}
		}
	}()
	t.srv.h.Closed(c, err)
}
