package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// RefusedError says why a request was refused. Nothing has changed. Where Valkey refuses the same
// request, the text is Valkey's.
type RefusedError string

func (e RefusedError) Error() string { return string(e) }

func refusedf(format string, args ...any) error { return RefusedError(fmt.Sprintf(format, args...)) }

// Refusals that a server also gives without a Mover.
const (
	ErrNotPrimary RefusedError = "Slot migration can only be used on primary nodes."
	ErrNoMoves    RefusedError = "No migrations ongoing"
)

const (
	errSyntax    RefusedError = "syntax error"
	errSlot      RefusedError = "Invalid or out of range slot"
	nodeIDDigits              = 40
)

// Order is one part of CLUSTER MIGRATESLOTS.
type Order struct {
	Slots slot.Set
	To    string // the name of a group
}

// ParseOrders parses the arguments after CLUSTER MIGRATESLOTS, and checks them against the map.
// group is the group that has got the command. Any node of the target names the target.
func ParseOrders(args [][]byte, m *topology.Map, group string) (orders []Order, err error) {
	var ordered slot.Set
	for len(args) > 0 {
		// Each order is SLOTSRANGE first last [first last ...] NODE id.
		if !ascii.EqualFold(args[0], "slotsrange") {
			return nil, errSyntax
		}
		var o Order
		if o.Slots, args, err = parseRanges(args[1:], m, group); err != nil {
			return nil, err
		}

		// A slot can be part of only one move that may still be aborted, and of only one order. The error
		// names the first such slot.
		for i := range m.Topology.Moves {
			if mv := &m.Topology.Moves[i]; mv.Undecided() {
				for first := range mv.Slots.Intersect(o.Slots).Slots() {
					return nil, refusedf("I am already migrating slot %d.", first)
				}
			}
		}
		if ordered.Overlaps(&o.Slots) {
			return nil, RefusedError("Slot ranges in migrations overlap")
		}

		// The node stands for its whole group.
		if len(args) < 2 || !ascii.EqualFold(args[0], "node") {
			return nil, errSyntax
		}
		if o.To, err = parseTarget(string(args[1]), m, group); err != nil {
			return nil, err
		}
		orders, ordered, args = append(orders, o), ordered.Union(o.Slots), args[2:]
	}
	return orders, nil
}

// parseRanges parses pairs of slots, up to the first argument that is no number.
func parseRanges(args [][]byte, m *topology.Map, group string) (slots slot.Set, rest [][]byte, err error) {
	var ranges []slot.Range
	for ; len(args) > 0; args = args[2:] {
		// A word ends the ranges, but only before a pair.
		first, ok := command.ParseInt(args[0])
		if !ok {
			break
		}
		if first < 0 || first >= slot.Count {
			return slots, nil, errSlot
		}
		if len(args) < 2 {
			return slots, nil, RefusedError("No end slot for final slot range")
		}
		last, ok := command.ParseInt(args[1])
		if !ok || last < 0 || last >= slot.Count {
			return slots, nil, errSlot
		}
		if first > last {
			return slots, nil, refusedf("Start slot number %d is greater than end slot number %d.", first, last)
		}

		// The ranges are compared one by one, because the error names both.
		r := slot.Range{First: int(first), Last: int(last)}
		for _, earlier := range ranges {
			if r.First <= earlier.Last && earlier.First <= r.Last {
				return slots, nil, refusedf("Slot range %d-%d overlaps with previous range %d-%d.",
					r.First, r.Last, earlier.First, earlier.Last)
			}
		}
		ranges = append(ranges, r)
	}
	if len(ranges) == 0 {
		return slots, nil, RefusedError("No slot ranges specified")
	}
	slots = slot.SetOf(ranges...)
	return slots, args, checkOwner(slots, m, group)
}

// checkOwner returns an error unless group owns the slots.
func checkOwner(slots slot.Set, m *topology.Map, group string) error {
	// The owner of the first slot must have all the others too.
	owner := m.Owner(slots.Ranges()[0].First)
	for n := range slots.Slots() {
		switch {
		case owner != nil && owner.Slots.Has(n): // the same owner: check the next slot
		case m.Owner(n) == nil:
			return refusedf("Slot %d has no node served.", n)
		default:
			return RefusedError("Requested slots span multiple shards")
		}
	}
	if owner.Name != group {
		return RefusedError("Slots are not served by this node.")
	}
	return nil
}

// parseTarget returns the group of a node.
func parseTarget(id string, m *topology.Map, group string) (string, error) {
	if len(id) != nodeIDDigits {
		return "", refusedf("Invalid node name: %.128s", id)
	}
	for name, r := range m.Records {
		switch _, ok := r.Node(id); {
		case !ok || m.Topology.Group(name) == nil: // another group's node, or the group has not joined
		case name != group:
			return name, nil
		case id == r.Primary:
			return "", RefusedError("Target node can not be this node.")
		default:
			return "", RefusedError("Target node is a replica of this node.")
		}
	}
	return "", refusedf("Unknown node name: %s", id)
}

// Migrate records the moves of CLUSTER MIGRATESLOTS. They run one after another.
func (m *Mover) Migrate(ctx context.Context, args [][]byte) error {
	return m.administer(ctx, func(t *topology.Topology, nowMS int64) error {
		// The orders are checked against the topology that the write replaces, not against the node's
		// map. After any error nothing is written.
		now := &topology.Map{Topology: t, Records: m.o.Topology.Map().Records}
		orders, err := ParseOrders(args, now, m.o.Group)
		for _, o := range orders {
			if err := cmp.Or(now.CanMove(m.o.Group), now.CanMove(o.To)); err != nil {
				return RefusedError(err.Error())
			}
			t.AddMove(m.o.Group, o.To, o.Slots, nowMS)
		}
		return err
	})
}

// Cancel aborts the moves from this group that are not switched yet.
func (m *Mover) Cancel(ctx context.Context) error {
	return m.administer(ctx, func(t *topology.Topology, nowMS int64) error {
		var ids []uint64
		for i := range t.Moves {
			if mv := &t.Moves[i]; mv.From == m.o.Group && mv.Undecided() {
				ids = append(ids, mv.ID)
			}
		}
		if len(ids) == 0 {
			return ErrNoMoves
		}

		// The last one goes first. Else the abort of one would begin the next.
		for _, id := range slices.Backward(ids) {
			t.Abort(id, "", true, nowMS)
		}
		return nil
	})
}

// SetDrained says whether a rebalance leaves a group without slots.
func (m *Mover) SetDrained(ctx context.Context, group string, drained bool) error {
	return m.administer(ctx, func(t *topology.Topology, _ int64) error {
		g := t.Group(group)
		if g == nil {
			return refusedf("the cluster has no replica group %.64q", group)
		}
		g.Drained = drained
		if !slices.ContainsFunc(t.Groups, func(g topology.Group) bool { return !g.Drained }) {
			return refusedf("no other replica group can take the slots of %s", group)
		}
		return nil
	})
}

// administer changes the topology for an administrator.
func (m *Mover) administer(ctx context.Context, change func(t *topology.Topology, nowMS int64) error) error {
	if m.o.Topology.Map() == nil {
		return RefusedError("this node has not joined the cluster yet")
	}
	ctx, cancel := context.WithTimeout(ctx, etcdLimit)
	defer cancel()
	_, err := m.o.Topology.Update(ctx, func(t *topology.Topology) error { return change(t, time.Now().UnixMilli()) })
	if _, refused := errors.AsType[RefusedError](err); err != nil && !refused {
		return fmt.Errorf("etcd has not confirmed the change, which may still happen: %w", err)
	}
	return err
}

// MakeWayForFlush returns when the group has only keys that it serves. It aborts the current move,
// or waits for its end if the move is switched.
func (m *Mover) MakeWayForFlush(ctx context.Context) error {
	for {
		changed, marker := m.eng.MarkerChanged(), m.eng.Marker()
		if marker == nil || !marker.Moving() {
			return nil
		}

		// Only at these markers can the move still be undecided. If it is switched already, the abort is
		// overtaken, and that is no error.
		if marker.Event == slot.Importing || marker.Event == slot.Released {
			why := "the replica group " + m.o.Group + " was flushed"
			err := m.update(ctx, func(t *topology.Topology, nowMS int64) bool { return t.Abort(marker.Move, why, false, nowMS) })
			if err != nil && !errors.Is(err, errOvertaken) {
				return err
			}
		}

		// The group's own steps now lead to the last marker of the move.
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
