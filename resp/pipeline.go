package resp

import "errors"

// Pipeliner is a Handler that takes the requests of a connection several at a time. So the handler
// can prepare for all of them at once, for example prefetch their keys. Its Command is not called.
type Pipeliner interface {
	// Pipeline runs the requests that p.Next returns, each as Handler.Command would, until p.Next
	// returns nil. p is valid during the call.
	Pipeline(c *Conn, p *Pipeline)
}

// Pipeline has requests of one connection that are complete and have not run yet.
type Pipeline struct {
	c    *Conn
	mark int // where the reply of the running request begins
	left int // how many more requests may run in this turn
}

// Coming returns the requests that Next is likely to return. There is at least one before the first
// call of Next. The slices are valid until the Pipeliner returns.
func (p *Pipeline) Coming() [][][]byte {
	sc := p.c.rd.sc
	return sc.ahead[sc.next:]
}

// Next returns the next request. It returns nil after the last one, and if the connection has
// stopped or has used its part of the turn.
func (p *Pipeline) Next() [][]byte {
	if sc := p.c.rd.sc; sc.next == len(sc.ahead) || p.stopped() || p.exhausted() {
		return nil
	}
	p.left--
	p.mark = len(p.c.W.Buf)
	return p.c.rd.pop()
}

// stopped reports whether a command has parked or closed the connection.
func (p *Pipeline) stopped() bool { return p.c.state&stopped != 0 || p.c.kill.Load() }

// exhausted reports whether the connection has used its part of the turn, which is at least one
// request.
func (p *Pipeline) exhausted() bool {
	return p.left == 0 || len(p.c.W.Buf) >= turnReplies && p.left < turnCommands
}

// oneByOne adapts a Handler that does not implement Pipeliner. It calls Command for each request.
type oneByOne struct {
	Handler
	previewer Previewer // nil if the Handler does not implement Previewer
}

// pipelinerOf returns h as a Pipeliner.
func pipelinerOf(h Handler) Pipeliner {
	if p, ok := h.(Pipeliner); ok {
		return p
	}
	previewer, _ := h.(Previewer)
	return oneByOne{h, previewer}
}

// Pipeline implements Pipeliner.
func (h oneByOne) Pipeline(c *Conn, p *Pipeline) {
	if coming := p.Coming(); h.previewer != nil && len(coming) > 1 {
		h.previewer.Preview(c, coming)
	}
	for args := p.Next(); args != nil; args = p.Next() {
		h.Command(c, args)
	}
}

// commands runs commands of c. It returns true if it stopped because c has used its part of the
// turn.
func (t *turn) commands(c *Conn) (more bool) {
	p := &t.pipeline
	p.c, p.mark, p.left = c, len(c.W.Buf), turnCommands
	defer func() {
		p.c = nil
		if cause := recover(); cause != nil {
			t.panicked(c, p.mark, cause)
		}
	}()

	for {
		if err := c.rd.fill(pipelined); err != nil {
			if !errors.Is(err, ErrIncomplete) {
				t.refuse(c, err)
			}
			return false
		}
		t.srv.pipeliner.Pipeline(c, p)
		if p.stopped() {
			return false
		}
		if p.exhausted() {
			return true
		}
	}
}
