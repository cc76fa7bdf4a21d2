package rules

import (
	"slices"

	"github.com/kevydb/kevy/state"
)

// verdict is what a policy makes of a trial. It knows nothing of the other keys of transactions.
type verdict struct {
	*trial
	found Key // the logged key of now
	now   int64

	// How the found key changes.
	edits   []edit
	newType state.Type // of the key afterwards; TypeNone if there is no key then
	newTTL  int64      // of the key afterwards
	fresh   bool       // nothing is left of the found key
	expired bool       // the key is deleted, because its former TTL has passed

	// What becomes of the changes of others.
	merges          bool // they are repeated: the key becomes the merged key
	discards        bool // Overwrite discards some of them
	discardsAllFrom int  // from this index on it discards them on all parts; or changes.len()

	// What becomes of the matching changes.
	outcomes      []outcome // by the number of the part
	conflicts     []*partHistory
	keyIsConflict bool  // the whole key is one conflict
	cause         Cause // of the conflicts whose parts have no obstacle of their own
}

// outcome says what becomes of the matching changes of a part.
type outcome uint8

const (
	takenBack outcome = iota
	harmless          // they stay in force, and the rest of their transactions can be taken back
	blocking          // they stay in force, and so must the rest of their transactions
)

// edit gives a part of the value, which is not the TTL, another value.
type edit struct {
	*partHistory
	from, to Value
}

// judge returns what a policy makes of the trial. found is the logged key at the time now.
func (t *trial) judge(policy Policy, found Key, now int64) *verdict {
	v := t.memory.verdicts.One()
	*v = verdict{
		trial: t, found: found, now: now, newType: found.Type(), newTTL: found.TTL(),
		discardsAllFrom: t.changes.len(), outcomes: make([]outcome, len(t.parts)), cause: CauseChanged,
	}
	if policy != Merge {
		v.planFormerKey(policy == Overwrite)
		return v
	}

	if obstacle := v.planMergedKey(); obstacle != "" {
		return t.judgeObstructed(obstacle, found, now)
	}
	return v
}

// judgeObstructed is the verdict of Merge on a key that can't be merged. The key is treated as with
// Keep, and its conflicts name the obstacle.
func (t *trial) judgeObstructed(obstacle Cause, found Key, now int64) *verdict {
	v := t.judge(Keep, found, now)
	v.cause = obstacle
	return v
}

// planMergedKey plans the edits that turn the found key into the merged key, which the trial has
// built. Only claimed parts can differ between the two. If the key can't be merged, planMergedKey
// returns the reason, and the verdict is of no use.
func (v *verdict) planMergedKey() (obstacle Cause) {
	if v.obstacle != "" {
		return v.obstacle
	}
	merged := v.mergedKey()
	v.merges = true
	if Passed(merged.TTL(), v.now) {
		v.planExpiry()
		return ""
	}

	// A part with an obstacle of its own, such as a field that would overflow, stays as it is.
	for p := range v.claimedValueParts {
		if p.obstacle != "" {
			v.leavePart(p)
		} else {
			v.planValue(p, v.mergedValue(p.Part))
		}
	}

	// The key gets the merged TTL. If the merge leaves no key, a part that stays may still keep the
	// found key alive. After a "bad EXPIRE", that key gets its former TTL back.
	if merged.Exists {
		v.newTTL = merged.TTL()
	} else if ttl := v.claimedPart(TTLPart); ttl != nil && v.canRestoreTTL(ttl) {
		v.newTTL = ttl.former.TTL
	}

	// Such a field can't stay if the merged key is no hash.
	if !v.planType() {
		return CauseType
	}
	return ""
}

// planExpiry plans to delete the key, which would have expired by now without the matching changes.
// If the key is gone anyway, the matching changes stay in force, which does no harm.
func (v *verdict) planExpiry() {
	if !v.found.Exists {
		v.leaveKey(harmless)
		return
	}
	v.planNoKey()
	v.expired = true
}

// planNoKey replaces all that is planned by the deletion of the found key. v.fresh leads to the
// DEL, so it stays false if the key is missing anyway.
func (v *verdict) planNoKey() {
	v.newType, v.newTTL = state.TypeNone, state.NoDeadline
	v.edits, v.fresh = nil, v.found.Exists
}

// planValue plans an edit that gives a part a value, unless the found key has that value. A field
// whose TTL has passed counts as missing.
func (v *verdict) planValue(p *partHistory, target Value) {
	e := edit{p, v.found.read(p.Part).liveAt(v.now), target.liveAt(v.now)}
	if v.byField {
		e.to.Text = v.respell(e)
	}
	if e.from.equal(e.to) {
		return
	}
	if v.edits == nil {
		v.edits = v.memory.edits.Room(1)
	}
	v.edits = append(v.edits, e)
}

// planType works out the type that the key has after the planned edits, and whether anything is
// left of the found key. It returns false if the key would have parts of two types.
//
// After "SET k v, bad DEL k, bad SADD k a", the edits remove a and write the string, so the verdict
// is fresh. If somebody has added b too, b would remain beside the string, and the result is false.
func (v *verdict) planType() bool {
	typ, remaining := state.TypeNone, v.found.numParts()
	for i := range v.edits {
		switch e := &v.edits[i]; {
		case !e.to.Exists:
			remaining--
		case typ != state.TypeNone && typ != e.Type:
			return false
		default:
			typ = e.Type
		}
	}

	// If the edits only remove parts, the key keeps its type, or goes with its last part.
	if typ == state.TypeNone && remaining > 0 {
		typ = v.found.Type()
	}
	if typ == state.TypeNone {
		v.newTTL = state.NoDeadline
	}
	v.newType, v.fresh = typ, typ != v.found.Type()
	return remaining == 0 || !v.fresh // the type can change only if no found part remains
}

// leaveKey drops all that is planned, so that the key stays as it is. All parts get the outcome o.
func (v *verdict) leaveKey(o outcome) {
	v.newType, v.newTTL = v.found.Type(), v.found.TTL()
	v.edits, v.fresh = nil, false
	v.conflicts = nil
	for i := range v.outcomes {
		v.outcomes[i] = o
	}
}

// leavePart leaves a claimed part as it is. That is a conflict, unless the part has its former
// value and nothing bad has been moved from it to another key.
//
// "SET k old, bad SET k 1, SET k 2" is a conflict. With "SET k old" at the end it is none, and the
// outcome says only whether the rest of the bad transaction can be taken back.
func (v *verdict) leavePart(p *partHistory) {
	if v.hasFormer(p) && !v.hasEscaped(p) {
		v.outcomes[p.number] = v.outcomeWithoutConflict(p)
	} else {
		v.addConflict(p)
	}
}

// addConflict makes a part a conflict. Its matching changes stay, and so do their transactions.
func (v *verdict) addConflict(p *partHistory) {
	v.outcomes[p.number] = blocking
	v.conflicts = append(v.conflicts, p)
}

// hasFormer reports whether a part has its former value in the found key.
func (v *verdict) hasFormer(p *partHistory) bool {
	if p.Part == TTLPart {
		return v.found.TTL() == p.former.TTL
	}
	return v.found.read(p.Part).liveAt(v.now).equal(p.former.liveAt(v.now))
}

// mergesToFormer reports whether a part has its former value in the merged key.
func (v *verdict) mergesToFormer(p *partHistory) bool { return v.mergedValue(p.Part).equal(p.former) }

// mergedKeyLives reports whether there is a merged key whose TTL has not passed.
func (v *verdict) mergedKeyLives() bool {
	merged := v.mergedKey()
	return merged.Exists && !Passed(merged.TTL(), v.now)
}

// hasEscaped reports whether somebody else has moved to another key what a matching change wrote to
// a part. After "bad SADD s x, SMOVE s t x", s looks as it did before, but x lives on in t. What a
// matching change has only moved to the part does not count: it may have been moved back.
func (v *verdict) hasEscaped(p *partHistory) bool {
	if p.obstacle != CauseMoved && v.obstacle != CauseMoved {
		return false
	}
	return slices.ContainsFunc(p.claims, func(index int) bool {
		c := v.changes.at(index)
		// A change that leaves no key, such as "bad DEL k", has written nothing that could escape.
		return c.exists && !c.movesElement() && !c.movesKey()
	})
}

// outcomeWithoutConflict returns the outcome of a claimed part that others have touched, and that
// is no conflict. It is harmless only if their changes look like a repair by hand: after a bad
// transfer from a to b and "SET b 100" with the former value, the undo can still take back a.
func (v *verdict) outcomeWithoutConflict(p *partHistory) outcome {
	// A DEL before the part's first claim can't have used a bad value.
	deletedInTransaction := p.claims[0] < v.deletedInTransactionAt
	switch {
	case p.touch == builtOn || deletedInTransaction:
		// "DECRBY b 50" may reach the former value too, but it has spent what the transfer gave.
		// So may "MULTI, DEL b, SET c 50, EXEC". A DEL is noted for the whole key, not in p.touch.
		return blocking
	case !v.mergesToFormer(p):
		// Without the matching changes, the others' writes would not have led to the former value.
		return blocking
	case p.movedIn && p.movedInAt < v.wipedAt(p) && !p.former.Exists:
		// A bad SMOVE put a job into "doing", and a worker has removed it from there since. The job
		// is done, so it must not return to "todo". p.movedIn is set in "todo" too. But there the
		// job has a former value, and "SADD todo job" is a repair.
		return blocking
	}
	return harmless
}

// leavesToOthers reports whether the verdict leaves a claimed part as it is because somebody else
// has changed it, and not merely because the key would have expired. A second trial keeps the
// claims of such a part, so that the part stays as it is there too.
func (v *verdict) leavesToOthers(p *partHistory) bool {
	if v.outcomes[p.number] == harmless {
		// Harmless means a repair by hand, as in "bad SET k 1, SET k old", or a key that has expired.
		// A merge repeats repairs, so in a merge harmless always means an expired key.
		repaired := !v.merges && v.isTouched(p)

		// A repaired TTL is judged again instead. If the second trial kept "bad EXPIRE h 10", the
		// expiry of h would look rightful there, and that trial would forget the former fields.
		return repaired && p.Part != TTLPart
	}
	return v.outcomes[p.number] == blocking
}

// blocks reports whether the matching change with the given index can't be taken back on a part, so
// that its transaction has to stay. In a merge that is also so if somebody has overwritten the
// change, other than by a repair.
//
// After "bad MSET a 1 b 1, SET b 7", a merge has no conflict on b. But the 7 may rest on the bad
// value, so the MSET stays, on a too.
func (v *verdict) blocks(p *partHistory, index int) bool {
	if v.outcomes[p.number] == blocking || p.members.blocks(index) {
		return true
	}
	// outcomeWithoutConflict returns blocking unless the others' changes are a repair.
	return v.merges && v.isOverwritten(p, index) && v.outcomeWithoutConflict(p) == blocking
}

// changesKey reports whether the verdict changes the found key's value or TTL.
func (v *verdict) changesKey() bool { return len(v.edits) > 0 || v.fresh || v.newTTL != v.found.TTL() }
