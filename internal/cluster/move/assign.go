package move

import (
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// Assign gives slots without an owner to this group. It is a move without a source: fill imports
// the keys into the engine. The markers get later times than afterMS. If Assign fails before it has
// logged acquired, the next steps delete the keys, and the slots have no owner again.
func (m *Mover) Assign(ctx context.Context, slots slot.Set, afterMS int64, fill func(context.Context) error) error {
	done := make(chan error, 1)
	assign := func(leading context.Context) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		defer context.AfterFunc(leading, func() { cancel(errDeposed) })()
		done <- orCause(ctx, m.assign(ctx, slots, afterMS, fill))
	}

	// The steps take no assignment during a copy, or if the node is not the primary.
	waiting, cancel := context.WithTimeout(ctx, m.patience(meetPatience))
	defer cancel()
	select {
	case m.assignments <- assign:
		return <-done
	case <-waiting.Done():
		return RefusedError("this node is not the primary of its group, or the group is busy with a move")
	}
}

func (m *Mover) assign(ctx context.Context, slots slot.Set, afterMS int64, fill func(context.Context) error) error {
	// The markers need a number that no move has.
	marker, mv := m.eng.Marker(), &topology.Move{To: m.o.Group, Slots: slots}
	if marker == nil || marker.Moving() || marker.Owned.Overlaps(&slots) {
		return errUnassignable
	}
	free := func(t *topology.Topology) bool { return t.Group(m.o.Group) != nil && hasAll(t.Unassigned(), slots) }
	err := m.update(ctx, func(t *topology.Topology, _ int64) bool {
		mv.ID, afterMS = t.Serial, max(afterMS, t.ClockMS)
		return free(t) && !t.Moving(m.o.Group)
	})
	if errors.Is(err, errOvertaken) {
		return errUnassignable
	}
	if err != nil {
		return err
	}

	importing, err := m.mark(marker, slot.Importing, mv, afterMS)
	if err == nil {
		err = fill(ctx)
	}
	if err != nil {
		return fmt.Errorf("copying the keys: %w", err)
	}

	// As in a move, etcd decides. A group with the slots in its log may have registered meanwhile.
	err = m.update(ctx, func(t *topology.Topology, _ int64) bool {
		if !free(t) {
			return false
		}
		g := t.Group(m.o.Group)
		g.Slots = g.Slots.Union(slots)
		return true
	})
	if errors.Is(err, errOvertaken) {
		return errUnassignable
	}
	if err != nil {
		return err
	}
	acquired, err := m.mark(importing.Marker, slot.Acquired, mv, 0)
	if err == nil {
		// A later conflict must not take the topology for older than this marker. After an error the next
		// move catches up.
		_ = m.update(ctx, func(t *topology.Topology, _ int64) bool {
			t.ClockMS = max(t.ClockMS, acquired.TimeMS)
			return true
		})
	}
	return err
}

const errUnassignable RefusedError = "the group takes part in a move, or the slots have got an owner: nothing was " +
	"assigned; run kevy cluster status"
