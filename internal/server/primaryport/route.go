package primaryport

import (
	"context"
	"errors"
	"net"
	"time"
)

const (
	// retryPause is the time between two tries to reach the primary, unless the group changes.
	retryPause = 20 * time.Millisecond
	// maxDialing is how many links a node opens at a time. The cluster port limits the logins of all
	// nodes together, and a crowd of clients must leave room for replication.
	maxDialing = 12
)

var errNotServing = errors.New("no node serves as the primary")

// conn is a client's socket while no server has it.
type conn struct {
	net.Conn
	client Client
	input  []byte // read from the socket, and neither run nor sent to a primary
	once   bool   // the connection ends with its next reply

	stalls uint64 // see Port.stale
	waited bool   // the input has waited for a stall or a handover
}

// route passes a connection to each primary in turn, until the connection ends or this node is the
// primary. REQUIRES: Server.Reserve has counted the connection.
func (p *Port) route(c *conn) {
	for {
		began := time.Now()
		l, reign, err := p.findPrimary(c.client)
		if err != nil {
			p.opts.Logger.Debug("primary-port: no primary for a client", "client", c.client.Addr.String(), "error", err)
			writeError(c, msgNoPrimary)
			break
		}

		// A client that has hung up while its commands waited may have sent newer ones elsewhere.
		if (c.waited || time.Since(began) > p.staleTime()) && hungUp(c.Conn) || p.stale(c.Conn, &c.stalls) {
			if l != nil {
				l.Close()
			}
			break
		}

		if l == nil {
			p.opts.Server.Unreserve() // the server counts its own sessions
			p.opts.Server.Serve(c.Conn, c.input, c.client)
			return
		}
		if !p.relay(reign, c, l) {
			break
		}
		c.waited = true
	}
	hangUp(c.Conn)
	p.opts.Server.Unreserve()
}

// findPrimary waits for a primary that accepts the client. It returns a link to that primary and
// the context of its reign. The link is nil if this node is the primary.
func (p *Port) findPrimary(c Client) (*link, context.Context, error) {
	limit, linked := time.Now().Add(p.opts.Patience), p.linked.Load()
	for err, first := errNotServing, true; ; first = false {
		v := p.look()
		if v.serves {
			return nil, nil, nil
		}

		// Another primary knows better than this node whether it serves, so it is asked in any case.
		turn := p.dialing
		if v.primary == "" {
			turn = nil
		}

		// A node that stops gives a new client one try, and waits only on behalf of sessions.
		stop := p.closed.Done()
		if c.Session == nil && (!first || turn == nil) {
			stop = p.closing.Done()
		}
		select {
		case turn <- struct{}{}:
			var l *link
			if l, err = p.try(v, limit, c); err == nil {
				return l, v.reign, nil
			}
		case <-v.changed:
		case <-time.After(time.Until(limit)):
		case <-stop:
			return nil, nil, err
		}

		// If other clients have reached a primary meanwhile, this one has only waited for its turn.
		if !time.Now().Before(limit) {
			if linked == p.linked.Load() {
				return nil, nil, err
			}
			limit, linked = time.Now().Add(p.opts.Patience), p.linked.Load()
		}
	}
}

// try is dial for a caller that has put an element into p.dialing. It takes the element out again.
// After a failure it pauses first, so that many waiting clients don't make more tries than a few.
func (p *Port) try(v view, limit time.Time, c Client) (*link, error) {
	defer func() { <-p.dialing }()
	c.Relay = v.self
	l, err := p.dial(v.reign, limit, v.primary, c)
	if err == nil {
		p.linked.Add(1)
		return l, nil
	}
	select {
	case <-v.changed:
	case <-time.After(retryPause):
	}
	return nil, err
}

// dial opens a link for a client. The primary gets no input before it has accepted the client, so
// after an error nothing has run.
func (p *Port) dial(reign context.Context, limit time.Time, addr string, c Client) (*link, error) {
	ctx, cancel := context.WithDeadline(reign, limit)
	defer cancel()
	nc, err := p.opts.Network.Dial(ctx, addr, service)
	if err != nil {
		return nil, err
	}

	stop := context.AfterFunc(ctx, func() { nc.Close() })
	l := newLink(nc)
	err = l.introduce(c)
	if !stop() {
		return nil, ctx.Err()
	}
	if err != nil {
		nc.Close()
		return nil, err
	}
	return l, nil
}

// introduce names the client to the primary, and reads the answer.
func (l *link) introduce(c Client) error {
	if err := l.sendHello(c); err != nil {
		return err
	}
	kind, _, err := l.peek()
	if err != nil {
		return err
	}
	if kind != frameAccepted {
		return errNotServing
	}
	l.skip()
	return nil
}
