package undo

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/history/undo/rules"
)

// report fills in a Result while the keys are written.
type report struct {
	*Result

	keys, conflicts, overwritten, collisions sample
	// unread has the collisions that need a command from the user. They come first, so that the
	// others can't crowd them out.
	unread   sample
	examples sample // see isExample

	prefixes   map[string]*PrefixCount
	lastPrefix *PrefixCount // keys come in order, so most have the prefix of the one before
}

// mostPrefixes is the number of prefixes that are counted one by one.
const mostPrefixes = 1000

func newReport(result *Result, q *Request) *report {
	s := sample{limit: cmp.Or(q.Count, DefaultCount)}
	return &report{
		Result: result, prefixes: map[string]*PrefixCount{},
		keys: s, conflicts: s, overwritten: s, collisions: s, unread: s, examples: sample{limit: All},
	}
}

// close puts the lists into the result.
func (r *report) close() {
	r.FirstKeys, r.FirstConflicts = r.keys.first(), r.conflicts.first()
	r.FirstOverwritten, r.FirstCollisions = r.overwritten.first(), append(r.unread.first(), r.collisions.first()...)
	if r.keys.limit == DefaultCount && len(r.FirstKeys) == DefaultCount && len(r.prefixes) > 1 {
		r.Examples = r.examples.first()
	}
	for _, prefix := range slices.Sorted(maps.Keys(r.prefixes)) {
		r.Prefixes = append(r.Prefixes, *r.prefixes[prefix])
	}
}

// prefixOf returns the counts of a key's prefix.
func (r *report) prefixOf(key []byte) *PrefixCount {
	prefix := key[:bytes.IndexByte(key, ':')+1]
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

// addConflicts reports what has happened to a key beside the changes of the undo.
func (r *report) addConflicts(k *keyPlan) {
	review := k.Review(r.OnConflict)
	r.Resolved += int64(review.Resolved)
	r.Superseded += int64(review.Superseded)
	r.LostInCopy += int64(review.LostInCopy)
	for _, f := range review.Overwritten {
		r.Overwritten++
		r.overwritten.add(k.d.number, k.key, func() Part { return describe(f) })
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

// sample keeps the first parts in the order of database, key and name.
type sample struct {
	limit int // or All
	parts []Part
	full  bool // the first limit parts are sorted, and later ones than these don't count
}

// mayTake reports whether a part of a key can be among the first ones.
func (s *sample) mayTake(db int, key []byte) bool {
	if !s.full {
		return true
	}
	last := &s.parts[s.limit-1]
	return db < last.DB || (db == last.DB && string(key) <= last.Key)
}

// add adds a part of a key. It calls describe only if the part can be among the first ones.
func (s *sample) add(db int, key []byte, describe func() Part) {
	if !s.mayTake(db, key) {
		return
	}
	p := describe()
	p.DB, p.Key = db, string(key)
	s.parts = append(s.parts, p)
	if s.limit != All && len(s.parts)/2 >= s.limit {
		s.parts, s.full = s.first(), true
	}
}

// first returns the first parts in their order.
func (s *sample) first() []Part {
	slices.SortFunc(s.parts, func(a, b Part) int {
		return cmp.Or(a.DB-b.DB, strings.Compare(a.Key, b.Key), strings.Compare(a.Kind, b.Kind),
			strings.Compare(a.Name, b.Name), strings.Compare(a.Path, b.Path))
	})
	if s.limit == All {
		return s.parts
	}
	return s.parts[:min(len(s.parts), s.limit)]
}
