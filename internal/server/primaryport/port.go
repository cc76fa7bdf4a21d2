package primaryport

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/replgroup"
)

const (
	msgTooMany   = "ERR max number of clients reached"
	msgNoPrimary = "CLUSTERDOWN The replica group can't serve this command now; it was not run. It has no primary"

	// handshakeLimit is the time for a client's TLS handshake, and for the first frame of a link.
	handshakeLimit = 10 * time.Second
	// lingerTime is how long a socket stays open after its last reply. See hangUp.
	lingerTime = 500 * time.Millisecond
)

// Group is this node's view of its replica group. *replgroup.Node implements it.
type Group interface {
	Status() replgroup.Status
	Changed() <-chan struct{}
}

// Server is the server that this node runs. All methods are safe for concurrent use.
type Server interface {
	// Reserve counts a connection towards maxclients, until Unreserve. It returns false if there
	// are too many.
	Reserve() bool
	Unreserve()
	// Denied returns the error reply if protected mode refuses a new connection, and "" if not.
	Denied(local, remote string) string
	// KeepAlive returns the setting tcp-keepalive. A negative time means none.
	KeepAlive() time.Duration
	// Serve starts a session on a connection, and does not wait for its end. input has been read from
	// nc already. The session must end, or be given to Port.Move, when the server stops leading.
	Serve(nc net.Conn, input []byte, c Client)
}

// Options configure a Port.
type Options struct {
	Group   Group
	Network replgroup.Network
	Server  Server
	Logger  *slog.Logger
	// Patience is how long a connection waits for a primary, and for an old primary to return its
	// session. 0 means 5 seconds.
	Patience time.Duration
	// FailoverTime limits how late a command of a client that has gone may run. 0 means 1 second.
	FailoverTime time.Duration
}

// Port passes connections to the primary. Every node has one, also with primary-port 0, because
// other nodes relay their clients to it. All methods are safe for concurrent use.
type Port struct {
	opts    Options
	dialing chan struct{} // has an element for each link that is being opened
	linked  atomic.Uint64 // counts the links that a primary has accepted
	clock   stallClock

	closing context.Context // ends when Close begins
	closed  context.Context // ends when Close stops waiting
	drain   func()          // ends closing
	abort   func()          // ends closed

	mu       sync.Mutex
	view     view               // see look
	contacts map[string]contact // by the relay's id
	busy     int                // connections that the port has, or is about to get from the server
	idle     chan struct{}      // closed when busy falls to 0; nil unless Close waits for that
}

// New returns a port that takes the links of other nodes. Listen lets clients connect.
func New(o Options) *Port {
	if o.Patience == 0 {
		o.Patience = 5 * time.Second
	}
	if o.FailoverTime == 0 {
		o.FailoverTime = time.Second
	}
	p := &Port{opts: o, dialing: make(chan struct{}, maxDialing), contacts: map[string]contact{}}
	p.clock.ticked.Store(int64(time.Since(processStart)))
	p.closed, p.abort = context.WithCancel(context.Background())
	p.closing, p.drain = context.WithCancel(p.closed)
	o.Network.Handle(service, p.serveLink)
	go p.watch()
	return p
}

// Listen accepts clients from l, until l or the port is closed. They speak TLS if secure is not
// nil. Listen returns at once.
func (p *Port) Listen(l net.Listener, secure *tls.Config) {
	stop := context.AfterFunc(p.closing, func() { l.Close() })
	go func() {
		defer stop()
		backoff := retry.Backoff{Shortest: time.Millisecond, Longest: time.Second, Exact: true}
		for {
			nc, err := l.Accept()
			switch {
			case errors.Is(err, net.ErrClosed):
				return
			case err != nil: // most likely the process is out of file descriptors
				p.opts.Logger.Warn("primary-port: accept", "error", err)
				time.Sleep(backoff.Next())
			default:
				backoff.Reset()
				p.accept(nc, secure)
			}
		}
	}()
}

// accept counts a new connection and starts its goroutine.
func (p *Port) accept(nc net.Conn, secure *tls.Config) {
	if !p.opts.Server.Reserve() {
		if secure == nil {
			writeError(nc, msgTooMany)
		}
		nc.Close()
		return
	}
	p.keepAlive(nc)
	if secure != nil {
		nc = tls.Server(nc, secure)
	}
	stalls, waited := p.stalls(), p.justStalled()
	p.begin()
	go func() {
		defer p.end()
		if c, ok := p.admit(nc); ok {
			p.route(&conn{Conn: nc, client: c, stalls: stalls, waited: waited})
			return
		}
		hangUp(nc)
		p.opts.Server.Unreserve()
	}()
}

// admit does the TLS handshake and applies this node's protected mode.
func (p *Port) admit(nc net.Conn) (c Client, ok bool) {
	if secure, ok := nc.(*tls.Conn); ok {
		ctx, cancel := context.WithTimeout(p.closing, handshakeLimit)
		defer cancel()
		if err := secure.HandshakeContext(ctx); err != nil {
			if !errors.Is(err, io.EOF) && ctx.Err() == nil { // not a mere check whether the port is open
				p.opts.Logger.Warn("TLS: a client is not accepted", "client", nc.RemoteAddr().String(), "error", err)
			}
			return c, false
		}
	}
	c, err := clientOf(nc)
	if err != nil {
		return c, false
	}
	if text := p.opts.Server.Denied(c.LocalAddr.String(), c.Addr.String()); text != "" {
		writeError(nc, text)
		return c, false
	}
	return c, true
}

// Close accepts no more clients, and ends the relayed connections in good order. It also waits for
// the connections that Move and Dismiss have announced. When ctx ends, the rest is closed at once.
// Sessions that the server has stay open.
func (p *Port) Close(ctx context.Context) {
	p.drain()
	defer p.abort()

	idle := make(chan struct{})
	p.mu.Lock()
	if p.idle = idle; p.busy == 0 {
		p.idle = nil
		close(idle)
	}
	p.mu.Unlock()
	select {
	case <-idle:
	case <-ctx.Done():
	}
}

// begin counts a connection that Close must wait for, until end. A WaitGroup won't do, because a
// connection may begin during the wait.
func (p *Port) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busy++
}

func (p *Port) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busy--; p.busy == 0 && p.idle != nil {
		close(p.idle)
		p.idle = nil
	}
}

// keepAlive applies tcp-keepalive to a client's socket.
func (p *Port) keepAlive(nc net.Conn) {
	if tc, ok := socketOf(nc); ok {
		d := p.opts.Server.KeepAlive()
		// The client may have closed the connection already.
		_ = tc.SetKeepAliveConfig(net.KeepAliveConfig{Enable: d > 0, Idle: d, Interval: d / 3, Count: 3})
	}
}

// socketOf returns the TCP socket of a connection with or without TLS.
func socketOf(nc net.Conn) (*net.TCPConn, bool) {
	if secure, ok := nc.(*tls.Conn); ok {
		nc = secure.NetConn()
	}
	tc, ok := nc.(*net.TCPConn)
	return tc, ok
}

// writeError sends an error reply to a client whose connection is about to be closed.
func writeError(nc net.Conn, text string) {
	nc.SetWriteDeadline(time.Now().Add(lingerTime))
	_, _ = io.WriteString(nc, "-"+text+"\r\n") // an error changes nothing
}

// hangUp stops sending, and closes the socket when the client has closed its side or lingerTime is
// over. Closing a socket with unread input would reset the connection. The client could then lose
// replies, and repeat commands that have run.
func hangUp(nc net.Conn) {
	defer nc.Close()
	if secure, ok := nc.(*tls.Conn); ok {
		_ = secure.CloseWrite() // fails if the handshake has failed
		nc = secure.NetConn()
	}
	if half, ok := nc.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		nc.SetReadDeadline(time.Now().Add(lingerTime))
		_, _ = io.Copy(io.Discard, nc) // whatever the result, nc is closed next
	}
}
