package server

import (
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/kevydb/kevy/internal/console"
)

// newHTTP returns an HTTP server that gives up on slow clients.
func newHTTP(h http.Handler) *http.Server {
	return &http.Server{
		Handler: h, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 5 * time.Minute, MaxHeaderBytes: 64 << 10,
	}
}

// listenHTTP returns a function that serves h on an address until the function that it returns is
// called. what names the service in the log.
func (srv *Server) listenHTTP(h *http.Server, what string) func(network, addr string) (func(), error) {
	return func(network, addr string) (func(), error) {
		l, err := net.Listen(network, addr)
		if err != nil {
			return nil, err
		}
		srv.jobs.Go(func() {
			if err := h.Serve(l); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
				srv.log.Error(what+" not served any more", "address", addr, "error", err)
			}
		})
		return func() {
			l.Close()
			// Clients that are still connected don't count on the port either.
			h.SetKeepAlivesEnabled(false)
			h.SetKeepAlivesEnabled(true)
		}, nil
	}
}

// newConsole returns the HTTP server of the console.
func (srv *Server) newConsole() *http.Server {
	return newHTTP(console.New(srv.connect, func(user string) bool {
		a := srv.access.users.Find(user)
		return a != nil && a.User().Open()
	}))
}

// connect returns a connection to this server that a browser at the address remote uses. Protected
// mode, ACL LOG and CLIENT LIST see the browser's address.
func (srv *Server) connect(remote, local net.Addr) net.Conn {
	near, far := net.Pipe()
	srv.rs.ServeConn(&browserConn{far, remote, local})
	return near
}

// browserConn is the server's end of a connection that the console has made for a browser.
type browserConn struct {
	net.Conn
	remote, local net.Addr
}

// RemoteAddr implements net.Conn.
func (c *browserConn) RemoteAddr() net.Addr { return c.remote }

// LocalAddr implements net.Conn.
func (c *browserConn) LocalAddr() net.Addr { return c.local }
