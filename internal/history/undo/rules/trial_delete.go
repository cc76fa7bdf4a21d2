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
		return nil // an undo has needed a frame for its record
	case f == repeated && uniform:
		return t.repeatDeletion(c)
	case f == skipped:
		t.leaveOut(c)
		return nil
	}

	// After "bad DEL h, HSET h a 1", a second bad DEL removes only a, and not all of the merged key.
	// So the first one takes the parts of the merged key and sets allClaimed. Later ones take only the
	// parts that were written since.
	parts := t.written
	if !t.allClaimed {
		parts = t.mergedKey().appendParts(parts)
	}
	if uniform {
		t.allClaimed, t.written = true, nil
	}
	if c.FoundTTL() || t.mergedKey().TTL() != state.NoDeadline {
		parts = append(parts, TTLPart)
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

// repeatDeletion applies somebody else's DEL to the merged key. That touches all parts.
func (t *trial) repeatDeletion(c *Change) error {
	t.deletedAt = t.running
	for typ := range t.clearedAt {
		t.clearedAt[typ] = t.running
	}
	t.deletedInTransaction = t.deletedInTransaction || c.InTransaction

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
	merged, ttl := t.mergedKey(), t.claimedPart(TTLPart)
	setter := &t.changes[t.ttlFrom]
	formerHasExpired := ttl != nil && Passed(ttl.former.TTL, c.TimeMS)
	switch {
	case c.Effect.Op != effect.Del:
		// Fields expire with an HDEL. For a key, setter is the change that has set the logged TTL.
		return t.expireFields(c)
	case setter.setsTTL() && setter.undone.has(TTLPart) && !setter.ByUndo():
		// The expiry was taken back with the change that set the TTL, but for the parts
		// that were conflicts then.
		if setter.IsOpen() {
			t.claimRest(t.ttlFrom, setter.undone)
		}
	case ttl != nil && ttl.lastClaim() >= t.ttlSetAt:
		// After "bad EXPIRE k 10", the loss of the key is the work of that change.
		t.claimRest(ttl.lastClaim(), partSet{})
		t.emptied = true
	case t.recreated && !formerHasExpired:
		// After "bad DEL k, SET k v EX 10", the expiry is the work of the other client. The claims
		// stay, so that Overwrite can bring the former key back.
		return t.repeatDeletion(c)
	case !merged.Exists || Passed(merged.TTL(), c.TimeMS):
		// The key would have expired anyway, so nothing is left to undo.
		t.trialNotes = trialNotes{}
		return t.fold(effect.Del)
	}
	t.leaveOut(c)
	return nil
}

// expireFields runs the HDEL of fields that have expired in the logged key. It removes them from
// the merged key only if their TTL has passed there too.
func (t *trial) expireFields(c *Change) error {
	for _, name := range c.Effect.Args[1:] {
		id := Part{state.TypeHash, string(name)}
		if Passed(t.mergedKey().read(id).TTL, c.TimeMS) {
			if err := t.removePart(id); err != nil {
				return err
			}
		}
	}
	return nil
}

// expireMergedKey deletes the merged key if its TTL has passed at the time ms.
func (t *trial) expireMergedKey(ms int64) error {
	if !Passed(t.mergedKey().TTL(), ms) {
		return nil
	}

	// After "bad PERSIST k", the logged key has its parts only thanks to that change. They need a
	// claim, so that a merge removes them.
	if ttl := t.claimedPart(TTLPart); ttl != nil {
		t.claimRest(ttl.claims[0], partSet{})
	}
	return t.deleteMergedKey()
}
