package feedclient

import (
	"context"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/log"
)

// Upstream asks where the server's changes come from. It returns the zero value if the user may not
// send FEED.INFO.
func (s *Client) Upstream(ctx context.Context) (feed.Upstream, error) {
	shards, err := s.Info(ctx)
	if refused(err) {
		err = nil
	}
	if err != nil || len(shards) == 0 {
		return feed.Upstream{}, err
	}

	// The replica of a follower has never met the Redis. But its history begins with the follower's
	// first copy.
	from := shards[0].Upstream
	imported := func(g Generation) bool { return g.Parent == log.Cursor{Generation: dataformat.ImportParent} }
	from.FromRedis = from.FromRedis || slices.ContainsFunc(shards[0].Lineage, imported)
	return from, nil
}

// CheckCurrent returns a temporary error if the server is a replica that lacks changes of its
// primary. A consumer asks before it replaces its keys by a new copy: it may be ahead of such a
// server, and would delete keys that the primary has.
func (s *Client) CheckCurrent(ctx context.Context) error {
	from, err := s.Upstream(ctx)
	if from.Stale != "" {
		return fmt.Errorf("the server may only be behind: %s", from.Stale)
	}
	return err
}

// IsMasterDown reports whether a replica has refused a request because it lacks its primary's data.
func IsMasterDown(err error) bool { return isReply(err, []string{"MASTERDOWN"}) }
