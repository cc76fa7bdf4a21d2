package history

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log/effect"
)

// ClusterOptions says which cluster to restore and where. The fields that RestoreOptions also has
// mean the same.
type ClusterOptions struct {
	From []Source // an archive or a data directory for each replica group
	// TimeMS is the time to restore. 0 means the newest time that all archives have reached. A data
	// directory counts as having all changes of its group.
	TimeMS int64
	FS     vfs.FS
	To     string // gets a data directory for each group; must not exist or be empty

	Prefix      []byte
	DB          *int
	KeepExpired bool
	DryRun      bool
	Now         func() int64
	Meter       *Meter
}

// RestoredCluster describes what RestoreCluster did, or would do.
type RestoredCluster struct {
	TimeMS  int64           `json:"time_ms"`
	Cluster string          `json:"cluster"` // the id of the new cluster
	Groups  []RestoredGroup `json:"groups"`  // by name
	Notes   []string        `json:"notes,omitempty"`
	DryRun  bool            `json:"dry_run,omitempty"`
}

// RestoredGroup describes the data directory of one group.
type RestoredGroup struct {
	Group string   `json:"group"`
	Slots slot.Set `json:"slots"`
	From  string   `json:"from"`
	*Restored
}

// RestoreCluster makes the data directories of a new cluster, with the state that another cluster
// had at one time. Each slot goes to one group, so each key exists once. If RestoreCluster fails,
// it removes what it has made.
func RestoreCluster(o ClusterOptions) (*RestoredCluster, error) {
	if o.FS == nil {
		o.FS = vfs.OS()
	}
	if o.Now == nil {
		o.Now = func() int64 { return time.Now().UnixMilli() }
	}
	for _, src := range o.From {
		if err := checkTarget(o.FS, o.To, src); err != nil {
			return nil, err
		}
	}

	// A server that uses a source may remove a file of the plan. The next plan sees that.
	existed := engine.Exists(o.FS, o.To)
	for try := 0; ; try++ {
		r, err := o.restore()
		if err == nil {
			return r, nil
		}
		if !o.DryRun && engine.Exists(o.FS, o.To) {
			err = errors.Join(err, engine.RemoveStore(o.FS, o.To, existed))
		}
		if try == 3 || !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
}

// restore is one attempt of RestoreCluster.
func (o *ClusterOptions) restore() (*RestoredCluster, error) {
	var groups clusterGroups
	defer func() { groups.close() }()
	for _, src := range o.From {
		if err := groups.open(src, o.Meter); err != nil {
			return nil, err
		}
	}
	c, err := groups.cutAt(o.TimeMS, o.Meter)
	if err != nil {
		return nil, err
	}

	// The new cluster gets another id, so that none of its groups can be mixed with the old ones.
	r := &RestoredCluster{TimeMS: c.timeMS, Cluster: strings.ToLower(rand.Text()), Notes: c.notes, DryRun: o.DryRun}
	for _, share := range c.shares {
		g := RestoredGroup{Group: share.name(), Slots: share.slots, From: share.src.Dir}
		joined := &slot.Marker{
			Event: slot.Joined, Slots: g.Slots, Owned: g.Slots, Cluster: r.Cluster, Group: g.Group, TimeMS: c.timeMS,
		}
		if g.Restored, err = o.restoreGroup(share.h, joined); err != nil {
			return nil, fmt.Errorf("group %s: %w", g.Group, err)
		}
		r.Groups = append(r.Groups, g)
	}
	return r, nil
}

// restoreGroup makes the data directory of one group, which begins with the marker joined.
func (o *ClusterOptions) restoreGroup(h *History, joined *slot.Marker) (*Restored, error) {
	one := RestoreOptions{
		Point: AtTime(joined.TimeMS), FS: o.FS, To: path.Join(o.To, joined.Group), Prefix: o.Prefix, DB: o.DB,
		KeepExpired: o.KeepExpired, DryRun: o.DryRun, Now: o.Now, Meter: o.Meter,
	}
	r, b, err := one.readFrom(h.OnlySlots(joined.Owned))
	if b == nil || err != nil {
		return r, err
	}
	e := effect.OfMarker(joined)
	for _, shard := range b.Shards {
		if err := shard.Fold(&e); err != nil {
			b.Release()
			return nil, err
		}
	}
	return r, one.write(r, b)
}

// clusterGroup is the history of one replica group.
type clusterGroup struct {
	src    Source
	h      *History
	newest *slot.Marker
}

func (g *clusterGroup) name() string { return g.newest.Group }

// reachedMS returns the time up to which the history has all changes of the group.
func (g *clusterGroup) reachedMS() int64 { return cmp.Or(g.src.CutMS, math.MaxInt64) }

// retired reports whether the history ends without slots, as that of a drained group does.
func (g *clusterGroup) retired() bool { return Complete(g.newest).Empty() }

// awaits reports whether the group is the target of the marker released, and is known not to have
// acquired the slots by a time.
func (g *clusterGroup) awaits(released *slot.Marker, ms int64) bool {
	acquired := func(a slot.Arrival) bool { return released.TimeMS < a.TimeMS && a.TimeMS <= ms }
	return g.name() == released.Other && g.reachedMS() >= ms && !slices.ContainsFunc(g.newest.Arrivals, acquired)
}

// clusterGroups are the groups of one cluster, by name.
type clusterGroups []*clusterGroup

// open adds a group. It fails if the source is not of another group of the same cluster.
func (list *clusterGroups) open(src Source, m *Meter) error {
	h, err := Open(src)
	if err != nil {
		return err
	}
	g := &clusterGroup{src: src, h: h}
	if g.newest, err = h.NewestMarker(m); err == nil {
		err = list.check(g)
	}
	if err != nil {
		h.Close()
		return fmt.Errorf("%s: %w", src.Dir, err)
	}
	*list = append(*list, g)
	slices.SortFunc(*list, func(a, b *clusterGroup) int { return strings.Compare(a.name(), b.name()) })
	return nil
}

// NewestMarker returns the newest marker that no damage precedes, or nil if there is none.
func (h *History) NewestMarker(m *Meter) (*slot.Marker, error) {
	marker, err := h.MarkerAt(Latest(), m)
	if err != nil {
		return h.MarkerAt(BeforeDamage(), m)
	}
	return marker, nil
}

// check returns an error unless g can be added.
func (list clusterGroups) check(g *clusterGroup) error {
	switch {
	case g.newest == nil:
		return errors.New("it is not of a group of a cluster: restore it without --cluster")
	case !fs.ValidPath(g.name()) || g.name() == "." || strings.ContainsAny(g.name(), `/\`):
		return fmt.Errorf("the group's name %q can't be that of a directory", g.name())
	}
	for _, other := range list {
		if other.newest.Cluster != g.newest.Cluster {
			return fmt.Errorf("it is of the cluster %s, and %s is of the cluster %s: name the groups of one cluster",
				g.newest.Cluster, other.src.Dir, other.newest.Cluster)
		}
		if other.name() == g.name() {
			return fmt.Errorf("it is of group %s, and so is %s: name each group once", g.name(), other.src.Dir)
		}
	}
	return nil
}

func (list clusterGroups) close() {
	for _, g := range list {
		g.h.Close()
	}
}

// clusterCut is a cluster at one time.
type clusterCut struct {
	timeMS int64
	shares []share
	notes  []string // for each group that is left out, the reason
}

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

	// The archive of a drained group ends when the group is stopped, and does not hold the others
	// back. If its archive only lags behind, slots are missing, and its time counts after all.
	newest, reached := int64(0), int64(math.MaxInt64)
	for _, g := range list {
		windows, _ := g.h.timeWindows()
		for _, w := range windows {
			newest = max(newest, w.ToMS)
		}
		if !g.retired() {
			reached = min(reached, g.reachedMS())
		}
	}
	if ms = reached; reached == math.MaxInt64 {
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
		if g.reachedMS() < ms {
			c.leaveOut(g, "its archive has only reached "+FormatMS(g.reachedMS()))
			continue
		}
		switch marker, err := g.h.MarkerAt(AtTime(ms), m); {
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
	if err := c.assign(list); err != nil {
		return nil, noPointf("the cluster can't be restored to %s: %s", FormatMS(ms),
			strings.Join(append([]string{err.Error()}, c.notes...), "; "))
	}
	return c, nil
}

func (c *clusterCut) leaveOut(g *clusterGroup, why string) {
	c.notes = append(c.notes, fmt.Sprintf("group %s is left out: %s", g.name(), why))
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
		held := Complete(s.marker).Intersect(free)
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
