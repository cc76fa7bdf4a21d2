package rules

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/state"
)

// Finding is a part or a whole key that the report of an undo names. It is valid until its plan is
// released, or a further change is observed.
type Finding struct {
	Cause     Cause   // of a conflict or a collision
	Reason    *Reason // if set, it explains the finding better than the cause alone
	Mergeable bool    // it is a conflict that Merge resolves

	verdict *verdict
	part    *partHistory   // nil: the whole key
	member  *memberFinding // nil: the whole part
}

// Review is what has happened to a key beside the edits of the undo.
type Review struct {
	Conflicts   []Finding // the parts that the policy leaves as they are
	Overwritten []Finding // with Merge: parts on which somebody else has replaced a matching change
	Collisions  []Finding // where the application has acted on the damage
	Resolved    int       // how many more conflicts Keep would have left, without the overwritten ones
	Superseded  int       // how many of the mergeable conflicts a merge would report as overwritten
	LostInCopy  int       // how many of the overwritten parts a full copy has replaced: see leavesToCopy
}

// Expired reports whether the final verdict deletes the key because its former TTL has passed.
// REQUIRES: k.ChangesKey().
func (k *Plan) Expired() bool { return k.final.expired }

// Edits yields the parts that the final verdict changes, or the whole key if Overwrite replaces it.
// REQUIRES: k.ChangesKey().
func (k *Plan) Edits(yield func(Finding) bool) {
	v := k.final
	if v.discards && v.fresh {
		// As after "HSET k a 1, bad DEL k, RPUSH k x". A finding without a part is about the whole key.
		yield(Finding{verdict: v})
		return
	}
	for _, e := range v.edits {
		for _, f := range v.findingsOf(e) {
			if !yield(f) {
				return
			}
		}
	}

	// The TTL is not among the edits. It may change without a claim, and then needs a history for the
	// report: after "bad SREM s a, SREM s b", s comes back with the TTL that it had last.
	if v.newType != state.TypeNone && v.newTTL != v.found.TTL() {
		ttl := cmp.Or(v.claimedPart(TTLPart), &partHistory{Part: TTLPart, former: ttlValue(v.newTTL)})
		yield(Finding{verdict: v, part: ttl})
	}
}

// Review returns the conflicts and warnings of a key that has been decided under a policy.
func (k *Plan) Review(policy Policy) (r Review) {
	if k.Only != nil {
		return k.reviewOnly()
	}
	if k.first == nil {
		return r
	}
	if v := k.verdict(policy); v.othersChangedAt == 0 && !v.keyIsConflict && len(v.conflicts) == 0 && k.batch == nil {
		return r // nobody else has touched the key, so no other policy needs to be judged
	}

	// Under every policy, the report says which conflicts a merge would resolve, and how many fewer
	// there are than with Keep. So both are judged. The second argument of k.conflicts says under
	// which policy k.final was made.
	merge := k.verdict(Merge)
	ofKeep, ofMerge := k.conflicts(Keep, policy), k.conflicts(Merge, policy)
	merge.markMergeable(ofKeep, ofMerge)
	switch policy {
	case Keep:
		r.Conflicts, r.Superseded = ofKeep, merge.countSuperseded(ofKeep, merge.overwrittenParts())
	case Merge:
		merge.markMergeable(ofMerge, ofMerge)
		r.Conflicts, r.Overwritten = ofMerge, merge.overwrittenParts()
		r.Resolved = max(len(ofKeep)-len(ofMerge)-merge.countSuperseded(ofKeep, r.Overwritten), 0)
	case Overwrite:
		r.Resolved = len(ofKeep)
	}
	for _, f := range r.Overwritten {
		if slices.ContainsFunc(f.part.claims, func(index int) bool { return merge.leavesToCopy(f.part, index) }) {
			r.LostInCopy++
		}
	}
	r.Collisions = merge.collisions()
	return r
}

// countSuperseded returns how many of Keep's conflicts a merge ends only by accepting what others
// have written over the damage, as in "bad SET k 1, SET k 2". v is the verdict of Merge.
func (v *verdict) countSuperseded(ofKeep, overwritten []Finding) (n int) {
	stays := map[*partHistory]bool{nil: len(overwritten) > 0 && !v.changesKey()} // nil stands for the whole key
	for _, f := range overwritten {
		stays[f.part] = true
	}

	// A TTL that others have renewed is not reported by field, but nothing is resolved there either.
	if ttl := v.claimedPart(TTLPart); ttl != nil && v.byField && v.newTTL == v.found.TTL() {
		stays[ttl] = true
	}
	for _, f := range ofKeep {
		if f.Mergeable && stays[f.part] {
			n++
		}
	}
	return n
}

// markMergeable completes each of some conflicts with what a merge would make of it. v is the
// verdict of Merge, and ofMerge has the conflicts that Merge leaves. One of those gets the merge's
// cause, because "overflow" says more than "changed". Any other conflict is mergeable.
func (v *verdict) markMergeable(conflicts, ofMerge []Finding) {
	causes := map[*partHistory]Cause{} // nil stands for the whole key
	for _, f := range ofMerge {
		causes[f.part] = f.Cause
	}
	for i := range conflicts {
		// A conflict of the whole key overlaps with every other conflict. So a part takes the cause of
		// the whole key, and the whole key takes that of the first part that a merge leaves.
		f := &conflicts[i]
		cause := cmp.Or(causes[f.part], causes[nil])
		if f.part == nil && len(ofMerge) > 0 {
			cause = ofMerge[0].Cause
		}
		f.verdict, f.Mergeable = v, cause == ""
		// "transaction" says less than the conflict's own cause, so it does not replace that cause.
		if !f.Mergeable && cause != CauseTransaction {
			f.Cause, f.Reason = cause, nil
		}
	}
}

// conflicts returns the conflicts that a policy would leave on the key: its own, and the parts that
// stay for the sake of a transaction. decided is the policy of the final verdict. Only that policy
// can have a second trial, which may show more parts that stay.
//
// After "bad MSET a 1 b 1, INCR b", Keep has a conflict of its own on b. a could go back, but stays
// with the MSET. A finding without a part is about the whole key.
func (k *Plan) conflicts(policy, decided Policy) (list []Finding) {
	v := k.verdict(policy)
	if v.keyIsConflict {
		return []Finding{{Cause: v.cause}}
	}
	for _, p := range v.conflicts {
		list = append(list, Finding{part: p, Cause: cmp.Or(p.obstacle, v.cause)})
	}
	if k.batch == nil {
		return list
	}

	for p := range v.claimedParts {
		// Look for parts that could go back on their own, but that a transaction holds.
		if v.outcomes[p.number] != takenBack {
			continue
		}
		if reason := k.whyPartStays(p, policy, decided); reason != nil && !v.hasFormer(p) {
			list = append(list, Finding{part: p, Cause: CauseTransaction, Reason: reason})
		}
	}

	// A key that a staying transaction has created or deleted is one conflict.
	createdOrDeleted := v.newType == state.TypeNone || !v.found.Exists
	if createdOrDeleted && len(v.conflicts) == 0 && len(list) > 0 {
		return []Finding{{Cause: CauseTransaction, Reason: list[0].Reason}}
	}
	return list
}

// whyPartStays returns why a transaction keeps a matching change of a part in force under a policy,
// or nil if none does. decided is the policy of the final verdict.
//
// The report also asks about policies that the user has not chosen, and those have no second trial.
// After "bad MSET a 1 b 1, INCR b", the reason for a under Keep names the key b.
func (k *Plan) whyPartStays(p *partHistory, policy, decided Policy) *Reason {
	v := k.verdict(policy)
	for _, index := range slices.Backward(p.claims) {
		if v.merges && v.isOverwritten(p, index) {
			return nil // nothing is left of this change and the older ones, so they are no conflict
		}
		if reason := k.batch.whyKept(claim{k, p, index}, policy); reason != nil {
			return reason
		}
	}

	// The part may be a conflict only in the second trial, where a kept change has created the key.
	// After "bad DEL h" and a staying "bad HSET h b 1", Keep can't bring back the former fields.
	if policy == decided && k.final != nil && k.final.trial == k.second {
		if again := k.second.claimedPart(p.Part); again != nil && k.final.outcomes[again.number] == blocking {
			return &Reason{Why: "a later transaction that stays has changed the key too"}
		}
	}
	return nil
}

// Close returns how many of the batch's transactions stay under the decided policy. It also finds
// those that would stay under Keep and Merge, so that Plan.Review can say what a merge resolves.
// Call it once, after the last Decide.
func (b *Batch) Close(decided Policy) (staying int) {
	for _, policy := range []Policy{Keep, Merge} {
		if policy != decided {
			b.findStaying(policy, nil)
		}
	}
	for _, n := range b.Numbers {
		b.All[n].stage = inClosedBatch
		if b.All[n].stays[decided] != nil {
			staying++
		}
	}
	return staying
}

// overwrittenParts returns the parts whose former value a merge does not bring back, because
// somebody else has overwritten a matching change of them.
//
// After "SET k old, bad SET k 1, SET k 2", the merge leaves 2, and the report names k.
func (v *verdict) overwrittenParts() (list []Finding) {
	var whole []int // the findings that are not about members
	for p := range v.claimedParts {
		overwritten := slices.ContainsFunc(p.claims, func(index int) bool { return v.isOverwritten(p, index) })
		switch {
		case !v.merges:
			return nil
		case !overwritten:
			list = append(list, v.overwrittenMembers(p)...)
		case v.byField && p.Part == TTLPart && p.former.Exists && v.newTTL >= p.former.TTL:
			// Each save of a session renews its TTL, so nothing is wrong with a later one.
		case !v.mergesToFormer(p):
			whole = append(whole, len(list))
			list = append(list, Finding{verdict: v, part: p})
		}
	}

	// The causes depend on the last claims, and a series has to be read in order.
	slices.SortFunc(whole, func(a, b int) int { return list[a].part.lastClaim() - list[b].part.lastClaim() })
	for _, i := range whole {
		list[i].Cause = v.whyOverwritten(list[i].part)
	}
	return list
}

// whyOverwritten returns the cause of an overwritten part, or "" if somebody has simply changed it.
func (v *verdict) whyOverwritten(p *partHistory) (cause Cause) {
	last, now := v.exactly(p.lastClaim()), v.mergedValue(p.Part)
	switch {
	case !hasTexts(p.Type) || !last.isSave() || !now.Exists:
		return ""
	case p.claims[0] < v.outlivedAt:
		return CauseOutlived
	case v.byField && !p.former.Exists:
		return CauseNoFormer
	}
	eachPartOf(&last.Effect, func(id Part, text []byte) {
		if id.Type == state.TypeString {
			text = last.Effect.Args[1]
		}
		if id == p.Part && string(text) == now.Text {
			cause = CauseStillBad
		}
	})
	return cause
}

// collisions returns what a person has to check, because the application has acted on the damage.
// After a flush, its counter begins again at 1, and it creates job:1 again with other values. Or it
// builds a cached list again, or its consumers pass entries that come back. v is the verdict of
// Merge.
func (v *verdict) collisions() (list []Finding) {
	createdTwice := false
	for p := range v.claimedValueParts {
		if p.countedTwice {
			list = append(list, Finding{verdict: v, part: p, Cause: CauseCounter})
		}
		// As in "RPUSH q a, bad DEL q, RPUSH q a". v.list is nil if somebody has deleted q since.
		if v.merges && p.Type == state.TypeList && v.recreated && v.list != nil && v.doublesElements() {
			list = append(list, Finding{verdict: v, part: p, Cause: CauseRebuilt})
		}
		if v.merges && p.Type == state.TypeStream && v.mergedKey().Type() == p.Type {
			list = append(list, v.unreadFindings(p)...)
		}
		// As in "HSET job:1 data old, bad DEL job:1, HSET job:1 data new".
		writtenAgain := v.recreated && p.former.Exists && p.replacedAt > p.claims[0]
		if writtenAgain && v.found.read(p.Part).Exists && !v.hasFormer(p) {
			createdTwice = true
		}
	}

	// A key with a TTL is a session or a cache entry. The application writes those again on purpose.
	if createdTwice && v.found.TTL() == state.NoDeadline {
		list = append(list, Finding{verdict: v, Cause: CauseCreatedTwice})
	}
	return list
}

// Detail returns the cause of a conflict or a collision as a sentence for people.
func (f *Finding) Detail() string {
	if f.Reason != nil {
		return f.Reason.String()
	}
	return details[f.Cause]
}

// Part returns the part that the finding is about, or nil if it is about the whole key.
func (f *Finding) Part() *Part {
	if f.part == nil {
		return nil
	}
	return &f.part.Part
}

// Values returns the finding's part or key as it is now, as it was before the matching changes, and
// as a merge leaves it. A merged key or a field whose TTL has passed does not exist.
func (f *Finding) Values() (found, former, merged Value) {
	if m := f.member; m != nil {
		return m.found, m.former, m.merged
	}

	v, p := f.verdict, f.part
	mergedKey := v.mergedKey()
	mergedKey.Exists = mergedKey.Exists && !Passed(mergedKey.TTL(), v.now)
	if p == nil {
		merged = mergedKey.Summary()
		if mergedKey.Type() == state.TypeList && v.list != nil {
			merged.Collection.Len = v.list.merged.Len() // the keyspace has only a stand-in
		}
		return v.found.Summary(), v.formerSummary(), merged
	}

	if mergedKey.Exists {
		merged = v.mergedValue(p.Part)
	}
	if p.Part == TTLPart {
		// The key's former TTL is shown even if it has passed.
		return v.found.read(p.Part), p.former, merged
	}
	return v.found.read(p.Part).liveAt(v.now), p.former.liveAt(v.now), merged.liveAt(v.now)
}

// formerSummary is Key.Summary for the former key, as far as its parts are claimed. If keys of
// several types have had this name, it describes the first one.
//
// The report shows this for a finding about a whole key. A string, list or stream gives its former
// value. A hash, set or sorted set gives its type, and how many claimed parts it had.
func (v *verdict) formerSummary() (sum Value) {
	for p := range v.claimedValueParts {
		switch {
		case !p.former.Exists || (sum.Exists && p.Type != sum.Collection.Type):
			// It is no part of that key.
		case !hasNames(p.Type):
			return p.former
		case sum.Exists:
			sum.Collection.Len++
		default:
			sum = Value{Exists: true, Collection: &Collection{Type: p.Type, Len: 1}}
		}
	}
	return sum
}
