package undo

import (
	"slices"

	"github.com/kevydb/kevy/internal/history/undo/rules"
)

// A counter that changes more often than once in a round trip fails every WATCH. It is then left
// unwatched, and gets the difference that the merge makes: see rules.Delta.

// counter is such a key of the open group.
type counter struct {
	plan  *keyPlan
	delta *rules.Delta // of the last attempt
}

// findCounters chooses the keys of a group that the next attempt does not watch.
func (w *remoteWriter) findCounters(g *remoteGroup) {
	w.counters = nil
	for _, k := range g.plans {
		if k.Delta() != nil {
			w.counters = append(w.counters, counter{plan: k})
		}
	}
}

// counterOf returns nil for a key that is watched.
func (w *remoteWriter) counterOf(k keyRef) *counter {
	if i := slices.IndexFunc(w.counters, func(c counter) bool { return c.plan.name() == k.name() }); i >= 0 {
		return &w.counters[i]
	}
	return nil
}

// written ends a group that was tried alone. Redis can't tell a script whether a value has come
// from INCR or from SET. So the log has to show afterwards that the counters were only counted.
func (w *remoteWriter) written(g *remoteGroup) error {
	if len(w.counters) == 0 {
		return g.written()
	}
	w.watchAttempts = 1 // the next counter is likely to be as busy
	defer func(was bool) { w.forgetsLater, w.counters = was, nil }(w.forgetsLater)
	w.forgetsLater = true
	if err := g.written(); err != nil {
		return err
	}
	if err := w.remote.Watch(nil); err != nil {
		return err
	}
	if err := w.catchUp(g.replays()); err != nil {
		return err
	}

	for _, c := range w.counters {
		k := c.plan
		later, _ := k.d.timelines.read(nil, k.key, k.read, k.Memory)
		if c.delta != nil && c.delta.Outdated(later) {
			w.addConflict(k.keyRef, rules.CauseChanged,
				"another client replaced this counter just before the undo added to it: check its value")
		}
	}
	return nil
}
