package past

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/predecessor"
	"github.com/kevydb/kevy/log"
)

// In a cluster a request is about slots that the group serves now: those of the named keys, or else
// all of them. Their earlier states come from the groups that had them at that time.

// clustered is a request in a cluster.
type clustered struct {
	*Past
	ctx   context.Context
	walk  *predecessor.Walk
	slots slot.Set
	which Selection
	need  history.Need // of the group's own archive
}

// inCluster begins a request, or returns nil if the store is in no cluster. The caller ends the
// request.
func (p *Past) inCluster(ctx context.Context, which Selection) *clustered {
	m := p.Engine.Marker()
	if m == nil {
		return nil
	}
	c := &clustered{Past: p, ctx: ctx, which: which}
	withOwn := func(f func(*history.History) error) error { return p.With(ctx, c.need, f) }
	c.walk = predecessor.NewWalk(ctx, p.Predecessors, m, withOwn)
	for _, key := range which.Keys {
		c.slots.Add(slot.Of(key))
	}
	if len(which.Keys) == 0 {
		c.slots = m.Complete() // with released slots the request fails, because they may be kept
	}
	return c
}

// end ends the request. It fails if the group has not served the slots all the time, because the
// result could then lack keys that have left.
func (c *clustered) end(err error) error {
	c.walk.Close()
	if !c.walk.Serves(c.Engine.Marker(), c.slots) {
		return c.which.gone()
	}
	return err
}

// gone returns the error for a request whose slots have moved. The server sends a request for named
// keys to their new owner.
func (s *Selection) gone() error {
	if len(s.Keys) > 0 {
		return engine.ErrSlotGone
	}
	return predecessor.ErrMoved
}

// build returns the selected keys as they were at a moment.
func (c *clustered) build(at *predecessor.Moment) (b *history.Built, err error) {
	var stays []predecessor.Stay
	if !at.In("").IsEmpty() {
		if stays, err = c.walk.At(c.slots, at.MS); err != nil {
			return nil, err
		}
	}

	// The group's own part needs no copy, so it comes first.
	if own := slices.IndexFunc(stays, func(s predecessor.Stay) bool { return s.Group == c.walk.Group() }); own < 0 {
		b = history.NewBuilt(c.Engine.Seed(), c.Engine.Shards())
	} else {
		stays[0], stays[own] = stays[own], stays[0]
	}
	for _, s := range stays {
		var part *history.Built
		err := c.walk.WithAt(s, at.MS, func(h *history.History) (err error) {
			part, err = c.which.build(h.OnlySlots(s.Slots), at.In(s.Group))
			return err
		})
		switch {
		case b == nil && err != nil:
			return nil, err
		case b == nil:
			b = part
		case err == nil:
			err = b.Add(part)
			part.Release()
		}
		if err != nil {
			b.Release()
			return nil, err
		}
	}
	return b, nil
}

// state is Past.state in a cluster.
func (c *clustered) state(point history.Point) (b *history.Built, nowMS int64, err error) {
	// Without a later move, the walk looks for no marker.
	ms, isTime := point.Time()
	if isTime && !slices.ContainsFunc(c.Engine.Marker().Arrivals, func(a slot.Arrival) bool { return a.TimeMS >= ms }) {
		c.need = history.NeedState(point)
	}
	at, err := c.walk.Locate(point, c.which.Keys)
	if err == nil {
		b, err = c.build(&at)
	}
	if err = c.end(err); err != nil && b != nil {
		b.Release()
	}
	return b, min(at.MS, c.Engine.Now()), err
}

// buildBoth is Past.buildBoth in a cluster.
func (c *clustered) buildBoth(from, to history.Point) (a, b *history.Built, err error) {
	a, b, err = c.findBoth(from, to)
	if err = c.end(err); err != nil && a != nil {
		a.Release()
		b.Release()
	}
	return a, b, err
}

func (c *clustered) findBoth(from, to history.Point) (a, b *history.Built, err error) {
	x, err := c.walk.Locate(from, c.which.Keys)
	if err != nil {
		return nil, nil, err
	}
	y, err := c.walk.Locate(to, c.which.Keys)
	if err != nil {
		return nil, nil, err
	}

	// If no slot has arrived since, only what lies between the points is read.
	arrived := func(s predecessor.Stay) bool { return s.FromMS() > min(x.MS, y.MS) }
	if own := c.walk.Group(); len(c.which.Keys) == 0 && !slices.ContainsFunc(c.walk.Here(c.slots), arrived) {
		err = c.WithDirectory(c.ctx, func(h *history.History) error {
			h = h.OnlySlots(c.slots).OnlyRange(c.which.Range)
			a, b, err = h.BuildBoth(x.In(own), y.In(own), c.which.DB, c.which.Prefix, c.which.First, nil)
			return err
		})
		if !errors.Is(err, history.ErrNoPoint) {
			return a, b, err
		}
	}

	if a, err = c.build(&x); err != nil {
		return nil, nil, err
	}
	if b, err = c.build(&y); err != nil {
		a.Release()
		return nil, nil, err
	}
	return a, b, nil
}

// hasArrived reports whether the slots have come from another group.
func (c *clustered) hasArrived() bool {
	return slices.ContainsFunc(c.walk.Here(c.slots), func(s predecessor.Stay) bool { return s.Arrival != nil })
}

// errPruned says that a history begins within a stay. The archive may go back further.
var errPruned = errors.Join(errNoOlder, history.ErrNoPoint)

// log is Past.Log for a key that has moved. The list has no gap: it ends where a group's history
// ends, or where a group can't be reached.
func (c *clustered) log(before log.Cursor, count int) (list []history.Version, err error) {
	var missed, unknown error // why the cursor is in none of the stays so far
	err = c.walk.Back(c.slots, func(r predecessor.Route) (whole bool, err error) {
		found := before == log.Cursor{}
		err = c.walk.With(r[0], func(h *history.History) (err error) {
			var part []history.Version
			part, whole, err = h.VersionsIn(r[0].Span, c.which.DB, c.which.Keys[0], before, count-len(list))
			if list, found = append(list, part...), found || err == nil; err == nil && len(list) == 0 && !whole {
				return errPruned
			}
			return err
		})
		switch {
		case !found && r[0].Unknown != nil: // the cursor may be in an earlier stay
			missed, unknown = err, err
			return true, nil
		case !errors.Is(err, history.ErrNoPoint):
		case found:
			return false, nil
		default:
			missed = cmp.Or(unknown, err)
			return true, nil
		}
		before, missed = log.Cursor{}, nil
		return whole, err
	})
	switch {
	case len(list) > 0 && c.ctx.Err() == nil: // the next page gets the error
		err = nil
	case missed != nil && err == nil:
		err = missed
	}
	return list, c.end(err)
}
