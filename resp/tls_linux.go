package resp

import (
	"errors"
	"io"
	"net"
	"syscall"
)

// encryptAtOnce is the most bytes that are encrypted before the socket has taken the earlier ones.
// With the records' headers they fit a buffer of the pool.
const encryptAtOnce = 60 << 10

// adoptTLS implements backend.
func (e *events) adoptTLS(s *secure) bool {
	nc := s.wire.Conn
	fd, ok := takeSocket(nc)
	if ok {
		e.hand(fd, nc, func(l *loop, c *Conn) {
			c.secure, s.wire.pool = s, &l.sc.pool
			s.wire.read = c.readSocket

			// The handshake may have read the first requests too.
			c.state |= readable
			if l.add(c, nil); c.state&opened != 0 {
				l.requeue(c)
			}
		})
	}
	return ok
}

// readSocket reads the encrypted bytes of a connection.
func (c *Conn) readSocket(p []byte) (int, error) {
	if c.state&emptied != 0 {
		return 0, errNoInput
	}
	n, errno := sysRead(c.fd, p)
	switch {
	case errno == syscall.EAGAIN:
		return 0, errNoInput
	case errno != 0:
		return 0, errno
	case n == 0:
		return 0, io.EOF
	case n < len(p) && c.state&hungup == 0:
		c.state |= emptied
	}
	return n, nil
}

// receiveTLS is receive for a connection with TLS.
func (l *loop) receiveTLS(c *Conn, dst []byte) (n int) {
	c.state &^= emptied
	var err error
	for n < len(dst) && err == nil {
		var m int
		m, err = c.secure.tls.Read(dst[n:])
		n += m
	}

	// TLS answers some records by itself, and those answers leave with the next reply.
	if len(c.secure.wire.out) > 4*encryptAtOnce {
		l.close(c, ErrOutputLimit)
		return 0
	}

	switch idle := errors.Is(err, errNoInput); {
	case n > 0:
		l.received(c, n, !idle) // the next read gets any other error again
	case idle:
		l.noInput(c)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		l.noInput(c)
		l.hangup(c)
	default:
		l.close(c, err)
	}
	return n
}

// write is sysWrite with encryption. After EAGAIN, p must begin with the same bytes again.
func (s *secure) write(fd int, p []byte) (int, syscall.Errno) {
	w := &s.wire
	if s.covered == 0 {
		s.covered = min(len(p), encryptAtOnce)
		if w.out == nil {
			w.out = w.pool.get(s.covered + s.covered/16)
		}
		if _, err := s.tls.Write(p[:s.covered]); err != nil {
			return 0, syscall.EPIPE // TLS has ended with an alert
		}
	}
	if errno := w.send(fd); errno != 0 {
		return 0, errno
	}
	n := s.covered
	s.covered = 0
	return n, 0
}

// send writes the collected records to the socket. It returns EAGAIN if some are left.
func (w *wire) send(fd int) syscall.Errno {
	for w.sent < len(w.out) {
		n, errno := sysWrite(fd, w.out[w.sent:])
		if errno != 0 {
			return errno
		}
		w.sent += n
	}
	w.pool.put(w.out)
	w.out, w.sent = nil, 0
	return 0
}

// goodbye sends the alert that ends TLS, if the socket takes it at once.
func (s *secure) goodbye(fd int) {
	_ = s.tls.CloseWrite() // fails if an alert has ended TLS already; send has that one
	_ = s.wire.send(fd)    // the socket is closed next
}

// over returns the TLS connection, which continues on nc without a loop.
func (s *secure) over(nc net.Conn) net.Conn {
	w := &s.wire
	if left := w.out[w.sent:]; len(left) > 0 {
		_, _ = nc.Write(left) // the next write meets the same error
	}
	*w = wire{Conn: nc}
	return s.tls
}
