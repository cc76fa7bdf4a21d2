package server

import (
	"net"
	"time"

	"github.com/kevydb/kevy/internal/history/undo"
)

// Guest describes a server whose engine belongs to an embedded store. The store decides about
// snapshots, eviction and the format of the log.
type Guest struct {
	Undoer   *undo.Undoer // the store's
	ReadOnly bool         // clients get READONLY for writes
	// ScriptTimeout, if positive, is how long a script may run. Nobody could end it with SHUTDOWN.
	ScriptTimeout time.Duration
}

// takeEngine makes the server the engine's host, or its guest. REQUIRES: srv.memory is set.
func (srv *Server) takeEngine() {
	if guest := srv.opt.Guest; guest != nil {
		srv.undoer = guest.Undoer
		srv.setGate(gateReplica, guest.ReadOnly)
		return
	}
	srv.undoer = new(undo.Undoer)
	srv.eng.DelayFormat(srv.formatVeto)
	srv.eng.SetHost(srv.hostOfLargeGroups())
}

// ServeConn serves a connection that was accepted elsewhere. It returns at once.
func (srv *Server) ServeConn(nc net.Conn) { srv.rs.Adopt(nc, nil, nil) }

// ServeConsole serves the console on l, until l is closed.
func (srv *Server) ServeConsole(l net.Listener) { srv.console.ServeOn(l) }
