package history

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
)

// clusterCut is a cluster at one time.
type clusterCut struct {
	timeMS int64
	shares []share
	left   []leftOut
	notes  []string
}

// leftOut says why a history has no share in a cut.
type leftOut struct{ group, why string }

// share is the part of one group in a cut.
type share struct {
	*clusterGroup
	marker *slot.Marker // the newest one at that time
	slots  slot.Set
}

// cutAt returns the cluster at a time, or with 0 at the newest time that has all slots.
func (list clusterGroups) cutAt(ms int64, m *Meter) (*clusterCut, error) {
	if ms != 0 {
		return list.cut(ms, m)
	}
	c, err := list.newestCut(m)
	if err != nil {
		return nil, err
	}

	// An archive that lags behind may set the time. That of a group which is gone must not: the
	// cluster has run on without the group, for any length of time.
	var gone, slowest *clusterGroup
	var furthestMS int64
	for _, g := range list {
		furthestMS = max(furthestMS, g.src.CutMS)
		if g.reachedMS() == c.timeMS && list.isGone(g) {
			gone = g
		} else if g.reachedMS() == c.timeMS {
			slowest = g
		}
	}
	if at := FormatMS(c.timeMS); gone != nil && slowest == nil {
		return nil, noPointf("the cluster can't be restored to its newest state: the history of group %s (id %s) ends "+
			"at %s, and no archive has all slots after that. Check archive-url on the nodes of each group, and kevy "+
			"cluster status. --time %[3]s restores the cluster without all later writes", gone.name(), gone.id(), at)
	}
	if slowest != nil && furthestMS-c.timeMS > notableLagMS {
		c.notes = append(c.notes, fmt.Sprintf("the archive of group %s ends at that time, so the writes of the other "+
			"groups up to %s are left out", slowest.name(), FormatMS(furthestMS)))
	}
	return c, nil
}

// notableLagMS is by how much an archive may hold the others back without a note.
const notableLagMS = 5 * 60_000

// isGone reports whether a history has ended for good, as far as the archives show: the group was
// drained, or another group has its name.
func (list clusterGroups) isGone(g *clusterGroup) bool {
	drained := g.newest.Complete().Empty() && (g.newest.Event == slot.Ceded || g.newest.Event == slot.Cleaned)
	return drained || slices.ContainsFunc(list, func(later *clusterGroup) bool {
		return later.reachedMS() > g.reachedMS() &&
			(later.name() == g.name() || later.newest.Other == g.name() && !g.isOther(later.newest))
	})
}

// isNeeded reports whether a history ends with slots that no longer history ends with.
func (list clusterGroups) isNeeded(g *clusterGroup) bool {
	slots := g.newest.Complete()
	for _, later := range list {
		if later.reachedMS() > g.reachedMS() {
			slots = slots.Without(later.newest.Owned)
		}
	}
	return !slots.Empty()
}

// newestCut returns the cluster at the newest time that has all slots.
func (list clusterGroups) newestCut(m *Meter) (*clusterCut, error) {
	// The archive of a drained or replaced group ends when the group is stopped, and does not hold the
	// others back. If its archive only lags behind, slots are missing, and its time counts after all.
	newest, reached := int64(0), int64(math.MaxInt64)
	for _, g := range list {
		windows, _ := g.h.timeWindows()
		for _, w := range windows {
			newest = max(newest, w.ToMS)
		}
		if list.isNeeded(g) {
			reached = min(reached, g.reachedMS())
		}
	}
	ms := reached
	if reached == math.MaxInt64 {
		ms = newest
	}
	c, err := list.cut(ms, m)

	var earlier []int64
	for _, g := range list {
		if g.reachedMS() < ms {
			earlier = append(earlier, g.reachedMS())
		}
	}
	for _, ms := range slices.Backward(slices.Sorted(slices.Values(earlier))) {
		if !errors.Is(err, ErrNoPoint) {
			break
		}
		if other, failed := list.cut(ms, m); failed == nil {
			return other, nil
		}
	}
	return c, err
}

// cut returns the cluster at a time. A group that has no state at that time is left out, if the
// others have all slots.
func (list clusterGroups) cut(ms int64, m *Meter) (*clusterCut, error) {
	c := &clusterCut{timeMS: ms}
	for _, g := range list {
		if c.has(g.name()) {
			continue // one group has a name at a time
		}
		if g.reachedMS() < ms {
			c.leaveOut(g, "its archive has only reached "+FormatMS(g.reachedMS()))
			continue
		}
		switch marker, err := g.markerAt(ms, m); {
		case errors.Is(err, ErrNoPoint):
			c.leaveOut(g, err.Error())
		case err != nil:
			return nil, fmt.Errorf("group %s: %w", g.name(), err)
		case marker == nil || marker.Cluster != g.newest.Cluster:
			c.leaveOut(g, "it had not joined the cluster yet")
		default:
			c.shares = append(c.shares, share{g, marker, marker.Owned})
		}
	}
	for _, l := range c.left {
		if !c.has(l.group) {
			c.notes = append(c.notes, fmt.Sprintf("group %s is left out: %s", l.group, l.why))
		}
	}
	if err := c.assign(list); err != nil {
		return nil, noPointf("the cluster can't be restored to %s: %s", FormatMS(ms),
			strings.Join(append([]string{err.Error()}, c.notes...), "; "))
	}
	return c, nil
}

func (c *clusterCut) leaveOut(g *clusterGroup, why string) {
	c.left = append(c.left, leftOut{g.name(), why})
}

// has reports whether a group of a name has a share.
func (c *clusterCut) has(name string) bool {
	return slices.ContainsFunc(c.shares, func(s share) bool { return s.name() == name })
}

// assign gives each slot to one share: that which owns it, or else that which has released it.
func (c *clusterCut) assign(groups clusterGroups) error {
	if len(c.shares) == 0 {
		return errors.New("no group has a state at that time (a time before the cluster began needs no --cluster)")
	}
	free := slot.All()
	for _, s := range c.shares {
		if twice := s.slots.Without(free); !twice.Empty() {
			return fmt.Errorf("group %s and another one both own the slots %.200s: a data directory is out of date",
				s.name(), twice)
		}
		free = free.Without(s.slots)
	}

	// Only the target's history can show that it has not acquired the slots, and has no later writes.
	for i := range c.shares {
		s := &c.shares[i]
		held := s.marker.Complete().Intersect(free)
		if !held.Empty() && !slices.ContainsFunc(groups, func(g *clusterGroup) bool { return g.awaits(s.marker, c.timeMS) }) {
			return fmt.Errorf("group %s is missing: the slots %.200s were moving there", s.marker.Other, held)
		}
		s.slots, free = s.slots.Union(held), free.Without(held)
	}
	if !free.Empty() {
		return fmt.Errorf("a group is missing: none of %s has the slots %.200s", c.names(), free)
	}
	return nil
}

func (c *clusterCut) names() string {
	var names []string
	for _, s := range c.shares {
		names = append(names, s.name())
	}
	return strings.Join(names, ", ")
}
