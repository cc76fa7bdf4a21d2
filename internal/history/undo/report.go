package undo

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kevydb/kevy/state"
)

// report fills in a Result while the keys are written.
type report struct {
	*Result

	keys, conflicts, overwritten, collisions sample

	prefixes   map[string]*PrefixCount
	lastPrefix *PrefixCount // keys come in order, so most have the prefix of the one before
}

// mostPrefixes is the number of prefixes that are counted one by one.
const mostPrefixes = 1000

func newReport(result *Result, q *Request) *report {
	s := sample{limit: cmp.Or(q.Count, DefaultCount)}
	return &report{
		Result: result, prefixes: map[string]*PrefixCount{},
		keys: s, conflicts: s, overwritten: s, collisions: s,
	}
}

// close puts the lists into the result.
func (r *report) close() {
	r.FirstKeys, r.FirstConflicts = r.keys.first(), r.conflicts.first()
	r.FirstOverwritten, r.FirstCollisions = r.overwritten.first(), r.collisions.first()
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

// addRestored reports a deleted key that has come back as it was.
func (r *report) addRestored(db int, former keyState) {
	key := former.entry.Key()
	r.Keys++
	r.prefixOf(key).Keys++
	r.keys.add(db, key, func() Part {
		text := describeKey(former)
		return Part{Kind: "key", Former: text, Merged: text}
	})
}

// addChanges reports a key that its final verdict changes.
func (r *report) addChanges(k *keyPlan) {
	v, db := k.final, k.d.number
	r.Keys++
	r.prefixOf(k.key).Keys++
	if v.expired {
		r.Expired++
		r.keys.add(db, k.key, func() Part { return Part{Kind: "key", Found: describeKey(v.found)} })
		return
	}
	if v.forced && v.fresh {
		r.keys.add(db, k.key, func() Part { return v.describe(nil) })
		return
	}

	for i := range v.back {
		r.keys.add(db, k.key, func() Part { return v.describe(v.back[i].trace) })
	}
	if v.typ != state.TypeNone && v.ttl != v.found.ttl() {
		r.keys.add(db, k.key, func() Part {
			ttl := cmp.Or(v.claimedTrace(ttlPart), &trace{partID: ttlPart, former: ttlValue(v.ttl)})
			return v.describe(ttl)
		})
	}
}

// addTransactions reports a batch that has been decided. It also finds the transactions that other
// policies would keep, which addConflicts needs.
func (r *report) addTransactions(b *batch) {
	for _, policy := range []Policy{Keep, Merge} {
		if policy != r.OnConflict {
			b.findStaying(policy, nil)
		}
	}
	for _, tx := range b.transactions {
		if tx.stays[r.OnConflict] != nil {
			r.KeptTransactions++
		}
	}
}

// conflict is a part that a policy leaves as it is.
type conflict struct {
	*trace // nil: the whole key
	cause  Cause
	hold   *hindrance // with CauseTransaction
}

// conflictsOf returns the conflicts that a policy leaves on a key.
func (b *batch) conflictsOf(k *keyPlan, policy Policy) (conflicts []conflict) {
	v := k.verdict(policy)
	if v.wholeKey {
		return []conflict{{cause: v.cause}}
	}
	for _, tr := range v.conflicts {
		conflicts = append(conflicts, conflict{trace: tr, cause: cmp.Or(tr.obstacle, v.cause)})
	}
	if len(b.transactions) == 0 {
		return conflicts
	}

	own := len(conflicts)
	for _, tr := range v.traces {
		if len(tr.claims) == 0 || v.standings[tr.number] != takenBack {
			continue
		}
		if hold := b.holdOnPart(k, tr, policy); hold != nil && !v.hasFormer(tr) {
			conflicts = append(conflicts, conflict{tr, CauseTransaction, hold})
		}
	}

	// A key that a staying transaction has created or deleted is one conflict.
	if own == 0 && len(conflicts) > 0 && (!v.found.exists || v.typ == state.TypeNone) {
		return []conflict{{nil, CauseTransaction, conflicts[0].hold}}
	}
	return conflicts
}

// holdOnPart returns a hindrance that keeps a matching change of a part in force, or nil. A change
// that somebody else has overwritten is the cause of a conflict, but none itself.
func (b *batch) holdOnPart(k *keyPlan, tr *trace, policy Policy) *hindrance {
	v := k.verdict(policy)
	for _, index := range slices.Backward(tr.claims) {
		if v.merges && v.overwritten(tr, index) {
			return nil
		}
		if hold := b.holdOn(claimRef{k, tr, index}, policy); hold != nil {
			return hold
		}
	}
	if policy == b.req.OnConflict && k.final != nil && k.final.trial == k.rest {
		if rest := k.rest.claimedTrace(tr.partID); rest != nil && k.final.standings[rest.number] == inTheWay {
			return &hindrance{why: "a later transaction that stays has changed the key too"}
		}
	}
	return nil
}

// isOverwritten reports whether a merge leaves a part as somebody else has replaced it.
func (v *verdict) isOverwritten(tr *trace) bool {
	return v.merges && slices.ContainsFunc(tr.claims, func(index int) bool { return v.overwritten(tr, index) })
}

// addConflicts reports what has happened to a key beside the changes of the undo.
func (r *report) addConflicts(b *batch, k *keyPlan) {
	if v := k.verdict(r.OnConflict); !v.shared && !v.wholeKey && len(v.conflicts)+len(b.transactions) == 0 {
		return // nobody else has touched the key
	}
	kept, unmerged := b.conflictsOf(k, Keep), b.conflictsOf(k, Merge)
	var left []conflict
	switch r.OnConflict {
	case Keep:
		left = kept
	case Merge:
		left = unmerged
		r.addOverwritten(k)
	case Overwrite:
		// It leaves no conflicts.
	}
	r.Resolved += int64(max(len(kept)-len(left), 0))
	r.addCollisions(k)

	if len(left) == 0 {
		return
	}

	// A conflict that a merge leaves too is described with the cause that the merge has.
	obstacles := map[*trace]conflict{}
	for _, c := range unmerged {
		obstacles[c.trace] = c
	}
	for _, c := range left {
		obstacle, stays := obstacles[c.trace]
		if whole := c.trace == nil || len(unmerged) == 1 && unmerged[0].trace == nil; whole && len(unmerged) > 0 {
			obstacle, stays = unmerged[0], true
		}
		if stays && obstacle.cause != CauseTransaction {
			c.cause, c.hold = obstacle.cause, nil
		}
		r.addConflict(k, c, !stays)
	}
}

func (r *report) addConflict(k *keyPlan, c conflict, mergeable bool) {
	r.Conflicts++
	r.prefixOf(k.key).Conflicts++
	if mergeable {
		r.Mergeable++
	}
	r.conflicts.add(k.d.number, k.key, func() Part {
		p := k.verdict(Merge).describe(c.trace)
		p.Mergeable, p.Cause, p.Detail = mergeable, c.cause, details[c.cause]
		if !mergeable {
			p.Merged = nil
		}
		if c.hold != nil {
			p.Detail = c.hold.sentence()
		}
		return p
	})
}

// sentence explains why a part stays.
func (h *hindrance) sentence() string {
	if h.key == nil {
		return h.why
	}
	return fmt.Sprintf("its transaction also changed the key %.100q, which %s", h.key, h.why)
}

// addOverwritten reports the parts of a merged key that others have replaced with another value.
func (r *report) addOverwritten(k *keyPlan) {
	v := k.verdict(Merge)
	for _, tr := range v.traces {
		if v.isOverwritten(tr) && !v.mergesToFormer(tr) {
			r.Overwritten++
			r.overwritten.add(k.d.number, k.key, func() Part { return v.describe(tr) })
		}
	}
}

// addCollisions reports the signs that an application has given out an id twice: a counter that
// began again, or a deleted key that was created again with other values.
func (r *report) addCollisions(k *keyPlan) {
	v := k.verdict(Merge)
	add := func(tr *trace, cause Cause) {
		r.Collisions++
		r.collisions.add(k.d.number, k.key, func() Part {
			p := v.describe(tr)
			p.Cause, p.Detail = cause, details[cause]
			return p
		})
	}
	createdTwice := false
	for tr := range v.valueTraces {
		if tr.countedTwice {
			add(tr, CauseCounter)
		}
		createdTwice = createdTwice || v.recreated && tr.replacedAt > tr.claims[0] && tr.former.exists &&
			v.found.read(tr.partID).exists && !v.hasFormer(tr)
	}
	if createdTwice {
		add(nil, CauseCreatedTwice)
	}
}

// sample keeps the first parts in the order of database, key and name.
type sample struct {
	limit int // or All
	parts []Part
	full  bool // the first limit parts are sorted, and later ones than these don't count
}

// add adds a part of a key. It calls describe only if the part can be among the first ones.
func (s *sample) add(db int, key []byte, describe func() Part) {
	if s.full {
		if last := &s.parts[s.limit-1]; db > last.DB || db == last.DB && string(key) > last.Key {
			return
		}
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
			strings.Compare(a.Name, b.Name))
	})
	if s.limit == All {
		return s.parts
	}
	return s.parts[:min(len(s.parts), s.limit)]
}
