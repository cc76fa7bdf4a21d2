package resp

import (
	"encoding/binary"
	"io"
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	loopEvents = 512     // events taken from the kernel at a time
	writeLimit = 1 << 20 // queued bytes sent to one connection in one turn
	sweepEvery = 1000    // milliseconds between checks for idle connections
	baseEvents = unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET
)

// loop is an event loop over epoll, edge triggered. It reads from a connection until a read returns
// less than was asked for, and it asks for EPOLLOUT only while the socket is full. One goroutine
// runs the loop. Other goroutines use only mb, sleeping and count.
type loop struct {
	turn
	all        *events
	ep, wakeFD int
	sleeping   atomic.Bool  // the loop waits, or is about to wait, in epoll_wait
	count      atomic.Int64 // number of connections on this loop, for balancing

	batch     batch
	conns     []*Conn
	byFD      []*Conn // connections by descriptor, including lingering ones
	work      []*Conn // connections with something to do in the next turn
	spare     []*Conn // reused memory for work
	events    [loopEvents]unix.EpollEvent
	acceptors []*acceptor // listening sockets; only the first loop has them
	linger    []*Conn
	in, out   uint64 // bytes moved in this turn
	nextSweep int64  // unix nanoseconds
	pace      pace
	gen       int32
}

// newLoop returns a loop that is not running yet.
func newLoop(s *Server) (*loop, error) {
	l := &loop{}
	l.srv, l.tr, l.sc = s, l, newScratch(s.cfg.ReadBuffer)
	l.batch.in = make([]byte, 0, batchBytes+len(l.sc.in))
	l.mb.wake = l.wake
	var err error
	if l.ep, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return nil, err
	}

	if l.wakeFD, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		unix.Close(l.ep)
		return nil, err
	}

	ev := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET, Fd: int32(l.wakeFD)}
	if err = unix.EpollCtl(l.ep, unix.EPOLL_CTL_ADD, l.wakeFD, &ev); err != nil {
		unix.Close(l.ep)
		unix.Close(l.wakeFD)
		return nil, err
	}
	return l, nil
}

// wakeUp adds one to the counter of the eventfd. Nobody reads the counter, since the change alone
// wakes the loop. So the steps must be small enough never to fill the counter.
var wakeUp = binary.NativeEndian.AppendUint64(nil, 1)

// wake wakes the loop if it sleeps. It is called by any goroutine, with the mailbox locked.
func (l *loop) wake() {
	if l.sleeping.CompareAndSwap(true, false) {
		_, _ = unix.Write(l.wakeFD, wakeUp) // cannot fail: the counter never fills up
	}
}

// run executes turns until the server has shut down and no connection is left.
func (l *loop) run() {
	for {
		n := l.wait()
		l.now = time.Now().UnixNano()
		l.pace.beginTurn(l.now)

		// First the connections with work left from the last turn, then new events, then tasks.
		if len(l.work) > 0 {
			l.doWork()
		}
		for i := range n {
			l.event(&l.events[i])
			if l.repliesDue() {
				l.runBatch()
				l.finish()
			}
		}
		l.runBatch()
		if l.mb.pending() {
			l.tasks()
		}

		l.finish()
		l.publish()
		if l.now >= l.nextSweep {
			l.sweep()
		}
		if l.draining && len(l.conns) == 0 && len(l.work) == 0 {
			break
		}
	}
	l.end()
}

// repliesDue reports whether the turn should end before the other events are handled. Then the
// kernel copies the replies while they are in the processor's cache, and their buffers are used
// again at once.
func (l *loop) repliesDue() bool {
	return l.replied >= turnReplies && l.srv.shortTurner != nil && l.srv.shortTurner.ShortTurns()
}

// publish adds the bytes of this turn to the server's counters.
func (l *loop) publish() {
	if l.in > 0 {
		l.traffic.in.Add(l.in)
		l.in = 0
	}
	if l.out > 0 {
		l.traffic.out.Add(l.out)
		l.out = 0
	}
}

// wait takes events from the kernel and returns their number. It sleeps only if there is nothing
// else to do.
func (l *loop) wait() int {
	l.pace.yield()
	if len(l.work) > 0 || l.mb.pending() {
		return epollPoll(l.ep, l.events[:])
	}

	// A task may have arrived before sleeping was set. Its sender did not wake the loop, so look
	// again before sleeping.
	l.sleeping.Store(true)
	if l.mb.waiting.Load() {
		l.sleeping.Store(false)
		return epollPoll(l.ep, l.events[:])
	}
	n := l.pace.wait(l.ep, l.events[:], l.timeout())
	l.sleeping.Store(false)
	return n
}

// timeout returns how long the loop may sleep, in milliseconds.
func (l *loop) timeout() int {
	if l.srv.idle.Load() > 0 || len(l.linger) > 0 {
		return sweepEvery
	}
	return -1
}

// event handles one event of the kernel.
func (l *loop) event(ev *unix.EpollEvent) {
	fd := int(ev.Fd)
	if fd == l.wakeFD {
		// The counter is never read: every write is a new edge.
		return
	}

	if fd >= len(l.byFD) || l.byFD[fd] == nil {
		l.acceptEvent(fd)
		return
	}

	c := l.byFD[fd]
	// The event may be about an earlier connection with the same descriptor.
	if c.gen != ev.Pad {
		return
	}

	if c.state&lingering != 0 {
		l.discard(c)
		return
	}

	// The client has hung up. A parked connection can close now, unless its reply is being
	// prepared, or earlier replies have yet to leave: the first of two BLPOPs may have popped.
	if ev.Events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0 {
		c.state |= hungup
		gone := ev.Events&(unix.EPOLLHUP|unix.EPOLLERR) != 0
		if c.state&parked != 0 && c.state&held == 0 && (gone || (c.OutputPending() == 0 && c.forfeit())) {
			l.close(c, io.EOF)
			return
		}
	}

	// The socket accepts bytes again.
	if ev.Events&unix.EPOLLOUT != 0 && c.state&blocked != 0 {
		c.state &^= blocked
		l.drainOutput(c)
		if c.state&closed == 0 {
			c.outputChanged()
		}
		if c.state&(closed|touched) == 0 {
			l.settle(c)
		}
	}

	if ev.Events&^unix.EPOLLOUT != 0 {
		c.state |= readable
		if c.state&(stopped|queued) == 0 {
			l.gather(c)
		}
	}
}

// doWork serves the connections that have work left from the last turn.
func (l *loop) doWork() {
	work := l.work
	l.work, l.spare = l.spare[:0], work
	for i, c := range work {
		work[i] = nil
		c.state &^= queued
		if c.state&closed == 0 {
			l.serve(c)
		}
	}
}

// serve continues with a connection: it sends queued output, runs buffered requests and reads new
// ones.
func (l *loop) serve(c *Conn) {
	if c.out.size > 0 && c.state&blocked == 0 {
		if l.drainOutput(c); c.state&closed != 0 {
			return
		}
		c.outputChanged()
	}
	if c.state&stopped == 0 && c.rd.Buffered() > 0 {
		l.execute(c)
	}
	if c.state&(stopped|queued) == 0 && c.state&readable != 0 {
		l.read(c)
	}
	if c.state&(touched|closed) == 0 {
		l.settle(c)
	}
}

// read reads from a connection and runs the requests. It reads once, or a few times if an argument
// is larger than the buffer. A large reply is sent before the next read.
func (l *loop) read(c *Conn) {
	for range turnReads {
		full := l.readOnce(c)
		if !full || c.state&(stopped|waiting) != 0 || c.rd.Buffered() <= carry || len(c.W.Buf) >= turnReplies {
			return
		}
	}
}

// readOnce does one read and runs what has arrived. It returns true if the socket may have more
// bytes.
func (l *loop) readOnce(c *Conn) (full bool) {
	dst := c.rd.Space()
	n := l.receive(c, dst)
	if n > 0 {
		c.rd.Advance(n)
		l.execute(c)
	}
	return n == len(dst)
}

// receive reads from a connection's socket into dst, and returns the number of bytes. It returns 0
// if there are none, and handles errors and the end of the input.
func (l *loop) receive(c *Conn, dst []byte) int {
	if c.secure != nil {
		return l.receiveTLS(c, dst)
	}
	n, errno := sysRead(c.fd, dst)
	switch {
	case errno == syscall.EAGAIN:
		l.noInput(c)
	case errno != 0:
		l.close(c, errno)
	case n == 0:
		l.noInput(c)
		l.hangup(c)
	default:
		// A read that was not full has emptied the socket, so the next bytes cause a new event.
		l.received(c, n, n == len(dst) || c.state&hungup != 0)
		return n
	}
	return 0
}

// received records a read of n bytes. more says that another read may find something.
func (l *loop) received(c *Conn, n int, more bool) {
	l.in += uint64(n)
	c.active = l.now
	if more {
		l.requeue(c)
	} else {
		c.state &^= readable
	}
}

// noInput records a read that has found nothing.
func (l *loop) noInput(c *Conn) {
	c.state &^= readable
	c.rd.EndTurn()
}

// requeue implements transport.
func (l *loop) requeue(c *Conn) {
	if c.state&queued == 0 {
		c.state |= queued
		l.work = append(l.work, c)
	}
}

// unreadInput implements transport.
func (l *loop) unreadInput(c *Conn) bool {
	n, err := unix.IoctlGetInt(c.fd, unix.SIOCINQ)
	return err == nil && n > 0
}

// add starts a connection on this loop. input has been read from its socket already.
func (l *loop) add(c *Conn, input []byte) {
	if l.draining {
		l.refuseLate(c)
		return
	}
	for len(l.byFD) <= c.fd {
		l.byFD = append(l.byFD, nil)
	}

	l.gen++
	c.gen, c.index = l.gen, len(l.conns)
	l.byFD[c.fd] = c
	l.conns = append(l.conns, c)

	ev := unix.EpollEvent{Events: baseEvents, Fd: int32(c.fd), Pad: c.gen}
	if err := unix.EpollCtl(l.ep, unix.EPOLL_CTL_ADD, c.fd, &ev); err != nil {
		l.close(c, err)
		return
	}
	l.begin(c, input)
}

// refuseLate closes a connection that was accepted while the server shuts down.
func (l *loop) refuseLate(c *Conn) {
	unix.Close(c.fd)
	l.count.Add(-1)
	l.srv.clients.Add(-1)
}

// remove takes c out of the loop's list of connections.
func (l *loop) remove(c *Conn) {
	last := len(l.conns) - 1
	l.conns[c.index] = l.conns[last]
	l.conns[c.index].index = c.index
	l.conns[last] = nil
	l.conns = l.conns[:last]
	l.count.Add(-1)
}

// drop implements transport.
func (l *loop) drop(c *Conn) {
	l.remove(c)
	if c.secure != nil {
		c.secure.goodbye(c.fd)
	}
	if l.lingers(c) {
		return
	}
	l.byFD[c.fd] = nil
	unix.Close(c.fd)
}

// sweep closes connections that have been idle for too long, and sockets that have lingered long
// enough.
func (l *loop) sweep() {
	l.nextSweep = l.now + sweepEvery*int64(time.Millisecond)
	l.pace.spareP = runtime.GOMAXPROCS(0) > len(l.all.loops)
	l.endLingering()
	idle := l.srv.idle.Load()
	if idle <= 0 {
		return
	}
	for _, v := range slices.Backward(l.conns) {
		if c := v; l.now-c.active > idle && c.state&(parked|held|idleExempt) == 0 {
			l.close(c, ErrIdle)
		}
	}
}

// end releases the loop's descriptors, after running the last tasks that concern the loop.
func (l *loop) end() {
	for _, k := range l.mb.close() {
		if k.kind == taskLoop {
			k.fn()
		}
	}
	for _, c := range l.linger {
		unix.Close(c.fd)
	}
	unix.Close(l.ep)
	unix.Close(l.wakeFD)
}
