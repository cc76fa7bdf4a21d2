package move

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/resp"
)

// Phase says how far the copy of a move is.
type Phase string

// The phases, in their order. A copy that has not begun has the empty phase.
const (
	Scanning   Phase = "scanning"
	Comparing  Phase = "comparing"
	CatchingUp Phase = "catching up"
	Switching  Phase = "switching"
)

// Progress describes the copy of a move. Only the two primaries that make the copy know it.
type Progress struct {
	Phase     Phase `json:"phase"`
	Keys      int64 `json:"keys"`       // copied by the scan
	TotalKeys int64 `json:"total_keys"` // in the slots when the copy began
	Bytes     int64 `json:"bytes"`      // of the keys and their changes
	Lag       int64 `json:"lag"`        // frames of the source's log that the target has not read
	LagBytes  int64 `json:"lag_bytes"`  // an estimate of what these frames have for the slots
	HeardMS   int64 `json:"heard_ms"`   // when the target last reported
}

// Status is a move as one node sees it.
type Status struct {
	topology.Move
	Progress Progress `json:"progress"`
}

// note records the progress of a copy, and forgets that of moves which the topology has dropped.
func (m *Mover) note(move uint64, p Progress) {
	t := m.o.Topology.Map().Topology
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.progress, func(id uint64, _ Progress) bool { return t.Move(id) == nil })
	m.progress[move] = p
}

// Moves returns the moves of the node's group that are under way or have ended recently. The oldest
// is first. m may be nil.
func (m *Mover) Moves() (moves []Status) {
	if m == nil || m.o.Topology.Map() == nil {
		return nil
	}
	t := m.o.Topology.Map().Topology
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range t.Moves {
		if mv := &t.Moves[i]; mv.From == m.o.Group || mv.To == m.o.Group {
			moves = append(moves, Status{*mv, m.progress[mv.ID]})
		}
	}
	return moves
}

// Name returns the name of a move in CLUSTER GETSLOTMIGRATIONS. Valkey's names have 40 digits.
func Name(id uint64) string { return fmt.Sprintf("%040d", id) }

// WriteMigrations writes the reply of CLUSTER GETSLOTMIGRATIONS: Valkey's fields, and then the
// progress. The newest move is first. m may be nil.
func (m *Mover) WriteMigrations(w *resp.Writer) {
	text := func(name, value string) { w.BulkString(name); w.BulkString(value) }
	number := func(name string, value int64) { w.BulkString(name); w.Int(value) }
	primary := func(group string) string {
		p, _ := m.o.Topology.Map().Primary(group)
		return p.ID
	}

	moves := m.Moves()
	w.Array(len(moves))
	for _, s := range slices.Backward(moves) {
		// Valkey has other words for the states on each side of a move.
		operation, state := "EXPORT", s.exportState()
		if s.To == m.o.Group {
			operation, state = "IMPORT", s.importState()
		}
		var ranges []string
		for _, r := range s.Slots.Ranges() {
			ranges = append(ranges, fmt.Sprintf("%d-%d", r.First, r.Last))
		}

		// Valkey's times are in seconds. kevy does not fork, so cow_size is 0. The last four fields are
		// kevy's own.
		w.Map(16)
		text("name", Name(s.ID))
		text("operation", operation)
		text("slot_ranges", strings.Join(ranges, " "))
		text("target_node", primary(s.To))
		text("source_node", primary(s.From))
		number("create_time", s.CreatedMS/1000)
		number("last_update_time", s.UpdatedMS/1000)
		number("last_ack_time", max(s.Progress.HeardMS, s.CreatedMS)/1000)
		text("state", state)
		text("message", s.Why)
		number("cow_size", 0)
		number("remaining_repl_size", s.Progress.LagBytes)
		number("keys_copied", s.Progress.Keys)
		number("keys_total", s.Progress.TotalKeys)
		number("bytes_copied", s.Progress.Bytes)
		number("lag_frames", s.Progress.Lag)
	}
}

// exportState returns Valkey's word for the state of the move's source.
func (s *Status) exportState() string {
	switch s.State {
	case topology.Queued:
		return "waiting-to-snapshot"
	case topology.Copying:
		return map[Phase]string{
			"": "connecting", Scanning: "snapshotting", Comparing: "replicating", CatchingUp: "waiting-to-pause",
			Switching: "failover-paused",
		}[s.Progress.Phase]
	case topology.Switched:
		// The source deletes its keys only after the target has acquired the slots.
		if s.AcquiredMS == 0 {
			return "failover-granted"
		}
		return "cleaning-up"
	case topology.Done:
		return "success"
	default: // aborted or failed: Valkey's word depends on who has ended the move
	}
	if s.Cancelled {
		return "cancelled"
	}
	return "failed"
}

// importState returns Valkey's word for the state of the move's target.
func (s *Status) importState() string {
	switch {
	case s.Undecided():
		return map[Phase]string{
			"": "waiting-for-ack", Scanning: "receiving-snapshot", Comparing: "waiting-for-paused",
			CatchingUp: "waiting-for-paused", Switching: "failover-requested",
		}[s.Progress.Phase]
	case ceded(&s.Move):
		return "success" // the target is done, although the source may still delete its keys
	case s.State == topology.Switched:
		return "failover-granted"
	case s.State == topology.Aborted:
		return "cleaning-up" // the target deletes its copies
	}
	return "failed"
}
