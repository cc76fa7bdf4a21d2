package catalog

import (
	"errors"
	"io/fs"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// List returns the snapshot sets of a directory in the order of their ids. A set that can't
// be read is left out, so it is never removed. unreadable says which sets these are, and why.
func List(fsys vfs.FS, dir *log.Dir) (sets []snapshot.Candidate, unreadable, err error) {
	ids, err := snapshot.List(fsys, dir.Path())
	if err != nil {
		return nil, nil, err
	}
	inUse, _ := dir.Snapshot()
	for _, id := range ids {
		set, err := snapshot.ReadSet(fsys, dir.Path(), id)
		if err != nil {
			unreadable = errors.Join(unreadable, err)
			continue
		}
		c := candidate(dir, set)
		c.InUse = id == inUse
		sets = append(sets, c)
	}
	return sets, unreadable, nil
}

// candidate returns a set with the amount of log after it. The set is reachable if that log is
// complete.
func candidate(dir *log.Dir, set snapshot.Set) snapshot.Candidate {
	c := snapshot.Candidate{Set: set, Reachable: len(set.Shards) == dir.Shards()}
	for i, from := range set.Cursors() {
		if !c.Reachable {
			break
		}
		bytes, ok := dir.Log(i).BytesFrom(from)
		if i == 0 || bytes < c.LogBytes {
			c.LogBytes = bytes
		}
		c.AllBytes += bytes
		c.Reachable = ok
	}
	for _, g := range dir.Lineage(0) {
		if g.Generation > set.Shards[0].Generation {
			c.Generations++
		}
	}
	return c
}

// IsReachable reports whether the log after a set is complete.
func IsReachable(dir *log.Dir, set snapshot.Set) bool { return candidate(dir, set).Reachable }

// emptyStore returns the candidate that stands for the empty store before the very first frames.
// first has the cursors of these frames.
func emptyStore(dir *log.Dir, first []log.Cursor) snapshot.Candidate {
	set := snapshot.Set{TimeMS: dir.Lineage(0)[0].TimeMS}
	for _, c := range first {
		set.Shards = append(set.Shards, snapshot.ShardSet{Generation: c.Generation, Offset: c.Offset})
	}
	return candidate(dir, set)
}

// Retained is List for package retention. The empty store comes first, if the log still
// begins with its very first frames.
func Retained(fsys vfs.FS, dir *log.Dir) (sets retention.Sets, unreadable, err error) {
	all, unreadable, err := List(fsys, dir)
	if first := Beginning(dir); first != nil {
		all = slices.Insert(all, 0, emptyStore(dir, first))
	}
	for _, c := range all {
		sets = append(sets, retention.Set{Candidate: c, Ancestor: c.Reachable || isAncestor(dir, c.Cursors())})
	}
	return sets, unreadable, err
}

// isAncestor reports whether the log of a directory has passed a point.
func isAncestor(dir *log.Dir, point []log.Cursor) bool {
	if len(point) != dir.Shards() {
		return false
	}
	for i, c := range point {
		if !dir.Log(i).Before(c, dir.Log(i).Tail()) {
			return false
		}
	}
	return true
}

// Size returns the number of published sets and their size.
func Size(fsys vfs.FS, data string) (sets int, bytes int64) {
	ids, err := snapshot.List(fsys, data)
	if err != nil {
		return 0, 0
	}
	for _, id := range ids {
		set, err := snapshot.ReadSet(fsys, data, id)
		if err != nil {
			continue // restore and verify report unreadable sets
		}
		sets++
		bytes += set.Bytes()
	}
	return sets, bytes
}

// Stranded returns the times of the sets that are damaged or don't lead into the log, by id.
func Stranded(fsys vfs.FS, dir *log.Dir) (map[string]int64, error) {
	ids, err := snapshot.List(fsys, dir.Path())
	inUse, _ := dir.Snapshot()
	times := make(map[string]int64)
	for _, id := range ids {
		switch set, err := snapshot.ReadSet(fsys, dir.Path(), id); {
		case id == inUse: // the next start needs it
		case IsDamage(err):
			times[id], _ = strconv.ParseInt(id, 16, 64) // an id is about the time of its set
		case err != nil:
			return nil, err
		case !candidate(dir, set).Reachable:
			times[id] = set.TimeMS
		}
	}
	return times, err
}

// ErrNoHorizon says that no snapshot set lies far enough after the point.
var ErrNoHorizon = errors.New("no snapshot set begins after the point")

// Horizon returns the first sound one of retention.Horizons. checked is the id of a set that is
// known to be sound, and is set to that of the result.
func Horizon(
	fsys vfs.FS, dir *log.Dir, sets []snapshot.Candidate, before []log.Cursor, checked *string,
) (snapshot.Set, error) {
	for _, s := range retention.Horizons(sets, dir, before) {
		// Everything before this set is about to go, so its files must be readable.
		if s.ID != *checked {
			if _, err := snapshot.CheckSet(fsys, dir.Path(), s.ID); IsDamage(err) {
				continue
			} else if err != nil {
				return snapshot.Set{}, err
			}
		}
		*checked = s.ID
		return s, nil
	}
	return snapshot.Set{}, ErrNoHorizon
}

// IsDamage reports whether an error of a snapshot set will come again at each read.
func IsDamage(err error) bool {
	return errors.Is(err, snapshot.ErrCorrupt) || errors.Is(err, snapshot.ErrVersion) || errors.Is(err, fs.ErrNotExist)
}

// Remove removes a snapshot set of the directory data.
func Remove(gate *removal.Gate, why removal.Reason, fsys vfs.FS, data, id string) error {
	set, _ := snapshot.ReadSet(fsys, data, id) // a damaged set has no time
	span := removal.Span{What: "snapshot", FromMS: set.TimeMS, ToMS: set.TimeMS, Bytes: set.Bytes()}
	return gate.Remove(why, span, func() error { return snapshot.Remove(fsys, data, id) })
}

// CarryOut removes the sets that a plan does not keep, oldest first.
func CarryOut(gate *removal.Gate, why removal.Reason, fsys vfs.FS, data string, plan []snapshot.Decision) (err error) {
	for _, d := range plan {
		if !d.Keep {
			err = errors.Join(err, Remove(gate, why, fsys, data, d.ID))
		}
	}
	return err
}
