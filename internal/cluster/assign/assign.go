// Package assign gives slots that have no owner to a replica group. Slots lose their owner when a
// group comes back from a backup that is older than their arrival, or when etcd has lost its data
// and their group is gone.
//
// The keys come from the newest state that any history has of each slot: the log of the group that
// gave the slot away, or an archive. Later writes are lost. So nothing is assigned without a plan
// that an administrator has confirmed.
package assign

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/cluster/move"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/predecessor"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// Assigner assigns slots to the group of a node.
type Assigner struct {
	Engine       *engine.Engine
	Predecessors *predecessor.Groups
	Topology     topology.Source
	Mover        *move.Mover
}

// assignment is a plan with what is needed to carry it out.
type assignment struct {
	group  string
	slots  slot.Set
	walk   *predecessor.Walk
	seen   []predecessor.Sighting
	missed []error
}

// Plan says what Assign would do.
func (a *Assigner) Plan(ctx context.Context) (replgroup.Plan, error) {
	x, err := a.prepare(ctx)
	if err != nil {
		return replgroup.Plan{}, err
	}
	defer x.walk.Close()
	return x.plan(), nil
}

// Assign gives the group all slots without an owner, if the plan for that still has the revision.
func (a *Assigner) Assign(ctx context.Context, revision int64) error {
	x, err := a.prepare(ctx)
	if err != nil {
		return err
	}
	defer x.walk.Close()
	if x.revision() != revision {
		return errors.New("the slots, or the histories that have their keys, have changed since the plan; try again")
	}

	var newestMS int64
	for i := range x.seen {
		newestMS = max(newestMS, x.seen[i].TimeMS)
	}
	return a.Mover.Assign(ctx, x.slots, newestMS, func(ctx context.Context) error {
		for i := range x.seen {
			b, err := x.seen[i].Build()
			if err == nil {
				err = b.Import(a.Engine, ctx.Err)
				b.Release()
			}
			if err != nil {
				return fmt.Errorf("from %s: %w", source(&x.seen[i]), err)
			}
		}
		return nil
	})
}

// prepare finds the slots and their keys. The caller closes the walk.
func (a *Assigner) prepare(ctx context.Context) (*assignment, error) {
	marker := a.Engine.Marker()
	m, err := a.Topology.Read(ctx)
	switch {
	case err != nil:
		return nil, err
	case a.Engine.IsReplica():
		return nil, errors.New("only the primary of a group assigns slots to it")
	case marker == nil || m.Topology.Group(marker.Group) == nil:
		return nil, errors.New("this group has not joined the cluster yet")
	case m.Topology.Unassigned().Empty():
		return nil, errors.New("every slot has an owner")
	}

	x := &assignment{group: marker.Group, slots: m.Topology.Unassigned()}
	x.walk = predecessor.NewWalk(ctx, a.Predecessors, marker, func(f func(*history.History) error) error {
		return (&history.Reach{Engine: a.Engine}).WithDirectory(ctx, f)
	})
	x.seen, x.missed = x.walk.LastSeen(x.slots)
	err = ctx.Err()
	for i := range x.seen {
		if s := &x.seen[i]; s.TimeMS == 0 {
			err = fmt.Errorf("the group %s has the slots %.200s in its log, and is about to register them", s.Group, s.Slots)
		}
	}
	if err != nil {
		x.walk.Close()
		return nil, err
	}
	return x, nil
}

// plan describes the assignment to the administrator.
func (x *assignment) plan() replgroup.Plan {
	p := replgroup.Plan{Revision: x.revision()}
	step := func(format string, args ...any) { p.Steps = append(p.Steps, fmt.Sprintf(format, args...)) }
	risk := func(format string, args ...any) { p.Risks = append(p.Risks, fmt.Sprintf(format, args...)) }

	step("The group %s gets the %d slots that have no owner.", x.group, x.slots.Len())
	empty := x.slots
	for i := range x.seen {
		s := &x.seen[i]
		at := history.FormatMS(s.TimeMS)
		step("The keys of the slots %.200s come from %s, as they were at %s.", s.Slots, source(s), at)
		risk("Writes to the slots %.200s after %s are lost.", s.Slots, at)
		empty = empty.Without(s.Slots)
	}
	step("Consumers of the feed get a gap for these slots, and no undo of their keys reaches back beyond now.")

	if !empty.Empty() {
		risk("No history has the slots %.200s. They begin empty, and all their keys are lost.", empty)
	}
	for _, err := range x.missed {
		risk("A history that can't be read may have newer keys: %v.", err)
	}
	risk("If a group that had these slots still exists, start it instead: it would have to delete their keys later.")
	return p
}

// revision stands for what the plan takes from where. It leaves out the time of an archive, which
// may still grow.
func (x *assignment) revision() int64 {
	sum := fnv.New64a()
	fmt.Fprintln(sum, x.group, x.slots)
	for i := range x.seen {
		fmt.Fprintln(sum, source(&x.seen[i]), x.seen[i].Slots)
	}
	return int64(sum.Sum64() >> 11) // JSON readers keep 53 bits
}

func source(s *predecessor.Sighting) string {
	if s.Archived {
		return "the archive of " + s.Group
	}
	return "the log of " + s.Group
}
