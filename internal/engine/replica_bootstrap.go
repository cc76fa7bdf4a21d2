package engine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/engine/catalog"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/engine/snapwriter"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// Bootstrap receives a snapshot set of another store into this one. While a Bootstrap exists, this
// store writes no snapshots. It belongs to one goroutine.
type Bootstrap struct {
	e           *Engine
	set         snapshot.Set
	tmp         string
	replacement *upkeep.Replacement
}

// BeginBootstrap prepares for the files of a set, and keeps what an interrupted bootstrap with the
// same set has left. It returns ErrSaving or ErrRewriting while a snapshot is being written.
func (e *Engine) BeginBootstrap(set snapshot.Set) (*Bootstrap, error) {
	if len(set.Shards) != len(e.shards) || !snapshot.IsID(set.ID) {
		return nil, fmt.Errorf("engine: the set %.40q of %d shards for %d", set.ID, len(set.Shards), len(e.shards))
	}
	replacement, err := e.keeper.BeginReplacement()
	if err != nil {
		return nil, err
	}
	tmp, err := e.placeFor(set.ID)
	if err != nil {
		replacement.End()
		return nil, err
	}
	return &Bootstrap{e: e, set: set, tmp: tmp, replacement: replacement}, nil
}

// placeFor makes the directory in which a set of another store is assembled. A published set with
// this id may be left from a bootstrap that was interrupted before the store used the set. placeFor
// removes it.
func (e *Engine) placeFor(id string) (tmp string, err error) {
	data := e.Dir().Path()
	if inUse, _ := e.Dir().Snapshot(); id == inUse {
		return "", fmt.Errorf("engine: snapshot set %s is the one in force", id)
	}
	ids, err := snapshot.List(e.fs, data)
	if err != nil {
		return "", err
	}
	if slices.Contains(ids, id) {
		if err := e.removeSet(removal.Duplicate, id); err != nil {
			return "", err
		}
	}
	return snapshot.Resume(e.fs, data, id)
}

// LeftBootstraps returns the ids of the sets that interrupted bootstraps have left incomplete.
func (e *Engine) LeftBootstraps() ([]string, error) { return snapshot.Left(e.fs, e.Dir().Path()) }

// Set returns the set that is being received.
func (b *Bootstrap) Set() *snapshot.Set { return &b.set }

// Create opens the file of a shard for writing. have is how many bytes an interrupted bootstrap has
// left in the file. The caller must write the other store's bytes and sync them. Finish checks all
// of them.
func (b *Bootstrap) Create(shard int) (f vfs.File, have int64, err error) {
	name := snapshot.ShardPath(b.tmp, shard)
	if f, err = b.e.fs.OpenReadWrite(name); err == nil {
		if have, err = f.Size(); err == nil && have <= b.set.Shards[shard].Bytes {
			return f, have, nil
		}
		// The file is too long or can't be read: create it again.
		_ = f.Close()
	}
	f, err = b.e.fs.Create(name)
	return f, 0, err
}

// Suspend ends the bootstrap and leaves what has been received for a later one.
func (b *Bootstrap) Suspend() {
	if b.e != nil {
		b.replacement.End()
		b.e = nil
	}
}

// Abandon ends the bootstrap and removes what has been received. It does nothing if the bootstrap
// has ended already.
func (b *Bootstrap) Abandon() error {
	if b.e == nil {
		return nil
	}
	e := b.e
	b.e = nil
	defer b.replacement.End()
	return removal.DiscardAll(removal.Unfinished, e.fs, b.tmp)
}

// Origin is what a store must know of another one to continue its log.
type Origin struct {
	HashSeed uint64
	LastTxn  uint64
	Lineage  [][]log.Lineage // of each shard
	Sums     []uint32        // as in log.Base
}

// Lacks reports whether the log of dir has changes that the origin of a full copy lacks. diverged
// says that the replica has found such changes in a common generation. A replica that has only
// fallen behind has none.
func (o *Origin) Lacks(dir *log.Dir, diverged bool) bool {
	if diverged || o.HashSeed != dir.HashSeed() {
		return true
	}
	for i, lineage := range o.Lineage {
		if catalog.LineageUpTo(lineage, dir.Log(i).Generation()) == nil {
			return true
		}
	}
	return false
}

// Finish folds the set, checks all of it and makes it the state of the store. From there the store
// continues with the frames of the other store. If fork is not nil, the old log's frames from
// these cursors on are kept, and Finish returns the names of their files.
// REQUIRES: all files are complete and synced; the store is a replica.
func (b *Bootstrap) Finish(o Origin, fork []log.Cursor) (kept []string, err error) {
	e := b.e
	defer e.reloadDropped()
	fresh := make([]*keyspaces.Shard, len(e.shards))
	err = e.loadNext(func(gauge *spare.Gauge) (err error) {
		for i := range fresh {
			if fresh[i], err = b.load(i, o.HashSeed, gauge); err != nil {
				keyspaces.ReleaseAll(fresh[:i])
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	if err = e.allow(snapwriter.Features(&b.set)); err == nil {
		err = snapshot.Publish(e.fs, e.Dir().Path(), b.tmp, b.set)
	}
	if err != nil {
		keyspaces.ReleaseAll(fresh)
		return nil, err
	}

	kept, err = e.replaceBase(b.replacement, baseOf(&b.set, o, fork), fresh, o.Lacks(e.Dir(), fork != nil))
	e.reloadDropped() // before retention may remove the files of the old keys
	b.e = nil
	b.replacement.End()
	return kept, err
}

// load folds and checks the file of a shard.
func (b *Bootstrap) load(shard int, seed uint64, gauge *spare.Gauge) (*keyspaces.Shard, error) {
	ks := keyspaces.NewWith(seed, b.e.settings)
	ks.BeginBulk()
	meter := &loadMeter{gauge: gauge}
	h, err := loadSnapshot(b.e.fs, snapshot.ShardPath(b.tmp, shard), ks, meter)
	if err == nil {
		err = b.set.Check(&h, shard, seed)
	}
	if err == nil {
		err = meter.endBulk(ks)
	}
	if err != nil {
		ks.Release()
		return nil, err
	}
	return ks, nil
}

// baseOf returns the base of a log that begins with a snapshot set of the store that o describes.
func baseOf(set *snapshot.Set, o Origin, fork []log.Cursor) *log.Base {
	base := &log.Base{
		HashSeed: o.HashSeed, LastTxn: o.LastTxn, Set: set.ID, TimeMS: set.TimeMS, Cursors: set.Cursors(),
		Quarantine: fork,
		Sums:       o.Sums,
	}
	for i, c := range base.Cursors {
		base.Lineage = append(base.Lineage, catalog.LineageUpTo(o.Lineage[i], c.Generation))
	}
	return base
}

// ErrCannotRewind is returned by Rewind if the state at the cursors can't be rebuilt from what is
// on disk.
var ErrCannotRewind = errors.New("engine: no snapshot and log on disk lead there")

// Rewind takes the store back to earlier cursors of its lineage. What has happened after them is no
// longer part of its history, but its frames are kept in files. Rewind returns the names of these
// files. REQUIRES: the store is a replica; no Applier is in use.
func (e *Engine) Rewind(to []log.Cursor) (kept []string, err error) {
	replacement, err := e.keeper.BeginReplacement()
	if err != nil {
		return nil, err
	}
	defer replacement.End()
	if err := e.flush(e.all()); err != nil {
		return nil, err
	}

	unseen := slices.Equal(to, beforeCopy(e)) // no client has seen an unfinished copy
	defer e.reloadDropped()
	fresh, since, back, err := e.stateAt(to)
	if err != nil {
		return nil, err
	}
	if !unseen {
		replacement.BeforeRewind()
	}

	// This needs the lineage as it is before the rewind.
	if err := e.fitPrimaryPoint(to); err != nil {
		keyspaces.ReleaseAll(fresh)
		return nil, err
	}
	return e.replaceLog(func(d *log.Dir) (*log.Dir, []string, error) { return d.Rewind(back) }, back.Set, fresh, since)
}

// stateAt folds the state at the cursors. back names the snapshot set from which the log leads
// there, and since counts the log after that set. It may drop the present keys: see loadNext.
func (e *Engine) stateAt(to []log.Cursor) (fresh []*keyspaces.Shard, since []logSize,
	back *log.RewindTarget, err error,
) {
	sets, unreadable, err := catalog.List(e.fs, e.Dir())
	if err != nil {
		return nil, nil, nil, err
	}
	if unreadable != nil {
		e.logger.Warn("snapshot sets that can't be read", "error", unreadable)
	}

	// Begin with the newest snapshot set that is before the cursors on every shard.
	back = &log.RewindTarget{To: to}
	for i := len(sets) - 1; i >= 0 && back.Set == ""; i-- {
		if s := &sets[i]; s.Reachable && catalog.Precedes(e.Dir(), s.Set.Cursors(), to) {
			back.Set, back.Cursors = s.Set.ID, s.Set.Cursors()
		}
	}
	if back.Set == "" && catalog.Beginning(e.Dir()) == nil {
		return nil, nil, nil, ErrCannotRewind
	}

	fresh, since = make([]*keyspaces.Shard, len(e.shards)), make([]logSize, len(e.shards))
	err = e.loadNext(func(gauge *spare.Gauge) (err error) {
		for i := range fresh {
			var c *log.Cursor
			if back.Set != "" {
				c = &back.Cursors[i]
			}
			o := log.ReaderOptions{Limit: log.LimitEnd, End: to[i], Follow: true}
			fresh[i], since[i], err = e.loadShard(i, back.Set, c, o, &loadMeter{gauge: gauge})
			if err != nil {
				keyspaces.ReleaseAll(fresh[:i+1])
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, nil, nil, fmt.Errorf("%w: %w", ErrCannotRewind, err)
	}
	return fresh, since, back, nil
}

// writeStates publishes a snapshot set of keyspaces. at has the cursors of their states.
func (e *Engine) writeStates(fresh []*keyspaces.Shard, at []log.Cursor) (snapshot.Set, error) {
	img := &snapwriter.Image{TimeMS: e.now(), Cursors: at}
	for _, ks := range fresh {
		views := ks.View()
		defer views.Close()
		img.Views = append(img.Views, views)
	}
	return e.writer.Write(e.Dir(), img)
}
