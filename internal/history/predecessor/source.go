package predecessor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
)

// A name does not say which history has the source's side of a move. The group may have been
// forgotten and its name used again, or it may have been restored from an earlier backup. So each
// history of that name is asked whether it has the move.

// opening names a history of the groups with one name.
type opening struct {
	group string
	n     int // the place in the result of Groups.Archive, or directory
}

// directory stands for the data directory of the group that has the name now.
const directory = -1

func (o opening) String() string { return o.group + " " + strconv.Itoa(o.n) }

// opened is the result of an opening.
type opened struct {
	*group
	err error
}

// archived is the result of Groups.Archive.
type archived struct {
	places []Place
	err    error
}

// errOtherGroup says that a history has nothing to do with the source of a move.
var errOtherGroup = errors.New("the history is that of another group, with the same name")

// checkSource returns an error unless a history has the source's side of a move. m is the history's
// newest marker. No error matches history.ErrNoPoint, which callers take for the end of the past.
func (w *Walk) checkSource(h *history.History, m *slot.Marker, a *slot.Arrival) error {
	switch {
	case m == nil || m.Cluster != w.marker.Cluster || m.Group != a.From:
		return errOtherGroup
	case a.FromID != "" && a.FromID != slot.GroupID(h.Seed()):
		return errOtherGroup
	case h.BeganMS() > a.TimeMS:
		return errors.New("the group of that name was founded or restored later")
	case m.Event == slot.Released && m.Move == a.Move:
		return nil
	case m.TimeMS < a.TimeMS:
		return cmp.Or(w.checkRepeated(h, a), errors.New("its history ends before the move"))
	}

	// A directory that was replaced by an older copy has markers before and after the move.
	next, err := h.Within(w.ctx).MarkerAfter(a.TimeMS)
	switch {
	case err != nil:
		return err
	case next == nil:
		return w.checkHadKeys(h, a)
	case next.Event != slot.Ceded || next.Move != a.Move:
		return cmp.Or(w.checkRepeated(h, a), errors.New("its history lacks the move, as after a return to an older backup"))
	}
	return nil
}

// checkHadKeys returns an error if a history has a state right before an arrival, and that state
// lacks the slots. It is for a log that begins later: a snapshot also answers for the quiet time
// until the log's first frame.
func (w *Walk) checkHadKeys(h *history.History, a *slot.Arrival) error {
	m, err := h.Within(w.ctx).MarkerAt(history.AtTime(a.TimeMS-1), nil)
	switch {
	case errors.Is(err, history.ErrNoPoint):
		return nil
	case err == nil && m != nil && !a.Slots.Without(m.Complete()).Empty():
		return errors.New("its history lacks the keys at that time, as after a restore of one of the two groups")
	}
	return err
}

// repeatedArrivalError says that a group has acquired the slots of one move twice. Its log from the
// first time is lost, and the source did not have the keys in between.
type repeatedArrivalError struct {
	group             string
	firstMS, secondMS int64
}

func (e *repeatedArrivalError) Error() string {
	return fmt.Sprintf("group %s was restored from a backup made during a move of these keys: their past between "+
		"%s and %s is not known", e.group, history.FormatMS(e.firstMS), history.FormatMS(e.secondMS))
}

// checkRepeated returns a *repeatedArrivalError if the source's history has ceded the slots of a
// move before their arrival. It returns nil otherwise, also if the markers can't be read.
func (w *Walk) checkRepeated(h *history.History, a *slot.Arrival) (repeated error) {
	_ = h.Within(w.ctx).EachMarker(func(m *slot.Marker) bool { // the caller has an error in any case
		if m.Event == slot.Ceded && m.Move == a.Move && m.TimeMS < a.TimeMS {
			repeated = &repeatedArrivalError{m.Other, m.TimeMS, a.TimeMS}
		}
		return repeated == nil && m.Move >= a.Move
	})
	return repeated
}

// gaveHere reports whether the walk's own log is the source of an arrival.
func (w *Walk) gaveHere(a *slot.Arrival) bool {
	return a.From == w.Group() && w.own(func(h *history.History) error { return w.checkSource(h, w.marker, a) }) == nil
}

// withGroup calls f with the histories that have the source's side of a move, until f succeeds.
func (w *Walk) withGroup(a *slot.Arrival, f func(opening, *group) error) error {
	try := func(at opening, o opened) error {
		if o.err != nil {
			return o.err
		}
		if _, known := o.gave.Load(a.TimeMS); !known {
			if err := w.checkSource(o.history, o.marker, a); err != nil {
				return err
			}
			o.gave.Store(a.TimeMS, nil)
		}
		return f(at, o.group)
	}
	err := errors.New("this server can't reach it")
	if w.groups != nil {
		if err = w.tryDirectory(a.From, try); err != nil && w.ctx.Err() == nil {
			err = w.tryArchive(a.From, err, try)
		}
	}
	if repeated, ok := errors.AsType[*repeatedArrivalError](err); ok {
		return repeated
	}
	if err != nil {
		return fmt.Errorf("group %s had these keys until %s: %w", a.From, history.FormatMS(a.TimeMS),
			cmp.Or(context.Cause(w.ctx), err))
	}
	return nil
}

// tryDirectory calls try with the data directory of a group. A directory that an earlier request
// has opened may be out of date, so after an error it is opened again.
func (w *Walk) tryDirectory(name string, try func(opening, opened) error) error {
	key := opening{name, directory}
	if _, ok := w.opened[key]; !ok {
		if g := w.groups.keptDirectory(name); g != nil {
			err := try(key, opened{group: g})
			if err != nil && w.ctx.Err() == nil {
				w.groups.drop(name, g)
			}
			if w.groups.release(g); err == nil || w.ctx.Err() != nil {
				return err
			}
		}
	}
	return try(key, w.openDirectory(name))
}

// openDirectory returns the data directory of a group, as it was when the walk first needed it.
func (w *Walk) openDirectory(name string) opened {
	key := opening{name, directory}
	if _, ok := w.opened[key]; !ok {
		g, err := w.groups.openDirectory(w.ctx, name)
		w.opened[key] = opened{g, err}
	}
	return w.opened[key]
}

// tryArchive calls try with the archived histories of a name, until it succeeds. lacking says why
// the directory won't do.
func (w *Walk) tryArchive(name string, lacking error, try func(opening, opened) error) error {
	places, failure := w.archived(name)
	for n := range places {
		err := try(opening{name, n}, w.openArchived(name, n))
		if err == nil {
			return nil
		}

		// The history that is most like the source has the best explanation.
		if failure == nil || errors.Is(failure, errOtherGroup) || errors.Is(err, history.ErrNoPoint) {
			failure = err
		}
	}
	if failure == nil {
		return fmt.Errorf("%w, and this server knows no archive of the group", lacking)
	}
	return fmt.Errorf("%w; in its archive: %w", lacking, failure)
}

// archived returns the places of a name's archived histories. The walk closes them.
func (w *Walk) archived(name string) ([]Place, error) {
	a, ok := w.archives[name]
	if !ok {
		a.places, a.err = w.groups.Archive(w.ctx, name)
		w.archives[name] = a
	}
	return a.places, a.err
}

// openArchived returns the history of a place that archived has returned.
func (w *Walk) openArchived(name string, n int) opened {
	key := opening{name, n}
	if _, ok := w.opened[key]; !ok {
		p := w.archives[name].places[n]
		p.Close = func() {}
		g, err := open(p)
		w.opened[key] = opened{g, err}
	}
	return w.opened[key]
}
