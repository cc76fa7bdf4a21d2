package predecessor

import (
	"errors"
	"math"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
)

// Moment is a point as all groups understand it.
type Moment struct {
	// MS is the time that stands for the point. It is math.MaxInt64 for the latest state, and 0 for
	// the empty one.
	MS int64
	// Found says how the point was understood. It has cursors only if Group is set.
	Found history.Resolved
	// Group has the cursors or the command that the point names. It is "" for other points.
	Group string

	point history.Point // in all other groups
}

// In returns the point that stands for the moment in the history of a group.
func (m *Moment) In(group string) history.Point {
	if group == m.Group {
		return history.At(m.Found.Cursors...)
	}
	return m.point
}

// Locate finds a point. It searches for cursors or a command in the group's own history. With keys
// it also searches the previous stays of their slot.
func (w *Walk) Locate(p history.Point, keys [][]byte) (Moment, error) {
	switch ms, isTime := p.Time(); {
	case isTime:
		return Moment{MS: ms, Found: history.Resolved{TimeMS: ms}, point: p}, nil
	case p.IsLatest():
		return Moment{MS: math.MaxInt64, Found: history.Resolved{Latest: true}, point: p}, nil
	case p.IsEmpty():
		return Moment{point: p}, nil
	}

	var here Moment
	err := w.own(func(h *history.History) (err error) {
		here, err = locate(h, w.marker.Group, w.marker.Arrivals, p, keys)
		return err
	})
	sinceMS, isCommand := p.Command()
	if len(keys) == 0 || err == nil && !isCommand || err != nil && !errors.Is(err, history.ErrNoPoint) {
		return here, err
	}

	// The newest command is wanted, or with sinceMS the oldest one since then.
	var slots slot.Set
	slots.Add(slot.Of(keys[0]))
	best, found := here, err == nil
	failed := w.Back(slots, func(r Route) (further bool, failed error) {
		m, within := here, err == nil && here.MS >= r[0].FromMS()
		if len(r) > 1 {
			if r[0].Unknown != nil && !isCommand { // cursors may be those of an earlier stay
				return true, nil
			}
			m, within, failed = w.locateIn(r[0], p, keys)
		}
		if within {
			best, found = m, true
		}
		if sinceMS > 0 {
			return r[0].FromMS() > sinceMS, failed
		}
		return !within, failed
	})
	switch {
	case failed != nil && !errors.Is(failed, history.ErrNoPoint):
		return Moment{}, failed
	case !found:
		return Moment{}, err
	}
	return best, nil
}

// locateIn searches a stay that has ended. within reports whether the point is in it.
func (w *Walk) locateIn(s Stay, p history.Point, keys [][]byte) (m Moment, within bool, err error) {
	var arrivals []slot.Arrival
	if s.Arrival != nil {
		arrivals = append(arrivals, *s.Arrival)
	}
	err = w.With(s, func(h *history.History) error {
		end, err := h.Resolve(history.AtTime(s.ToMS))
		if err == nil {
			m, err = locate(h.OnlySlots(s.Slots).Until(end.Cursors), s.Group, arrivals, p, keys)
		}
		return err
	})
	if errors.Is(err, history.ErrNoPoint) {
		return m, false, nil
	}
	m.MS = min(m.MS, s.ToMS-1)
	return m, err == nil && m.MS >= s.FromMS(), err
}

// locate finds cursors or a command in the history of a group.
func locate(h *history.History, group string, arrivals []slot.Arrival, p history.Point, keys [][]byte) (Moment, error) {
	found, ms, err := h.Locate(p, keys, arrivals)
	return Moment{MS: ms, Found: found, Group: group, point: history.AtTime(ms)}, err
}
