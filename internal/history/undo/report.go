package undo

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/kevydb/kevy/internal/history/undo/rules"
)

// report fills in a Result while the keys are written.
type report struct {
	*Result

	keys, conflicts, collisions sample
	overwritten                 map[kindOfPart]*sample
	// unread has the collisions that need a command from the user. They come first, so that the
	// others can't crowd them out.
	unread   sample
	examples sample // see isExample

	prefixes   map[string]*PrefixCount
	lastPrefix *PrefixCount // keys come in order, so most have the prefix of the one before
	selected   prefixHashes // also of keys that neither change nor are in conflict
}

// mostPrefixes is the number of prefixes that are counted one by one.
const mostPrefixes = 1000

func newReport(result *Result, q *Request) *report {
	s := sample{limit: cmp.Or(q.Count, DefaultCount)}
	return &report{
		Result: result, prefixes: map[string]*PrefixCount{}, overwritten: map[kindOfPart]*sample{},
		selected: prefixHashes{},
		keys:     s, conflicts: s, collisions: s, unread: s, examples: sample{limit: All},
	}
}

// close puts the lists into the result.
func (r *report) close() {
	r.FirstKeys, r.FirstConflicts = r.keys.first(), r.conflicts.first()
	r.FirstCollisions = append(r.unread.first(), r.collisions.first()...)
	for _, s := range r.overwritten {
		r.FirstOverwritten = append(r.FirstOverwritten, s.first()...)
	}
	r.FirstOverwritten = Spread(r.FirstOverwritten, r.keys.limit)
	if r.keys.limit == DefaultCount && len(r.FirstKeys) == DefaultCount && len(r.prefixes) > 1 {
		r.Examples = r.examples.first()
	}
	for _, prefix := range slices.Sorted(maps.Keys(r.prefixes)) {
		r.Prefixes = append(r.Prefixes, *r.prefixes[prefix])
	}
}

// firstPart returns a key up to and including its first colon. It is empty if there is none.
func firstPart(key []byte) []byte { return key[:bytes.IndexByte(key, ':')+1] }

// prefixOf returns the counts of a key's prefix.
func (r *report) prefixOf(key []byte) *PrefixCount {
	prefix := firstPart(key)
	if r.lastPrefix != nil && r.lastPrefix.Prefix == string(prefix) {
		return r.lastPrefix
	}
	if r.prefixes[string(prefix)] == nil && len(r.prefixes) >= mostPrefixes {
		prefix = []byte(OtherPrefixes)
	}
	if r.lastPrefix = r.prefixes[string(prefix)]; r.lastPrefix == nil {
		r.lastPrefix = &PrefixCount{Prefix: string(prefix)}
		r.prefixes[r.lastPrefix.Prefix] = r.lastPrefix
	}
	return r.lastPrefix
}

// isExample reports whether a key that has just been counted is among the first of its prefix.
func (r *report) isExample(key []byte) bool {
	const ofEachPrefix, most = 3, 30
	return len(r.examples.parts) < most && r.prefixOf(key).Keys <= ofEachPrefix
}

// addKey lists a whole key that changes.
func (r *report) addKey(db int, key []byte, describe func() Part) {
	r.keys.add(db, key, describe)
	if r.isExample(key) {
		r.examples.add(db, key, describe)
	}
}

// addRestored reports a deleted key that has come back as it was.
func (r *report) addRestored(db int, former rules.Key) {
	key := former.Entry.Key()
	r.Keys++
	r.prefixOf(key).Keys++
	r.Returned++
	r.addKey(db, key, func() Part {
		text := describeKey(former)
		return Part{Kind: "key", Former: text, Merged: text}
	})
}

// addChanges reports a key that its final verdict changes.
func (r *report) addChanges(k *keyPlan) {
	r.Keys++
	r.prefixOf(k.key).Keys++
	if k.Expired() {
		r.Expired++
		r.addKey(k.d.number, k.key, func() Part { return Part{Kind: "key", Found: describeKey(k.Found())} })
		return
	}
	if !k.Found().Exists {
		r.Returned++
	}
	if r.isExample(k.key) {
		for f := range k.Edits {
			r.examples.add(k.d.number, k.key, func() Part { return describe(f) })
			break
		}
	}
	if !r.keys.mayTake(k.d.number, k.key) {
		return
	}
	for f := range k.Edits {
		r.keys.add(k.d.number, k.key, func() Part { return describe(f) })
	}
}

// addConflicts reports what has happened to a key beside the changes of the undo. Every planned key
// comes here, also one that needs no change.
func (r *report) addConflicts(k *keyPlan) {
	r.selected.add(k.key)
	review := k.Review(r.OnConflict)
	r.Resolved += int64(review.Resolved)
	r.Superseded += int64(review.Superseded)
	r.LostInCopy += int64(review.LostInCopy)
	for _, f := range review.Overwritten {
		r.addOverwritten(k, f)
	}
	for _, f := range review.Collisions {
		r.Collisions++
		list := &r.collisions
		if f.Cause == rules.CauseUnread {
			list = &r.unread
		}
		list.add(k.d.number, k.key, func() Part { return describe(f) })
	}
	for _, f := range review.Conflicts {
		r.Conflicts++
		r.prefixOf(k.key).Conflicts++
		if f.Mergeable {
			r.Mergeable++
		}
		r.conflicts.add(k.d.number, k.key, func() Part {
			p := describe(f)
			if !f.Mergeable {
				p.Merged = nil
			}
			return p
		})
	}
}

// addOverwritten reports a part that a merge leaves to others.
func (r *report) addOverwritten(k *keyPlan, f rules.Finding) {
	r.Overwritten++
	if f.Cause == rules.CauseOutlived {
		r.Outlived++
	}
	p := nameOf(f)
	p.Key = string(k.key)
	kind := kindOf(&p)
	if r.overwritten[kind] == nil && len(r.overwritten) >= mostPaths {
		kind = kindOfPart{cause: f.Cause}
	}
	if r.overwritten[kind] == nil {
		r.overwritten[kind] = &sample{limit: r.keys.limit}
	}
	r.overwritten[kind].add(k.d.number, k.key, func() Part { return describe(f) })
}
