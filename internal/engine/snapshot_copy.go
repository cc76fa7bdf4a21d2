package engine

import (
	"slices"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// A node that joins a replica group may be the primary a moment later. It then has to serve the
// group's consumers and to continue the archive. So its full copy begins with a snapshot set from
// before the feed's window and the archive's end. Every node keeps such a set: the copy base.

// SetArchiveEnds sets the function that says whether the store has an archive, and where that ends.
// Its ends are nil while they are not known.
func (e *Engine) SetArchiveEnds(get func() (ends []log.Cursor, archived bool)) {
	e.archiveEnds.Store(&get)
}

// CopyBases returns the sets from which a full copy for another node can begin, the best one first.
// A set without an ID stands for the empty store before the first frames.
func (e *Engine) CopyBases() (bases []snapshot.Set) {
	dir := e.Dir()
	sets, _, _ := candidates(e.fs, dir) // a set that can't be read is of no use
	if first := beginning(dir); first != nil {
		sets = slices.Insert(sets, 0, emptyStore(dir, first))
	}
	sets = reachable(sets)
	for _, s := range slices.Backward(sets[:e.copyBase(dir, sets)+1]) {
		bases = append(bases, s.Set)
	}
	return bases
}

func reachable(sets []snapshot.Candidate) []snapshot.Candidate {
	return slices.DeleteFunc(slices.Clone(sets), func(s snapshot.Candidate) bool { return !s.Reachable })
}

// copyBase returns the index of the newest set that is old enough, else that of the oldest set, and
// -1 if there are no sets. REQUIRES: the sets are reachable.
func (e *Engine) copyBase(dir *log.Dir, sets []snapshot.Candidate) int {
	var ends []log.Cursor
	archived := false
	if get := e.archiveEnds.Load(); get != nil {
		ends, archived = (*get)()
	}
	for i, s := range slices.Backward(sets) {
		if at := s.Cursors(); e.beforeWindow(dir, at) && (!archived || log.AtOrAfter(ends, at)) {
			return i
		}
	}
	return min(0, len(sets)-1)
}

// beforeWindow reports whether a point is before the feed's window on the busiest shard. No node
// serves a position that old. The window of a quiet shard can reach back for years, and does not
// count. Here the window continues over generations, because each failover begins one.
func (e *Engine) beforeWindow(dir *log.Dir, point []log.Cursor) bool {
	for i, c := range point {
		l, after := dir.Log(i), int64(0)
		for _, s := range l.SegmentList() {
			if c.Less(s.Start) {
				after += s.RawBytes - log.HeaderBytes
			}
		}

		// The window has more than its size if it has large groups.
		size, _ := l.WindowBytes()
		served := size > 0 && c.Generation == l.Generation() && c.Offset > l.Base()
		if after >= max(size, e.opt.Log.Window) && !served {
			return true
		}
	}
	return false
}

// keepCopyBase changes a plan, so that it keeps the copy base and the log after it. The next set
// stays too, or no set might ever become old enough to replace the base.
func (e *Engine) keepCopyBase(w *prunePlan) {
	sets := reachable(w.candidates)
	base := e.copyBase(e.Dir(), sets)
	if base < 0 {
		return
	}
	if at := sets[base].Cursors(); w.hold == nil || log.AtOrAfter(w.hold, at) {
		w.hold = at
	}
	for _, s := range sets[base:min(base+2, len(sets))] {
		if i := slices.IndexFunc(w.sets, func(d snapshot.Decision) bool { return d.ID == s.ID }); i >= 0 && !w.sets[i].Keep {
			w.sets[i].Keep, w.sets[i].Reason = true, "for a node that joins the replica group"
		}
	}
}
