package resp

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

const (
	routineBuffer = 4 << 10  // first size of a connection's read buffer
	readAhead     = 64 << 10 // how much input is read while a connection is stopped
)

// routines is the backend that serves each connection with goroutines of its own: every connection
// is a loop of one. It does the handshakes of TLS, and serves all connections on systems without
// epoll.
type routines struct {
	srv *Server
	wg  sync.WaitGroup // the goroutines that accept, read and write

	alive context.Context // ends when the server shuts down
	end   context.CancelFunc

	mu    sync.Mutex
	all   map[*routine]struct{} // guarded by mu
	drawn bool                  // the server is shutting down; guarded by mu
}

func newRoutines(s *Server) *routines {
	b := &routines{srv: s, all: make(map[*routine]struct{})}
	b.alive, b.end = context.WithCancel(context.Background())
	return b
}

// routine is the loop of one connection. A goroutine that holds mu acts as the loop. Three
// goroutines do so: the reader after a read, the writer between writes, and one that is started
// when tasks arrive.
type routine struct {
	turn
	b  *routines
	nc net.Conn
	c  *Conn

	mu      sync.Mutex
	input   sync.Cond // signalled when the reader may continue
	output  sync.Cond // signalled when the writer has something to do
	tasking bool      // a goroutine for tasks has been started; guarded by mb.mu
	timed   bool      // a read deadline is set; owned by the reader

	reading sync.WaitGroup // the reader
	late    []byte         // what the reader has got after the connection was detached
}

// accept implements backend.
func (b *routines) accept(l *listener) error {
	b.wg.Go(func() {
		backoff := retry.Backoff{Shortest: time.Millisecond, Longest: time.Second, Exact: true}
		for {
			nc, err := l.nl.Accept()
			if err == nil {
				backoff.Reset()
				b.serveFrom(nc, l, nil, nil)
				continue
			}
			if errors.Is(err, net.ErrClosed) {
				return
			}
			b.srv.cfg.Logger.Warn("accept", "error", err)
			time.Sleep(backoff.Next())
		}
	})
	return nil
}

// adopt implements backend.
func (b *routines) adopt(nc net.Conn, input []byte, data any) bool {
	b.serveFrom(nc, &listener{}, input, data)
	return true
}

// adoptTLS implements backend.
func (b *routines) adoptTLS(*secure) bool { return false }

// serveFrom starts a connection that was accepted from l. See Server.Adopt for input and data.
func (b *routines) serveFrom(nc net.Conn, l *listener, input []byte, data any) {
	if !b.srv.tryAdmit() {
		if l.nl != nil && b.srv.cfg.Spare.Clients > 0 {
			b.srv.screen(nc, l.path, l.opt.TLS)
			return
		}
		b.srv.rejected.Add(1)
		nc.SetWriteDeadline(time.Now().Add(time.Second))
		if l.opt.TLS == nil {
			_, _ = io.WriteString(nc, tooMany) // an error changes nothing: the connection is closed anyway
		}
		nc.Close()
		return
	}

	if tc, ok := nc.(*net.TCPConn); ok {
		d := b.srv.keepAlive()
		// The client may have closed the connection already.
		_ = tc.SetKeepAliveConfig(net.KeepAliveConfig{Enable: d > 0, Idle: d, Interval: d / 3, Count: 3})
	}

	if l.opt.TLS != nil {
		b.wg.Go(func() { b.handshake(nc, l) })
		return
	}
	b.start(nc, l.path, input, data)
}

// start serves an admitted connection. path is that of its unix socket, if it has one.
func (b *routines) start(nc net.Conn, path string, input []byte, data any) {
	r := &routine{b: b, nc: nc}
	r.input.L, r.output.L = &r.mu, &r.mu
	r.srv, r.tr, r.sc = b.srv, r, newScratch(routineBuffer)
	r.sc.pool.limit = 64 << 10
	r.mb.wake = r.wake

	remote, local := addrText(nc.RemoteAddr(), path), addrText(nc.LocalAddr(), path)
	r.c = b.srv.newConn(&r.turn, descriptorOf(nc), remote, local)
	r.c.Data, r.traffic = data, b.srv.trafficOf(r.c.id)

	// A server that shuts down takes no new connections.
	b.mu.Lock()
	if b.drawn {
		b.mu.Unlock()
		b.srv.clients.Add(-1)
		nc.Close()
		return
	}
	b.all[r] = struct{}{}
	b.wg.Add(2)
	r.reading.Add(1)
	b.mu.Unlock()
	go r.read(input)
	go r.write()
}

// descriptorOf returns the number of a connection's socket, or -1 if it has none.
func descriptorOf(nc net.Conn) int {
	if wrapper, ok := nc.(interface{ NetConn() net.Conn }); ok {
		return descriptorOf(wrapper.NetConn())
	}
	fd := -1
	if socket, ok := nc.(syscall.Conn); ok {
		if raw, err := socket.SyscallConn(); err == nil {
			_ = raw.Control(func(s uintptr) { fd = int(s) }) // fails only if nc is closed
		}
	}
	return fd
}

// on runs fn as the loop, and then completes the turn.
func (r *routine) on(fn func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now = time.Now().UnixNano()
	fn()

	// More input or tasks may have arrived meanwhile: continue until nothing is left.
	for {
		r.tasks()
		if r.c.state&(queued|closed) == queued {
			r.c.state &^= queued
			r.execute(r.c)
		}
		r.finish()
		if r.c.state&closed != 0 || r.c.state&queued == 0 && !r.mb.pending() {
			break
		}
	}

	if r.c.state&(closed|touched) == 0 {
		r.settle(r.c)
	}
	r.input.Signal()
}

// read is the goroutine that reads input. first has been read from the socket already.
func (r *routine) read(first []byte) {
	defer r.b.wg.Done()
	defer r.reading.Done()
	r.on(func() { r.begin(r.c, first) })
	buf := make([]byte, routineBuffer)
	for r.mayRead() {
		n, err := r.nc.Read(buf)
		r.on(func() { r.arrived(buf[:n], err) })
		if err != nil && !isTimeout(err) {
			return
		}

		// A full buffer suggests large requests: read more at a time.
		if n == len(buf) && n < readBuffer {
			buf = make([]byte, 2*n)
		}
	}
}

// mayRead waits until more input is needed, and sets the deadline of the next read. It returns
// false if no input will be needed any more.
func (r *routine) mayRead() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.c
	for c.state&(closed|closing) == 0 && c.state&stopped != 0 && c.rd.Buffered() > readAhead {
		r.input.Wait()
	}
	if c.state&(closed|closing) != 0 || r.draining {
		return false
	}
	r.deadline() // under the lock, so that it can't replace the deadline of release
	return true
}

// deadline makes the next read return when it is time to check whether the connection is idle.
func (r *routine) deadline() {
	var at time.Time
	if idle := time.Duration(r.srv.idle.Load()); idle > 0 {
		at = time.Now().Add(idle)
	}
	if !at.IsZero() || r.timed {
		r.timed = !at.IsZero()
		r.nc.SetReadDeadline(at)
	}
}

func isTimeout(err error) bool {
	var ne net.Error
	return errors.As(err, &ne) && ne.Timeout()
}

// arrived processes the result of a read. It runs on the loop.
func (r *routine) arrived(p []byte, err error) {
	c := r.c
	if c.state&closed != 0 {
		if c.detach != nil {
			r.late = append(r.late, p...)
		}
		return
	}
	if len(p) > 0 {
		r.traffic.in.Add(uint64(len(p)))
		c.active = r.now
		c.rd.Feed(p)
		r.execute(c)
	}

	switch {
	case err == nil:
	case isTimeout(err):
		if idle := r.srv.idle.Load(); idle > 0 && r.now-c.active >= idle && c.state&(parked|held|idleExempt) == 0 {
			r.close(c, ErrIdle)
		}
	case errors.Is(err, io.EOF):
		r.hangup(c)
	default:
		r.close(c, err)
	}
}

// write is the goroutine that sends output.
func (r *routine) write() {
	defer r.b.wg.Done()
	for {
		b := r.nextOutput()
		if b == nil {
			return
		}
		n, err := r.nc.Write(b)
		r.traffic.out.Add(uint64(n))
		r.on(func() { r.written(len(b), err) })
	}
}

// nextOutput waits for bytes to send. It returns nil when the connection is closed.
func (r *routine) nextOutput() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.c.state&closed == 0 && r.c.out.size == 0 {
		r.output.Wait()
	}
	if r.c.state&closed != 0 {
		return nil
	}
	return r.c.out.seal()
}

// written processes the result of a write. It runs on the loop.
func (r *routine) written(n int, err error) {
	c := r.c
	switch {
	case c.state&closed != 0:
	case err != nil:
		r.close(c, err)
	default:
		if chunk := c.out.pop(n); chunk != nil {
			r.sc.pool.put(chunk)
		}
		c.outputChanged()
		if c.state&touched == 0 {
			r.settle(c)
		}
	}
}

// wake starts a goroutine for new tasks, if there is none yet. It is called by any goroutine, with
// the mailbox locked.
func (r *routine) wake() {
	if !r.tasking {
		r.tasking = true
		go r.on(func() {
			r.mb.mu.Lock()
			r.tasking = false
			r.mb.mu.Unlock()
		})
	}
}

// flush implements transport.
func (r *routine) flush(c *Conn) {
	if len(c.W.Buf) > 0 && c.out.push(c.W.Buf, &r.sc.pool) {
		c.W.Buf = nil
	} else if c.W.Buf != nil {
		r.recycle(c)
	}
	r.output.Signal()
}

// requeue implements transport.
func (r *routine) requeue(c *Conn) { c.state |= queued }

// unreadInput implements transport. The reader has read everything before it sees the end.
func (r *routine) unreadInput(*Conn) bool { return false }

// drop implements transport.
func (r *routine) drop(c *Conn) {
	go hangUp(r.nc, isProtocolError(c.reason) && c.state&ended == 0)
	r.end()
}

// release implements transport. A deadline in the past ends the read that is under way.
func (r *routine) release(c *Conn, input []byte) {
	r.nc.SetReadDeadline(time.Unix(1, 0))
	go func() {
		r.reading.Wait()
		r.nc.SetReadDeadline(time.Time{})
		c.detach(r.nc, append(input, r.late...))
	}()
	r.end()
}

// end wakes the reader and the writer of a closed connection, and removes it from the backend.
func (r *routine) end() {
	r.output.Signal()
	r.input.Signal()
	r.b.mu.Lock()
	delete(r.b.all, r)
	r.b.mu.Unlock()
}

// hangUp closes nc. With TLS this may take a while, because TLS sends a message first. With linger
// it waits for the client to hang up; see loop.lingers for the reason.
func hangUp(nc net.Conn, linger bool) {
	defer nc.Close()
	half, ok := nc.(interface{ CloseWrite() error })
	if linger && ok && half.CloseWrite() == nil {
		nc.SetReadDeadline(time.Now().Add(lingerTime))
		_, _ = io.CopyN(io.Discard, nc, lingerBytes) // whatever the result, nc is closed next
	}
}

// each implements backend.
func (b *routines) each(fn func(conns []*Conn), done func()) {
	b.mu.Lock()
	list := make([]*routine, 0, len(b.all))
	for r := range b.all {
		list = append(list, r)
	}
	b.mu.Unlock()
	left := newCountdown(len(list)+1, done)
	for _, r := range list {
		ok := r.mb.put(task{kind: taskLoop, fn: func() {
			if r.c.state&closed == 0 {
				fn([]*Conn{r.c})
			}
			left.one()
		}})
		if !ok {
			left.one()
		}
	}
	left.one()
}

// drain implements backend.
func (b *routines) drain(now bool) {
	b.end()
	b.mu.Lock()
	b.drawn = true
	list := make([]*routine, 0, len(b.all))
	for r := range b.all {
		list = append(list, r)
	}
	b.mu.Unlock()
	for _, r := range list {
		r.mb.put(task{kind: taskLoop, fn: func() {
			r.draining = true
			if now {
				r.close(r.c, ErrShutdown)
			} else if r.c.state&touched == 0 {
				r.settle(r.c)
			}
		}})
	}
}

// wait implements backend.
func (b *routines) wait() { b.wg.Wait() }
