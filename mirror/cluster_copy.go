package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/clusterfeed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

var errBehind = errors.New("the mirror has changes that the server has not got yet")

// part is the keys of all groups from the edge up to a place. Each shard was scanned at a cursor of
// its own. The part is applied when all feeds have come so far, with the changes since the scans.
//
// A part is dropped if slots move meanwhile, because a scan may have missed their keys.
//
// A part is also dropped if the mirror stops reading the feed of a group. The mirror's position in
// that feed no longer advances, so the part would wait forever.
type part struct {
	to      feed.Place              // the first place if the part has the last keys
	cursors map[string][]log.Cursor // of the scans of each group
	changes []log.Change
}

// has reports whether a place that is not before the edge is in the part.
func (p *part) has(at feed.Place) bool { return p.to.First() || at.Before(p.to) }

// add adds a change, if its key is in the part and the scan does not contain it.
func (p *part) add(group string, e *feedclient.Event, at feed.Place) {
	frame := log.Cursor{Generation: e.Generation, Offset: e.Offset}
	if scans := p.cursors[group]; p.has(at) && e.Shard < len(scans) && !frame.Less(scans[e.Shard]) {
		p.changes = append(p.changes, e.Change)
	}
}

// copyAgain takes the edge back to a place.
func (c *clusterMirror) copyAgain(from feed.Place) {
	if c.pos.covers(from) || c.pos.Ledger == nil {
		c.pos.Done, c.pos.EdgeDB, c.pos.Edge = false, from.DB, from.Key
		c.m.setStatus(0, func(s *Status) { s.Copies++ })
	}
	c.dropPart()
}

func (c *clusterMirror) dropPart() {
	c.part = nil
	c.wakeCopier()
}

func (c *clusterMirror) wakeCopier() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// copy scans the next part whenever a copy needs one, until ctx ends or something fails for good.
// The scans hold the lock, so no feed is past them when they end.
func (c *clusterMirror) copy(ctx context.Context) error {
	groups := map[string]*feedclient.Client{}
	disconnect := func() {
		for name, g := range groups {
			g.Close()
			delete(groups, name)
		}
	}
	defer disconnect()

	var backoff retry.Backoff
	for {
		err := c.locked(func() error {
			if c.pos.Done {
				disconnect()
			}
			if c.pos.Done || c.part != nil || !c.pos.settled() {
				return nil
			}
			return c.scanPart(ctx, groups)
		})

		// The reader of a group reports that the group does not answer, or has other shards.
		if ctx.Err() == nil && (passing(err) || errors.Is(err, feedclient.ErrShardsChanged)) {
			_ = backoff.Wait(ctx)
			continue
		} else if err != nil {
			return err
		}
		backoff.Reset()
		select {
		case <-c.wake:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// scanned is the reply of one shard.
type scanned struct {
	feed.Keys

	worker worker // has what rebuild needs
}

// scanPart scans all shards of all groups from the edge on. The part ends where the first of the
// replies ends.
func (c *clusterMirror) scanPart(ctx context.Context, groups map[string]*feedclient.Client) error {
	names, from := slices.Sorted(maps.Keys(c.pos.Feeds)), c.pos.edge()
	if c.pos.Functions == "" {
		c.pos.Functions = names[0]
	}
	p := &part{cursors: map[string][]log.Cursor{}}
	var replies []scanned
	for _, name := range names {
		if groups[name] == nil {
			groups[name] = &feedclient.Client{Dial: c.follower.Cluster.Primary(name)}
		}
		cursors := feed.Cursors([]byte(c.pos.Feeds[name]))
		w := worker{m: c.m, src: groups[name], scope: c.scope, pos: position{edge: from}, share: len(names) * len(cursors)}
		w.scope.slots = new(c.pos.Ledger.Groups[name].Slots)
		w.scope.functions = c.scope.functions && name == c.pos.Functions
		for w.shard = range cursors {
			got, next, err := w.scan(ctx, from)
			if err == nil && got.Cursor.Less(cursors[w.shard]) {
				err = errBehind
			}
			if err != nil {
				return err
			}
			if !next.First() && p.has(next) {
				p.to = next
			}
			p.cursors[name], replies = append(p.cursors[name], got.Cursor), append(replies, scanned{got, w})
		}
	}

	for i := range replies {
		r := &replies[i]
		r.Frames = slices.DeleteFunc(r.Frames, func(argv [][]byte) bool {
			e, err := effect.FromArgv(argv)
			return err == nil && e.Op != effect.Function && !p.has(feed.Place{DB: from.DB, Key: e.Args[e.Op.KeyAt()]})
		})
		changes, err := r.worker.rebuild(&r.Keys)
		if err != nil {
			return fmt.Errorf("%w: %w", errMirror, err)
		}
		p.changes = append(p.changes, changes...)
	}
	c.part = p
	return c.finishPart(ctx)
}

// finishPart applies the part, if the feeds of all groups have reached it.
func (c *clusterMirror) finishPart(ctx context.Context) error {
	p := c.part
	if p == nil {
		return nil
	}
	for group, cursors := range p.cursors {
		if !clusterfeed.Reached(c.pos.Feeds[group], cursors) {
			return nil
		}
	}
	c.dropPart()

	keys := KeyRange{From: c.pos.Edge, DB: c.pos.EdgeDB, To: p.to.Key, ToDB: p.to.DB}
	for shard := 1; shard < c.pos.Shards; shard++ {
		if err := c.m.apply(ctx, &Batch{Shard: shard, Reset: new(keys), Rebuilding: true}); err != nil {
			return err
		}
	}
	if c.pos.Done, c.pos.EdgeDB, c.pos.Edge = p.to.First(), p.to.DB, slices.Clone(p.to.Key); c.pos.Done {
		c.copiedAt = timeCursor(time.Now())
	}
	return c.apply(ctx, &Batch{Reset: &keys, Changes: p.changes})
}
