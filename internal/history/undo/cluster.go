package undo

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/predecessor"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/log"
)

// FlushSpread is the time in ms within which the flushes of several groups count as one command. A
// cluster client sends a flush to one group after the other.
const FlushSpread = 10_000

// inCluster prepares an undo for the slots that a group serves.
type inCluster struct {
	*run
	own  *source
	walk *predecessor.Walk
}

// prepareInCluster is prepareSpan or prepareNewest for the group with the given marker.
func (r *run) prepareInCluster(own *source, m *slot.Marker) error {
	if m.Event == slot.Released { // neither group could undo the changes of these slots
		return predecessor.ErrMoved
	}
	if r.passes != nil && m.Owned != *r.result.Slots { // the earlier passes were for other slots
		return predecessor.ErrMoved
	}
	r.result.Slots = &m.Owned
	c := &inCluster{run: r, own: own}
	c.walk = predecessor.NewWalk(r.ctx, r.Predecessors, m, func(f func(*history.History) error) error {
		_, err := either(own, func(h *history.History) (struct{}, error) { return struct{}{}, f(h) })
		return err
	})
	defer c.walk.Close()

	until, err := c.locate(r.req.Until)
	switch {
	case err != nil:
		return err
	case r.req.Since == nil && r.req.ID == "":
		return c.prepareNewest(&until)
	}
	return c.prepareSpan(&until)
}

func (c *inCluster) locate(p history.Point) (predecessor.Moment, error) {
	return c.walk.Locate(p, c.req.Keys)
}

// slots returns the slots whose keys the undo can concern.
func (c *inCluster) slots() slot.Set {
	slots := c.req.keySlots()
	return slots.Intersect(*c.result.Slots)
}

// span returns the cursors between which frames of a stay can match. The stay is from begin to end.
// begin is nil for the first stay of a route, and end for the last one.
type span func(src *source, s *predecessor.Stay, begin, end []log.Cursor) (from, to []log.Cursor, err error)

// prepareSpan prepares the undo of the matching changes between two points.
func (c *inCluster) prepareSpan(until *predecessor.Moment) error {
	point, err := c.req.since()
	if err != nil {
		return err
	}
	since, err := c.locate(point)
	if err != nil {
		return err
	}
	if until.MS < since.MS {
		return errReversed
	}
	routes, err := c.walk.Routes(c.slots(), since.MS)
	if err != nil {
		return err
	}
	moved := slices.ContainsFunc(routes, func(r predecessor.Route) bool { return len(r) > 1 })
	if c.passes == nil {
		c.result.setMoments(&since, until, moved, c.Engine.Now())
	}

	between := func(src *source, s *predecessor.Stay, begin, end []log.Cursor) (from, to []log.Cursor, err error) {
		if from = begin; begin == nil {
			if from, err = cursorsOf(src, since.In(s.Group)); err != nil {
				return nil, nil, err
			}
		}
		switch {
		case until.MS < s.FromMS():
			return from, from, nil
		case end != nil && until.MS >= s.ToMS:
			return from, end, nil
		}
		to, err = cursorsOf(src, until.In(s.Group))
		return from, to, err
	}
	for _, route := range joinUnmoved(routes) {
		if err := c.follow(route, between, until.MS); err != nil {
			return err
		}
	}
	return c.checkID()
}

func cursorsOf(src *source, p history.Point) ([]log.Cursor, error) {
	r, err := src.resolve(p)
	return r.Cursors, err
}

// joinUnmoved makes one route of all slots that have stayed in the group. So the log is read once
// for them.
func joinUnmoved(routes []predecessor.Route) (joined []predecessor.Route) {
	for _, r := range routes {
		if i := slices.IndexFunc(joined, func(j predecessor.Route) bool { return len(j) == 1 }); i >= 0 && len(r) == 1 {
			joined[i][0].Slots = joined[i][0].Slots.Union(r[0].Slots)
		} else {
			joined = append(joined, r)
		}
	}
	return joined
}

// match is a matching command in the first stay of a route.
type match struct {
	route  predecessor.Route
	before history.Resolved
	after  []log.Cursor
}

// span is the span of the command.
func (x *match) span(_ *source, _ *predecessor.Stay, begin, _ []log.Cursor) (from, to []log.Cursor, err error) {
	if begin != nil {
		return begin, begin, nil
	}
	return x.before.Cursors, x.after, nil
}

// prepareNewest prepares the undo of the newest matching command that has changed keys of the
// slots.
func (c *inCluster) prepareNewest(until *predecessor.Moment) error {
	skipped := map[string][]log.Cursor{} // by group: where the flushes without keys to delete begin
	for {
		commands, err := c.newest(until, skipped)
		if err != nil {
			return err
		}
		c.result.setCommands(commands)
		for _, x := range commands {
			if err := c.follow(x.route, x.span, x.before.TimeMS); err != nil {
				return err
			}
		}
		if c.tracked() > 0 {
			return nil
		}
		c.release()
		skipped[commands[0].route[0].Group] = commands[0].before.Cursors
	}
}

// newest finds the newest matching command. A flush is found in each route, and the newest one is
// first. ends has the cursors where the search begins in some groups.
func (c *inCluster) newest(until *predecessor.Moment, ends map[string][]log.Cursor) (found []match, err error) {
	var spread int64
	if history.Before(*c.req.Command).BeforeFlush() {
		spread = FlushSpread
	}
	oldest := int64(math.MinInt64) // the time that a command needs to count
	var unknown predecessor.Stay   // the newest that can't be searched
	err = c.walk.Back(c.slots(), func(r predecessor.Route) (further bool, err error) {
		if r[0].FromMS() > until.MS {
			return true, nil
		}
		if r[0].Unknown != nil {
			if r[0].ToMS > unknown.ToMS {
				unknown = r[0]
			}
			return false, nil
		}
		x := match{route: r}
		err = c.with(r[0], func(src *source) (err error) {
			x.before, x.after, err = c.newestIn(src, &r[0], until, ends[r[0].Group])
			return err
		})
		if err == nil && x.before.TimeMS >= r[0].FromMS() {
			found, oldest = append(found, x), max(oldest, x.before.TimeMS-spread)
			return false, nil
		}
		if errors.Is(err, history.ErrNoPoint) {
			err = nil
		}
		return r[0].FromMS() > oldest, err
	})
	if unknown.ToMS > oldest && err == nil { // the command may be there, unless a newer one is found
		err = unknown.Unknown
	}
	if len(found) == 0 && err == nil {
		// With ErrNoPoint the archive is searched too.
		err = errors.Join(noMatchError(history.NoMatch+" "+c.req.Command.String()), history.ErrNoPoint)
	}
	if err != nil {
		return nil, err
	}

	slices.SortStableFunc(found, func(a, b match) int { return int(b.before.TimeMS - a.before.TimeMS) })
	if spread == 0 {
		return found[:1], nil
	}
	return slices.DeleteFunc(found, func(x match) bool { return x.before.TimeMS < oldest }), nil
}

// newestIn finds the newest matching command up to the end of a stay. skip may be nil.
func (c *inCluster) newestIn(
	src *source, s *predecessor.Stay, until *predecessor.Moment, skip []log.Cursor,
) (before history.Resolved, after []log.Cursor, err error) {
	last := until.In(s.Group)
	if s.ToMS != 0 && s.ToMS <= until.MS {
		last = history.AtTime(s.ToMS)
	}
	ends, err := cursorsOf(src, last)
	if err != nil {
		return before, nil, err
	}
	for i := range skip {
		if skip[i].Less(ends[i]) {
			ends[i] = skip[i]
		}
	}
	req := c.req
	req.slots = &s.Slots
	return src.newest(req.pattern(), ends)
}

// with calls f with the history of a stay's group.
func (c *inCluster) with(s predecessor.Stay, f func(*source) error) error {
	if s.Group == c.walk.Group() {
		return f(c.own)
	}
	return c.walk.With(s, func(h *history.History) error { return f(&source{live: h}) })
}

// follow replays the stays of a route, and adds the replays of the last one to the run. No change
// after untilMS matches.
func (c *inCluster) follow(route predecessor.Route, between span, untilMS int64) error {
	l := leg{slots: &route[0].Slots}
	defer func() { releaseAll(l.inherited) }()
	for i := range route {
		// Without keys to follow, a later stay has nothing to add.
		if route[i].Unknown != nil && untilMS < route[i].FromMS() && trackedBy(l.inherited) == 0 {
			return nil
		}

		var replays []*replay
		var spoiled error // a replay that has begun has read the inherited keys
		err := c.with(route[i], func(src *source) (err error) {
			if spoiled != nil {
				return spoiled
			}
			if err := l.place(src, &route[i], i == 0, between); err != nil {
				return err
			}
			if replays, err = c.build(src, &l); err == nil {
				err = catchUpAll(replays, src, l.inherited)
				spoiled = err
			}
			if err != nil {
				releaseAll(replays)
			}
			return err
		})
		if err != nil {
			return err
		}
		releaseAll(l.inherited)
		l.inherited = replays
	}
	c.replays, l.inherited = append(c.replays, l.inherited...), nil
	return nil
}

// place sets the cursors of a leg to those of a stay.
func (l *leg) place(src *source, s *predecessor.Stay, first bool, between span) (err error) {
	var begin []log.Cursor
	l.end, l.sinceMS = nil, s.FromMS()
	if !first {
		begin, err = either(src, func(h *history.History) ([]log.Cursor, error) { return h.AfterArrival(s.Arrival) })
	}
	if s.ToMS != 0 && err == nil {
		l.end, err = cursorsOf(src, history.AtTime(s.ToMS))
	}
	if err == nil {
		l.from, l.to, err = between(src, s, begin, l.end)
	}
	return err
}

// handOn copies the replay's tracked keys to the replays of the next leg, which are one for each
// shard of h. It must not run in parallel, because reading a keyspace in order may sort it.
func (p *replay) handOn(next []*replay, h *history.History) error {
	for db, d := range p.databases {
		// An heir may get keys of several flushes, so each key needs a timeline of its own.
		err := eachKey(d.Former, nil, d.openTimeline)
		if err != nil {
			return err
		}
		err = d.timelines.eachKey(func(key []byte) error { return next[h.ShardOf(key)].database(db).inherit(d, key) })
		if err != nil {
			return err
		}
	}
	return nil
}

// inherit begins to track a key that another database has tracked so far.
func (d *database) inherit(from *database, key []byte) (err error) {
	d.tracked++
	d.hasRecords = d.hasRecords || from.hasRecords
	err = rules.Lookup(from.Former, key).CopyTo(d.Former)
	if err == nil && !rules.Lookup(d.Logged, key).Exists {
		err = rules.Lookup(from.Logged, key).CopyTo(d.Logged)
	}
	changes, _ := from.timelines.read(nil, key, 0, new(rules.Memory))
	for i := 0; i < len(changes) && err == nil; i++ {
		err = d.timelines.add(&changes[i], false)
	}
	return cmp.Or(err, d.account(key))
}

// setMoments records the points of an undo in a cluster. If slots have moved, they are recorded as
// times, because cursors say nothing about the logs of other groups.
func (r *Result) setMoments(since, until *predecessor.Moment, moved bool, now int64) {
	r.setSpan(&since.Found, &until.Found, now)
	if moved {
		r.From, r.To = nil, nil
	}
	if r.From == nil {
		r.SinceCursors = "empty"
	}
	if r.From == nil && since.MS > 0 {
		r.SinceCursors = history.FormatMS(since.MS)
	}
	if r.To == nil {
		r.UntilCursors = history.FormatMS(min(until.MS, now))
	}
}

// setCommands records the points of an undo of one command in a cluster.
func (r *Result) setCommands(found []match) {
	newest, oldest := &found[0], &found[len(found)-1]
	r.setCommand(&newest.before, newest.after)
	r.CommandMS, r.Since = newest.before.TimeMS, describePoint(&oldest.before)
	if len(found) > 1 || len(newest.route) > 1 {
		r.From, r.SinceCursors = nil, history.FormatMS(oldest.before.TimeMS-1)
		r.To, r.UntilCursors = nil, history.FormatMS(newest.before.TimeMS)
	}
}
