package history

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// RestoreOptions says what to restore and where.
type RestoreOptions struct {
	From  Source
	Point Point
	FS    vfs.FS // file system of To; nil: the operating system's
	To    string // new data directory; must not exist or be empty
	// BesideFiles allows files in To that are not of a store, such as a server's configuration.
	BesideFiles bool
	Interrupt   *Interrupt // may be nil
	// Prefix restores only the keys that start with it, and the libraries of functions.
	Prefix []byte
	// DB restores only the keys of this database, which keeps its number. nil means all databases.
	DB *int
	// KeepExpired keeps the keys and fields whose deadline has passed by now, without their
	// deadlines.
	KeepExpired bool
	// SameCluster keeps the marker of a cluster's group, so that the new directory can replace those
	// that the group has lost. Otherwise the new directory is in no cluster.
	SameCluster bool
	// Continues links the new log to the end of the old one, so that an archive can keep both as one.
	// REQUIRES: the newest state is restored, with all keys and their deadlines.
	Continues bool
	// DryRun only plans the restore.
	DryRun bool
	// Now is the clock in unix ms; nil means the system's.
	Now   func() int64
	Meter *Meter // may be nil
	// Memory has the memory for the state; nil means no limit. If the state does not fit, the error is
	// a *spare.ShortError.
	Memory *spare.Account
	// Planned is called with the plan before it is carried out; may be nil.
	Planned func(*Plan)
}

// Restored describes what Restore did, or would do.
type Restored struct {
	*Plan
	To      string       `json:"to"`
	New     []log.Cursor `json:"new,omitempty"` // where each shard continues in the new directory
	Keys    int          `json:"keys"`
	Digest  string       `json:"digest"`          // as PREFIX.DIGEST shows it; in a dry run only if it is known
	Overdue int          `json:"past_deadline"`   // keys and fields whose deadline has passed since
	Kept    bool         `json:"kept,omitempty"`  // they stay, without their deadlines
	Found   []string     `json:"found,omitempty"` // what was noticed on the way
	DryRun  bool         `json:"dry_run,omitempty"`
	// TimeMS is the time of the state: that of its last change, or of its snapshot set if that is
	// later. It is 0 in a dry run.
	TimeMS int64 `json:"time_ms,omitempty"`
	// ArchiveEndMS is the time up to which the archive has all changes. It is 0 for a data directory.
	ArchiveEndMS int64 `json:"archive_end_ms,omitempty"`

	// For a point before a command: the command line that was found, and its time.
	Before   string `json:"-"`
	BeforeMS int64  `json:"-"`

	links   []log.Predecessor       // for RestoreOptions.Continues
	cutover *sidefile.FollowedRedis // keeps a forgotten replicaof from replacing the restored keys
}

// Restore makes a new data directory with the state that another one had at a point. The new
// directory begins with a generation whose cause is "restore" and whose parent is the point's
// cursor. Restore loads the new directory again to verify it, and removes it if it is not as it
// should be. A source directory in use may remove files that are just being read. Then Restore
// plans again.
func Restore(o RestoreOptions) (*Restored, error) {
	if o.FS == nil {
		o.FS = vfs.OS()
	}
	if o.Now == nil {
		o.Now = func() int64 { return time.Now().UnixMilli() }
	}

	// The target is checked first, because reading the source can take minutes.
	to := &target{fs: o.FS, dir: o.To, beside: o.BesideFiles, interrupt: o.Interrupt}
	if err := to.check(o.From); err != nil {
		return nil, err
	}

	// A server that uses the source may remove a file of the plan. The next plan sees that.
	r, b, err := o.read()
	for try := 0; try < 3 && errors.Is(err, fs.ErrNotExist); try++ {
		r, b, err = o.read()
	}
	if err != nil {
		return nil, err
	}
	if b == nil {
		return r, nil
	}

	defer b.Release()
	if err := MeantAsPattern(o.Prefix); err != nil && !b.HasKeys(AllDatabases, o.Prefix) {
		return nil, err
	}
	if err := to.fill(func(dir string) error { return o.write(dir, r, b) }); err != nil {
		return nil, err
	}
	return r, nil
}

// within reports whether dir is parent or below it, judged only by the names.
func within(dir, parent string) bool {
	return strings.HasPrefix(path.Clean(dir)+"/", path.Clean(parent)+"/")
}

// read builds the state to restore. In a dry run there is none and b is nil.
func (o *RestoreOptions) read() (r *Restored, b *Built, err error) {
	err = Read(o.From, NeedState(o.Point), func(h *History) error {
		r, b, err = o.readServed(h)
		return err
	})
	return r, b, err
}

// readServed is readFrom for the keys that the store has served at the point.
func (o *RestoreOptions) readServed(h *History) (r *Restored, b *Built, err error) {
	// One group of a cluster becomes a store of its own.
	served, marker, err := h.Served(o.Point, o.Meter)
	if err != nil {
		return nil, nil, err
	}
	if o.SameCluster && marker == nil {
		return nil, nil, fmt.Errorf("%s is not of a group of a cluster at that point: leave out --same-cluster", o.From.Dir)
	}
	if o.SameCluster {
		return o.readFrom(h)
	}
	if r, b, err = o.readFrom(served); err == nil && marker != nil {
		r.Found = append(r.Found, fmt.Sprintf("this is group %s of a cluster, with the keys of %d of the %d slots. The "+
			"new directory is in no cluster: --same-cluster keeps it in this one, and --cluster restores all groups",
			marker.Group, served.slots.Len(), slot.Count))
	}
	return r, b, err
}

// readFrom is read for an open history.
func (o *RestoreOptions) readFrom(h *History) (r *Restored, b *Built, err error) {
	r = &Restored{To: o.To, DryRun: o.DryRun, cutover: sidefile.Cutover(h.fs, h.dir.Path(), h.dir.Follower())}
	if o.DryRun {
		all := len(o.Prefix) == 0 && o.DB == nil && h.slots == nil
		if r.Plan, err = h.Plan(o.Point, o.Meter); err == nil && all && !o.KeepExpired {
			r.Keys, r.Digest = r.known()
		}
		return r, nil, err
	}

	if o.Continues {
		r.links = h.dir.Predecessors()
	}
	err = o.Memory.Run(context.Background(), spare.Restore, func(ctx context.Context) error {
		b, err = h.Within(ctx).build(o.Point, o.Prefix, o.Meter, o.Planned)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	r.Plan, r.Found, r.Kept = b.Plan, slices.Concat(b.Found, b.Plan.leftOut), o.KeepExpired
	if o.DB != nil {
		err = b.keepOnly(*o.DB)
	}
	if err == nil {
		r.Overdue, err = b.overdue(o.Now(), o.KeepExpired)
	}
	if err != nil {
		b.Release()
		return nil, nil, err
	}
	r.Keys, r.Digest = b.Digest(nil, 0)
	r.TimeMS = h.timeOfState(b.Plan)
	if x := b.Plan.match; x != nil {
		r.Before, r.BeforeMS = h.describeMatch(&o.Point.before, x), x.timeMS
	}
	return r, b, nil
}

// TimeOf finds a point in a directory. It returns the time of the command that the point names, or
// else that of the state.
func TimeOf(src Source, p Point) (ms int64, err error) {
	err = Read(src, NeedState(p), func(h *History) error {
		pl, err := h.Plan(p, nil)
		switch {
		case err != nil:
			return err
		case pl.match != nil:
			ms = pl.match.timeMS
		default:
			ms = h.timeOfState(pl)
		}
		return nil
	})
	return ms, err
}

// timeOfState returns Restored.TimeMS for a plan.
func (h *History) timeOfState(pl *Plan) int64 {
	newest := pl.SetTimeMS
	for i, s := range pl.Shards {
		if s.Frames > 0 {
			ms, _ := h.timeBefore(i, s.To) // 0 if a server has removed the frame since
			newest = max(newest, ms)
		}
	}
	return newest
}

// Warnings returns Notes and Found, without the note that only says what Before says.
func (r *Restored) Warnings() (all []string) {
	for _, note := range slices.Concat(r.Notes, r.Found) {
		if note != r.matchNote && !slices.Contains(all, note) {
			all = append(all, note)
		}
	}
	return all
}

// keepOnly removes the keys of all databases but one.
func (b *Built) keepOnly(db int) error {
	for n, ks := range b.keyspaces() {
		if n == db {
			continue
		}
		if _, err := ks.Fold(&effect.Effect{Op: effect.FlushDB}); err != nil {
			return err
		}
	}
	return nil
}

// write makes a data directory at dir, and reads it again to verify it.
func (o *RestoreOptions) write(dir string, r *Restored, b *Built) (err error) {
	o.Meter.Begin("writing", 0)
	if r.New, err = o.create(dir, b, r.links); err != nil {
		return err
	}
	if r.cutover != nil {
		if err := sidefile.Write(o.FS, dir, sidefile.Followed, r.cutover); err != nil {
			return err
		}
	}
	return checkCopy(Source{FS: o.FS, Dir: dir, Memory: o.Memory}, r.Keys, r.Digest, o.Meter)
}

// known returns the number of keys and the digest that a plan leads to, if they are known without
// carrying it out. That is so if the plan only loads a snapshot set whose digest is on record.
func (pl *Plan) known() (keys int, digest string) {
	if pl.base.set == nil || pl.Frames > 0 || pl.base.set.Digest == "" {
		return 0, ""
	}
	return int(pl.SetKeys), pl.base.set.Digest
}

// create makes the new directory. It takes over the keyspaces of b.
func (o *RestoreOptions) create(dir string, b *Built, links []log.Predecessor) ([]log.Cursor, error) {
	shards := b.Shards
	b.Shards = nil
	return engine.Create(engine.Options{Now: o.Now, Log: log.Options{
		FS: o.FS, Dir: dir, HashSeed: b.seed, RestoredFrom: b.Plan.Cursors(), Predecessors: links,
	}}, shards)
}
