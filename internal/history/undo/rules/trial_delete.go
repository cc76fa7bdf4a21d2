package rules

import (
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// runDeletion runs a DEL. Somebody else's DEL deletes the merged key, and a matching one claims the
// parts that it has removed. A DEL that is undone or kept on some parts is run part by part.
func (t *trial) runDeletion(c *Change) error {
	f, uniform := t.mainFate()
	switch {
	case !c.existed:
		return nil // only an undo logs the DEL of a missing key, to get a frame for its record
	case f == repeated && uniform:
		return t.repeatDeletion(c)
	case f == skipped: // the DEL is undone on all parts, so this fate is always uniform
		// Ten seconds after "bad EXPIRE k 10, PERSIST k", an undo of the PERSIST deletes k. That DEL is
		// an expiry by the bad TTL. So the EXPIRE claims the parts, and its own undo brings them back.
		if at, ok := t.lastTTLClaim(); ok && c.ByUndo() && Passed(t.exactly(at).ttlAfter, c.ttlTime()) {
			t.claimRest(at, partSet{})
		}
		t.leaveOut(c)
		return nil
	}

	parts := t.partsDeletedBy(c)
	if uniform {
		// This bad DEL claims all parts, so the next one finds only those that are written from now on.
		t.allClaimed = true
		t.written, t.isWritten = nil, nil
	}

	for _, id := range parts {
		switch t.fateOn(id) {
		case claimed:
			t.claim(id, t.running)
		case repeated:
			t.touch(id, c)
			if err := t.removePart(id); err != nil {
				return err
			}
		case skipped:
			// The merged key keeps the part.
		}
	}
	t.leaveOut(c)
	return nil
}

// partsDeletedBy returns the parts that the running DEL c removes, some perhaps twice. The TTL is
// among them if the logged or the merged key has one.
//
// The first bad DEL removes the parts of the merged key, and those that bad writes have added,
// which are in t.written. After it, t.allClaimed is set, and t.written has the parts that anybody
// has written since. So in "bad DEL h, HSET h a 1, bad DEL h", the second DEL removes only a.
func (t *trial) partsDeletedBy(c *Change) []Part {
	parts := t.written
	if !t.allClaimed {
		parts = t.mergedKey().appendParts(parts)
	}
	if c.FoundTTL() || t.mergedKey().TTL() != state.NoDeadline {
		parts = append(parts, TTLPart)
	}
	return parts
}

// repeatDeletion applies somebody else's DEL to the merged key. That touches all parts.
func (t *trial) repeatDeletion(c *Change) error {
	t.deletedAt = t.running
	for typ := range t.clearedAt {
		t.clearedAt[typ] = t.running
	}
	// After "bad SET k 1" on a new key, a single DEL k is a repair. A DEL in a transaction is not.
	if c.InTransaction {
		t.deletedInTransactionAt = t.running
	}

	// The merged key and the logged one are both gone, so their differences no longer matter. Nor
	// does an earlier obstacle, unless the DEL is one itself, as that of a RENAME is.
	if c.obstacle() == "" {
		t.obstacle = ""
	}
	t.list, t.stream = nil, streamMerge{}
	t.valueDiverged = false
	return t.fold(effect.Del)
}

// runExpiry runs the removal of the logged key, or of some of its fields, after their TTL has
// passed. The merged key has TTLs of its own, and may live on.
func (t *trial) runExpiry(c *Change) error {
	if c.Effect.Op != effect.Del {
		return t.expireFields(c) // fields expire with an HDEL
	}

	// Whose work the expiry is depends on the change that has set the logged TTL.
	setter := t.changes.at(t.loggedTTLSetAt)
	merged, ttl := t.mergedKey(), t.claimedPart(TTLPart)
	formerHasExpired := ttl != nil && Passed(ttl.former.TTL, c.ttlTime())
	claimedAt, ttlIsBad := t.lastTTLClaim()
	switch {
	case t.loggedTTLIsUndone():
		// An earlier undo took back "bad EXPIRE h 10", and with it the expiry. If that undo left some
		// fields as conflicts, the EXPIRE is still open, and claims them again.
		if setter.IsOpen() {
			t.claimRest(t.loggedTTLSetAt, setter.undone)
		}
	case ttlIsBad:
		// Nobody else has set the TTL since its last claim. After "bad EXPIRE k 10", the loss of
		// the key is the work of that change. So the EXPIRE claims all unclaimed parts.
		t.claimRest(claimedAt, partSet{})
		t.emptied = true
	case t.recreated && !formerHasExpired:
		// After "bad DEL k, SET k v EX 10", the expiry is the work of the other client. The claims
		// stay, so that Overwrite can bring the former key back.
		return t.repeatDeletion(c)
	case !merged.Exists || Passed(merged.TTL(), c.ttlTime()):
		// The key would have expired anyway, so nothing is left to undo.
		t.trialNotes = trialNotes{}
		return t.fold(effect.Del)
	}

	// Only the logged key has expired.
	t.leaveOut(c)
	return nil
}

// lastTTLClaim returns the index of the matching change that is to blame if the key expires now,
// such as "bad EXPIRE k 10". ok is false if the TTL has no claim, or if somebody else has set the
// TTL since its last claim.
func (t *trial) lastTTLClaim() (index int, ok bool) {
	ttl := t.claimedPart(TTLPart)
	if ttl == nil {
		return 0, false
	}
	return ttl.lastClaim(), ttl.lastClaim() >= t.othersSetTTLAt
}

// expireFields runs the HDEL of fields that have expired in the logged key. It removes them from
// the merged key only if their TTL has passed there too. After "bad HEXPIRE h 10 FIELDS 1 a", the
// merged field has no TTL, and stays.
func (t *trial) expireFields(c *Change) error {
	for _, name := range c.Effect.Args[1:] {
		id := Part{state.TypeHash, string(name)}
		if Passed(t.mergedKey().read(id).TTL, c.ttlTime()) {
			if err := t.removePart(id); err != nil {
				return err
			}
		}
	}
	return nil
}

// expireMergedKey deletes the merged key if its TTL has passed at the time of the change c.
func (t *trial) expireMergedKey(c *Change) error {
	if !Passed(t.mergedKey().TTL(), c.ttlTime()) {
		return nil
	}

	// After "bad PERSIST k", the logged key has its parts only thanks to that change. They need a
	// claim, so that a merge removes them. Of several claims on the TTL, the oldest gets the parts:
	// that change has replaced the former TTL, and a later "bad EXPIRE k 99" has not.
	if ttl := t.claimedPart(TTLPart); ttl != nil {
		t.claimRest(ttl.claims[0], partSet{})
	} else if c.ttlBefore != t.mergedKey().TTL() {
		// In "EXPIRE h 9, bad HDEL h a, HDEL h last", the logged key ends early, so no expiry is logged.
		// The former a has expired all the same, and must not return into a later h.
		for p := range t.claimedParts {
			if hasNames(p.Type) {
				p.former = Value{}
			}
		}
	}
	if c.existed {
		t.outlivedAt = t.running
	}
	return t.deleteMergedKey()
}
