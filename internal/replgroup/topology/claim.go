package topology

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
)

// claim is what a group's primary knows when it registers the group.
type claim struct {
	group  string
	marker *slot.Marker // the newest of the log, or nil
	keys   int          // only counted if there is no marker

	// These are reasons to wait, or nil.
	notFirst error // why the group must not found a cluster
	notLater error // why it must not join with less than all slots
}

// register returns the topology that has the group as the claim describes it. That is old itself if
// nothing changes. old is nil if etcd has no topology. If only a part of the claim is refused,
// register returns both a topology and an error.
func (c *claim) register(old *Topology) (*Topology, error) {
	if c.marker != nil {
		return c.restore(old)
	}

	// Without a topology, the group founds the cluster and takes all slots.
	if old == nil {
		if c.notFirst != nil {
			return nil, c.notFirst
		}
		first := Group{Name: c.group, Slots: slot.All()}
		return &Topology{Version: Version, ID: strings.ToLower(rand.Text()), Serial: 1, Groups: []Group{first}}, nil
	}

	// An earlier primary may have written the entry, and failed before the marker.
	g := old.Group(c.group)
	switch {
	case g != nil && g.Slots == slot.All():
		return old, nil // it is the first group, which may have keys
	case c.keys > 0:
		return nil, fmt.Errorf("it has keys (%d), and only the first group of a cluster may bring keys. Nothing was "+
			"changed: copy the keys with kevy import and then run FLUSHALL on this group, or start its nodes without "+
			"cluster-enabled", c.keys)
	case c.notLater != nil:
		return nil, c.notLater
	case g != nil:
		return old, nil // it is registered already, as a later group
	}

	// A later group begins without slots, and gets them by moves.
	next := old.next()
	next.Groups = append(next.Groups, Group{Name: c.group})
	return next, nil
}

// restore is register for a log that has a marker. The group gets the slots of its log that no
// other group has, and loses those of which its log has no keys.
func (c *claim) restore(old *Topology) (*Topology, error) {
	// If etcd has no topology, the marker's cluster begins again with the groups that register.
	m := c.marker
	t := cmp.Or(old, &Topology{Version: Version, ID: m.Cluster})
	g := t.Group(c.group)

	// The log must be of this cluster. It may be of a group with another name only if that group is
	// gone, and was in no move.
	switch {
	case t.ID != m.Cluster:
		return nil, fmt.Errorf("its data belongs to the cluster %s, and this etcd has the cluster %s. "+
			"Check cluster-nodes and cluster-etcd, or %s", m.Cluster, t.ID, c.startOver())
	case m.Group != c.group && (m.Moving() || t.Group(m.Group) != nil):
		return nil, fmt.Errorf("its data is that of the group %s. Check cluster-group, or %s", m.Group, c.startOver())
	case g != nil && t.Moving(c.group):
		return old, nil // the move changes the topology and the log in its own order
	}

	// The marker of a move may lag behind the move's end in the topology.
	want := m.Owned
	if g != nil && (m.Event == slot.Released || m.Event == slot.Importing) {
		want = want.Union(g.Slots.Intersect(m.Slots))
	}

	// Slots that another group has are never taken. A group that is not registered yet stays out
	// altogether.
	taken, conflict := t.conflicts(c.group, want)
	if g == nil && conflict != nil {
		return nil, conflict
	}

	// A group that is registered still gives up what it lacks, which may end another group's conflict.
	want = want.Without(taken)
	if g != nil && g.Slots == want {
		return old, conflict
	}
	next := t.next()
	next.enter(c.group, want, m, conflict == nil)
	return next, conflict
}

// startOver returns the advice for replacing the group by an empty one. The advice includes forget,
// because the record of the group still lists the old nodes.
func (c *claim) startOver() string {
	return fmt.Sprintf("stop its nodes, run kevy cluster forget %s on a node of another group, "+
		"and then start them with empty data directories", c.group)
}

// enter gives a group exactly the given slots. m is the group's marker. agreed says that the group
// has no conflict left.
func (t *Topology) enter(group string, slots slot.Set, m *slot.Marker, agreed bool) {
	if t.Group(group) == nil {
		t.Groups = append(t.Groups, Group{Name: group})
	}
	t.Group(group).Slots = slots

	// Later moves must get higher numbers and times than those in the log. During a conflict the clock
	// stays, because it shows whether the topology is older than the log.
	t.Serial = max(t.Serial, m.Move)
	for i := range m.Arrivals {
		if t.Serial = max(t.Serial, m.Arrivals[i].Move); agreed {
			t.ClockMS = max(t.ClockMS, m.Arrivals[i].TimeMS)
		}
	}
}

// Moving reports whether a group takes part in a move that has not ended.
func (t *Topology) Moving(group string) bool {
	return slices.ContainsFunc(t.Moves, func(m Move) bool { return !m.Ended() && (m.From == group || m.To == group) })
}

// conflicts returns those of a group's slots that other groups have, and an error that names them.
func (t *Topology) conflicts(group string, slots slot.Set) (taken slot.Set, err error) {
	var owners []string
	for i := range t.Groups {
		g := &t.Groups[i]
		if g.Name != group && g.Slots.Overlaps(&slots) {
			taken, owners = taken.Union(g.Slots.Intersect(slots)), append(owners, g.Name)
		}
	}
	if owners == nil {
		return taken, nil
	}
	return taken, conflictError(fmt.Sprintf("its log has the slots %.200s, which the topology gives to %s, so it does "+
		"not serve them", taken, strings.Join(owners, " and ")))
}

// conflictError says that a log has slots which the topology gives to other groups.
type conflictError string

func (e conflictError) Error() string { return string(e) }

// joined returns the marker that the log needs once t has the group, or nil.
func (c *claim) joined(t *Topology) *slot.Marker {
	if c.marker != nil && c.marker.Group == c.group {
		return nil
	}
	slots := t.Group(c.group).Slots
	next := &slot.Marker{Event: slot.Joined, Slots: slots, Cluster: t.ID, Group: c.group, Owned: slots}
	if m := c.marker; m != nil { // the group has a new name
		next.Move, next.Slots, next.Owned, next.Arrivals = m.Move, m.Owned, m.Owned, m.Arrivals
	} else if t.Serial > 1 && c.keys == 0 && !slots.Empty() { // it takes a lost group's place, without the keys
		next.Move, next.Arrivals = t.Serial, []slot.Arrival{{Move: t.Serial, Slots: slots}}
	}
	return next
}
