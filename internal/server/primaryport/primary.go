package primaryport

import (
	"context"
	"io"
	"net"
	"sync"
	"time"
)

// The primary's side: the links of relays, and the sessions that leave in a handover.

// relayed is a link as the server sees it: a connection of the client itself.
type relayed struct {
	*link
	port   *Port
	stalls uint64 // see Port.stale
	client Client
	closed chan struct{}
	once   sync.Once
}

// Read implements net.Conn. It fails in place of returning input that must not run any more.
func (r *relayed) Read(p []byte) (int, error) {
	n, err := r.link.Read(p)
	if n > 0 && (r.port.stale(r.Conn, &r.stalls) || r.client.Link.Err() != nil) {
		return 0, errStale
	}
	return n, err
}

// RemoteAddr implements net.Conn.
func (r *relayed) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(r.client.Addr) }

// LocalAddr implements net.Conn.
func (r *relayed) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(r.client.LocalAddr) }

// Close implements net.Conn. serveLink closes the socket.
func (r *relayed) Close() error {
	r.once.Do(func() { close(r.closed) })
	return nil
}

// serveLink gives the client of a link to the server, and returns when the session is over.
// Setting a deadline fails only on a closed socket, which the next read or write reports.
func (p *Port) serveLink(nc net.Conn) {
	l := newLink(nc)
	_ = nc.SetDeadline(time.Now().Add(handshakeLimit))
	c, err := l.readHello()
	if err != nil {
		p.opts.Logger.Debug("primary-port: a link is not accepted", "node", nc.RemoteAddr().String(), "error", err)
		return
	}
	stalls, serves := p.stalls(), p.look().serves
	contact, heard := p.contactWith(c.Relay)
	if !serves || !heard {
		_ = l.send(frameRefused, nil) // the relay tries again in any case
		return
	}
	if l.send(frameAccepted, nil) != nil {
		return
	}
	_ = nc.SetDeadline(time.Time{})

	// A relay that is not heard can't say that its client has gone. The socket is not reset, so the
	// replies that have left the server may still arrive.
	var cancel func()
	c.Link, cancel = context.WithCancel(contact)
	defer cancel()
	context.AfterFunc(c.Link, func() { nc.Close() })

	// A relay may abort a link during a fault that is too short to count as silence. The next probe
	// finds that out. The kernel counts in whole seconds.
	if tc, ok := socketOf(nc); ok {
		d := max(p.opts.FailoverTime, time.Second)
		_ = tc.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: d, Interval: d}) // as for deadlines
	}

	c.Remote = !addrPort(nc.RemoteAddr()).Addr().IsLoopback()
	r := &relayed{link: l, port: p, stalls: stalls, client: c, closed: make(chan struct{})}
	p.opts.Server.Serve(r, nil, c)
	<-r.closed

	// The relay closes first, for the reason given at hangUp.
	_ = nc.SetDeadline(time.Now().Add(lingerTime))
	if l.send(frameEnd, nil) == nil {
		_, _ = io.Copy(io.Discard, nc) // whatever the result, nc is closed next
	}
}

// Receiver takes a socket from the server, with the input that has not run. It must be called once.
// nc is nil if the connection has failed.
type Receiver func(nc net.Conn, input []byte)

// Move returns the receiver for a session that continues on the next primary. With once, the
// connection ends with its next reply.
func (p *Port) Move(s *Session, once bool) Receiver {
	return p.receiver(func(nc net.Conn, input []byte) {
		if r, ok := nc.(*relayed); ok {
			_ = r.SetDeadline(time.Now().Add(p.opts.Patience))
			_ = r.giveBack(s, input) // the relay closes the client's connection after an error
			_ = r.Close()
			return
		}

		c, err := clientOf(nc)
		if err != nil || !p.opts.Server.Reserve() {
			hangUp(nc)
			return
		}
		c.Session = s
		p.keepAlive(nc)
		p.route(&conn{Conn: nc, client: c, input: input, once: once, stalls: p.stalls(), waited: true})
	})
}

// Dismiss returns the receiver for a session that ends. The client gets all replies that have been
// sent, even if it is still sending.
func (p *Port) Dismiss() Receiver {
	return p.receiver(func(nc net.Conn, _ []byte) { hangUp(nc) })
}

// receiver makes Close wait for a connection from now on, until take has returned.
func (p *Port) receiver(take Receiver) Receiver {
	p.begin()
	return func(nc net.Conn, input []byte) {
		defer p.end()
		if nc != nil {
			take(nc, input)
		}
	}
}

// giveBack returns a session to its relay, with input and with what is still on its way here.
func (r *relayed) giveBack(s *Session, input []byte) error {
	if err := r.send(frameReturned, nil); err != nil {
		return err
	}
	if _, err := r.Write(input); err != nil {
		return err
	}
	if _, err := io.Copy(r.link, r.link); err != nil {
		return err
	}
	if err := r.send(frameEnd, nil); err != nil {
		return err
	}
	c := r.client
	c.Session = s
	return r.sendHello(c)
}
