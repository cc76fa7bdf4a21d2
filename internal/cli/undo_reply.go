package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/history/activity"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/history/undo/rules"
)

// undoReply is the reply of PAST.UNDO.
type undoReply struct {
	undo.Result
	activity.Review                 // only of a plan
	EarlierFlushes  *earlierFlushes `json:"earlier_flushes,omitempty"`

	flushesUnknown error // why the search for earlier flushes has failed
	oldServer      bool  // it knows no ONCONFLICT, and sends only keys and conflicts
}

func (r *undoReply) report() *undoReply { return r }

// heading says how the server has understood the points of a plan.
func (r *undoReply) heading(isPlan bool) string {
	if !isPlan {
		return ""
	}
	return fmt.Sprintf("since  %s\nuntil  %s\n", r.Since, r.Until)
}

func parseUndoReply(reply any) (*undoReply, error) {
	result, err := respmap.Read[undo.Result](reply)
	return &undoReply{Result: result, oldServer: respmap.Field(reply, "mergeable") == nil}, err
}

// sumOfReports adds up the reports of the groups of a cluster.
func sumOfReports(reports []*undoReply) undoReply {
	var sum undoReply
	sum.Result, _ = respmap.Read[undo.Result](nil) // its lists are empty, and not null in JSON
	prefixes := map[string]undo.PrefixCount{}
	for i, r := range reports {
		sum.add(r)
		for _, p := range r.Prefixes {
			known := prefixes[p.Prefix]
			p.Keys += known.Keys
			p.Conflicts += known.Conflicts
			prefixes[p.Prefix] = p
		}

		// A name is unknown only if it is unknown in every group.
		if i == 0 {
			sum.UnknownNames = slices.Clone(r.UnknownNames)
		}
		sum.UnknownNames = slices.DeleteFunc(sum.UnknownNames, func(name string) bool {
			return !slices.Contains(r.UnknownNames, name)
		})
		sum.addUnmatched(r.UnmatchedPaths, i == 0)
	}

	for _, prefix := range slices.Sorted(maps.Keys(prefixes)) {
		sum.Prefixes = append(sum.Prefixes, prefixes[prefix])
	}
	if len(sum.UnknownNames) == 0 {
		sum.Writers = sum.Writers[:0]
	}
	sum.Writers = undo.SumWriters(sum.Writers)
	slices.SortStableFunc(sum.Selected, func(a, b undo.Selected) int { return cmp.Compare(b.Changes, a.Changes) })
	for _, parts := range [][]undo.Part{sum.FirstKeys, sum.FirstConflicts, sum.FirstOverwritten, sum.FirstCollisions} {
		slices.SortStableFunc(parts, func(a, b undo.Part) int { return cmp.Or(a.DB-b.DB, cmp.Compare(a.Key, b.Key)) })
	}
	slices.SortFunc(sum.FirstOwnEvicted, past.KeyName.Compare)
	return sum
}

// addUnmatched keeps the unmatched paths that another group does not match either.
func (r *undoReply) addUnmatched(other []undo.UnmatchedPath, isFirst bool) {
	var both []undo.UnmatchedPath
	for _, p := range other {
		i := slices.IndexFunc(r.UnmatchedPaths, func(known undo.UnmatchedPath) bool { return known.Path == p.Path })
		if i >= 0 {
			p.Array = cmp.Or(p.Array, r.UnmatchedPaths[i].Array)
		}
		if i >= 0 || isFirst {
			both = append(both, p)
		}
	}
	r.UnmatchedPaths = both
}

// add adds the numbers and the parts of another report.
func (r *undoReply) add(other *undoReply) {
	r.Keys += other.Keys
	r.Conflicts += other.Conflicts
	r.Mergeable += other.Mergeable
	r.Resolved += other.Resolved
	r.Overwritten += other.Overwritten
	r.Repairable += other.Repairable
	r.Sampled = r.Sampled || other.Sampled
	r.AddPaths(other.Paths)
	r.MorePaths = r.MorePaths || other.MorePaths
	r.PathsSampled = r.PathsSampled || other.PathsSampled
	r.NotJSON += other.NotJSON
	r.Outlived += other.Outlived
	r.Evicted += other.Evicted
	r.ToEvict += other.ToEvict
	r.ToEvictBytes += other.ToEvictBytes
	r.OwnEvicted += other.OwnEvicted
	r.FirstOwnEvicted = append(r.FirstOwnEvicted, other.FirstOwnEvicted...)
	r.Superseded += other.Superseded
	r.LostInCopy += other.LostInCopy
	r.Returned += other.Returned
	r.Expired += other.Expired
	r.Collisions += other.Collisions
	r.KeptTransactions += other.KeptTransactions
	r.CutTransactions += other.CutTransactions
	r.CutFlush = r.CutFlush || other.CutFlush
	r.FirstMS, r.LastMS = rules.Earlier(r.FirstMS, other.FirstMS), max(r.LastMS, other.LastMS)
	r.FirstKeys = append(r.FirstKeys, other.FirstKeys...)
	r.FirstConflicts = append(r.FirstConflicts, other.FirstConflicts...)
	r.FirstOverwritten = append(r.FirstOverwritten, other.FirstOverwritten...)
	r.FirstCollisions = append(r.FirstCollisions, other.FirstCollisions...)
	r.Writers = append(r.Writers, other.Writers...)
	r.Selected = append(r.Selected, other.Selected...)
	r.addEarlierFlushes(other.EarlierFlushes)
	r.flushesUnknown = cmp.Or(r.flushesUnknown, other.flushesUnknown)
	r.oldServer = r.oldServer || other.oldServer
}
