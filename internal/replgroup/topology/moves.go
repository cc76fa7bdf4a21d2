package topology

import (
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
)

// The changes of a move. Each is made on the copy that Source.Update passes, and reports whether
// the move was in a state that allows it.

// keptMoves is how many moves that have ended stay in the topology.
const keptMoves = 16

// Release describes a source's marker released. The topology has it so that any primary of the
// target can log the marker acquired.
type Release struct {
	TimeMS  int64    `json:"time_ms"`
	Cursors []string `json:"cursors"` // of the source's shards, after the marker
	Keys    int      `json:"keys"`    // in the slots
}

// Move returns the move with the given id, or nil.
func (t *Topology) Move(id uint64) *Move {
	if i := slices.IndexFunc(t.Moves, func(m Move) bool { return m.ID == id }); i >= 0 {
		return &t.Moves[i]
	}
	return nil
}

// Undecided reports whether the move can still be aborted.
func (m *Move) Undecided() bool { return m.State == Queued || m.State == Copying }

// Occupies reports whether a group has something left to do for the move. A group does not wait
// while the other one deletes its leftovers, so a group that is gone for good blocks no other one.
func (m *Move) Occupies(group string) bool {
	switch m.State {
	case Queued, Copying:
		return group == m.From || group == m.To
	case Switched:
		return group == m.From || group == m.To && m.AcquiredMS == 0 // the target is free once it serves
	case Aborted:
		return group == m.To // it deletes its copies
	default:
		return false
	}
}

// AddMove records a move. It begins when the earlier moves of both groups let it. A second move in
// one write raises Serial, so that each has an id of its own.
func (t *Topology) AddMove(from, to string, slots slot.Set, nowMS int64) (id uint64) {
	if t.Move(t.Serial) != nil {
		t.Serial++
	}
	t.Moves = append(t.Moves, Move{
		ID: t.Serial, From: from, To: to, Slots: slots, State: Queued, CreatedMS: nowMS, UpdatedMS: nowMS,
	})
	t.settle(nowMS)
	return t.Serial
}

// Switch makes the target the owner of the slots. Only one of Switch and Abort succeeds.
func (t *Topology) Switch(id uint64, r Release, nowMS int64) bool {
	return t.change(id, Copying, nowMS, func(m *Move) {
		m.State, m.Release = Switched, r
		t.give(m.Slots, m.From, m.To)
	})
}

// Acquire records that the target has committed its marker acquired.
func (t *Topology) Acquire(id uint64, acquiredMS, nowMS int64) bool {
	m := t.Move(id)
	return m != nil && m.AcquiredMS == 0 && t.change(id, Switched, nowMS, func(m *Move) {
		m.AcquiredMS, t.ClockMS = acquiredMS, max(t.ClockMS, acquiredMS)
	})
}

// Abort leaves the slots with the source.
func (t *Topology) Abort(id uint64, why string, cancelled bool, nowMS int64) bool {
	to := func(state MoveState) func(*Move) {
		return func(m *Move) { m.State, m.Why, m.Cancelled = state, why, cancelled }
	}
	return t.change(id, Copying, nowMS, to(Aborted)) || t.change(id, Queued, nowMS, to(Failed))
}

// Revoke gives the slots of a switched move back to the source. Only the target may do that, after
// it has committed the marker abandoned in place of acquired.
func (t *Topology) Revoke(id uint64, why string, nowMS int64) bool {
	return t.change(id, Switched, nowMS, func(m *Move) {
		m.State, m.Why = Aborted, why
		t.give(m.Slots, m.To, m.From)
	})
}

// End records that the leftovers of a move are deleted. It succeeds only if the move is still in
// the given state, which is Switched or Aborted. markerMS is the time of the last marker.
func (t *Topology) End(id uint64, from MoveState, markerMS, nowMS int64) bool {
	return t.change(id, from, nowMS, func(m *Move) {
		m.State, t.ClockMS = Failed, max(t.ClockMS, markerMS)
		if from == Switched {
			m.State = Done
		}
	})
}

// change calls set with a move, if the move is in the given state.
func (t *Topology) change(id uint64, from MoveState, nowMS int64, set func(*Move)) bool {
	m := t.Move(id)
	if m == nil || m.State != from {
		return false
	}
	set(m)
	m.UpdatedMS = nowMS
	t.settle(nowMS)
	return true
}

func (t *Topology) give(slots slot.Set, from, to string) {
	if g := t.Group(from); g != nil {
		g.Slots = g.Slots.Without(slots)
	}
	if g := t.Group(to); g != nil {
		g.Slots = g.Slots.Union(slots)
	}
}

// settle begins the queued moves whose groups are free, and drops the oldest moves that have ended.
// No move overtakes an earlier one of its groups, so the ids in each log rise.
func (t *Topology) settle(nowMS int64) {
	// The moves are in order. A queued one occupies its groups too, and so holds back the later ones.
	busy, ended := map[string]bool{}, 0
	for i := range t.Moves {
		m := &t.Moves[i]
		if m.State == Queued && !busy[m.From] && !busy[m.To] {
			m.State, m.UpdatedMS = Copying, nowMS
		}
		for _, group := range []string{m.From, m.To} {
			busy[group] = busy[group] || m.Occupies(group)
		}
		if m.Ended() {
			ended++
		}
	}

	// A few moves that have ended stay for the status. The oldest come first, so they go.
	t.Moves = slices.DeleteFunc(t.Moves, func(m Move) bool {
		if !m.Ended() || ended <= keptMoves {
			return false
		}
		ended--
		return true
	})
}
