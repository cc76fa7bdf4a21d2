package predecessor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/spare"
)

// ErrMoved ends a request whose slots have left the group, or are about to.
var ErrMoved = errors.New("TRYAGAIN slots are moving to another group: send the command again")

// Stay is a time for which a group has had some slots.
type Stay struct {
	// Group tells the histories of a walk apart. Only the group where the walk begins has its plain
	// name, because other groups may have had that name before.
	Group string
	Slots slot.Set
	history.Span
	// Unknown says why no history has the stay, or is nil. Such a stay may be several, in any groups.
	Unknown error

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

	opened   map[opening]opened
	archives map[string]archived // by the name of the group
}

// NewWalk begins a walk in the group whose newest marker is given. own calls a function with the
// history of that group. If groups is nil, no other group can be reached.
func NewWalk(
	ctx context.Context, groups *Groups, marker *slot.Marker, own func(func(*history.History) error) error,
) *Walk {
	return &Walk{
		ctx: ctx, groups: groups, marker: marker, own: own, opened: map[opening]opened{}, archives: map[string]archived{},
	}
}

// Close releases the histories of other groups.
func (w *Walk) Close() {
	for _, o := range w.opened {
		if o.group != nil {
			w.groups.release(o.group)
		}
	}
	for _, a := range w.archives {
		for _, p := range a.places {
			p.Close()
		}
	}
	clear(w.opened)
	clear(w.archives)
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
func (w *Walk) Here(slots slot.Set) []Stay { return staysAt(w.Group(), w.marker, slots, nil) }

// Before returns the stays that precede a stay. Together they have its slots. REQUIRES: the stay
// began with an arrival.
func (w *Walk) Before(s Stay) (stays []Stay, err error) {
	a := s.Arrival
	if a.From == "" {
		return w.bridge(s, fmt.Errorf("the past of these keys is known only since %s: their slots were assigned then, "+
			"or earlier moves are no longer on record", history.FormatMS(a.TimeMS)))
	}
	if w.gaveHere(a) {
		return staysAt(w.Group(), w.marker, s.Slots, a), nil
	}
	err = w.withGroup(a, func(at opening, g *group) error {
		stays = staysAt(at.String(), g.marker, s.Slots, a)
		return nil
	})
	if err != nil {
		return w.bridge(s, err)
	}
	return stays, nil
}

// bridge is Before for a stay whose source can't be read. Each unknown stay begins where its slots
// have last left a history that can be read. So a question about an earlier time gets past it.
func (w *Walk) bridge(s Stay, unknown error) (stays []Stay, err error) {
	if w.ctx.Err() != nil {
		return nil, unknown
	}
	rest := Stay{Slots: s.Slots, ToMS: s.FromMS(), Unknown: unknown, left: s.Arrival}
	seen, _ := w.search(s.Slots, s.FromMS()-1) // a history that is missed makes the unknown stay longer
	for i := range seen {
		part, released := rest, seen[i].marker
		part.Slots = seen[i].Slots
		part.Arrival = &slot.Arrival{
			Move: released.Move, Slots: part.Slots, From: released.Group, FromID: released.GroupID,
			TimeMS: released.TimeMS + 1,
		}
		stays, rest.Slots = append(stays, part), rest.Slots.Without(part.Slots)
	}
	if !rest.Slots.Empty() {
		stays = append(stays, rest)
	}
	for i := range stays {
		stays[i].Group = unknownGroup
	}
	return stays, nil
}

// unknownGroup is Stay.Group of all unknown stays.
const unknownGroup = " unknown"

// staysAt divides slots by their last arrival in the group of a marker. If left is not nil, only
// arrivals before it count.
func staysAt(group string, m *slot.Marker, slots slot.Set, left *slot.Arrival) (stays []Stay) {
	add := func(part slot.Set, a *slot.Arrival) {
		if part.Empty() {
			return
		}
		s := Stay{Group: group, Slots: part, Arrival: a, left: left}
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
	switch {
	case s.Unknown != nil:
		return s.Unknown
	case s.Group == w.Group():
		return w.own(f)
	}
	if err := spare.Of(w.ctx).GoFar(); err != nil {
		return err
	}
	return w.withGroup(s.left, func(_ opening, g *group) error { return f(g.history.Within(w.ctx)) })
}

// WithAt is With for a function that reads the state at a time.
//
// A group that was restored reads its earlier past in the history that it was restored from. That
// history may go on after the backup, with moves of which the group's marker knows nothing. It may
// also end long before the restore, while others had the keys.
func (w *Walk) WithAt(s Stay, ms int64, f func(*history.History) error) error {
	var beganMS int64 // of the first history that is tried, which is the directory's
	return w.With(s, func(h *history.History) error {
		if beganMS = cmp.Or(beganMS, h.BeganMS()); h.BeganMS() < beganMS && s.Group == w.Group() {
			if cutMS, ends := h.EndsBefore(ms); ends {
				return fmt.Errorf("group %s had these keys until %s, and was restored from that history later. The "+
					"history does not say what they were in between", w.Group(), history.FormatMS(cutMS))
			}
			m, err := h.MarkerAt(history.AtTime(ms), nil)
			if err != nil {
				return err
			}
			if m != nil && !s.Slots.Without(m.Complete()).Empty() {
				return fmt.Errorf("group %s did not have these keys at %s, and was restored from a backup that does "+
					"not say who had them", w.Group(), history.FormatMS(ms))
			}
		}
		return f(h)
	})
}
