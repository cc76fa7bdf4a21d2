package client

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

// loginLimit is how long a server may take to answer the AUTH of Endpoint.Connect.
const loginLimit = 30 * time.Second

// Endpoint is the address of a server, with the login.
type Endpoint struct {
	Addr           string // host:port, or the absolute path of a Unix socket, which must have no colon
	User, Password string // as for Conn.Login
	// Dial opens the connection, for example with TLS. nil means plain TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Spare makes Connect call AskForSpare. It is for the tools of an administrator.
	Spare bool
}

// SpareGreeting begins a connection that a node of a replica group serves beyond maxclients. It is
// a blank line, which every other server ignores without a reply.
const SpareGreeting = "     \r\n"

// AskForSpare sends SpareGreeting on a new connection.
func AskForSpare(nc net.Conn) {
	_, _ = io.WriteString(nc, SpareGreeting) // after an error the first command fails too
}

// At returns the endpoint of another node, with the same login and the same way to dial.
func (e Endpoint) At(addr string) Endpoint {
	e.Addr = addr
	return e
}

// Open opens a connection to the server, and sends nothing.
func (e Endpoint) Open(ctx context.Context) (net.Conn, error) {
	switch {
	case e.Dial != nil:
		return e.Dial(ctx, e.Addr)
	case strings.HasPrefix(e.Addr, "/") && !strings.Contains(e.Addr, ":"): // so no host with a port is a path
		return new(net.Dialer).DialContext(ctx, "unix", e.Addr)
	}
	return DialTCP(ctx, e.Addr)
}

// Connect connects to the server and logs in. ctx limits these two steps, and has no effect on the
// returned connection. The error of a refused login wraps the server's Error.
func (e Endpoint) Connect(ctx context.Context) (*Conn, error) {
	nc, err := e.Open(ctx)
	if err != nil {
		return nil, err
	}

	// Only Close interrupts the wait for a reply.
	c := New(nc)
	stop := context.AfterFunc(ctx, c.Close)
	if e.Spare {
		AskForSpare(nc)
	}
	err = c.Login(loginLimit, e.User, e.Password)
	if !stop() {
		return nil, fmt.Errorf("%s does not answer: %w", e.Addr, ctx.Err())
	}
	if err != nil {
		c.Close()
		if e.User == "" && strings.HasPrefix(err.Error(), "WRONGPASS") {
			err = fmt.Errorf("%w (no user is named, so the login was that of the user default)", err)
		}
		return nil, fmt.Errorf("%s: logging in: %w", e.Addr, err)
	}
	return c, nil
}

// ConnectTo does what Connect does, for another node of the server's cluster.
func (e Endpoint) ConnectTo(ctx context.Context, addr string) (*Conn, error) {
	return e.At(addr).Connect(ctx)
}
