package resp

import (
	"bytes"
	"errors"
	"net"
)

// ErrDetached is given to Handler.Closed for a connection that Detach has taken from the server.
var ErrDetached = errors.New("resp: connection detached")

// Adopt serves a connection that was accepted elsewhere. An event loop takes over a *net.TCPConn,
// and any other connection gets goroutines of its own. input is what has been read from nc
// already. data is Conn.Data when Handler.Opened is called. Adopt returns at once.
func (s *Server) Adopt(nc net.Conn, input []byte, data any) {
	if !s.events.adopt(nc, input, data) {
		s.routines.adopt(nc, input, data)
	}
}

// Detach takes the connection from the server without closing its socket. No further command runs.
// When all replies have been sent, to is called on a new goroutine, with the socket and the input
// that has not run. If the connection fails or is closed before that, to is called with nil.
// REQUIRES: IsClosed returns false.
func (c *Conn) Detach(to func(nc net.Conn, input []byte)) {
	c.state |= closing
	c.reason, c.detach = ErrDetached, to
}

// Reserve counts a connection that is served elsewhere towards MaxClients, until Unreserve. It
// returns false if there are too many.
func (s *Server) Reserve() bool {
	if reserved := s.reserved.Add(1); s.tooMany(s.clients.Load(), reserved) {
		s.reserved.Add(-1)
		s.rejected.Add(1)
		return false
	}
	return true
}

// Unreserve ends a Reserve that has returned true.
func (s *Server) Unreserve() { s.reserved.Add(-1) }

// SetMaxFiles limits the file descriptors of all connections. One that Reserve counts is taken to
// need two, as in a proxy. 0 means no limit.
func (s *Server) SetMaxFiles(n int) { s.maxFiles.Store(int64(n)) }

// tooMany reports whether so many connections exceed a limit.
func (s *Server) tooMany(served, reserved int64) bool {
	files := s.maxFiles.Load()
	served -= s.spares.count.Load()
	return served+reserved > s.maxClients.Load() || files > 0 && served+2*reserved > files
}

// begin opens a connection, and runs the requests in the input that it has brought along.
func (t *turn) begin(c *Conn, input []byte) {
	t.open(c)
	if len(input) > 0 && c.state&closed == 0 {
		c.rd.Feed(input)
		t.execute(c)
	}
}

// endSocket closes the socket of a connection that ends for the given reason, or passes the socket
// to the function of Detach.
func (t *turn) endSocket(c *Conn, reason error) {
	if c.detach != nil && errors.Is(reason, ErrDetached) && !c.kill.Load() {
		t.tr.release(c, bytes.Clone(c.rd.buf[c.rd.pos:]))
		return
	}
	t.tr.drop(c)
	if c.detach != nil {
		go c.detach(nil, nil)
	}
}
