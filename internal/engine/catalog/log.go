package catalog

import (
	"fmt"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// StartOf returns the cursor at which a replay of the log begins: usually from, the cursor of a
// snapshot. Without a snapshot, from is nil and the replay needs the whole log. In that case it is
// an error if the oldest frames have been removed.
func StartOf(l *log.Log, from *log.Cursor) (log.Cursor, error) {
	if from != nil {
		return *from, nil
	}
	c, first := l.Oldest(), l.Lineage()[0]
	if c.Offset != 0 || c.Generation != first.Generation || first.Parent != 0 {
		return c, fmt.Errorf("engine: shard %d: the log begins at %s and no snapshot is on record: the frames before are "+
			"missing", l.Shard(), c)
	}
	return c, nil
}

// Beginning returns the cursors of the very first frames, or nil if these are no longer on disk.
// From them every point can be restored without a snapshot set.
func Beginning(dir *log.Dir) (first []log.Cursor) {
	for i := range dir.Shards() {
		c, err := StartOf(dir.Log(i), nil)
		if err != nil {
			return nil
		}
		first = append(first, c)
	}
	return first
}

// OldestState returns the oldest cursors that a log and its sets have, and the time of the oldest
// state that they restore.
func OldestState(dir *log.Dir, sets []snapshot.Candidate) (starts []log.Cursor, fromMS int64) {
	for i := range dir.Shards() {
		starts = append(starts, dir.Log(i).Oldest())
	}
	if Beginning(dir) != nil || len(sets) == 0 {
		return starts, dir.Lineage(0)[0].TimeMS
	}
	for i, c := range sets[0].Cursors() {
		if i < len(starts) && c.Less(starts[i]) {
			starts[i] = c
		}
	}
	return starts, sets[0].TimeMS
}

// LineageUpTo returns the generations up to the given one, or nil if it is not in the lineage.
func LineageUpTo(lineage []log.Lineage, generation uint64) []log.Lineage {
	for i := range lineage {
		if lineage[i].Generation == generation {
			return lineage[:i+1]
		}
	}
	return nil
}

// Precedes reports whether on every shard the history up to the cursor in to contains the cursor
// in from.
func Precedes(dir *log.Dir, from, to []log.Cursor) bool {
	for i := range from {
		if !dir.Log(i).Before(from[i], to[i]) {
			return false
		}
	}
	return true
}
