package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/log"
)

// Summary is what a sink's position says, for people.
type Summary struct {
	Options    string                  // the flags that the position was written with
	Position   string                  // of FEED.FOLLOW
	Cursors    []log.Cursor            // of that position, for each shard
	Groups     map[string][]log.Cursor // in place of Cursors, for each group of a cluster
	Copying    bool
	CopiedKeys uint64
}

// Describe reads the position of a sink. The positions "" and sink.Lost have the zero Summary.
func Describe(position string) (Summary, error) {
	if position == "" || position == sink.Lost {
		return Summary{}, nil
	}
	s, err := parseState(position)
	sum := Summary{Options: s.Options, Position: s.describe(), Cursors: s.cursors(), Groups: s.groupCursors()}
	sum.Copying, sum.CopiedKeys = s.copied()
	return sum, err
}

// describe returns the position of FEED.FOLLOW. For a cluster it returns that of each group.
func (s *state) describe() string {
	if s.Cluster == nil {
		return s.Feed
	}
	var parts []string
	for _, group := range slices.Sorted(maps.Keys(s.Cluster.Parts)) {
		parts = append(parts, group+"="+s.Cluster.Parts[group].Feed)
	}
	return strings.Join(parts, " ")
}

// Check tests the sink, and tries each command that Run would send to the server. It changes
// nothing. It returns ErrGap if all works, but the feed lacks the sink's position.
func (r *Relay) Check(ctx context.Context) error {
	position, err := r.sink.Check(ctx)
	if err != nil {
		return err
	}
	from, err := r.admit(ctx, position)
	if err != nil {
		return err
	}
	r.explain(position, &from)

	// Without the position of a cluster, only the server can tell whether it belongs to one.
	if from.Cluster == nil {
		if err := newReader(r, from, nil, "").check(ctx); !errors.Is(err, feedclient.ErrCluster) {
			return err
		}
	}
	return r.checkCluster(ctx, from)
}

// checkCluster is Check for each group that has slots, or of which the sink has a position.
func (r *Relay) checkCluster(ctx context.Context, from state) error {
	m, err := r.cfg.Cluster.Map(ctx)
	if err != nil {
		return ofServer("the map of the cluster", err)
	}

	// A group with slots is checked also if the sink has no position in it.
	g, parts := r.newGroups(nil), map[string]state{}
	for _, group := range m.Topology.Groups {
		if !group.Slots.Empty() {
			parts[group.Name] = state{}
		}
	}

	// The position of a single server is valid if that server has become one of the groups.
	if from.Cluster != nil {
		maps.Copy(parts, from.Cluster.Parts)
	} else if from.started() {
		_, group, err := g.follower.Adopt(ctx, from.Feed)
		if err != nil || group == "" {
			return cmp.Or(ofServer("FEED.FOLLOW", err), ErrGap)
		}
		parts[group] = from
	}

	// Each group must still exist, and pass the check of a single server.
	for _, group := range slices.Sorted(maps.Keys(parts)) {
		if m.Topology.Group(group) == nil {
			return fmt.Errorf("%w: the group %s has left the cluster", ErrGap, group)
		}
		if err := g.newReader(group, parts[group]).check(ctx); err != nil {
			return fmt.Errorf("group %s: %w", group, err)
		}
	}
	return nil
}

// check is Check for one server.
func (r *reader) check(ctx context.Context) error {
	defer r.close()
	if err := r.identify(ctx); err != nil {
		return err
	}
	if err := r.tryCommands(ctx); err != nil {
		return err
	}

	// The feed must have the position, and every later change that the sink has seen.
	if _, err := r.probe(ctx, cmp.Or(r.state.Feed, feed.Now)); err != nil || r.state.Feed == "" {
		return err
	}
	return r.checkHistory(ctx, r.state.cursors())
}

// tryCommands sends the commands that the relay needs only later, and drops the replies.
func (r *reader) tryCommands(ctx context.Context) error {
	// FEED.INFO explains a gap, and FEED.SCAN makes a copy. A missing permission would show only then.
	documents := r.cfg.Emit == sink.Documents
	if _, err := r.server.Info(ctx); err != nil {
		return ofServer("FEED.INFO", err)
	}
	if documents || r.cfg.Copy || r.cfg.OnGap == GapCopy {
		req := feed.ScanRequest{Filter: r.filter}
		req.Count = 1
		if _, err := r.server.ScanEach(ctx, &req, func([][]byte) {}); err != nil {
			return ofServer("FEED.SCAN", err)
		}
	}
	if !documents {
		return nil
	}

	// The key has a prefix that the user may read, and is unlikely to exist.
	key := []byte(cmp.Or(r.cfg.Prefixes...) + "\x00relay check")
	var list []document
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		list = append(list, document{db: max(r.cfg.DB, 0), key: key, kind: kinds[name]})
	}

	return ofServer("reading keys", r.server.Exchange(ctx, func(c *client.Conn) error {
		_, err := r.readValues(c, list)
		if err == nil {
			err = r.describe(c, list)
		}
		return err
	}))
}
