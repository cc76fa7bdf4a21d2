package server

import (
	"net"

	"github.com/kevydb/kevy/internal/history/undo"
)

// Guest describes a server whose engine belongs to an embedded store. The store decides about
// snapshots, eviction and the format of the log.
type Guest struct {
	Undoer   *undo.Undoer // the store's
	ReadOnly bool         // clients get READONLY for writes
}

// ServeConn serves a connection that was accepted elsewhere. It returns at once.
func (srv *Server) ServeConn(nc net.Conn) { srv.rs.Adopt(nc, nil, nil) }

// ServeConsole serves the console on l, until l is closed.
func (srv *Server) ServeConsole(l net.Listener) { srv.console.ServeOn(l) }
