package resp

import (
	"errors"
	"net"
	"sync/atomic"
	"time"
)

// Reasons a connection ends, as given to Handler.Closed. A client that hung up is io.EOF.
var (
	// ErrClosed: the server closed the connection (CloseAfterReply, Close).
	ErrClosed = errors.New("resp: connection closed")
	// ErrOutputLimit: the client left more bytes unread than its OutputBounds allow.
	ErrOutputLimit = errors.New("resp: output buffer limit exceeded")
	// ErrIdle: the client sent nothing for Config.IdleTimeout.
	ErrIdle = errors.New("resp: idle timeout")
	// ErrPanic: the handler panicked while serving this connection.
	ErrPanic = errors.New("resp: handler panicked")
	// ErrShutdown: the server shut down.
	ErrShutdown = errors.New("resp: server shut down")
)

// States of a connection, owned by its loop.
const (
	parked     = 1 << iota // a command waits for Resume; no other command runs
	running                // parked by ParkRunning: the reply is sent even if the client stops sending
	held                   // replies are withheld; no other command runs
	closing                // closes when all output has been sent; no other command runs
	ended                  // the client has stopped sending
	closed                 // the connection is gone
	touched                // in this turn's list of connections
	queued                 // in the loop's list of connections with more work
	readable               // the socket may have more bytes (epoll)
	emptied                // with TLS: the socket has no more bytes for the read that is under way (epoll)
	blocked                // the socket accepts no bytes; the loop waits for EPOLLOUT (epoll)
	lingering              // closed for the handler; the socket stays open until the client hangs up (epoll)
	hungup                 // the kernel reported that the client has stopped sending (epoll)
	opened                 // Handler.Opened has run
	idleExempt             // the idle timeout does not apply
	waiting                // there is input, but the client must read replies before a command runs: see mustRead
	stopped    = parked | held | closing | closed
)

// Handler runs commands. All calls for one connection come from its loop, one at a time. Different
// loops call at the same time. Calls must not block, because a loop serves many connections.
type Handler interface {
	// Opened is called before the first command. It may append to c.W.
	Opened(c *Conn)
	// Command runs one complete request and appends its reply to c.W. args point into the input
	// buffer: they are valid until Command returns.
	Command(c *Conn, args [][]byte)
	// EndTurn is called after the commands of all ready connections of a loop, before their replies
	// are sent. It may call Hold on the touched connections. The slice is valid during the call.
	EndTurn(touched []*Conn)
	// Closed is called once, when the connection takes no more commands. c must not be used to
	// reply.
	Closed(c *Conn, err error)
}

// Previewer is a Handler that wants to see pipelined requests before they run, for example to
// prefetch their keys.
type Previewer interface {
	// Preview is called before some of the calls of Command, with the next requests of the
	// connection. Later these requests may not run, or run in a changed form. The slices are valid
	// during the call.
	Preview(c *Conn, requests [][][]byte)
}

// BatchPreviewer is a Handler that wants to see the requests of clients without a pipeline before
// they run.
type BatchPreviewer interface {
	// PreviewBatch is as Previewer.Preview, but each request is from another connection of c's loop.
	PreviewBatch(c *Conn, requests [][][]byte)
}

// ShortTurner is a Handler that lets a turn end as soon as it has 64 KiB of replies.
type ShortTurner interface {
	// ShortTurns reports whether EndTurn is cheap enough for that at present. It is called on a loop.
	ShortTurns() bool
}

// OutputObserver is a Handler that wants to know how much its clients leave unread.
type OutputObserver interface {
	// Unsent is called on the connection's loop when Conn.Unsent has changed: after a turn, or
	// after the socket took bytes.
	Unsent(c *Conn)
}

// Conn is one client. Its fields and methods belong to the connection's loop, unless they say
// otherwise. They may be used inside the Handler and in functions given to Resume, Release, Post
// and Server.Do.
type Conn struct {
	// W receives the replies. Its buffer belongs to the loop between calls.
	W Writer
	// Data belongs to the handler.
	Data any

	srv     *Server
	t       *turn
	rd      Reader
	out     output
	secure  *secure // TLS on an event loop; nil: none
	state   uint32
	hint    uint32 // size of recent outputs, used as the first size of the next buffer
	bounds  *OutputBounds
	soft    softState
	drain   drainProgress
	told    int   // the last size reported to the OutputObserver
	active  int64 // unix nanoseconds of the last input
	kill    atomic.Bool
	claim   atomic.Int32
	holds   int32 // number of Holds without a Release
	reason  error // why the connection is closing
	id      uint64
	fd      int
	gen     int32 // distinguishes this user of fd from earlier ones
	index   int   // position in the loop's list
	remote  string
	local   string
	created time.Time
	detach  func(nc net.Conn, input []byte) // set by Detach
}

// ID returns a number that no other connection of the server has. It may be called by any
// goroutine.
func (c *Conn) ID() uint64 { return c.id }

// RemoteAddr returns "ip:port", or "path:0" for a unix socket. It may be called by any goroutine.
func (c *Conn) RemoteAddr() string { return c.remote }

// LocalAddr returns the address that the client connected to. It may be called by any goroutine.
func (c *Conn) LocalAddr() string { return c.local }

// FD returns the socket's number, or -1 if there is none. It may be called by any goroutine.
func (c *Conn) FD() int { return c.fd }

// Created returns when the connection was accepted. It may be called by any goroutine.
func (c *Conn) Created() time.Time { return c.created }

// LastActive returns when input last arrived.
func (c *Conn) LastActive() time.Time { return time.Unix(0, c.active) }

// LoopData returns a place for data that the connections of one loop share. Calls of the Handler
// for connections with the same LoopData never overlap.
func (c *Conn) LoopData() *any { return &c.t.data }

// SetAuthenticated sets whether the client may send requests of full size. A new connection counts
// as authenticated.
func (c *Conn) SetAuthenticated(ok bool) { c.rd.SetAuthenticated(ok) }

// SetIdleExempt sets whether the idle timeout ignores this connection, for subscribers and
// replicas.
func (c *Conn) SetIdleExempt(on bool) {
	c.state &^= idleExempt
	if on {
		c.state |= idleExempt
	}
}

// QueryBuffer returns the sizes of the input that has not run yet: the bytes of complete arguments,
// the bytes after them, and the free rest of the buffer.
func (c *Conn) QueryBuffer() (args, used, free int) { return c.rd.usage() }

// OutputPending returns how many bytes of replies have not been sent.
func (c *Conn) OutputPending() int { return len(c.W.Buf) + c.out.size }

// Unsent returns how many bytes of replies of earlier turns the client has not taken.
func (c *Conn) Unsent() int { return c.out.size }

// IsClosed reports whether the connection is closed or about to close.
func (c *Conn) IsClosed() bool { return c.state&(closing|closed) != 0 || c.kill.Load() }

// HungUp reports whether the client has stopped sending, and whether it has left input that has not
// run. Such a client may still read its replies, but usually it is gone.
func (c *Conn) HungUp() (hungUp, leftInput bool) {
	if c.state&(ended|hungup) == 0 {
		return false, false
	}
	return true, c.rd.Buffered() > 0 || c.t.tr.unreadInput(c)
}

// Claims on a parked connection.
const (
	unclaimed = iota
	claimed   // a reply is being prepared: if the client hangs up, the connection still stays open until it is sent
	forfeited // the client has hung up; Claim fails from now on
)

// Claim reports whether the client of a parked connection is still there to take a reply. After a
// result of true, the connection stays open even if the client stops sending. The claim ends when
// Resume has sent the reply, or with Unclaim. Claim may be called by any goroutine, one at a time.
func (c *Conn) Claim() bool {
	if c.kill.Load() || !c.claim.CompareAndSwap(unclaimed, claimed) {
		return false
	}
	if c.fd >= 0 && hungUp(c.fd) {
		c.Unclaim()
		return false
	}
	return true
}

// Unclaim ends a Claim without a reply. It may be called by any goroutine.
func (c *Conn) Unclaim() {
	c.claim.CompareAndSwap(claimed, unclaimed)
	c.Post(func() {}) // the client may have hung up meanwhile
}

// forfeit reports whether a parked connection may close because its client is gone. It returns
// false if a reply is being prepared. After it has returned true, Claim fails.
func (c *Conn) forfeit() bool {
	return c.state&running == 0 && (c.claim.CompareAndSwap(unclaimed, forfeited) || c.claim.Load() == forfeited)
}

// Park stops the connection after the current command: no other command runs until Resume. Replies
// that are already built are sent. If the client hangs up meanwhile, the connection closes.
func (c *Conn) Park() { c.state |= parked }

// ParkRunning is Park for a command that continues on another goroutine. A client that closes its
// sending side meanwhile still gets the reply.
func (c *Conn) ParkRunning() { c.state |= parked | running }

// Parked reports whether the connection waits for Resume.
func (c *Conn) Parked() bool { return c.state&parked != 0 }

// Resume runs fn on the connection's loop and ends the Park. Then the connection continues with its
// buffered input. fn may be nil. Resume does nothing if the connection is closed. It may be called
// by any goroutine.
func (c *Conn) Resume(fn func()) { c.t.post(task{c, taskResume, fn}) }

// Hold withholds the replies in W.Buf and stops further commands. Each Hold needs a Release.
// Several Holds can be active: while the connection is held, a parked command may add a reply that
// must wait for something else. Hold may only be called inside EndTurn.
func (c *Conn) Hold() {
	c.holds++
	c.state |= held
}

// Held reports whether replies are withheld.
func (c *Conn) Held() bool { return c.state&held != 0 }

// Release ends one Hold and runs fn on the connection's loop. fn may be nil, and may change W.Buf.
//
// After the last Hold has ended, the connection continues with its input, and the replies are sent
// after the next EndTurn, unless EndTurn holds them again. Release does nothing if the connection
// is closed. It may be called by any goroutine.
func (c *Conn) Release(fn func()) { c.t.post(task{c, taskRelease, fn}) }

// Post runs fn on the connection's loop, even if the connection is parked or held. What fn appends
// to W is sent after the replies that are already withheld. Post does nothing if the connection is
// closed. It may be called by any goroutine.
func (c *Conn) Post(fn func()) { c.t.post(task{c, taskPost, fn}) }

// CloseAfterReply runs no further command, and closes the connection when all replies have been
// sent.
func (c *Conn) CloseAfterReply() {
	c.state |= closing
	if c.reason == nil {
		c.reason = ErrClosed
	}
}

// Close closes the connection soon. It runs no further command and does not wait for replies to be
// sent. It may be called by any goroutine.
func (c *Conn) Close() {
	if c.kill.CompareAndSwap(false, true) {
		c.t.post(task{c, taskClose, nil})
	}
}
