package server

import (
	"time"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/feed"
)

// onceFilled refuses a read of the feed on a replica that has never had its primary's data. A
// consumer would take the empty store for the truth, and delete its own copy of the keys.
func onceFilled(read func(*session, [][]byte)) func(*session, [][]byte) {
	return func(s *session, args [][]byte) {
		if link := s.srv.role.Link(); link != nil {
			if st := link.Status(); st.Unfilled {
				s.w.Error("MASTERDOWN this server has not got its primary's data yet: " + words.OneLine(st.Stale(time.Now())))
				return
			}
		}
		read(s, args)
	}
}

// upstream returns what FEED.INFO says about the primary.
func (srv *Server) upstream() feed.Upstream {
	from := feed.Upstream{FromRedis: srv.role.HasFollowedRedis(), Replid: srv.role.Status().ID}
	if link := srv.role.Link(); link != nil {
		from.Stale = new(link.Status()).Stale(time.Now())
	} else if srv.role.LinkDown() {
		from.Stale = "the replica group has no primary"
	}
	return from
}

// feedStatus is feed.Caller.Status.
func (srv *Server) feedStatus() feed.Status {
	switch {
	case !srv.eng.IsReplica() && srv.role.Link() == nil:
		return feed.StatusPrimary
	case srv.upstream().Stale != "":
		return feed.StatusStale
	}
	return feed.StatusReplica
}
