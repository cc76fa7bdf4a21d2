package server

import (
	"time"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/internal/engine/pace"
	"github.com/kevydb/kevy/internal/spare"
)

// What the server does near the memory limit of its machine or container.

// paceWrites postpones writes while open views have taken the spare memory, until the server stops.
func (srv *Server) paceWrites() {
	srv.eng.Pacer().Run(srv.ctx, pace.Host{Read: srv.system.Read, HoldWrites: func(hold bool) {
		srv.memoryQueue.Hold(hold)
		srv.setGate(gateViews, hold)
	}})
}

// economize gives up memory that only saves CPU time while memory is short, until the server stops.
// That is the holes that wait for the next snapshot, and the caches for readers of the log. These
// take up to 90 MB, which is most of what the sizing rule leaves a server of 200 MB.
func (srv *Server) economize() {
	for small := false; ; {
		select {
		case <-cadence.After(time.Second):
		case <-srv.ctx.Done():
			return
		}
		m := srv.system.Read()
		if srv.opt.OnMemory != nil {
			srv.opt.OnMemory(m)
		}
		if m.Low() {
			srv.eng.ForgetHoles()
		}
		small = needsSmallCaches(m, small)
		srv.eng.Dir().ShrinkCache(small)
		srv.feed.Shrink(small)
	}
}

// needsSmallCaches decides by a reading. Small caches grow again only when their full size leaves
// memory to spare, or they would shrink and grow in turns.
func needsSmallCaches(m spare.Reading, small bool) bool {
	if small {
		return m.Spare < min(m.Limit/4, 128<<20)
	}
	return m.Spare < min(m.Limit/8, 64<<20)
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
