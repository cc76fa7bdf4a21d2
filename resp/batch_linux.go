package resp

// A loop reads from several connections before it runs their requests. So a BatchPreviewer sees
// many requests at once, also if no client uses a pipeline. And the kernel's code and the handler's
// push each other out of the processor's caches less often.
const (
	batchConns = 32      // a batch ends with this many connections,
	batchBytes = 8 << 10 // or with this much input
)

// batch has the connections whose input is read and has not run yet. Between turns it is empty.
type batch struct {
	conns []*Conn
	in    []byte // the input; it has room for a whole read after batchBytes

	// requests has the request of each connection that has sent exactly one. They point into args.
	requests [][][]byte
	args     [][]byte
}

// gather reads from a connection and adds it to the batch. Requests run in the order of the reads.
func (l *loop) gather(c *Conn) {
	// New bytes must follow the start of their request, in the Reader's memory.
	if c.rd.Buffered() > 0 {
		l.runBatch()
		l.read(c)
		return
	}

	b := &l.batch
	space := b.in[len(b.in):][:len(l.sc.in)]
	n := l.receive(c, space)
	if n == 0 {
		return
	}
	b.add(c, space[:n:n])
	if len(b.conns) == batchConns || len(b.in) >= batchBytes {
		l.runBatch()
	}
}

// add gives a connection its input, which was read to the place after b.in.
func (b *batch) add(c *Conn, input []byte) {
	c.rd.Feed(input)
	b.conns, b.in = append(b.conns, c), b.in[:len(b.in)+len(input)]
	if args, size := parseFast(input, b.args, c.rd.unauth); size == len(input) {
		b.requests, b.args = append(b.requests, args[len(b.args):]), args
	}
}

// runBatch runs the requests of the batch, and empties it.
func (l *loop) runBatch() {
	b := &l.batch
	if p := l.srv.batchPreviewer; p != nil && len(b.requests) > 1 {
		c := b.conns[0]
		l.touch(c)
		l.call(c, func() { p.PreviewBatch(c, b.requests) })
	}
	for _, c := range b.conns {
		l.execute(c)
	}
	clear(b.conns)
	b.conns, b.in, b.requests, b.args = b.conns[:0], b.in[:0], b.requests[:0], b.args[:0]
}
