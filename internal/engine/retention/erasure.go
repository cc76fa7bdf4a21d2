package retention

import (
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// Horizons returns the sets with which history can begin when all frames before a point are erased,
// the best one first. They need no segment with such a frame. None is newer than the set in use,
// whose log the next start needs.
func Horizons(sets []snapshot.Candidate, dir *log.Dir, before []log.Cursor) (horizons []snapshot.Set) {
	_, inUse := dir.Snapshot()
	for i := range sets {
		s := &sets[i]
		if at := s.Cursors(); s.Reachable && log.AtOrAfter(inUse, at) && log.AtOrAfter(dir.SegmentStarts(at), before) {
			horizons = append(horizons, s.Set)
		}
	}
	return horizons
}

// Erasure returns the limit that allows only the sets which lead on from a horizon or later.
func Erasure(sets Sets, horizon []log.Cursor) Limit {
	return Limit{removal.Forget, Firm, func(i int) bool {
		return sets[i].Reachable && log.AtOrAfter(sets[i].Cursors(), horizon)
	}}
}
