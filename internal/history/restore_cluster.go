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
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log/effect"
)

// ClusterOptions says which cluster to restore and where. The fields that RestoreOptions also has
// mean the same.
type ClusterOptions struct {
	// From has an archive or a data directory for each replica group. Groups that have had the same
	// name one after the other each need their own, and so does a group that was restored.
	From []Source
	// Unread says why further histories can't be opened. If one is needed, its slots are missing.
	Unread []string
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
	Interrupt   *Interrupt
	Memory      *spare.Account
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
	to := &target{fs: o.FS, dir: o.To, interrupt: o.Interrupt}
	for _, src := range o.From {
		if err := to.check(src); err != nil {
			return nil, err
		}
	}

	// A server that uses a source may remove a file of the plan. The next plan sees that.
	for try := 0; ; try++ {
		var r *RestoredCluster
		var err error
		if o.DryRun {
			r, err = o.restore(o.To)
		} else {
			err = to.fill(func(dir string) (err error) {
				r, err = o.restore(dir)
				return err
			})
		}
		if err == nil {
			return r, nil
		}
		if try == 3 || !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
}

// restore is one attempt of RestoreCluster. It makes the groups' directories in dir.
func (o *ClusterOptions) restore(dir string) (*RestoredCluster, error) {
	var groups clusterGroups
	defer func() { groups.close() }()

	// The named histories say which cluster is meant. A spare one may be of any store. If it is needed
	// and can't be read, its slots are missing.
	unread := slices.Clone(o.Unread)
	for _, spare := range []bool{false, true} {
		for _, src := range o.From {
			if src.Spare != spare {
				continue
			}
			switch err := groups.open(src, o.Meter); {
			case err == nil: // the group is in the list
			case !spare || ask(src.Outage) != nil:
				return nil, err
			default:
				unread = append(unread, "another history is left out: "+err.Error())
			}
		}
	}
	c, err := groups.cutAt(o.TimeMS, o.Meter)
	if err != nil && len(unread) > 0 {
		return nil, fmt.Errorf("%w; %s", err, strings.Join(unread, "; "))
	}
	if err != nil {
		return nil, err
	}

	// The new cluster gets another id, so that none of its groups can be mixed with the old ones.
	r := &RestoredCluster{TimeMS: c.timeMS, Cluster: strings.ToLower(rand.Text()), DryRun: o.DryRun}
	r.Notes = slices.Concat(c.notes, unread)
	for _, share := range c.shares {
		g := RestoredGroup{Group: share.name(), Slots: share.slots, From: share.src.Dir}
		joined := &slot.Marker{
			Event: slot.Joined, Slots: g.Slots, Owned: g.Slots, Cluster: r.Cluster, Group: g.Group, TimeMS: c.timeMS,
		}
		err := share.at(c.timeMS, func(h *History) (err error) {
			g.Restored, err = o.restoreGroup(dir, h, joined)
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("group %s: %w", g.Group, err)
		}
		g.ArchiveEndMS = share.src.CutMS
		r.Groups = append(r.Groups, g)
	}
	if !o.DryRun && !slices.ContainsFunc(r.Groups, func(g RestoredGroup) bool { return g.Keys > 0 }) {
		return r, MeantAsPattern(o.Prefix)
	}
	return r, nil
}

// restoreGroup makes the data directory of one group in dir. It begins with the marker joined.
func (o *ClusterOptions) restoreGroup(dir string, h *History, joined *slot.Marker) (*Restored, error) {
	one := RestoreOptions{
		Point: AtTime(joined.TimeMS), FS: o.FS, To: path.Join(o.To, joined.Group), Prefix: o.Prefix, DB: o.DB,
		KeepExpired: o.KeepExpired, DryRun: o.DryRun, Now: o.Now, Meter: o.Meter, Memory: o.Memory,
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
	return r, one.write(path.Join(dir, joined.Group), r, b)
}

// clusterGroup is the history of one replica group.
type clusterGroup struct {
	src    Source
	h      *History // of an archive, only the newest part
	newest *slot.Marker
}

func (g *clusterGroup) name() string { return g.newest.Group }

// at calls f with a history that has the group's state at a time, if there is such a state.
func (g *clusterGroup) at(ms int64, f func(*History) error) error {
	if g.src.Excerpt == nil {
		return f(g.h)
	}
	return Read(g.src, NeedState(AtTime(ms)), f)
}

// markerAt returns the group's newest marker at a time, or nil.
func (g *clusterGroup) markerAt(ms int64, m *Meter) (marker *slot.Marker, err error) {
	err = g.at(ms, func(h *History) error {
		marker, err = h.MarkerAt(AtTime(ms), m)
		return err
	})
	return marker, err
}

// reachedMS returns the time up to which the history has all changes of the group.
func (g *clusterGroup) reachedMS() int64 { return cmp.Or(g.src.CutMS, math.MaxInt64) }

func (g *clusterGroup) id() string { return slot.GroupID(g.h.Seed()) }

// isOther reports whether the group can be the one at the other end of a marker's move.
func (g *clusterGroup) isOther(m *slot.Marker) bool {
	return m.Other == g.name() && (m.OtherID == "" || m.OtherID == g.id())
}

// awaits reports whether the group is the target of the marker released, and is known not to have
// acquired the slots by a time.
func (g *clusterGroup) awaits(released *slot.Marker, ms int64) bool {
	acquired := func(a slot.Arrival) bool { return released.TimeMS < a.TimeMS && a.TimeMS <= ms }
	return g.isOther(released) && g.reachedMS() >= ms && !slices.ContainsFunc(g.newest.Arrivals, acquired)
}

// clusterGroups are the groups of one cluster, by name. Those of one name are in the order in which
// they end. Of data directories, which have no end, the youngest is first.
type clusterGroups []*clusterGroup

// open adds a group. It fails if the source is not of another group of the same cluster.
func (list *clusterGroups) open(src Source, m *Meter) error {
	g := &clusterGroup{src: src}
	var err error
	g.h, err = OpenFor(src, NeedSince(BeforeDamage()), func(h *History) (err error) {
		g.h = h
		if g.newest, err = h.NewestMarker(m); err == nil {
			err = list.check(g)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", src.Dir, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	*list = append(*list, g)
	slices.SortFunc(*list, func(a, b *clusterGroup) int {
		return cmp.Or(strings.Compare(a.name(), b.name()), cmp.Compare(a.reachedMS(), b.reachedMS()),
			cmp.Compare(b.h.BeganMS(), a.h.BeganMS()))
	})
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
		if other.name() == g.name() && other.id() == g.id() && !g.src.Spare {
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
