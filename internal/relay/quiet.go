package relay

import (
	"context"

	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/log"
)

// quietSpan is a part of a single server's feed that has no change for the relay. The relay can
// skip from any position in the span to its end. So a relay with nothing to send reports no gap
// after an outage of the sink, even if the server has dropped the history of that time.
type quietSpan struct {
	from []log.Cursor
	to   string // a position of FEED.FOLLOW; empty if no span is known
}

// has reports whether the position of a state is in the span.
func (q *quietSpan) has(s *state) bool {
	at := s.cursors()
	return q.to != "" && s.settled() && !behind(at, q.from) && !behind(feed.Cursors([]byte(q.to)), at)
}

// skip returns s, moved to the end of the span if it is in the span.
func (q *quietSpan) skip(s state) state {
	if q.has(&s) {
		s.Feed = q.to
	}
	return s
}

// settled reports whether s is the state of a single server, and its position says all about it.
func (s *state) settled() bool {
	return s.Feed != "" && s.Copy == nil && len(s.Marks) == 0 && s.Read == "" && s.Split == id{}
}

// readOn extends the quiet span while the sink is down. After an error the span stays as it is.
func (r *Relay) readOn(ctx context.Context) {
	if !r.committed.settled() {
		return
	}
	rd := newReader(r, r.quiet.skip(r.committed), nil, "")
	defer rd.close()
	if rd.identify(ctx) != nil {
		return
	}

	req := feed.FollowRequest{Filter: rd.filter, Position: rd.state.Feed, KeysOnly: true}
	req.Count = 1
	var reply feedclient.Reply
	if rd.server.FollowInto(ctx, &req, &reply) != nil || len(reply.Events) > 0 {
		return
	}

	// A span keeps its beginning, because the sink's position can be before r.committed.
	if !r.quiet.has(&r.committed) {
		r.quiet.from = r.committed.cursors()
	}
	r.quiet.to = reply.Position
}
