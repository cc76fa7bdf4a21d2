package predecessor

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
)

// Sighting is the last state that any history has of some slots.
type Sighting struct {
	Group    string // its name
	Archived bool   // the history is in the archive, and not in a data directory
	Slots    slot.Set
	TimeMS   int64 // of the state; 0 if a data directory still has the slots

	marker *slot.Marker // in force at that time
	with   func(func(*history.History) error) error
}

// Build returns the keys of the slots. REQUIRES: the walk is open, and TimeMS is not 0.
func (s *Sighting) Build() (b *history.Built, err error) {
	err = s.with(func(h *history.History) (err error) {
		b, err = h.OnlySlots(s.Slots).Build(history.AtTime(s.TimeMS), nil, nil)
		return err
	})
	return b, err
}

// LastSeen searches the data directories of all groups, and all histories in the archive, for the
// newest states of slots. Each slot is in at most one sighting. missed has an error for each place
// that can't be read.
func (w *Walk) LastSeen(slots slot.Set) (seen []Sighting, missed []error) {
	return w.search(slots, math.MaxInt64)
}

// search is LastSeen. With a time, only the markers released before that time count.
func (w *Walk) search(slots slot.Set, beforeMS int64) (seen []Sighting, missed []error) {
	var all []Sighting
	look := func(in Sighting, cutMS int64) {
		found, err := in.within(slots, cutMS, beforeMS)
		if all = append(all, found...); err != nil {
			missed = append(missed, fmt.Errorf("group %s: %w", in.Group, err))
		}
	}
	lookAt := func(name string, o opened, cutMS int64) {
		if o.err != nil {
			missed = append(missed, fmt.Errorf("group %s: %w", name, o.err))
		} else if o.marker != nil && o.marker.Cluster == w.marker.Cluster {
			with := func(f func(*history.History) error) error { return f(o.history.Within(w.ctx)) }
			look(Sighting{Group: o.marker.Group, Archived: cutMS != 0, marker: o.marker, with: with}, cutMS)
		}
	}

	// Directories come first, so they win over archives with the same state.
	look(Sighting{Group: w.Group(), marker: w.marker, with: w.own}, 0)
	if w.groups == nil {
		return newestOf(all, slots), missed
	}
	members, folders, err := w.groups.Names(w.ctx)
	if err != nil {
		missed = append(missed, fmt.Errorf("the archive: %w", err))
	}
	for _, name := range members {
		if name != w.Group() {
			lookAt(name, w.openDirectory(name), 0)
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(members, folders)))) {
		places, err := w.archived(name)
		if err != nil {
			missed = append(missed, fmt.Errorf("the archive of group %s: %w", name, err))
		}
		for n := range places {
			lookAt(name, w.openArchived(name, n), places[n].Source.CutMS)
		}
	}
	return newestOf(all, slots), missed
}

// within returns the sightings in one history. s describes the history, and has its newest marker.
// cutMS is where an archived history ends.
func (s *Sighting) within(slots slot.Set, cutMS, beforeMS int64) (found []Sighting, err error) {
	err = s.with(func(h *history.History) error {
		// A marker can be older than the oldest state that retention has left.
		add := func(m *slot.Marker, had slot.Set, ms int64) {
			at := *s
			at.marker, at.Slots, at.TimeMS = m, slots.Intersect(had), ms
			if at.Slots.Empty() {
				return
			}
			if ms != 0 {
				if _, err := h.Plan(history.AtTime(ms), nil); err != nil {
					return
				}
			}
			found, slots = append(found, at), slots.Without(at.Slots)
		}
		if beforeMS == math.MaxInt64 {
			add(s.marker, s.marker.Complete(), cutMS)
		}
		if slots.Empty() {
			return nil
		}
		return h.EachMarker(func(m *slot.Marker) bool {
			if m.Event == slot.Released && m.TimeMS < beforeMS {
				add(m, m.Slots, m.TimeMS)
			}
			return !slots.Empty()
		})
	})
	return found, err
}

// newestOf leaves each slot in its newest sighting. The later stay wins, even if another history
// ends later: that history is of a group that has come back from an old backup.
func newestOf(all []Sighting, slots slot.Set) []Sighting {
	won := make([]slot.Set, len(all))
	for n := range slots.Slots() {
		best := -1
		var bestAge [2]int64
		for i := range all {
			if s := &all[i]; s.Slots.Has(n) {
				age := [2]int64{s.marker.ArrivedMS(n), cmp.Or(s.TimeMS, math.MaxInt64)}
				if best < 0 || slices.Compare(age[:], bestAge[:]) > 0 {
					best, bestAge = i, age
				}
			}
		}
		if best >= 0 {
			won[best].Add(n)
		}
	}
	for i := range all {
		all[i].Slots = won[i]
	}
	return slices.DeleteFunc(all, func(s Sighting) bool { return s.Slots.Empty() })
}
