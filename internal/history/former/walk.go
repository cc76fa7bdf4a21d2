package former

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
)

// ErrMoved ends a request whose slots have left the group, or are about to.
var ErrMoved = errors.New("TRYAGAIN slots are moving to another group: send the command again")

// Stay is a time for which a group has had some slots.
type Stay struct {
	Group string
	Slots slot.Set
	history.Span

	left *slot.Arrival // at the next group; nil if the group still has the slots
}

// FromMS returns the time when the stay began, or 0 if the slots were in the group at first.
func (s *Stay) FromMS() int64 {
	if s.Arrival == nil {
		return 0
	}
	return s.Arrival.TimeMS
}

// Walk follows slots back through the groups, for one request. It is for one goroutine, and must be
// closed.
type Walk struct {
	ctx    context.Context
	groups *Groups
	marker *slot.Marker
	own    func(func(*history.History) error) error

	opened map[opening]opened
}

// opening names the directory or the archive of a group.
type opening struct {
	group   string
	archive bool
}

// opened is the result of an opening. Both fields are nil if no archive is configured.
type opened struct {
	*group
	err error
}

// NewWalk begins a walk in the group whose newest marker is given. own calls a function with the
// history of that group. If groups is nil, no other group can be reached.
func NewWalk(
	ctx context.Context, groups *Groups, marker *slot.Marker, own func(func(*history.History) error) error,
) *Walk {
	return &Walk{ctx: ctx, groups: groups, marker: marker, own: own, opened: map[opening]opened{}}
}

// Close releases the histories of other groups.
func (w *Walk) Close() {
	for _, o := range w.opened {
		if o.group != nil {
			w.groups.release(o.group)
		}
	}
	clear(w.opened)
}

// Group returns the name of the group where the walk begins.
func (w *Walk) Group() string { return w.marker.Group }

// Serves reports whether the group has served the slots from the beginning of the walk up to its
// marker now.
func (w *Walk) Serves(now *slot.Marker, slots slot.Set) bool {
	if now == nil || !slots.Without(now.Owned).Empty() {
		return false
	}
	for i := range now.Arrivals {
		if a := &now.Arrivals[i]; a.TimeMS > w.marker.TimeMS && a.Slots.Overlaps(&slots) {
			return false
		}
	}
	return true
}

// Here returns the stays of slots that the group serves.
func (w *Walk) Here(slots slot.Set) []Stay { return staysAt(w.marker, slots, nil) }

// Before returns the stays that precede a stay. Together they have its slots. REQUIRES: the stay
// began with an arrival.
func (w *Walk) Before(s Stay) (stays []Stay, err error) {
	if s.Arrival.From == "" {
		return nil, fmt.Errorf("%w: group %s remembers only its moves since %s", history.ErrNoPoint, s.Group,
			history.FormatMS(s.FromMS()))
	}
	marker := w.marker
	if s.Arrival.From != w.Group() {
		if err := w.withGroup(s.Arrival, func(g *group) error { marker = g.marker; return nil }); err != nil {
			return nil, err
		}
	}
	return staysAt(marker, s.Slots, s.Arrival), nil
}

// staysAt divides slots by their last arrival in the group of a marker. If left is not nil, only
// arrivals before it count.
func staysAt(m *slot.Marker, slots slot.Set, left *slot.Arrival) (stays []Stay) {
	add := func(part slot.Set, a *slot.Arrival) {
		if part.Empty() {
			return
		}
		s := Stay{Group: m.Group, Slots: part, Span: history.Span{Arrival: a}, left: left}
		if left != nil {
			s.ToMS = left.TimeMS
		}
		stays, slots = append(stays, s), slots.Without(part)
	}
	for i := len(m.Arrivals) - 1; i >= 0; i-- {
		if a := &m.Arrivals[i]; left == nil || a.TimeMS < left.TimeMS {
			add(slots.Intersect(a.Slots), a)
		}
	}

	// The other slots may have arrived with a move that the marker has dropped.
	var unknown *slot.Arrival
	if !m.HasAllArrivals() {
		unknown = &slot.Arrival{TimeMS: m.Arrivals[0].TimeMS}
	}
	add(slots, unknown)
	return stays
}

// Route is a chain of stays up to the present, oldest first. The slots of the first stay have all
// taken this way.
type Route []Stay

// Routes returns the ways that slots have taken since a time. Each slot is in one route.
func (w *Walk) Routes(slots slot.Set, sinceMS int64) (routes []Route, err error) {
	err = w.Back(slots, func(r Route) (bool, error) {
		further := r[0].FromMS() > sinceMS
		if !further {
			routes = append(routes, r)
		}
		return further, nil
	})
	return routes, err
}

// Back calls visit with the present stays of slots, each as a route. If visit returns true and the
// route begins with an arrival, Back continues with the routes that have one stay more.
func (w *Walk) Back(slots slot.Set, visit func(Route) (further bool, err error)) error {
	return w.back(w.Here(slots), nil, visit)
}

func (w *Walk) back(stays []Stay, later Route, visit func(Route) (bool, error)) error {
	for _, s := range stays {
		route := slices.Concat(Route{s}, later)
		further, err := visit(route)
		if further && err == nil && s.Arrival != nil {
			var before []Stay
			if before, err = w.Before(s); err == nil {
				err = w.back(before, route, visit)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// At returns where slots were at a time: for each group one stay, with all slots that it had.
func (w *Walk) At(slots slot.Set, ms int64) (stays []Stay, err error) {
	routes, err := w.Routes(slots, ms)
	for _, r := range routes {
		if i := slices.IndexFunc(stays, func(s Stay) bool { return s.Group == r[0].Group }); i >= 0 {
			// The history must reach the last of the moves.
			all := stays[i].Slots.Union(r[0].Slots)
			if r[0].ToMS > stays[i].ToMS {
				stays[i] = r[0]
			}
			stays[i].Slots = all
		} else {
			stays = append(stays, r[0])
		}
	}
	return stays, err
}

// With calls f with the history of a stay's group. If the group's data directory can't be read or
// lacks a point, With calls f again with the archive.
func (w *Walk) With(s Stay, f func(*history.History) error) error {
	if s.Group == w.Group() {
		return w.own(f)
	}
	return w.withGroup(s.left, func(g *group) error { return f(g.history.Within(w.ctx)) })
}

// withGroup is With for the source of an arrival.
func (w *Walk) withGroup(a *slot.Arrival, f func(*group) error) error {
	try := func(o opened) error {
		if o.err != nil {
			return o.err
		}
		if err := w.usable(o.group, a); err != nil {
			return err
		}
		return f(o.group)
	}
	err := errors.New("this server can't reach it")
	if w.groups != nil {
		if err = w.tryDirectory(a.From, try); err != nil && w.ctx.Err() == nil {
			err = w.tryArchive(a.From, err, try)
		}
	}
	if err != nil {
		return fmt.Errorf("group %s had these keys until %s: %w", a.From, history.FormatMS(a.TimeMS),
			cmp.Or(context.Cause(w.ctx), err))
	}
	return nil
}

// tryDirectory calls try with the data directory of a group. A directory that an earlier request
// has opened may be out of date, so after an error it is opened again.
func (w *Walk) tryDirectory(name string, try func(opened) error) error {
	key := opening{group: name}
	if _, ok := w.opened[key]; !ok {
		if g := w.groups.keptDirectory(name); g != nil {
			err := try(opened{group: g})
			if err != nil && w.ctx.Err() == nil {
				w.groups.drop(name, g)
			}
			if w.groups.release(g); err == nil || w.ctx.Err() != nil {
				return err
			}
		}
		g, err := w.groups.openDirectory(w.ctx, name)
		w.opened[key] = opened{g, err}
	}
	return try(w.opened[key])
}

// tryArchive calls try with the archive of a group. lacking says why the directory won't do.
func (w *Walk) tryArchive(name string, lacking error, try func(opened) error) error {
	key := opening{name, true}
	if _, ok := w.opened[key]; !ok {
		var o opened
		var p Place
		if p, o.err = w.groups.Archive(w.ctx, name); o.err == nil && p.Close != nil {
			o.group, o.err = open(p)
		}
		w.opened[key] = o
	}
	if w.opened[key] == (opened{}) {
		return lacking
	}
	if err := try(w.opened[key]); err != nil {
		return fmt.Errorf("%w; in its archive: %w", lacking, err)
	}
	return nil
}

// usable returns an error unless a history has the source's side of a move.
func (w *Walk) usable(g *group, a *slot.Arrival) error {
	switch m := g.marker; {
	case m == nil || m.Cluster != w.marker.Cluster || m.Group != a.From:
		return errors.New("the history is not that of this group of the cluster")
	case g.history.BeganMS() > a.TimeMS:
		return fmt.Errorf("%w: its history begins later", history.ErrNoPoint)
	case m.TimeMS < a.TimeMS && (m.Event != slot.Released || m.Move != a.Move):
		return errors.New("its history ends before the move")
	}
	return nil
}
