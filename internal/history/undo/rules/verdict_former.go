package rules

import "github.com/kevydb/kevy/state"

// planFormerKey is the verdict of Keep and Overwrite. It plans the former values of the claimed
// parts that nobody else has touched. With overwrite it plans those of all claimed parts.
func (v *verdict) planFormerKey(overwrite bool) {
	// After "SET k v EX 10, bad PERSIST k" and ten seconds, the key would have expired, so the undo
	// deletes it. A key that somebody has created again is not that key, and stays. If others have
	// written to the key since the PERSIST, only Overwrite deletes it, and Keep goes on below.
	if ttl := v.claimedPart(TTLPart); ttl != nil && Passed(ttl.former.TTL, v.now) {
		if !v.found.Exists || v.recreated {
			v.leaveExpiredKey()
			return
		}
		if written := v.othersChangedAt > ttl.claims[0]; !written || overwrite {
			v.discards, v.discardsAllFrom = written, ttl.claims[0]
			v.planExpiry()
			return
		}
	}

	// As a rule, each part is decided by itself.
	if !v.recreated {
		v.planFormerValues(overwrite)
		if oneType := v.planType(); oneType {
			v.planFormerTTL(overwrite)
			return
		}
	}

	// The key was created again, or has another type. So it stays or is replaced as a whole.
	switch {
	case !overwrite:
		v.leaveNewKey()
	case v.differsFromFormer():
		v.replaceNewKey()
	default:
		// After "SET k 1, bad DEL k, SET k 1", Overwrite has nothing to write. The last SET counts as
		// discarded all the same, so that a later undo of its client does not delete k.
		// With v.discards set, discardedEntries records each touched part that is takenBack.
		v.leaveKey(takenBack)
		v.discards = true
	}
}

// planFormerValues plans the former value of each claimed part but the TTL. After "bad HSET h a 1 b
// 1, HSET h b 2", Keep restores a and leaves b. With overwrite, b goes back too, and the verdict
// notes that it discards somebody's change.
func (v *verdict) planFormerValues(overwrite bool) {
	for p := range v.claimedValueParts {
		switch {
		case !v.isTouched(p):
			v.planValue(p, p.former)
		case overwrite:
			v.planValue(p, p.former)
			v.discards = true
		default:
			v.leavePart(p)
		}
	}
}

// differsFromFormer reports whether any claimed part lacks its former value in the found key.
func (v *verdict) differsFromFormer() bool {
	for p := range v.claimedParts {
		if !v.hasFormer(p) {
			return true
		}
	}
	return false
}

// planFormerTTL plans the key's TTL for Keep or Overwrite, after its value and type are planned. A
// claimed TTL goes back like any other part.
func (v *verdict) planFormerTTL(overwrite bool) {
	// A key that comes back gets the TTL that it had last, unless a claim says otherwise.
	willExist := v.newType != state.TypeNone
	if !v.found.Exists && willExist {
		v.newTTL = v.lastTTL
	}

	switch ttl := v.claimedPart(TTLPart); {
	case ttl == nil:
		// The TTL is not claimed.
	case v.found.Exists && !willExist:
		v.judgeEndingTTL(overwrite)
	case overwrite || v.canRestoreTTL(ttl):
		// The former TTL returns. After "bad EXPIRE k 5, EXPIRE k 60", that discards the second EXPIRE.
		v.discards = v.discards || v.isTouched(ttl)
		if willExist {
			v.newTTL = ttl.former.TTL
		}
	case ttl.former.TTL == v.newTTL || (!willExist && len(v.conflicts) > 0):
		// The TTL is as it was, or its missing key is reported already.
		v.outcomes[ttl.number] = v.outcomeWithoutConflict(ttl)
	default:
		// Keep neither replaces somebody else's TTL, nor sets one that has passed.
		v.addConflict(ttl)
	}

	// Nothing comes back only to expire.
	if Passed(v.newTTL, v.now) {
		v.leaveKey(harmless)
		v.judgeEndingTTL(overwrite)
	}
}

// judgeEndingTTL judges the TTL of a key that is missing after the undo. The TTL goes with the key,
// so it causes no conflict. But the transaction that set it must stay if others have built on it:
// in "bad EXPIRE k 9, RENAME k j, bad SET k x", the TTL lives on in j.
func (v *verdict) judgeEndingTTL(overwrite bool) {
	ttl := v.claimedPart(TTLPart)
	if ttl != nil && !overwrite && v.isTouched(ttl) && v.outcomeWithoutConflict(ttl) == blocking {
		v.outcomes[ttl.number] = blocking
	}
}

// canRestoreTTL reports whether a claimed TTL can go back without a conflict.
func (v *verdict) canRestoreTTL(ttl *partHistory) bool {
	return !v.isTouched(ttl) && !Passed(ttl.former.TTL, v.now)
}

// leaveExpiredKey leaves a key as it is whose former TTL has passed, and that is gone or new.
//
// That is harmless, unless others have written to it after that TTL. In "bad PERSIST k", the former
// deadline, "APPEND k x, bad RENAME k j", the x is only in j. So the RENAME has to stay.
func (v *verdict) leaveExpiredKey() {
	v.leaveKey(harmless)
	if v.recreated || !v.mergedKeyLives() {
		return
	}
	for p := range v.claimedValueParts {
		if v.isTouched(p) {
			v.outcomes[p.number] = v.outcomeWithoutConflict(p)
		}
	}
}

// leaveNewKey leaves a key as it is that somebody has created again, or has given another type. The
// whole key is one conflict, unless all claimed parts have their former values.
//
// After "SET k 1, bad DEL k", "SET k 2" is such a conflict. "SET k 1" is none: each part's outcome
// then says whether that was a repair, so that the rest of the bad transaction can be taken back.
func (v *verdict) leaveNewKey() {
	v.leaveKey(blocking)
	v.cause = CauseType
	if v.recreated {
		v.cause = CauseCreatedAgain
	}
	v.keyIsConflict = v.differsFromFormer()
	if !v.keyIsConflict {
		for p := range v.claimedParts {
			v.outcomes[p.number] = v.outcomeWithoutConflict(p)
		}
	}
}

// replaceNewKey plans to discard a key that somebody has created again, or has given another type.
// In its place comes a key with the claimed parts of the original key, at their former values.
//
// After "HSET k a 1, bad DEL k, RPUSH k x", Overwrite deletes the list and writes {a: 1}. end is
// the index at which the original key has ended, here that of the DEL.
func (v *verdict) replaceNewKey() {
	typ, end := v.originalKey()
	v.planNoKey()
	v.discards, v.discardsAllFrom = true, end

	// Parts whose first claim is after the end have belonged to a later key of this name.
	for p := range v.claimedValueParts {
		if former := p.former.liveAt(v.now); former.Exists && p.Type == typ && p.claims[0] <= end {
			v.newType = typ
			v.edits = append(v.edits, edit{p, v.found.read(p.Part), former})
		}
	}
	if ttl := v.claimedPart(TTLPart); ttl != nil && ttl.claims[0] <= end && v.newType != state.TypeNone {
		v.newTTL = ttl.former.TTL
	}
}

// originalKey finds the key that Overwrite brings back, if several keys have had this name one
// after the other. That is the first key that has lost a part to a matching change. typ is its
// type, or TypeNone if no claimed part had a value. end is the index of the change with which that
// key makes way for another one, or t.changes.len().
//
// Overwrite discards all changes from end on, and restores the parts first claimed up to end.
// After "HSET k a 1, bad DEL k, RPUSH k x, bad LPOP k", typ is hash and end is the DEL. After
// "HSET k a 1 b 1, bad HDEL k a, DEL k, RPUSH k x", end is the RPUSH, so the DEL still holds for b.
func (t *trial) originalKey() (typ state.Type, end int) {
	typ, first := t.firstLoss()

	// Look at each later creation of the key, and at the change before it, which has removed the key.
	previous := first
	for i := first + 1; i < t.changes.len(); i++ {
		switch c := t.changes.at(i); {
		case c.undone.all:
			continue // the change counts as never made, so it is no previous change either
		case !c.createsKey():
			// The key goes on.
		case t.exactly(previous).IsOpen() && !c.IsOpen():
			return typ, previous // somebody else has created what a matching change had deleted
		case typeOf(c.Effect.Op) != typ || t.changes.at(previous).Role == Expiry:
			return typ, i // a key of another type, or one after an expiry, is a new key
		}
		previous = i
	}
	return typ, t.changes.len()
}

// firstLoss returns the type and the index of the oldest claim on a part that had a value. After
// "bad SET k x, DEL k, SADD k a, bad DEL k", those are the set and the last DEL. If matching
// changes have only created parts, it returns TypeNone and the oldest claim of all, or
// t.changes.len() without any. Claims on the TTL don't count.
func (t *trial) firstLoss() (typ state.Type, first int) {
	first = t.changes.len()
	for p := range t.claimedValueParts {
		noLossYet := typ == state.TypeNone
		if p.former.Exists && (noLossYet || p.claims[0] < first) {
			typ, first = p.Type, p.claims[0]
		} else if noLossYet {
			first = min(first, p.claims[0]) // this claim has only created its part
		}
	}
	return typ, first
}
