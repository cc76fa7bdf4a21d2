package rules

import (
	"maps"
	"slices"

	"github.com/kevydb/kevy/log/effect"
)

// discardedEntries returns the entries of a record that say which changes of others are lost by
// Overwrite. An entry names a change and parts. It stands for all changes of these parts from that
// change up to the undo, so a million lost increments need one entry.
//
// After "bad HSET h a 1, HINCRBY h a 1, HINCRBY h a 1", the one entry names the HSET and a.
func (v *verdict) discardedEntries() (entries []recordEntry) {
	if !v.discards {
		return nil
	}

	// Overwrite replaces or deletes the whole key. An entry without parts stands for all parts.
	if v.discardsAllFrom < v.changes.len() {
		entries = append(entries, recordEntry{id: v.exactly(v.discardsAllFrom).ID})
	}

	// A part that gets its former value loses all that others did to it since its first claim.
	partsFrom := map[int][]Part{}
	for p := range v.claimedParts {
		if first := p.claims[0]; first < v.discardsAllFrom && v.isTouched(p) && v.outcomes[p.number] == takenBack {
			partsFrom[first] = append(partsFrom[first], p.Part)
		}
	}

	// After "bad HSET h a 1, DEL h", Overwrite brings h back with the TTL that it had last. So the
	// DEL is lost on the TTL too, although no matching change has claimed the TTL.
	returns := len(partsFrom) > 0 && !v.found.Exists && v.deletedAt > 0
	if returns && v.claimedPart(TTLPart) == nil {
		partsFrom[v.deletedAt] = append(partsFrom[v.deletedAt], TTLPart)
	}
	for _, index := range slices.Sorted(maps.Keys(partsFrom)) {
		entries = append(entries, recordEntry{v.exactly(index).ID, partsFrom[index]})
	}
	return entries
}

// maxDiscards limits the product of the discarded parts and the deletions of their key, because
// each deletion has to be marked as undone on each part.
const maxDiscards = 1 << 20

// applyDiscards marks the changes as undone that an earlier undo with Overwrite has discarded. Each
// entry stands for all changes of its parts, from the change that it names up to that undo. Beyond
// maxDiscards, applyDiscards changes nothing and returns false.
//
// After "bad SET n 0, INCR n, undo with Overwrite", no later merge may repeat the INCR. The undo's
// own writes are m.changes[u.from:u.to]. u.oldest is lowered to the first discarded change.
func (m *composer) applyDiscards(u *earlierUndo, entries []recordEntry) bool {
	changes := m.changes
	partFrom, allFrom, oldest := m.discardStarts(u, entries)

	// partFrom has the index from which each part is discarded. From allFrom on, all parts are.
	// Count the work first: each DEL before allFrom needs a mark for each discarded part.
	// A single DEL is always allowed, even beyond maxDiscards.
	marks := 0
	for i := oldest; i < allFrom; i++ {
		if changes[i].Effect.Op == effect.Del {
			marks += len(partFrom)
		}
	}
	if marks > max(maxDiscards, len(partFrom)) {
		return false
	}

	// A change that is discarded as a whole joins those that the undo took back. Each write of the
	// undo gets that list, by which a trial recognizes the list elements that the undo has pushed
	// again.
	tookBack := changes[u.from].tookBack
	for i := oldest; i < u.from; i++ {
		c := &changes[i]
		if c.Role == Expiry {
			continue // the merged key has TTLs of its own
		}
		if parts, whole := c.discardedParts(i, partFrom); whole || i >= allFrom {
			c.markUndone(nil)
			tookBack = append(tookBack, recordEntry{id: c.ID})
		} else if len(parts) > 0 {
			c.markUndone(parts)
		}
	}
	for i := u.from; i < u.to; i++ {
		changes[i].tookBack = tookBack
	}
	u.oldest = min(u.oldest, oldest)
	return true
}

// discardStarts finds where the changes begin that the earlier undo u has discarded with Overwrite.
// entries are from its record. partFrom has that index for each part that they name. From allFrom
// on, changes are discarded on all parts. If none are, allFrom is u.from, the index of the undo's
// own first write. oldest is the lowest index that an entry names.
func (m *composer) discardStarts(u *earlierUndo, entries []recordEntry) (partFrom map[Part]int, allFrom, oldest int) {
	changes := m.changes
	partFrom = map[Part]int{}
	oldest, allFrom = u.from, u.from
	for _, entry := range entries {
		index := m.indexOf[entry.id]
		oldest = min(oldest, index)
		if entry.parts == nil {
			allFrom = index
		}
		for _, id := range entry.parts {
			partFrom[id] = index
		}
	}

	// SET on a hash is a DEL and a SET with one ID, and indexOf gives the DEL. Overwrite has replaced
	// the string, which begins with the SET. The DEL has ended the hash before, so only the entries
	// with parts apply to the DEL. After "HSET h a 1 b 1, bad HSET h a 2, SET h x", Overwrite
	// restores only a. So the DEL must stay in force on b.
	if allFrom < u.from && changes[allFrom].Effect.Op == effect.Del && changes[allFrom+1].ID == changes[allFrom].ID {
		allFrom++
	}
	return partFrom, allFrom, oldest
}

// discardedParts returns the parts on which Overwrite has discarded the change, which has the given
// index. partFrom has for each overwritten part the index of its first discarded change. whole
// reports that nothing is left of the change.
//
// If only the field a was overwritten, HSET h a 1 b 2 is discarded on a, and HSET h a 1 as a whole.
func (c *Change) discardedParts(index int, partFrom map[Part]int) (parts []Part, whole bool) {
	isDiscarded := func(id Part) bool {
		from, overwritten := partFrom[id]
		return overwritten && from <= index
	}

	if c.Effect.Op == effect.Del {
		// A DEL concerns every part. Of a string, list or stream, the one part is all that it removes.
		for id := range partFrom {
			if id != TTLPart && isDiscarded(id) {
				parts = append(parts, id)
				whole = whole || !hasNames(id.Type)
			}
		}
	} else {
		whole = true
		eachPartOf(&c.Effect, func(id Part, _ []byte) {
			if isDiscarded(id) {
				parts = append(parts, id)
			} else {
				whole = false
			}
		})
	}

	// What the change did to the TTL is left of it, unless the TTL was overwritten too.
	// An EXPIREAT counts even if the logged TTL stays the same: the merged key may have another.
	if isDiscarded(TTLPart) {
		return append(parts, TTLPart), whole
	}
	return parts, whole && !c.changesTTL() && !c.onlyOnTTL()
}
