package server

import (
	"time"

	"github.com/kevydb/kevy/internal/engine/pace"
)

// What the server does near the memory limit of its machine or container.

// paceWrites postpones writes while open views have taken the spare memory, until the server stops.
func (srv *Server) paceWrites() {
	srv.eng.Pacer().Run(srv.ctx, pace.Host{Read: srv.system.Read, HoldWrites: func(hold bool) {
		srv.memoryQueue.Hold(hold)
		srv.setGate(gateViews, hold)
	}})
}

// Evictable implements unread.Conn.
func (s *session) Evictable() bool { return !s.info().NoEvict }

// Evict implements unread.Conn.
func (s *session) Evict(unread int64) {
	srv := s.srv
	if !srv.clients.remove(s) {
		return
	}
	srv.evictedClients.Add(1)
	i := s.info()
	srv.log.Warn("memory is short: disconnecting a client that leaves replies unread",
		"unread_bytes", unread, "limit_mb", srv.system.Limit()>>20, "client", i.Line(time.Now()))
	s.conn.Post(func() { // only the loop knows that the socket is still open
		s.unread.Discard()
		s.conn.Close()
	})
}
