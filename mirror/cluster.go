package mirror

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/clusterfeed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/log"
)

// dial connects to the server. It returns feedclient.ErrCluster if a whole cluster has to be
// mirrored.
func (m *Mirror) dial(ctx context.Context, servers *feedclient.Servers) (*client.Conn, error) {
	conn, err := servers.Dial(ctx)
	if err != nil || m.Slots != "" {
		return conn, err
	}
	defer context.AfterFunc(ctx, conn.Close)()
	if _, err := feedclient.CheckSingle(ctx, conn, feedclient.NewCluster(servers)); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// clusterMirror mirrors all groups of a cluster as one shard. It is their clusterfeed.Consumer.
//
// A key changes its group without a batch, so Apply can't know the group of a key. Therefore each
// Reset is of a range of keys in all groups, and a flush or a gap in one group begins a new copy.
type clusterMirror struct {
	m        *Mirror
	scope    scope
	follower clusterfeed.Follower
	wake     chan struct{} // tells the copier to look at the position

	// These are guarded by the follower's lock.
	pos      clusterPosition
	part     *part // of a copy: keys that wait for the feeds to reach them
	progress map[string]progress
	shown    log.Cursor // the cursor of the last batch
	copiedAt log.Cursor // when the copy was complete; zero after Ready has been called
}

// progress says how far the mirror is in the feed of a group.
type progress struct {
	asOf   log.Cursor // the mirror has all writes that the group had at this time
	behind uint64     // frames, when the group was last asked
	err    error      // why the group can't be read
}

// timeCursor returns the cursor that stands for a time in a cluster.
func timeCursor(t time.Time) log.Cursor {
	return log.Cursor{Generation: 1, Offset: uint64(t.UnixMicro())}
}

// runCluster mirrors a cluster. earlier has the positions that this Run has reached on the shards
// of a single server.
func (m *Mirror) runCluster(ctx context.Context, earlier []position) error {
	m.mu.Lock()
	m.status = make([]Status, 1)
	m.mu.Unlock()
	c := &clusterMirror{m: m, scope: m.scope(), wake: make(chan struct{}, 1), progress: map[string]progress{}}
	c.follower = clusterfeed.Follower{
		Cluster: feedclient.NewCluster(m.servers()), Consumer: c, Prefixes: c.scope.prefixes,
	}
	if err := c.load(ctx, earlier); err != nil {
		return err
	}
	c.copiedAt = timeCursor(time.Now())
	m.setStatus(0, func(s *Status) { s.Rebuilding = !c.pos.Done })

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	ledger := c.pos.Ledger
	wg.Go(func() { cancel(c.copy(ctx)) })
	cancel(c.follower.Run(ctx, ledger))
	wg.Wait()
	return context.Cause(ctx)
}

func (c *clusterMirror) locked(do func() error) error {
	return c.follower.Locked(func(*clusterfeed.Ledger) error { return do() })
}

func (c *clusterMirror) filter() feed.Filter {
	return feed.Filter{Count: c.m.ask(), Prefixes: c.scope.prefixes, AllDBs: c.scope.allDBs}
}

// groupReader is the state of the reader of one group.
type groupReader struct {
	name string

	asked time.Time    // when tails was asked for
	tails []log.Cursor // nil once the mirror has reached them
	ready bool         // the last events have completed the copy, and Mirror.Ready has yet to hear of it
}

// Read implements clusterfeed.Consumer.
func (c *clusterMirror) Read(ctx context.Context, group string) error {
	g := &groupReader{name: group}
	r := clusterfeed.GroupReader{
		Request: feed.FollowRequest{Filter: c.filter(), WithMeta: true, Functions: c.scope.functions},
		Whole:   true,
		Prepare: func(conn *feedclient.Client, req *feed.FollowRequest) error { return c.prepare(ctx, g, conn, req) },
		Take:    func(events []feedclient.Event, position string) error { return c.take(ctx, g, events, position) },
		Pass: func(l *clusterfeed.Ledger, position string) error {
			return c.store(ctx, l, map[string]string{group: position})
		},
	}
	_ = c.locked(func() error { r.Request.Position = c.pos.Feeds[group]; return nil })
	return c.follower.ReadGroup(ctx, group, &r)
}

// prepare does the work between two replies of a group, without the follower's lock.
func (c *clusterMirror) prepare(
	ctx context.Context, g *groupReader, conn *feedclient.Client, req *feed.FollowRequest,
) error {
	// The user's function may take long, so it runs here and not in take.
	if g.ready && c.m.Ready != nil {
		c.m.Ready(0)
	}
	g.ready = false

	// The reader hurries while a copy or a caller of Tails waits for its position.
	hurry := false
	_ = c.locked(func() error {
		asOf := c.progress[g.name].asOf
		hurry = !c.pos.Done || asOf.Less(c.copiedAt) || asOf.Less(c.m.awaited())
		return nil
	})

	// When the mirror has reached the tails, it has all writes from before the question.
	if g.tails == nil && (hurry || time.Since(g.asked) >= tailEvery) {
		g.asked = time.Now()
		_, now, err := conn.Follow(ctx, &feed.FollowRequest{Filter: req.Filter, Position: feed.Now})
		if err != nil {
			return err
		}
		g.tails = feed.Cursors([]byte(now))
	}

	req.Block = tailEvery
	if hurry || g.tails != nil {
		req.Block = 4 * settlePause
	}
	return nil
}

// take applies the events of a group. position is the one after them.
func (c *clusterMirror) take(ctx context.Context, g *groupReader, events []feedclient.Event, position string) error {
	before := c.pos.Feeds[g.name]
	c.pos.Feeds[g.name] = position
	if !sameGenerations(before, position) {
		c.dropPart() // its keys may be of a history that is lost
	}

	// A batch without changes is still needed for a new position, or for a caller of Tails.
	changes := c.changes(g.name, events)
	c.noteProgress(g)
	if before != position || c.shown.Less(c.m.awaited()) && c.shown != c.cursor() {
		if err := c.apply(ctx, &Batch{Changes: changes}); err != nil {
			return err
		}
	}

	// The mirror is ready when all groups have come as far as the end of the copy.
	g.ready = c.pos.Done && c.copiedAt != (log.Cursor{}) && !c.cursor().Less(c.copiedAt)
	if g.ready {
		c.copiedAt = log.Cursor{}
	}
	return c.finishPart(ctx)
}

func sameGenerations(a, b string) bool {
	return slices.EqualFunc(feed.Cursors([]byte(a)), feed.Cursors([]byte(b)), func(a, b log.Cursor) bool {
		return a.Generation == b.Generation
	})
}

// changes returns the changes of keys that are copied. It leaves those of the part's keys to the
// part. A flush takes the edge back, so that the keys are copied again.
func (c *clusterMirror) changes(group string, events []feedclient.Event) (changes []log.Change) {
	for i := range events {
		if e := &events[i]; e.Op == feed.OpReset {
			c.copyAgain(feed.Place{DB: e.DB})
		}
	}

	for i := range events {
		e := &events[i]
		at := feed.Place{DB: e.DB, Key: e.Key}
		switch {
		case e.Op == feed.OpFunction && group != c.pos.Functions, e.Op == feed.OpReset:
			// Only one group's libraries are mirrored, and the new copy replaces a reset.
		case c.pos.covers(at):
			changes = append(changes, e.Change)
		case c.part != nil:
			c.part.add(group, e, at)
		}
	}
	return changes
}

// noteProgress records how far the mirror is in a group.
func (c *clusterMirror) noteProgress(g *groupReader) {
	p := c.progress[g.name]
	p.err, p.behind = nil, 0
	for i, at := range feed.Cursors([]byte(c.pos.Feeds[g.name])) {
		if i < len(g.tails) && at.Less(g.tails[i]) {
			p.behind += max(1, g.tails[i].Offset-min(at.Offset, g.tails[i].Offset))
		}
	}
	if g.tails != nil && p.behind == 0 {
		p.asOf, g.tails = timeCursor(g.asked), nil
	}
	c.progress[g.name] = p
	c.showStatus()
}

// cursor returns the time up to which the mirror has all writes of all groups.
func (c *clusterMirror) cursor() log.Cursor {
	if !c.pos.settled() {
		return log.Cursor{Generation: 1, Offset: c.shown.Offset}
	}
	oldest := uint64(math.MaxUint64)
	for group := range c.pos.Feeds {
		oldest = min(oldest, c.progress[group].asOf.Offset)
	}
	return log.Cursor{Generation: 1, Offset: max(oldest, c.shown.Offset)}
}

func (c *clusterMirror) showStatus() {
	c.m.setStatus(0, func(s *Status) {
		s.Rebuilding, s.Err = !c.pos.Done, nil
		s.Cursor, s.Tail = c.shown, c.shown
		for group, p := range c.progress {
			if group == "" || c.pos.Feeds[group] != "" {
				s.Tail.Offset, s.Err = s.Tail.Offset+p.behind, errors.Join(s.Err, p.err)
			}
		}
	})
}

// Update implements clusterfeed.Consumer.
func (c *clusterMirror) Update(ctx context.Context, u *clusterfeed.Update) error {
	delete(c.progress, "")
	if !u.Gap.Empty() {
		c.m.logger().Warn("mirror: the feed of a replica group can't be resumed: copying the keys again",
			"slots", u.Gap.String())
	}
	if u.First || !u.Gap.Empty() {
		c.copyAgain(feed.Place{})
	}
	return c.store(ctx, u.Ledger, u.Positions)
}

// store saves a new ledger, with new positions of some groups.
func (c *clusterMirror) store(ctx context.Context, l *clusterfeed.Ledger, positions map[string]string) error {
	if old := c.pos.Ledger; old == nil || !maps.EqualFunc(old.Groups, l.Groups, func(a, b clusterfeed.Group) bool {
		return a.Slots == b.Slots && a.State == b.State
	}) {
		c.dropPart()
	}
	c.pos.Ledger = l
	maps.Copy(c.pos.Feeds, positions)
	maps.DeleteFunc(c.pos.Feeds, func(group, _ string) bool { return !l.Reads(group) })
	if c.scope.functions && c.pos.Functions != "" && !l.Reads(c.pos.Functions) {
		c.pos.Functions = ""
		c.copyAgain(feed.Place{})
	}
	c.wakeCopier()
	if err := c.apply(ctx, new(Batch)); err != nil {
		return err
	}
	return c.finishPart(ctx)
}

// apply passes a batch to the user, with the mirror's position.
func (c *clusterMirror) apply(ctx context.Context, b *Batch) error {
	cursor, n := c.cursor(), uint64(len(b.Changes))
	b.Cursor, b.Rebuilding, b.Position = cursor, !c.pos.Done, c.pos.String()
	if !c.pos.Done {
		b.Edge, b.EdgeDB = slices.Clone(c.pos.Edge), c.pos.EdgeDB
	}
	if err := c.m.apply(ctx, b); err != nil {
		return err
	}
	c.shown = cursor
	c.m.setStatus(0, func(s *Status) { s.Changes += n })
	c.showStatus()
	return nil
}

// Waiting implements clusterfeed.Consumer.
func (c *clusterMirror) Waiting(o clusterfeed.Outage) {
	if o.New {
		c.m.logger().Warn("mirror: the cluster does not answer: trying again", "group", o.Group, "error", o.Err)
	}
	p := c.progress[o.Group]
	p.err = o.Cause()
	c.progress[o.Group] = p
	c.showStatus()
}
