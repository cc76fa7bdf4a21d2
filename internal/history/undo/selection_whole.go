package undo

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// WHOLE extends a selection to whole commands, transactions and scripts. The frame that selects a
// transaction may be its last one, or be in another shard. So a first search finds the groups. If
// it has cut any, a second search selects these groups without regard to commands and keys.

// wholeGroups are the groups in which a search has selected something.
type wholeGroups struct {
	starts []log.Cursor // of those within one shard, ascending
	txns   []uint64     // the ids of those over several shards
}

// noteGroup notes a group with a matching frame. start is the cursor of its first frame.
func (s *selection) noteGroup(start log.Cursor, txn uint64) {
	switch {
	case !s.req.Whole:
		// No second search follows.
	case txn != 0:
		s.found.txns = append(s.found.txns, txn)
	default:
		s.found.starts = append(s.found.starts, start)
	}
}

// has reports whether a group is one of them. REQUIRES: txns is sorted.
func (w *wholeGroups) has(start log.Cursor, txn uint64) (found bool) {
	if txn != 0 {
		_, found = slices.BinarySearch(w.txns, txn)
	} else {
		_, found = slices.BinarySearchFunc(w.starts, start, compareCursors)
	}
	return found
}

// mayBeIn reports whether a slice may have one of the groups. Its ids are greater than afterTxn.
func (w *wholeGroups) mayBeIn(x *summary.Slice, afterTxn uint64) bool {
	i, _ := slices.BinarySearchFunc(w.starts, x.From, compareCursors)
	k, _ := slices.BinarySearch(w.txns, afterTxn+1)
	return (i < len(w.starts) && w.starts[i].Less(x.To)) || (k < len(w.txns) && w.txns[k] <= x.LastTxn)
}

func compareCursors(a, b log.Cursor) int {
	return cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.Offset, b.Offset))
}

// isCut reports whether the selection may have only a part of a group.
func (s *selection) isCut() bool { return s.cutGroups > 0 || s.cutsFlush() }

// cutsFlush reports whether the selection has a flush or a swap, but perhaps not all of its keys.
func (s *selection) cutsFlush() bool {
	q := &s.req
	return len(s.flushed) > 0 && (len(q.Prefixes)+len(q.Keys)+len(q.Except) > 0 || s.cutsDatabases)
}

// widen replaces the selections of the first search by those for the second one.
func (r *run) widen(selections []*selection, l *leg) {
	var txns []uint64
	for _, s := range selections {
		txns = append(txns, s.found.txns...)
	}
	slices.Sort(txns)

	for shard, first := range selections {
		first.release()
		s := newSelection(r, shard, l)
		s.only = &wholeGroups{first.found.starts, txns}
		s.req.Prefixes, s.req.Keys = nil, nil
		s.req.DB, s.pattern = history.AllDatabases, nil
		selections[shard] = s
	}
}

// takesWith reports whether a frame can match in a search with WHOLE.
func (s *selection) takesWith(f *log.Frame) bool {
	switch {
	case harm.TagOf(f.Undo) == harm.Expired:
		return false // Redis sends "MULTI, DEL n, INCR n, EXEC" if an INCR finds n expired
	case s.only == nil:
		return true
	case needsNoShare(f):
		return s.only.has(f.Cursor, 0)
	}
	return s.only.has(s.share.start, s.share.txn)
}
