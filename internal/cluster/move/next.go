package move

import (
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// action is a kind of step.
type action int

const (
	doWait action = iota // for a change of the topology

	// These take part in a copy, and last until it ends.
	doImport
	doExport

	// These log a marker.
	doRelease
	doAcquire
	doCede
	doKeep
	doAbandon
	doClean // deletes the leftovers first

	// These change the topology.
	doAbort
	doReport // that the target has acquired the slots
	doRevoke
	doEnd
	doReclaim // slots that have no owner
)

// step is what a primary has to do next.
type step struct {
	action action
	move   topology.Move
	why    string // of an abort
}

// Reasons for an abort that no copy has given.
const (
	whyTargetChanged = "the target's primary has changed or restarted"
	whySourceChanged = "the source's primary has changed or restarted"
	whyNotOwned      = "the source does not serve all of the slots"
	whyOldCopies     = "the target still has old copies of some of the keys"
	whyImportLost    = "the target has lost the keys that it had copied"
)

// next returns the next step of the group whose newest marker is m. hidden returns how many keys
// the group has in the marker's slots. REQUIRES: m is committed, and t was read afterwards.
func next(t *topology.Topology, m *slot.Marker, hidden func() int) step {
	// A group takes part in one move at a time, so the move of its marker comes first.
	if m.Moving() {
		return continueMarker(t, m, hidden)
	}

	// Moves are in the order in which they run, and an earlier one may need a last step.
	for i := range t.Moves {
		mv := &t.Moves[i]
		s := step{move: *mv}
		switch m.Group {
		case mv.From:
			s.action, s.why = asSource(mv, m)
		case mv.To:
			s.action, s.why = asTarget(mv, m)
		}
		if s.action != doWait {
			return s
		}
	}
	return step{}
}

// continueMarker returns the next step for a marker that is not the last one of its move.
func continueMarker(t *topology.Topology, m *slot.Marker, hidden func() int) step {
	// The marker alone describes its move. Only a target logs importing and abandoned.
	s := step{move: topology.Move{ID: m.Move, Slots: m.Slots, From: m.Group, To: m.Other}}
	if m.Event == slot.Importing || m.Event == slot.Abandoned {
		s.move.From, s.move.To = m.Other, m.Group
	}
	// The topology drops old moves, and all of them if etcd is wiped. The state is then empty.
	if mv := t.Move(m.Move); mv != nil && mv.From == s.move.From && mv.To == s.move.To && mv.Slots == m.Slots {
		s.move = *mv
	}

	// A running copy does not get here. So a move that etcd still has as copying has lost its copy,
	// and is aborted for the reason in s.why.
	switch m.Event {
	case slot.Importing:
		s.action, s.why = afterImporting(t, &s.move, hidden), whyTargetChanged
	case slot.Released:
		s.action, s.why = afterReleased(t, &s.move), whySourceChanged
	default: // ceded or abandoned: the group still has keys that it does not serve
		s.action = doClean
	}
	return s
}

// afterImporting returns the next step of a target whose newest marker is importing, and whose copy
// has ended. The target acquires switched slots if it has as many keys as the source has released.
func afterImporting(t *topology.Topology, mv *topology.Move, hidden func() int) action {
	switch {
	case mv.State == topology.Copying:
		return doAbort
	case mv.State != topology.Switched && mv.State != topology.Done: // the source keeps the slots
	case owns(t, mv.To, mv) && hidden() == mv.Release.Keys: // a log from a backup may fail either test
		return doAcquire
	}
	return doAbandon
}

// afterReleased returns the next step of a source whose newest marker is released, and whose copy
// has ended. The slots stay closed until the topology says who gets them.
func afterReleased(t *topology.Topology, mv *topology.Move) action {
	switch mv.State {
	case topology.Copying:
		return doAbort // the target may still switch, so etcd must decide
	case topology.Switched, topology.Done:
		if ceded(mv) {
			return doCede
		}
		return doWait // the target may yet give the slots back
	case topology.Aborted, topology.Failed:
		return doKeep
	default: // the topology no longer has the move
	}

	// The move is forgotten, so the owner of its slots tells how it has ended. After a wipe of etcd
	// the target registers them if it has acquired them.
	// If the slots have several owners by now, the source keeps all, and then gives up those of
	// others.
	if g := t.Group(mv.From); g != nil && g.Slots.Overlaps(&mv.Slots) {
		return doKeep
	}
	if !hasAll(t.Unassigned(), mv.Slots) {
		return doCede
	}

	// No group has the slots. The source takes them back once the target has registered without them.
	if t.Group(mv.To) == nil {
		return doWait
	}
	return doReclaim
}

// The next two functions also cover a log that has lost markers, as after kevy cluster recover.
// A deposed primary sees the same, so the first step is a marker: only the real one commits it.
// No group ever serves slots whose keys it lacks. topology.Membership takes them out of its entry
// when the move has ended, and it also repairs a log that lacks a whole move.

// asSource returns the next step of a move's source, whose marker is the last one of some move.
func asSource(mv *topology.Move, m *slot.Marker) (action, string) {
	serves, cleaned := hasAll(m.Owned, mv.Slots), m.Move == mv.ID && m.Event == slot.Cleaned
	switch {
	case mv.State == topology.Copying && serves:
		return doExport, ""
	case mv.State == topology.Copying:
		return doAbort, whyNotOwned
	case mv.State == topology.Switched && cleaned:
		return doEnd, "" // the leftovers are deleted, and only etcd does not know yet
	case mv.State == topology.Switched:
		return doRelease, "" // the slots are the target's, but this log has lost released
	}
	return doWait, ""
}

// asTarget returns the next step of a move's target, whose marker is the last one of some move.
func asTarget(mv *topology.Move, m *slot.Marker) (action, string) {
	switch {
	case mv.State == topology.Copying && m.Owned.Overlaps(&mv.Slots):
		return doAbort, whyOldCopies
	case mv.State == topology.Copying:
		return doImport, ""
	case mv.State == topology.Aborted:
		return doEnd, "" // the marker is a last one, so no copied key is left
	case mv.State != topology.Switched || ceded(mv):
		return doWait, "" // the move is queued, or the target has done its part
	// From here on the move is switched, and the source waits to hear whether the target has the keys.
	case m.Move == mv.ID && m.Event == slot.Acquired:
		return doReport, ""
	case m.Move == mv.ID:
		return doRevoke, whyImportLost // the target has abandoned the keys
	}
	return doAbandon, "" // the log has lost importing
}

// ceded reports whether the source may delete its keys, because the target has acquired them.
func ceded(mv *topology.Move) bool {
	return mv.State == topology.Done || mv.State == topology.Switched && mv.AcquiredMS != 0
}

// owns reports whether the topology gives all slots of a move to a group.
func owns(t *topology.Topology, group string, mv *topology.Move) bool {
	g := t.Group(group)
	return g != nil && hasAll(g.Slots, mv.Slots)
}

func hasAll(s, of slot.Set) bool { return of.Without(s).Empty() }

// event returns the marker that a step logs, or "".
func (s *step) event() slot.Event {
	return map[action]slot.Event{
		doRelease: slot.Released, doAcquire: slot.Acquired, doCede: slot.Ceded, doKeep: slot.Kept,
		doAbandon: slot.Abandoned, doClean: slot.Cleaned,
	}[s.action]
}

// apply makes the change of a step that changes the topology. It returns false if the topology has
// moved on. markerMS is the time of the group's newest marker.
func (s *step) apply(t *topology.Topology, markerMS, nowMS int64) bool {
	switch id := s.move.ID; s.action {
	case doAbort:
		return t.Abort(id, s.why, false, nowMS)
	case doReport:
		return t.Acquire(id, markerMS, nowMS)
	case doRevoke:
		return t.Revoke(id, s.why, nowMS)
	case doEnd:
		return t.End(id, s.move.State, markerMS, nowMS)
	case doReclaim:
		// t may be newer than the topology that the step was derived from.
		if afterReleased(t, &s.move) != doReclaim || t.Group(s.move.From) == nil {
			return false
		}
		g := t.Group(s.move.From)
		g.Slots = g.Slots.Union(s.move.Slots)
		return true
	default:
		return false
	}
}
