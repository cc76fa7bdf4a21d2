package rules

import (
	"cmp"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// trial runs the changes of one key again, and leaves out the matching and the undone ones. It
// builds the merged key, and notes the history of each part that a matching change has changed.
type trial struct {
	key     []byte
	merged  *state.Keyspace // has the merged key; but see list
	changes changeList
	running int           // the index of the change that is being run; after a run, changes.len()
	current *Change       // that change
	reader  *seriesReader // see exactly
	plan    *Plan
	loaded  *state.Keyspace // if set, the trial follows the logged key there: see Plan.noteLoaded
	kept    keptChanges
	memory  *Memory
	journal *[]effect.Effect // if set, it gets each effect on the merged key: see Rewrite
	byField bool             // as in Plan

	trialNotes
}

// trialNotes is what a trial has found out so far.
type trialNotes struct {
	keyHistory
	parts     []*partHistory
	partsByID map[Part]*partHistory // nil while the parts are few
	obstacle  Cause                 // why the key can't be merged, or ""

	diverged      bool // a change has been left out, so the merged key may differ from the logged one
	valueDiverged bool // the same, apart from the TTL
	undoesCopy    bool // a removal by a full copy has been left out
	repeatsSave   bool // somebody else's save has been repeated by field

	// A deletion finds the parts in written, and unless allClaimed those of the merged key.
	allClaimed bool // a matching deletion has claimed all parts that the merged key had then
	written    []Part
	isWritten  map[Part]bool // the parts in written that saves of a series have put there

	displaced map[Part]displaced // the parts whose last change was a write with NX
	list      *listMerge         // if set, it has the elements of the merged list
	stream    streamMerge
}

// fate is what a trial does with a change on one part.
type fate uint8

const (
	repeated fate = iota // it is in force, and is applied to the merged key
	claimed              // it is left out, and the undo has to take it back
	skipped              // it is left out, because it is undone
)

// fateOn returns the fate of the running change on a part.
func (t *trial) fateOn(id Part) fate {
	switch c := t.current; {
	case c.undone.has(id):
		return skipped
	case c.Role == Matching && !t.kept.partsAt(t.running).has(id):
		return claimed
	}
	return repeated
}

// mainFate returns the fate of the running change, apart from single parts on which it is undone or
// kept. uniform reports that there are no such parts.
//
// If an earlier undo took back "bad HSET h a 1 b 1" only on a, it is claimed and not uniform.
func (t *trial) mainFate() (f fate, uniform bool) {
	c := t.current
	if c.undone.all {
		return skipped, true
	}
	kept := t.kept.partsAt(t.running)
	uniform = len(c.undone.some)+len(kept.some) == 0
	if c.Role == Matching && !kept.all {
		return claimed, uniform
	}
	return repeated, uniform
}

// run runs the changes that are new since the last call. changes has all changes of the key.
func (t *trial) run(changes []Change) error {
	for t.changes = changes; t.running < t.changes.len(); {
		c := t.changes.at(t.running)
		if c.skipTo > 0 {
			// All changes from here to before skipTo are undone increments. Running them one by one
			// would only set these two flags.
			t.diverged, t.valueDiverged = true, true
			t.running = c.skipTo
			continue
		}
		for t.current = range c.each {
			if err := t.runChange(t.current); err != nil {
				return err
			}
			t.running++
		}
	}
	return nil
}

// runChange runs one change. On each part, the change is applied to the merged key or left out, as
// its fate says.
func (t *trial) runChange(c *Change) error {
	if t.loaded != nil {
		if err := t.plan.noteLoaded(t.loaded, c); err != nil {
			return err
		}
	}

	// Up to the first change that is left out, the merged key is the logged one.
	f, uniform := t.mainFate()
	if !t.diverged && uniform && f == repeated {
		return t.apply(&c.Effect)
	}
	t.diverged = true

	// Save the TTL of a key that ends. After "bad SREM s a, SREM s b", s comes back with that TTL.
	if c.existed && !c.exists {
		t.lastTTL = c.ttlBefore
		if f == skipped || t.loggedTTLIsUndone() {
			// An earlier undo took back the key's end or that TTL, so the merged key's TTL counts.
			t.lastTTL = t.mergedKey().TTL()
		}
	}
	if c.createsKey() || !c.exists {
		t.newHash = f != repeated && c.isSave() && c.Effect.Op == effect.HSet && !t.mergedKey().Exists
	}
	if c.Role == Expiry {
		return t.runExpiry(c)
	}
	if f == repeated && uniform && t.adoptsHash(c) {
		return t.adoptHash(c)
	}

	switch f {
	case claimed:
		// After "bad DEL k", whoever else writes k next has created it again.
		t.emptied = !c.exists
	case repeated:
		// The change finds the merged key as it is at that time.
		if err := t.expireMergedKey(c); err != nil {
			return err
		}
		t.touchKey(c)
	}

	if c.Effect.Op == effect.Del {
		return t.runDeletion(c)
	}
	if err := t.runOnValue(c); err != nil {
		return err
	}
	return t.runOnTTL(c)
}

// loggedTTLIsUndone reports whether an earlier undo took back the TTL that the logged key has at
// the running change. In "bad EXPIRE k 10, undo", that holds from the EXPIRE until the undo's own
// write restores the former TTL. t.loggedTTLSetAt is the index of the change that has set the TTL.
//
// That index is 0 until a change sets a TTL, so the change there may be no setter. An undo's own
// write counts as undone too, but the TTL that it has restored is a good one.
func (t *trial) loggedTTLIsUndone() bool {
	setter := t.changes.at(t.loggedTTLSetAt)
	return setter.undone.has(TTLPart) && setter.setsTTL() && !setter.ByUndo()
}

// touchKey notes what the running change c, which stays in force, means for the key as a whole.
//
// c may be an obstacle to a merge. If c creates the key, it touches all parts of other types, which
// t.clearedAt notes by type. After "bad DEL k, RPUSH k x", the key also counts as recreated.
func (t *trial) touchKey(c *Change) {
	// Changes before the first claim don't count.
	if len(t.parts) > 0 {
		t.othersChangedAt = t.running
	}

	// A full copy does not say which commands have led to its values, so it is an obstacle. But where
	// its removals are taken back, what it has added counts as plain writes.
	if !c.copyAdds || !t.undoesCopy {
		t.obstruct(c.obstacle())
	}

	if c.createsKey() {
		// A key has one type. So a new list rules out the former fields of a hash, but not its TTL.
		for typ := range t.clearedAt {
			if typ != int(typeOf(c.Effect.Op)) && typ != int(TTLPart.Type) {
				t.clearedAt[typ] = t.running
			}
		}
		t.recreated = t.recreated || t.emptied
	}
	t.emptied = false
}

// obstruct notes why the key can't be merged. The first cause stands, and "" changes nothing.
func (t *trial) obstruct(cause Cause) { t.obstacle = cmp.Or(t.obstacle, cause) }

// runOnValue runs a change other than a DEL on each part of the value that its effect names.
//
// t.written collects the parts that a later bad DEL has to claim, and would not get from the merged
// key. A bad HSET adds its field only to the logged key. And once a bad DEL has claimed all parts
// (t.allClaimed), later ones look only at t.written.
func (t *trial) runOnValue(c *Change) (err error) {
	loaded := c.loaded
	eachPartOf(&c.Effect, func(id Part, text []byte) {
		if len(loaded) > 0 {
			done, failed := t.runSave(c, id, loaded[0], text)
			loaded, err = loaded[1:], cmp.Or(err, failed)
			if done {
				return
			}
		}

		switch t.fateOn(id) {
		case repeated:
			if t.allClaimed {
				t.noteWritten(id)
			}
			err = cmp.Or(err, t.repeat(c, id, text))
		case claimed:
			t.noteWritten(id)
			t.claim(id, t.running)
			t.leaveOut(c)
		case skipped:
			t.leaveOut(c)
		}
	})
	return err
}

// noteWritten adds a part to t.written. The saves of a series write the same parts again and again,
// and add each only once.
func (t *trial) noteWritten(id Part) {
	if t.current.inSeries {
		if t.isWritten[id] {
			return
		}
		if t.isWritten == nil {
			t.isWritten = map[Part]bool{}
		}
		t.isWritten[id] = true
	}
	t.written = append(t.written, id)
}

// runOnTTL runs what a change other than a DEL does to the key's TTL.
func (t *trial) runOnTTL(c *Change) error {
	f := t.fateOn(TTLPart)
	if c.setsTTL() {
		// A later expiry needs to know whose TTL it was.
		t.loggedTTLSetAt = t.running
	}
	switch {
	case f == claimed:
		// A bad EXPIRE claims the TTL even if it sets the same one. A bad SET has to change the TTL.
		// setsTTL excludes a matching undo that has restated the TTL only to carry its record.
		if c.changesTTL() || (c.onlyOnTTL() && c.setsTTL()) {
			t.claim(TTLPart, t.running)
		}
	case f == repeated && c.setsTTL():
		t.touch(TTLPart, c)
		t.othersSetTTLAt = t.running
		return t.setTTL(c.ttlAfter)
	case f == repeated && !c.exists:
		// In "bad EXPIRE s 9, SREM s last", the logged TTL ends with the last member, which is a touch.
		// The merged key may have more members, so its TTL is left alone.
		if ttl := t.claimedPart(TTLPart); ttl != nil {
			ttl.touch = max(ttl.touch, touchedPlainly)
		}
	}
	return nil
}

// leaveOut notes that the running change c has changed the logged value, but not the merged one.
// Lists and streams need to know how the two differ, to repeat later changes.
//
// t.undoesCopy notes that a change of a full copy is left out. What the copy has added is then no
// obstacle to a merge.
func (t *trial) leaveOut(c *Change) {
	typ, deletes := typeOf(c.Effect.Op), c.Effect.Op == effect.Del
	if typ == state.TypeList || (deletes && t.hasList()) {
		t.leaveOutOfList(c)
	}
	// Only entries of the merged stream can be lost, so without that stream there is nothing to note.
	if (typ == state.TypeStream || deletes) && t.mergedKey().Type() == state.TypeStream {
		t.stream.leaveOut(c, t.mergedKey())
	}
	t.undoesCopy = t.undoesCopy || c.Copied
	t.valueDiverged = true
}
