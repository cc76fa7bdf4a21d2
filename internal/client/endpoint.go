package client

import (
	"context"
	"errors"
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
	// IfAsked is the password for a server that requires a login, if Password is empty. It comes from
	// REDISCLI_AUTH, which may be meant for another server, so one that needs no login never gets it.
	IfAsked string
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
	err = e.Login(c, loginLimit)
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

// Login logs in on a new connection to the server. limit is that of Conn.Do.
func (e Endpoint) Login(c *Conn, limit time.Duration) error {
	if e.Password != "" || e.IfAsked == "" {
		return c.Login(limit, e.User, e.Password)
	}
	if asks, err := c.needsLogin(limit); !asks {
		return err
	}
	err := c.Login(limit, e.User, e.IfAsked)
	if _, refused := errors.AsType[Error](err); refused {
		return fmt.Errorf("%w (the password is that of REDISCLI_AUTH or VALKEYCLI_AUTH)", err)
	}
	return err
}

// Settled returns the endpoint for code that logs in by itself, and knows only Password. That is
// IfAsked if the server requires a login now.
func (e Endpoint) Settled(ctx context.Context) Endpoint {
	offer := e.IfAsked
	e.IfAsked = ""
	if e.Password != "" || offer == "" {
		return e
	}
	c, err := e.Connect(ctx)
	if err != nil {
		return e // the caller's own connection reports it
	}
	defer c.Close()
	defer context.AfterFunc(ctx, c.Close)()
	if asks, _ := c.needsLogin(loginLimit); asks {
		e.Password = offer
	}
	return e
}

// needsLogin reports whether the server refuses commands until a login. Other error replies, such
// as LOADING, are left for the next command to meet.
func (c *Conn) needsLogin(limit time.Duration) (bool, error) {
	_, err := c.Do(limit, "PING")
	if reply, answered := errors.AsType[Error](err); answered {
		return strings.HasPrefix(string(reply), "NOAUTH"), nil
	}
	return false, err
}

// ConnectTo does what Connect does, for another node of the server's cluster.
func (e Endpoint) ConnectTo(ctx context.Context, addr string) (*Conn, error) {
	return e.At(addr).Connect(ctx)
}
