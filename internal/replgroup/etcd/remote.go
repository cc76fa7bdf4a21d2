package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
)

// remote is a founder as a source.
type remote struct {
	network replgroup.Network
	addr    string
	// idle keeps a connection for the next read. Each node of a cluster reads all the time, and a
	// login costs the founder much more than a read. With a nil channel no connection is kept.
	idle chan net.Conn
}

func (r remote) String() string { return r.addr }

func (r remote) close() {
	if conn := r.takeIdle(); conn != nil {
		conn.Close()
	}
}

func (r remote) takeIdle() net.Conn {
	select {
	case conn := <-r.idle:
		return conn
	default:
		return nil
	}
}

func (r remote) dial(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, err := r.network.Dial(ctx, r.addr, Service)
	if err != nil {
		return nil, unsentError{err}
	}
	return conn, nil
}

func (r remote) do(ctx context.Context, req request) (reply, error) {
	// The founder may have closed an idle connection. The outcome of a write would then be unknown,
	// so only a read tries such a connection.
	if req.Op == opRead || req.Op == opList {
		if conn := r.takeIdle(); conn != nil {
			if rep, err := r.exchange(ctx, conn, req); err == nil || ctx.Err() != nil {
				return rep, err
			}
		}
	}
	conn, err := r.dial(ctx)
	if err != nil {
		return reply{}, err
	}
	return r.exchange(ctx, conn, req)
}

// exchange sends a request, and returns its reply. It then keeps the connection, or closes it.
func (r remote) exchange(ctx context.Context, conn net.Conn, req request) (rep reply, err error) {
	// The founder gives up a little earlier than this node, so that its reason arrives.
	req.Timeout = requestTimeout
	if end, ok := ctx.Deadline(); ok {
		req.Timeout = time.Until(end) * 9 / 10
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	if err = json.NewEncoder(conn).Encode(req); err == nil {
		err = json.NewDecoder(io.LimitReader(conn, maxMessage)).Decode(&rep)
	}

	idle := r.idle
	if !stop() || err != nil || rep.Error != "" {
		idle = nil
	}
	select {
	case idle <- conn:
	default:
		conn.Close()
	}

	switch {
	case err != nil && ctx.Err() != nil:
		return reply{}, ctx.Err()
	case err != nil:
		return reply{}, fmt.Errorf("the connection has ended: %w", err)
	case rep.Unsent:
		return reply{}, unsentError{errors.New(rep.Error)}
	case rep.Error != "":
		return reply{}, errors.New(rep.Error)
	}
	return rep, nil
}

func (r remote) watch(ctx context.Context, req request, notify func([]entry)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn, err := r.dial(ctx)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	if json.NewEncoder(conn).Encode(req) != nil {
		return
	}
	for replies := json.NewDecoder(conn); ; {
		var rep reply
		conn.SetReadDeadline(time.Now().Add(3 * keepAlive))
		if replies.Decode(&rep) != nil {
			return
		}
		if rep.Changed {
			notify(nil)
		}
		if len(rep.Entries) > 0 {
			notify(rep.Entries)
		}
	}
}
