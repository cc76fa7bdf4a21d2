package feedclient

import (
	"context"
	"fmt"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
)

// IsGap reports whether a reply of FEED.FOLLOW is a gap. A gap is the only event of its reply.
func IsGap(events []Event) bool { return len(events) > 0 && events[0].Reason == feed.ReasonGap }

// IsMarker reports whether a reply of FEED.FOLLOW is a marker. A marker is the only event of its
// reply.
func IsMarker(events []Event) bool { return len(events) == 1 && events[0].Op == feed.OpMarker }

// Follow sends FEED.FOLLOW, and returns the events and the position after them.
func (s *Client) Follow(ctx context.Context, req *feed.FollowRequest) (events []Event, next string, err error) {
	var r Reply
	err = s.FollowInto(ctx, req, &r)
	return r.Events, r.Position, err
}

// FollowInto is Follow with the memory of an earlier reply, which it overwrites.
func (s *Client) FollowInto(ctx context.Context, req *feed.FollowRequest, r *Reply) error {
	return s.follow(ctx, req, r.Read)
}

// FollowAhead is FollowInto for a caller that continues at the reply's position, with the same
// options. If the reply is long, the next request goes out before the events are read. The server
// and the caller then work at the same time. Any other request drops the reply to that one.
func (s *Client) FollowAhead(ctx context.Context, req *feed.FollowRequest, r *Reply) error {
	read := func(c *client.Conn) error {
		n, err := r.readHead(c)
		if err == nil && n > req.Count/2 {
			next := *req
			next.Position, next.Block, s.ahead = r.Position, -1, r.Position
			err = c.Send(ReplyLimit, s.followCommand(&next)...)
		}
		if err != nil {
			return err
		}
		return r.readEvents(c, n)
	}
	if s.ahead == req.Position {
		return s.receiveAhead(ctx, read)
	}
	return s.follow(ctx, req, read)
}

// receiveAhead calls read for the reply to the request that FollowAhead has sent.
func (s *Client) receiveAhead(ctx context.Context, read func(c *client.Conn) error) error {
	s.ahead = ""
	defer context.AfterFunc(ctx, s.conn.Close)()
	return s.outcome(ctx, read(s.conn))
}

func (s *Client) follow(ctx context.Context, req *feed.FollowRequest, read func(c *client.Conn) error) error {
	err := s.ask(ctx, max(req.Block, 0), read, s.followCommand(req)...)
	if refused(err) {
		err = fmt.Errorf("%w: %w", ErrNoFollow, err)
	}
	return err
}

func (s *Client) followCommand(req *feed.FollowRequest) [][]byte {
	args := withBlock(s.withFilter(&req.Filter, word("FEED.FOLLOW"), word(req.Position)), req.Block)
	for option, on := range map[string]bool{
		"KEYSONLY": req.KeysOnly, "WITHMETA": req.WithMeta, "SHORTMETA": req.ShortMeta, "WITHFUNCTIONS": req.Functions,
		"WITHOLD": req.WithOld,
	} {
		if on {
			args = append(args, word(option))
		}
	}
	return args
}
