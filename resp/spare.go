package resp

import (
	"cmp"
	"crypto/tls"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// SpareOptions let some connections in when there are MaxClients already. The zero value lets none
// in.
type SpareOptions struct {
	// Clients is how many such connections are served. As many more may wait for their first bytes.
	Clients int
	// Admits reports whether a connection that has begun with these bytes is one of them. Any other
	// connection gets the usual error.
	Admits func(first []byte) bool
	// Patience is how long a connection beyond MaxClients may be silent before it is refused. 0 means
	// half a second.
	Patience time.Duration
}

const (
	// firstBytesWait is the default of SpareOptions.Patience.
	firstBytesWait = 500 * time.Millisecond
	// spareHandshake is the time that such a connection has for its TLS handshake.
	spareHandshake = 5 * time.Second
)

// spares has the connections beyond MaxClients. In both lists a new connection displaces an old
// one, so connections that stay open can lock nobody out.
type spares struct {
	count atomic.Int64 // len(served); these connections are in Server.clients too

	mu      sync.Mutex
	waiting []net.Conn // for their first bytes, oldest first
	served  []*spareConn
}

// spareConn is a connection that is served beyond MaxClients.
type spareConn struct {
	net.Conn
	of     *spares
	active atomic.Int64 // unix nanoseconds of the last input
}

// Read implements net.Conn.
func (c *spareConn) Read(p []byte) (int, error) {
	c.active.Store(time.Now().UnixNano())
	return c.Conn.Read(p)
}

// Close implements net.Conn.
func (c *spareConn) Close() error {
	s := c.of
	s.mu.Lock()
	s.served = slices.DeleteFunc(s.served, func(other *spareConn) bool { return other == c })
	s.count.Store(int64(len(s.served)))
	s.mu.Unlock()
	return c.Conn.Close()
}

// ServeSpare is ServeConn for a connection that Config.Spare admits whatever its first bytes are.
func (s *Server) ServeSpare(nc net.Conn) {
	switch {
	case s.cfg.Spare.Clients == 0:
		s.ServeConn(nc)
	case s.tryAdmit():
		s.routines.start(nc, "", nil, nil)
	default:
		s.serveSpare(nc, "", nil)
	}
}

// serveSpare starts a connection beyond MaxClients. If there are too many of these, it closes the
// one that has been silent longest.
func (s *Server) serveSpare(nc net.Conn, path string, input []byte) {
	p := &s.spares
	c := &spareConn{Conn: nc, of: p}
	c.active.Store(time.Now().UnixNano())
	s.clients.Add(1)
	s.total.Add(1)

	p.mu.Lock()
	if len(p.served) >= s.cfg.Spare.Clients {
		idlest := slices.MinFunc(p.served, func(a, b *spareConn) int { return int(a.active.Load() - b.active.Load()) })
		idlest.active.Store(time.Now().UnixNano()) // the next newcomer displaces another one
		go func() { _ = idlest.Close() }()         // with TLS this may wait
	}
	p.served = append(p.served, c)
	p.count.Store(int64(len(p.served)))
	p.mu.Unlock()
	s.routines.start(c, path, input, nil)
}

// screen decides by its first bytes whether a connection beyond MaxClients is served. It returns at
// once. path is that of a unix socket, and secure the configuration of a TLS port.
func (s *Server) screen(nc net.Conn, path string, secure *tls.Config) {
	p := &s.spares
	patience := cmp.Or(s.cfg.Spare.Patience, firstBytesWait)
	if secure != nil {
		patience += spareHandshake
	}
	_ = nc.SetDeadline(time.Now().Add(patience)) // fails only if nc is closed, and then reads fail too

	// A deadline in the past ends the wait of the oldest connection, which is then refused.
	p.mu.Lock()
	if len(p.waiting) == s.cfg.Spare.Clients {
		_ = p.waiting[0].SetReadDeadline(time.Unix(1, 0))
		p.waiting = slices.Delete(p.waiting, 0, 1)
	}
	p.waiting = append(p.waiting, nc)
	p.mu.Unlock()

	go func() {
		conn := nc
		if secure != nil {
			conn = tls.Server(nc, secure)
		}
		first := make([]byte, 512)
		n, err := conn.Read(first)
		p.mu.Lock()
		p.waiting = slices.DeleteFunc(p.waiting, func(other net.Conn) bool { return other == nc })
		p.mu.Unlock()

		if err == nil && s.cfg.Spare.Admits(first[:n]) && nc.SetDeadline(time.Time{}) == nil {
			s.serveSpare(conn, path, first[:n])
			return
		}
		s.rejected.Add(1)
		_ = nc.SetWriteDeadline(time.Now().Add(time.Second))
		_, _ = io.WriteString(conn, tooMany) // an error changes nothing: the connection is closed anyway
		nc.Close()
	}()
}
