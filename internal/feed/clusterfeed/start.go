package clusterfeed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/log"
)

var (
	errMoving   = errors.New("slots are moving")
	errNoMarker = errors.New("the group has not joined the cluster yet")
)

// point is a position in the feed of a group.
type point struct {
	position string
	marker   *slot.Marker // the last one before the position
	derived  bool         // marker is derived from the next one, and has only the right slots
}

// cut is a point in each group of a cluster. The markers of the points were all in force at one
// instant, or at one time of the logs.
type cut struct {
	topology *topology.Topology
	points   map[string]point // some groups without slots may be left out
}

// probe asks one group about its markers.
type probe struct {
	feedclient.Client

	filter feed.Filter
}

func (f *Follower) probe(group string) *probe {
	filter := Filter(feed.Filter{Count: 1, Prefixes: f.Prefixes, Slots: new(slot.Set)})
	return &probe{feedclient.Client{Dial: f.Cluster.Primary(group)}, filter}
}

// next returns the position after the next reply, and the reply's marker if it has one.
func (p *probe) next(ctx context.Context, position string) (at point, err error) {
	events, next, err := p.Follow(ctx, &feed.FollowRequest{Filter: p.filter, Position: position, Block: -1})
	at.position = next
	switch {
	case err != nil: // the caller gets the error
	case feedclient.IsGap(events):
		err = ErrGap
	case feedclient.IsMarker(events):
		at.marker, err = events[0].Marker()
	}
	return at, err
}

// now returns the point of the group's next change.
func (p *probe) now(ctx context.Context) (point, error) {
	at, err := p.next(ctx, feed.Now)
	if err == nil && at.marker == nil {
		err = errNoMarker
	}
	return at, err
}

// at returns the point of a position. The marker before the position may have left the feed's
// window. But the marker after it, or else the newest one, tells which slots the group had.
func (p *probe) at(ctx context.Context, position string) (point, error) {
	end, err := p.now(ctx)
	for at := (point{position: position}); err == nil; {
		at, err = p.next(ctx, at.position)
		switch {
		case err != nil: // ends the loop
		case at.marker != nil:
			return point{position, before(at.marker), true}, nil
		case Reached(at.position, feed.Cursors([]byte(end.position))):
			return point{position: position, marker: end.marker}, nil
		}
	}
	return point{}, err
}

// Reached reports whether a position is at or after a cursor of each shard.
func Reached(position string, cursors []log.Cursor) bool {
	return slices.EqualFunc(feed.Cursors([]byte(position)), cursors, func(a, b log.Cursor) bool { return !a.Less(b) })
}

// before returns a marker with the slots that a group had before m. Unless slots were released
// then, its event is Importing, which says that the move of m is still ahead.
func before(m *slot.Marker) *slot.Marker {
	earlier := &slot.Marker{Event: slot.Importing, Move: m.Move, Slots: m.Slots, Other: m.Other, Owned: m.Owned}
	switch m.Event {
	case slot.Released:
		earlier.Owned = m.Owned.Union(m.Slots)
	case slot.Acquired:
		earlier.Owned = m.Owned.Without(m.Slots)
	case slot.Kept, slot.Ceded:
		earlier.Event, earlier.Owned = slot.Released, m.Owned.Without(m.Slots)
	default: // the marker has not changed the group's slots
	}
	return earlier
}

// since returns the point at a time. The error is ErrGap if the feed does not reach so far back.
func (p *probe) since(ctx context.Context, start string) (point, error) {
	if start == feed.Now {
		return p.now(ctx)
	}
	at, err := p.next(ctx, start)
	if err == nil {
		at, err = p.at(ctx, at.position)
	}
	return at, err
}

// takeCut finds the points at start. It reads the newest markers of all groups before and after,
// and fails with errMoving if one has changed.
//
// The cut of a time is consistent because a marker "acquired" has a later time than its "released".
// A group whose feed does not reach back to the time is left out, so its slots are missing.
func (f *Follower) takeCut(ctx context.Context, start string) (*cut, error) {
	m, err := f.Cluster.Map(ctx)
	if err != nil {
		return nil, err
	}

	// A group without slots may be stopped. Ask it only if it can matter: it takes part in a move, it
	// may have had slots at an earlier start, or the consumer still reads it.
	l, _ := f.watch()
	probes := map[string]*probe{}
	for _, g := range m.Topology.Groups {
		moving := slices.ContainsFunc(m.Topology.Moves, func(m topology.Move) bool {
			return !m.Ended() && (m.From == g.Name || m.To == g.Name)
		})
		if !g.Slots.Empty() || moving || start != feed.Now || l != nil && l.Reads(g.Name) {
			probes[g.Name] = f.probe(g.Name)
			defer probes[g.Name].Close()
		}
	}

	// If the first and the last round see the same markers, no slot has moved during the middle one.
	var rounds [3]map[string]point
	for i, from := range []string{feed.Now, start, feed.Now} {
		if rounds[i], err = ask(ctx, m.Topology, probes, from); err != nil {
			return nil, err
		}
	}

	// The map may be old. The markers must account for all slots.
	var found slot.Set
	for name, at := range rounds[2] {
		if first, ok := rounds[0][name]; !ok || nameOf(first.marker) != nameOf(at.marker) {
			return nil, errMoving
		}
		found = found.Union(at.marker.Owned)
		if at.marker.Event == slot.Released {
			found = found.Union(at.marker.Slots)
		}
	}
	if missing := slot.All().Without(found); missing.Overlaps(new(m.Topology.Unassigned())) {
		return nil, fmt.Errorf("no group owns the slots %.100s: kevy cluster status says what to do", missing)
	} else if !missing.Empty() {
		return nil, errMoving
	}
	return &cut{m.Topology, rounds[1]}, nil
}

// ask asks all groups for their points at start. It drops the probe of a group that does not answer
// and has no slots.
func ask(ctx context.Context, t *topology.Topology, probes map[string]*probe, start string) (map[string]point, error) {
	// A group whose feed does not reach back to start gets no point, and is no failure.
	points, failed := map[string]point{}, map[string]error{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for name, p := range probes {
		wg.Go(func() {
			at, err := p.since(ctx, start)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				points[name] = at
			} else if !errors.Is(err, ErrGap) {
				failed[name] = err
			}
		})
	}
	wg.Wait()

	// The cut needs every group that has slots.
	for name, err := range failed {
		if !t.Group(name).Slots.Empty() {
			return nil, fmt.Errorf("group %s: %w", name, err)
		}
		delete(probes, name)
	}
	return points, nil
}

// nextMove returns the lowest number that the next move to a group without slots can have.
func (c *cut) nextMove(group string) uint64 {
	// The group's own marker is exact. "importing" says that the marker's move is still ahead.
	if at, ok := c.points[group]; ok && at.marker.Event == slot.Importing {
		return at.marker.Move
	} else if ok {
		return at.marker.Move + 1
	}

	// The group was not asked, so the map decides: a move that is under way, or any later one.
	for i := range c.topology.Moves {
		if m := &c.topology.Moves[i]; m.To == group && !m.Ended() {
			return m.ID
		}
	}
	return c.topology.Serial + 1
}

// fits reports whether the ledger has come as far as the cut, so that the two can be combined.
func (c *cut) fits(l *Ledger) bool {
	// The consumer must have passed the newest marker of each group that it reads.
	for name, g := range l.Groups {
		at, asked := c.points[name]
		if g.State == Joining || g.State == Reading && (!asked || g.Marker != nameOf(at.marker)) {
			return false
		}
	}

	// Each slot must be in the same group in the cut and in the ledger, or be missing from the ledger.
	missing := l.Missing()
	for name, at := range c.points {
		if !at.marker.Owned.Without(l.Groups[name].Slots).Without(missing).Empty() {
			return false
		}
	}
	return true
}

// fill gives the slots that a ledger is missing to the groups that have them in the cut.
func (c *cut) fill(l *Ledger) *Update {
	u := &Update{Ledger: &Ledger{Groups: map[string]Group{}, Transit: slices.Clone(l.Transit)}, Gap: l.Missing()}
	u.Positions = map[string]string{}

	// A group is read if it is read already, has slots, or may still keep slots that it has released.
	// One that is read already continues at the consumer's own position.
	for _, known := range c.topology.Groups {
		name := known.Name
		g := Group{State: Idle, Since: c.nextMove(name)}
		at, asked := c.points[name]
		if asked && (l.Reads(name) || !at.marker.Owned.Empty() || at.marker.Event == slot.Released) {
			g = at.group()
			if !l.Reads(name) {
				u.Positions[name] = at.position
			}
		}
		u.Ledger.Groups[name] = g
	}

	// Released slots are in transit, unless the target has them already.
	for name, at := range c.points {
		m := at.marker
		if slots := m.Slots.Intersect(u.Ledger.Missing()); m.Event == slot.Released && !slots.Empty() {
			slots = slots.Union(u.Ledger.take(m.Move))
			u.Ledger.Transit = append(u.Ledger.Transit, Transit{Move: m.Move, From: name, To: m.Other, Slots: slots})
		}
	}
	return u
}

// group returns the ledger's entry for a consumer at the point.
func (p *point) group() Group {
	g := Group{State: Reading, Slots: p.marker.Owned}
	if !p.derived {
		g.Marker, g.Since = nameOf(p.marker), p.marker.Move
	}
	return g
}

// begin makes the first ledger.
func (f *Follower) begin(ctx context.Context) error {
	c, err := f.takeCut(ctx, cmp.Or(f.Start, feed.Now))
	if err != nil {
		return err
	}
	return f.update(ctx, func(*Ledger) *Update {
		u := c.fill(new(Ledger))
		u.First, u.Gap = true, slot.Set{}
		return u
	})
}

// repair ends a gap. It fails with errMoving while the consumer has markers ahead.
func (f *Follower) repair(ctx context.Context) error {
	c, err := f.takeCut(ctx, feed.Now)
	if err != nil {
		return err
	}
	return f.update(ctx, func(l *Ledger) *Update {
		if !c.fits(l) {
			return nil
		}
		return c.fill(l)
	})
}

// join finds the position before the first marker "acquired" of a group from the move since on.
func (f *Follower) join(ctx context.Context, group string, since uint64) error {
	p := f.probe(group)
	defer p.Close()
	at, err := p.now(ctx)
	if err != nil {
		return err
	}

	// The newest marker lists the last arrivals of slots. If older ones have left that list, the first
	// listed one may not be the first that the consumer needs.
	arrivals := at.marker.Arrivals
	i := slices.IndexFunc(arrivals, func(a slot.Arrival) bool { return a.Move >= since })
	if i < 0 || i == 0 && !at.marker.HasAllArrivals() {
		return ErrGap
	}

	// The group begins without slots. It gets them when the consumer passes "acquired".
	if at, err = p.next(ctx, feed.AtTime(arrivals[i].TimeMS)); err != nil {
		return err
	}
	return f.update(ctx, func(l *Ledger) *Update {
		l = l.clone()
		l.Groups[group] = Group{State: Reading, Since: arrivals[i].Move}
		l.dropSkipped(group, arrivals[i].Move)
		return &Update{Ledger: l, Positions: map[string]string{group: at.position}}
	})
}

// Adopt returns the ledger of a consumer that has read one server, which has since become a group
// of the cluster. position is that of FEED.FOLLOW. If no group has the position, group is empty and
// all slots are missing.
func (f *Follower) Adopt(ctx context.Context, position string) (l *Ledger, group string, err error) {
	m, err := f.Cluster.Map(ctx)
	if err != nil {
		return nil, "", err
	}

	// All groups but one answer a foreign position with a gap. A group with slots that does not
	// answer may be the right one, so its error counts if no other group has the position.
	var failure error
	for _, g := range m.Topology.Groups {
		p := f.probe(g.Name)
		at, err := p.at(ctx, position)
		p.Close()
		if err != nil {
			if !errors.Is(err, ErrGap) && !g.Slots.Empty() {
				failure = fmt.Errorf("group %s: %w", g.Name, err)
			}
			continue
		}

		// At the position the other groups had no slots yet. The markers ahead will give them some.
		l = &Ledger{Groups: map[string]Group{}}
		for _, other := range m.Topology.Groups {
			l.Groups[other.Name] = Group{State: Idle, Since: at.marker.Move}
		}
		l.Groups[g.Name] = at.group()
		return l, g.Name, nil
	}
	return new(Ledger), "", failure
}
