package server

import (
	"context"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/resp"
)

// newFeed returns the change feed of the server's engine. The feed ignores errors of a flush,
// because frames that could not be written stay invisible.
func (srv *Server) newFeed(enabled bool) *feed.Feed {
	return feed.New(srv.eng.DirAfter, enabled, srv.eng)
}

func registerFeed(r registry) {
	r["feed.shards"] = feedShardsCommand
	r["feed.tail"] = onceFilled(feedTailCommand)
	r["feed.read"] = onceFilled(feedReadCommand)
	r["feed.follow"] = onceFilled(feedFollowCommand)
	r["feed.scan"] = onceFilled(feedScanCommand)
	r["feed.info"] = feedInfoCommand
}

func feedShardsCommand(s *session, _ [][]byte) { s.srv.feed.Shards(s.w) }

func feedTailCommand(s *session, args [][]byte) { s.srv.feed.Tail(args, s.w, s.pending) }

func feedInfoCommand(s *session, args [][]byte) { s.srv.feed.Info(args, s.w, s.srv.upstream()) }

func feedReadCommand(s *session, args [][]byte) {
	s.readFeed((*feed.Feed).NewRead, args, s.feedCaller(args))
}

func feedFollowCommand(s *session, args [][]byte) {
	by := s.feedCaller(args)
	by.Marker, by.Status = s.srv.eng.Marker, s.srv.feedStatus
	if !s.srv.group.on {
		by.MayLack = s.srv.mayLack
	} else if !s.multi.running {
		by.AwaitCommit = s.srv.eng.AwaitCommit
	}
	if !s.multi.running { // a transaction holds the locks already
		by.Tails = s.srv.eng.Tails
	}
	s.readFeed((*feed.Feed).NewFollow, args, by)
}

// mayLack reports whether the server is a replica that may lack frames which its primary had at t.
func (srv *Server) mayLack(t time.Time) bool {
	link := srv.role.Link()
	return link != nil && link.MayLack(t)
}

// feedCaller returns what the session may do with a request to the feed. A user who may not read
// every key sees only the prefixes that the request names.
func (s *session) feedCaller(args [][]byte) feed.Caller {
	by := feed.Caller{
		MayBlock: !s.multi.running, Only: !s.account.Load().User().ReadsAll(s.cmd, args),
		DB: s.db, Usable: s.usableDBs(),
	}
	if s.srv.group.on {
		by.CatchUp = s.srv.catchUp
	}
	return by
}

// catchUp is feed.Caller.CatchUp.
func (srv *Server) catchUp(ctx context.Context) bool {
	service := srv.joined().catchUp
	return service != nil && service.Await(ctx)
}

// feedScanCommand is FEED.SCAN. It runs on a goroutine, because large keys take long.
func feedScanCommand(s *session, args [][]byte) {
	in := s.inGroup
	if !s.multi.running {
		args, in = longcopy.CloneArgs(args), nil
	}
	by := s.feedCaller(args)
	s.parkRun(func(w *resp.Writer) {
		s.srv.feed.Scan(args, w, by, func(db, shard int) (feed.Frozen, error) {
			return s.srv.eng.Freeze(in, db, shard)
		})
	})
}
