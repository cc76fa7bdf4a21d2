package rules

import (
	"slices"

	"github.com/kevydb/kevy/state"
)

// partHistory is what a trial has seen of one part. A part gets a history with its first claim, or
// with an obstacle or a displaced value.
type partHistory struct {
	Part
	number   int   // its index in trial.parts
	former   Value // the merged value before the first claim
	claims   []int // the indexes of the matching changes that have changed the part, oldest first
	obstacle Cause // why this part can't be merged, or ""

	touch      touchKind // the strongest touch since the first claim; but see trial.isTouched
	replacedAt int       // the index of the last touch that has replaced the part, or 0

	barriers [Policies]int // those that earlier batches have left: see Batch.barriers

	movedIn      bool // LMOVE or SMOVE has made one of the claims
	movedInAt    int  // the index of the first such claim
	countedTwice bool // increments have gone through numbers that the part has had before

	// Only a trial by field sets these.
	carriedAt int            // the index of others' last save, if that has written a bad value again; or 0
	rebasedAt int            // the index of the last save that was repeated member by member, or 0
	members   *memberHistory // may be nil
}

// touchKind says how somebody else has changed a claimed part. Stronger kinds are greater.
type touchKind uint8

const (
	untouched touchKind = iota
	// A single command such as SET has replaced the part. That may have been a repair by hand.
	touchedPlainly
	// An increment, a push or a transaction has changed the part. It may rest on the bad value.
	builtOn
)

// keyHistory is what a trial has seen of the key as a whole. Changes of others that concern many
// parts are noted here, and not in each partHistory. The work would otherwise grow with the product
// of the changes and the parts.
type keyHistory struct {
	// The index of the last change of each kind by somebody else, or 0.
	othersChangedAt int    // any change since the first claim
	othersSetTTLAt  int    // one that has set or removed the TTL
	deletedAt       int    // a deletion of the key
	clearedAt       [8]int // for each type: a deletion, or the creation of the key with another type

	deletedInTransactionAt int // the index of the last of these deletions that was in a transaction
	outlivedAt             int // the index of the change at which the merged key has expired, but not the logged one
	loggedTTLSetAt         int // the index of the change, by anybody, that gave the logged key its TTL

	emptied   bool  // a matching change has left no key, and nothing has created it since
	newHash   bool  // a save that is left out has created the logged hash, and nobody has saved it since
	recreated bool  // somebody else has created the key while it was emptied
	lastTTL   int64 // of the logged key when it last ended; the merged one if that TTL or end is undone
}

// claim notes that the matching change with the given index has changed a part. The first claim
// saves the part's merged value as its former value, which an undo restores.
func (t *trial) claim(id Part, index int) {
	p := t.historyOf(id)
	if len(p.claims) == 0 {
		p.former = t.mergedValue(id)

		// After an obstacle, such as an overflow, the merged value is not what the part would have
		// been. Counting the part as touched makes it a conflict, so Keep does not write that value.
		if p.obstacle != "" {
			p.touch = touchedPlainly
		}
	} else if p.lastClaim() == index {
		return // the change names the part twice, as in HSET h a 1 a 2
	}

	p.claims = append(p.claims, index)

	// Remember the first bad LMOVE or SMOVE. If a worker removes the moved job, it must not move back.
	// A move that empties its source claims the source's TTL too, but has not moved that TTL anywhere.
	if id != TTLPart && t.changes.at(index).movesElement() && !p.movedIn {
		p.movedIn, p.movedInAt = true, index
	}
}

// lastClaim returns the index of the newest matching change of a claimed part.
func (p *partHistory) lastClaim() int { return p.claims[len(p.claims)-1] }

// claimRest lets the matching change with the given index claim all parts of the merged value that
// have no claim yet. It leaves out the parts in except, and those on which the change is kept.
//
// A change of the TTL needs this when the key expires: "bad EXPIRE h 10" names no field, but has
// lost them all. except has the parts on which an earlier undo has taken that EXPIRE back.
// Conversely, "bad PERSIST h" claims the fields that it has kept alive, so a merge removes them.
func (t *trial) claimRest(index int, except partSet) {
	for _, id := range t.mergedKey().appendParts(nil) {
		if t.claimedPart(id) == nil && !except.has(id) && !t.kept.partsAt(index).has(id) {
			t.claim(id, index)
		}
	}
}

// touch notes that the running change c, which stays in force, has changed a part. That matters
// only if the part is claimed. The kind of touch later tells whether a part that has its former
// value again was repaired by hand.
//
// The kinds rise from untouched over touchedPlainly to builtOn, and a part keeps its highest one.
func (t *trial) touch(id Part, c *Change) {
	p := t.claimedPart(id)
	if p == nil {
		return
	}
	// "INCREX n EX 60" builds on the value, but replaces the TTL.
	replaces := id == TTLPart || c.replaces()
	if replaces {
		// After SET n 5, an earlier overflow of n no longer matters.
		p.replacedAt, p.obstacle = t.running, ""
	}
	p.raiseTouch(c, replaces)
}

// raiseTouch raises the kind of a claimed part's touch to that of the change c. replaces says that
// c gives the part the same value whatever it was before.
func (p *partHistory) raiseTouch(c *Change, replaces bool) {
	// After a bad transfer of 50 from a to b, a lone "SET b 100" may be a repair. "DECRBY b 50" is
	// none: it spends the bad amount. So may "MULTI, SET b 100, SET c 150, EXEC", which passes the 50
	// on to c. Giving them back to a as well would double them, so that SET counts as built on.
	if replaces && !c.InTransaction {
		p.touch = max(p.touch, touchedPlainly)
	} else {
		p.touch = builtOn
	}
}

// isTouched reports whether somebody else has changed a claimed part since its first claim: by its
// name, by deleting the key, or by creating the key with another type.
//
// The last two concern many parts, so they are noted once: t.clearedAt has for each type the index
// of the last such change.
func (t *trial) isTouched(p *partHistory) bool {
	return p.touch != untouched || p.claims[0] < t.clearedAt[p.Type]
}

// isOverwritten reports whether somebody else has wiped out what the matching change with the given
// index did to a part: by replacing the part, by deleting the key, or by removing from a list an
// element that the change had pushed. For a stream, p.replacedAt notes the use of an added entry.
func (t *trial) isOverwritten(p *partHistory, index int) bool {
	if index < max(p.replacedAt, t.deletedAt) {
		return true
	}
	return p.Type == state.TypeList && t.list != nil && t.list.consumed[index]
}

// wipedAt returns the index of the last change with which somebody else has replaced a whole part
// or deleted its key, or 0. No earlier change has any effect on the part.
//
// A stream is wiped only with its key. Its replacedAt says merely that XREADGROUP, XCLAIM or XDEL
// has used an entry of a bad XADD.
func (t *trial) wipedAt(p *partHistory) int {
	if p.Type == state.TypeStream { // its replacedAt is about single entries
		return t.deletedAt
	}
	return max(p.replacedAt, t.deletedAt)
}

// claimedParts yields the histories of the parts that have a claim.
func (t *trial) claimedParts(yield func(*partHistory) bool) {
	for _, p := range t.parts {
		if len(p.claims) > 0 && !yield(p) {
			return
		}
	}
}

// claimedValueParts is claimedParts without the key's TTL.
func (t *trial) claimedValueParts(yield func(*partHistory) bool) {
	t.claimedParts(func(p *partHistory) bool { return p.Part == TTLPart || yield(p) })
}

// claimedPart returns the history of a part if the part has a claim, or else nil.
func (t *trial) claimedPart(id Part) *partHistory {
	if p := t.findHistory(id); p != nil && len(p.claims) > 0 {
		return p
	}
	return nil
}

// findHistory returns the history of a part, or nil.
func (t *trial) findHistory(id Part) *partHistory {
	if t.partsByID != nil {
		return t.partsByID[id]
	}
	if i := slices.IndexFunc(t.parts, func(p *partHistory) bool { return p.Part == id }); i >= 0 {
		return t.parts[i]
	}
	return nil
}

// fewParts is the number of histories up to which a search is cheaper than a map.
const fewParts = 8

// historyOf returns the history of a part. It adds an empty history if the part has none.
func (t *trial) historyOf(id Part) *partHistory {
	if p := t.findHistory(id); p != nil {
		return p
	}
	p := t.memory.histories.One()
	p.Part, p.number = id, len(t.parts)
	t.parts = append(t.parts, p)

	// The map begins when the histories become many, and then gets all that it lacks.
	if len(t.parts) > fewParts {
		if t.partsByID == nil {
			t.partsByID = map[Part]*partHistory{}
		}
		for _, missing := range t.parts[len(t.partsByID):] {
			t.partsByID[missing.Part] = missing
		}
	}
	return p
}
