package engine

import (
	"encoding/json"
	"path"
	"slices"
	"sync"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/snapshot"
)

// flushesFile has flushBases.after as JSON. Without the file, history has its usual bound.
const flushesFile = "FLUSHES"

// flushBases remembers which snapshot sets precede a FLUSHALL or FLUSHDB. Users want the state
// before a flush back more than any other, and its set is the largest thing that history holds. So
// the default bound on history does not apply to that set while the disk has room.
type flushBases struct {
	mu     sync.Mutex
	read   bool    // the file has been read
	after  []int64 // for each flush, the time of a base before it; ascending
	saved  []int64 // what the file has
	baseMS int64   // the time of the newest base at the last call of mark
}

// isFlush reports whether an effect empties a database.
func isFlush(op effect.Op) bool { return op == effect.FlushAll || op == effect.FlushDB }

// copyLoss says how many keys a shard had before a full copy, and how many fewer after it.
type copyLoss struct{ had, lost int }

// worseLoss returns the loss of more keys. earlier may be nil.
func worseLoss(earlier, later *copyLoss) *copyLoss {
	if earlier != nil && earlier.lost >= later.lost {
		return earlier
	}
	return later
}

// emptiedByCopy reports whether a full copy since the last call has left less than half the keys.
// Such a copy counts as a flush. It need not leave none: when Redis comes back empty, applications
// write to it before kevy has its copy.
func emptiedByCopy(shards []*shard) bool {
	var sum copyLoss
	for _, sh := range shards {
		if loss := sh.unseenLoss.Swap(nil); loss != nil {
			sum.had += loss.had
			sum.lost += loss.lost
		}
	}
	return 2*sum.lost > sum.had
}

// mark sets BeforeFlush for the sets from which the state before a flush is built. It must see the
// sets at the start and after each new set, so that it knows between which sets a flush lies.
// REQUIRES: sets are in the order of their ids.
func (f *flushBases) mark(e *Engine, sets []snapshot.Candidate) {
	if len(sets) == 0 {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	name, newest := path.Join(e.Dir().Path(), flushesFile), sets[len(sets)-1].TimeMS
	if !f.read {
		if b, err := vfs.ReadFile(e.fs, name, 1<<20); err == nil {
			if text, ok := vfs.CutChecksum(b); ok && json.Unmarshal(text, &f.saved) == nil {
				f.after = slices.Clone(f.saved)
			}
		}
		f.read, f.baseMS = true, newest
	}

	// Every shard logs every flush, so one shard is enough.
	flushed := e.shards[0].flushed.Swap(false)
	if emptiedByCopy(e.shards) || flushed {
		f.after = append(f.after, f.baseMS)
	}
	f.baseMS = newest

	// The set that was newest before a flush may have been thinned out. Then an older one serves. A
	// flush without any base is forgotten.
	var kept []int64
	for i := range sets {
		sets[i].BeforeFlush = slices.ContainsFunc(f.after, func(ms int64) bool {
			return sets[i].TimeMS <= ms && (i+1 == len(sets) || ms < sets[i+1].TimeMS)
		})
		if sets[i].BeforeFlush {
			kept = append(kept, sets[i].TimeMS)
		}
	}
	f.after = kept

	// A start finds a flush after the newest set in the log, so that one needs no file. After an
	// error the next call tries again.
	older := slices.DeleteFunc(slices.Clone(kept), func(ms int64) bool { return ms == newest })
	if !slices.Equal(older, f.saved) && vfs.WriteRecord(e.fs, name, older) == nil {
		f.saved = older
	}
}

// hasRoomForFlushes reports whether the disk has so much free space that the state before a flush
// may exceed the default bound on history. The part that stays free is for other programs too.
func hasRoomForFlushes(fsys vfs.FS, dir string) bool {
	s, ok := vfs.SpaceOf(fsys, dir)
	return ok && s.Free > s.Total/historyShare
}
