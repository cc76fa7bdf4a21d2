package primaryport

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/kevydb/kevy/internal/cluster"
)

// The pause between two tries to reach the primary doubles from firstRetry to lastRetry.
const (
	firstRetry = 2 * time.Millisecond
	lastRetry  = 50 * time.Millisecond
)

var errNotServing = errors.New("no node serves as the primary")

// conn is a client's socket while no server has it.
type conn struct {
	net.Conn
	client Client
	input  []byte // read from the socket, and neither run nor sent to a primary
	once   bool   // the connection ends with its next reply
}

// reign is the time in which the record names one primary.
type reign struct {
	term cluster.Term
	ctx  context.Context // ends when the links to that primary must be closed
	end  func()
}

// watch ends the reign of each primary that the record replaces.
func (p *Port) watch() {
	for {
		changed := p.opts.Group.Changed()
		p.look()
		select {
		case <-changed:
		case <-p.closed.Done():
			return
		}
	}
}

// look returns the state of the group, and the context of its primary's reign.
func (p *Port) look() (cluster.Status, context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	status := p.opts.Group.Status() // under the lock, so that reigns follow in their order
	r, old := status.Record, p.reign
	if r == nil || old.ctx != nil && old.term == r.Term() {
		return status, old.ctx
	}

	// A primary that has handed over is alive, and returns the sessions. Any other may be dead.
	switch {
	case old.ctx == nil:
	case r.HandedOver && r.Epoch == old.term.Epoch+1:
		time.AfterFunc(p.opts.Patience, old.end)
	default:
		old.end()
	}
	p.reign.term = r.Term()
	p.reign.ctx, p.reign.end = context.WithCancel(p.closed)
	return status, p.reign.ctx
}

// route passes a connection to each primary in turn, until the connection ends or this node is the
// primary. REQUIRES: Server.Reserve has counted the connection.
func (p *Port) route(c *conn) {
	for {
		l, reign, err := p.findPrimary(c.client)
		if err != nil {
			p.opts.Logger.Debug("primary-port: no primary for a client", "client", c.client.Addr.String(), "error", err)
			writeError(c, msgNoPrimary)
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
	}
	hangUp(c.Conn)
	p.opts.Server.Unreserve()
}

// findPrimary waits for a primary that accepts the client. It returns a link to that primary and
// the context of its reign. The link is nil if this node is the primary.
func (p *Port) findPrimary(c Client) (*link, context.Context, error) {
	limit := time.Now().Add(p.opts.Patience)
	for pause := firstRetry; ; pause = min(2*pause, lastRetry) {
		changed := p.opts.Group.Changed()
		status, reign := p.look()
		if status.Leading && status.Serving {
			return nil, nil, nil
		}

		// Another primary knows better than this node whether it serves, so it is asked in any case.
		err := errNotServing
		if r := status.Record; r != nil && r.Primary != status.Self.ID {
			if peer, ok := r.Node(r.Primary); ok {
				var l *link
				if l, err = p.dial(reign, limit, peer.ClusterAddr(), c); err == nil {
					return l, reign, nil
				}
			}
		}

		// A node that stops does not wait for a primary on behalf of new clients.
		if !time.Now().Before(limit) || p.closed.Err() != nil || p.closing.Err() != nil && c.Session == nil {
			return nil, nil, err
		}
		select {
		case <-changed:
		case <-time.After(pause):
		}
	}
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
