package server

import (
	"net"

	"github.com/kevydb/kevy/internal/server/console"
	"github.com/kevydb/kevy/internal/server/listen"
)

// newConsole returns the HTTP server of the console.
func (srv *Server) newConsole() *listen.HTTP {
	return listen.NewHTTP("console", console.New(srv.connect, func(user string) bool {
		a := srv.access.users.Find(user)
		return a != nil && a.User().Open()
	}), srv.log)
}

// connect returns a connection to this server that a browser at the address remote uses. Protected
// mode, ACL LOG and CLIENT LIST see the browser's address.
func (srv *Server) connect(remote, local net.Addr) net.Conn {
	near, far := net.Pipe()
	srv.rs.ServeSpare(&browserConn{far, remote, local})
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
