package resp

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Config is the configuration of a Server. The zero value is usable. NewServer copies it.
type Config struct {
	// Loops is the number of event loops. 0 means one for every two CPUs. With too many loops, each
	// loop finds fewer connections ready at a time, and sleeps and wakes more often. This costs
	// more CPU per command.
	Loops int
	// MaxClients is the greatest number of connections at a time. 0 means 10000.
	MaxClients int
	// Spare lets some more connections in.
	Spare SpareOptions
	// MaxBulk and QueryBuffer are the first values of Limits. 0 means the default.
	MaxBulk, QueryBuffer int64
	// Output limits how much of its replies a client may leave unread, unless SetOutputBounds gives
	// the connection other limits. nil means DefaultOutputHard.
	Output *OutputBounds
	// IdleTimeout is how long a connection may send nothing before it is closed. 0 means for ever.
	IdleTimeout time.Duration
	// KeepAlive is the TCP keepalive time. 0 means 300 seconds, and a negative value turns
	// keepalive off.
	KeepAlive time.Duration
	// Backlog is the length of the queue of connections that wait to be accepted. 0 means 511.
	Backlog int
	// ReadBuffer is the size of a loop's input buffer in bytes. 0 means 64 KiB.
	ReadBuffer int
	// Portable serves all connections with goroutines of their own, as systems without epoll do.
	Portable bool
	// Logger receives log messages. nil means slog.Default.
	Logger *slog.Logger
	// OnPanic, if not nil, is called after the handler has panicked.
	OnPanic func(c *Conn, value any, stack []byte)
}

func (cfg *Config) ensureDefaults() {
	if cfg.Loops <= 0 {
		cfg.Loops = max(runtime.GOMAXPROCS(0)/2, 1)
	}
	if cfg.MaxClients <= 0 {
		cfg.MaxClients = 10000
	}
	if cfg.Output == nil {
		cfg.Output = &OutputBounds{}
		cfg.Output.Set(DefaultOutputHard, 0, 0)
	}
	if cfg.KeepAlive == 0 {
		cfg.KeepAlive = 300 * time.Second
	}
	if cfg.Backlog <= 0 {
		cfg.Backlog = 511
	}
	if cfg.ReadBuffer <= 0 {
		cfg.ReadBuffer = readBuffer
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
}

// backend serves connections. Its loops exist from its start until it has drained.
type backend interface {
	// accept begins to accept connections from l, until l.stop.
	accept(l *listener) error
	// adopt is Server.Adopt. It returns false, and leaves nc open, if it can't serve nc.
	adopt(nc net.Conn, input []byte, data any) bool
	// adoptTLS takes over an admitted connection after its handshake. It returns false, and changes
	// nothing, if the connection needs goroutines of its own.
	adoptTLS(s *secure) bool
	// each runs fn on every loop with the loop's connections. It calls done when all have finished.
	// It may be called by any goroutine.
	each(fn func(conns []*Conn), done func())
	// drain ends every loop. Running commands finish first, and finished replies are sent. With
	// now, connections are closed at once instead.
	drain(now bool)
	// wait returns when all loops have ended.
	wait()
}

// Server accepts connections and runs a Handler for them. Its methods may be called by any
// goroutine, but those that wait must not be called on a loop.
type Server struct {
	h         Handler
	pipeliner Pipeliner // h, or an adapter for h
	// The next two are h, if h implements these interfaces.
	observer       OutputObserver
	batchPreviewer BatchPreviewer
	cfg            Config
	lim            Limits
	shortTurner    ShortTurner // nil if h is not one
	start          time.Time

	maxClients, idle        atomic.Int64
	handshakeLimit          atomic.Int64
	maxFiles                atomic.Int64 // 0 means no limit
	alive                   atomic.Int64 // Config.KeepAlive
	nextID, total, rejected atomic.Uint64
	clients, reserved       atomic.Int64
	traffic                 [16]traffic // each loop adds to one of them
	spares                  spares

	mu        sync.Mutex
	listeners []*listener // guarded by mu
	serving   bool        // guarded by mu
	stopping  bool        // guarded by mu
	events    backend     // event loops; the same as routines if there are none
	routines  *routines   // goroutines for each connection
	done      chan struct{}
}

// NewServer returns a server that does not listen yet.
func NewServer(h Handler, cfg Config) (*Server, error) {
	cfg.ensureDefaults()
	s := &Server{h: h, cfg: cfg, start: time.Now(), done: make(chan struct{})}

	s.observer, _ = h.(OutputObserver)
	s.pipeliner = pipelinerOf(h)
	s.batchPreviewer, _ = h.(BatchPreviewer)
	s.shortTurner, _ = h.(ShortTurner)
	s.lim.MaxBulk.Store(cfg.MaxBulk)
	s.lim.QueryBuffer.Store(cfg.QueryBuffer)
	s.maxClients.Store(int64(cfg.MaxClients))
	s.idle.Store(int64(cfg.IdleTimeout))
	s.handshakeLimit.Store(int64(handshakeLimit))
	s.alive.Store(int64(cfg.KeepAlive))

	s.routines = newRoutines(s)
	s.events = s.routines
	if !cfg.Portable {
		b, err := newEvents(s)
		if err != nil {
			return nil, err
		}
		if b != nil {
			s.events = b
		}
	}
	return s, nil
}

// ListenOptions are the options of one address. The zero value means plain TCP, or a unix socket
// with mode 0777 &^ umask.
type ListenOptions struct {
	// Mode is the file mode of a unix socket. 0 leaves the mode that the umask gives.
	Mode uint32
	// TLS, if not nil, makes this address use TLS.
	TLS *tls.Config
}

// ErrServerClosed is returned by Listen and Serve after Shutdown.
var ErrServerClosed = errors.New("resp: server closed")

// Listen binds an address. network is "tcp", "tcp4", "tcp6" or "unix". Connections are accepted as
// soon as Serve runs. Listen may be called for several addresses, and on a loop.
func (s *Server) Listen(network, addr string, opt ListenOptions) (net.Addr, error) {
	l, err := s.bind(network, addr, opt)
	if err != nil {
		return nil, err
	}
	if err := s.add(l); err != nil {
		return nil, err
	}
	return l.addr, nil
}

// AdoptListener is Listen for a TCP socket that listens already. Its clients speak TLS if secure is
// not nil. The server closes nl, also after an error.
func (s *Server) AdoptListener(nl net.Listener, secure *tls.Config) error {
	l := &listener{nl: nl, addr: nl.Addr(), opt: ListenOptions{TLS: secure}}
	if err := l.prepare(s.keepAlive()); err != nil {
		l.stop()
		return err
	}
	return s.add(l)
}

// add makes l one of the server's listeners. After an error l is stopped.
func (s *Server) add(l *listener) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopping {
		l.stop()
		return ErrServerClosed
	}

	if s.serving {
		if err := s.acceptFrom(l); err != nil {
			l.stop()
			return err
		}
	}
	s.listeners = append(s.listeners, l)
	return nil
}

// Unlisten stops listening on an address that Listen has returned. The address is free when
// Unlisten returns. Accepted connections stay open, and those that wait to be accepted are lost. If
// the address is not in use, Unlisten does nothing. It may be called on a loop.
func (s *Server) Unlisten(a net.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, l := range s.listeners {
		if l.addr == a {
			s.listeners = slices.Delete(s.listeners, i, i+1)
			l.stop()
			return
		}
	}
}

// acceptFrom begins to accept connections from l, with the backend that can start them.
func (s *Server) acceptFrom(l *listener) error {
	if l.opt.TLS != nil {
		return s.routines.accept(l)
	}
	return s.events.accept(l)
}

// Serve accepts connections. It returns ErrServerClosed when Shutdown has ended everything.
func (s *Server) Serve() error {
	s.mu.Lock()
	if s.stopping {
		s.mu.Unlock()
		return ErrServerClosed
	}
	s.serving = true
	for _, l := range s.listeners {
		if err := s.acceptFrom(l); err != nil {
			s.mu.Unlock()
			return err
		}
	}
	s.mu.Unlock()
	<-s.done
	return ErrServerClosed
}

// ServeConn serves a connection that was accepted elsewhere, with goroutines of its own. It returns
// at once.
func (s *Server) ServeConn(nc net.Conn) { s.routines.adopt(nc, nil, nil) }

// Shutdown stops the server. It accepts no more connections, lets running commands finish, sends
// their replies and closes all connections. Connections that wait in Park are closed at once, and
// those whose clients do not take their replies after half a second.
//
// If ctx ends first, Shutdown closes the remaining connections without waiting and returns
// ctx.Err(). Further calls only wait for the first one.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	if s.stopping {
		s.mu.Unlock()
		<-s.done
		return nil
	}
	s.stopping = true
	for _, l := range s.listeners {
		l.stop()
	}
	s.mu.Unlock()

	backends := s.backends()
	for _, b := range backends {
		b.drain(false)
	}

	ended := make(chan struct{})
	go func() {
		for _, b := range backends {
			b.wait()
		}
		close(ended)
	}()
	go s.dropSlowReaders(ended)

	var err error
	select {
	case <-ended:
	case <-ctx.Done():
		err = ctx.Err()
		for _, b := range backends {
			b.drain(true)
		}
		<-ended
	}
	close(s.done)
	return err
}

// backends returns the backends in use.
func (s *Server) backends() []backend {
	if s.events == backend(s.routines) {
		return []backend{s.routines}
	}
	return []backend{s.events, s.routines}
}

// DoAsync runs fn once on every loop, with the loop's connections. fn may inspect them, close them,
// and append output with Post. Loops without connections may be left out.
//
// Then DoAsync calls done, if it is not nil, on one of the loops or on the caller's goroutine.
// DoAsync may be called on a loop.
func (s *Server) DoAsync(fn func(conns []*Conn), done func()) {
	backends := s.backends()
	left := newCountdown(len(backends), done)
	for _, b := range backends {
		b.each(fn, left.one)
	}
}

// Do does the same as DoAsync and waits for the end. It must not be called on a loop.
func (s *Server) Do(fn func(conns []*Conn)) {
	done := make(chan struct{})
	s.DoAsync(fn, func() { close(done) })
	<-done
}

// Limits returns the limits for requests. They may be changed while the server runs.
func (s *Server) Limits() *Limits { return &s.lim }

// SetMaxClients changes Config.MaxClients.
func (s *Server) SetMaxClients(n int) { s.maxClients.Store(int64(n)) }

// SetKeepAlive changes Config.KeepAlive for new connections. d must not be 0. It may be called on a
// loop.
func (s *Server) SetKeepAlive(d time.Duration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.alive.Store(int64(d))
	var err error
	for _, l := range s.listeners {
		err = errors.Join(err, l.prepare(s.keepAlive()))
	}
	return err
}

// maxKeepAlive is the longest keepalive time that Linux accepts.
const maxKeepAlive = 32767 * time.Second

func (s *Server) keepAlive() time.Duration { return min(time.Duration(s.alive.Load()), maxKeepAlive) }

// SetIdleTimeout changes Config.IdleTimeout.
func (s *Server) SetIdleTimeout(d time.Duration) { s.idle.Store(int64(d)) }

// Loops returns the number of event loops.
func (s *Server) Loops() int { return s.cfg.Loops }

// Stats are counters since the server's start, except Clients.
type Stats struct {
	Clients     int    // open connections
	Connections uint64 // accepted connections
	Rejected    uint64 // refused because of MaxClients or by Conn.Refuse
	BytesIn     uint64
	BytesOut    uint64
}

// Stats returns the current counters.
func (s *Server) Stats() Stats {
	stats := Stats{Clients: int(s.clients.Load()), Connections: s.total.Load(), Rejected: s.rejected.Load()}
	for i := range s.traffic {
		stats.BytesIn += s.traffic[i].in.Load()
		stats.BytesOut += s.traffic[i].out.Load()
	}
	return stats
}

// traffic counts bytes, on a cache line of its own.
type traffic struct {
	_       [112]byte
	in, out atomic.Uint64
}

func (s *Server) trafficOf(loop uint64) *traffic { return &s.traffic[loop%uint64(len(s.traffic))] }

// tooMany is the reply to a connection beyond MaxClients.
const tooMany = "-ERR max number of clients reached\r\n"

// admit counts a new connection. It returns false if there are too many.
func (s *Server) admit() bool {
	ok := s.tryAdmit()
	if !ok {
		s.rejected.Add(1)
	}
	return ok
}

// tryAdmit is admit for a connection that may still be served as a spare one.
func (s *Server) tryAdmit() bool {
	if s.tooMany(s.clients.Add(1), s.reserved.Load()) {
		s.clients.Add(-1)
		return false
	}
	s.total.Add(1)
	return true
}

// newConn returns a connection for the loop t. REQUIRES: admit has returned true.
func (s *Server) newConn(t *turn, fd int, remote, local string) *Conn {
	now := time.Now()
	return &Conn{
		srv: s, t: t, fd: fd, bounds: s.cfg.Output,
		rd:     Reader{lim: &s.lim, sc: t.sc},
		id:     s.nextID.Add(1),
		remote: remote, local: local,
		created: now, active: now.UnixNano(),
	}
}
