package undo

import (
	"slices"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// trial runs the history of one key again, without the matching changes. It builds the merged key,
// and traces what has happened to each part that a matching change has touched.
type trial struct {
	key     []byte
	merged  *state.Keyspace // has the merged key; but see list
	changes []change        // those that have been run, and perhaps more
	next    int             // the index of the change that is being run
	held    map[int]partSet // by index: the parts on which matching changes stay in force
	memory  *planMemory

	traces []*trace
	index  map[partID]*trace // nil while the traces are few

	diverged      bool  // a change has been left out, so the merged key may differ from the logged one
	valueDiverged bool  // the same, apart from the TTL
	obstacle      Cause // why the key can't be merged, or ""

	// Changes of others that concern many parts at once are noted by their index, and not in each
	// trace. The work would otherwise grow with the product of the changes and the parts.
	deletedAt     int    // the last deletion of the key
	clearedAt     [8]int // for each type: the last deletion, or creation with another type
	inTransaction bool   // one of these changes was in a transaction

	swept   bool     // a matching deletion has claimed all parts
	written []partID // the claimed parts; once swept, all parts that have been written since

	emptied   bool  // a matching change has left no key, and nothing has created it since
	recreated bool  // somebody else has created the key after that
	shared    bool  // somebody else has changed some part since the first claim
	lastTTL   int64 // the TTL that the key had when it last ceased to exist

	list   *listMerge // if set, it has the elements of the merged list
	stream streamMerge
}

// trace is what has happened to one part.
type trace struct {
	partID
	number int   // its index in trial.traces
	former value // before the first claim
	claims []int // the indexes of the matching changes that have touched the part

	movedIn       bool  // LMOVE or SMOVE has made one of the claims
	touched       bool  // somebody else has changed the part since the first claim
	inTransaction bool  // one of these changes was in a transaction
	builtOn       bool  // one of them has built on the value that it found
	replacedAt    int   // the index of the last one that has replaced the part
	obstacle      Cause // why the part can't be merged, or ""
	countedTwice  bool  // increments have gone through numbers that the part has had before
}

// fate is what a trial does with a change on one part.
type fate uint8

const (
	repeated fate = iota // it is in force
	claimed              // it is left out, and the undo has to take it back
	skipped              // it is left out, because an earlier undo has taken it back or has made it
)

// fewTraces is the number of traces up to which a trial needs no index.
const fewTraces = 8

// run runs the changes that are new since the last call.
func (t *trial) run(changes []change) error {
	for t.changes = changes; t.next < len(changes); t.next++ {
		if err := t.runChange(&changes[t.next]); err != nil {
			return err
		}
	}
	return nil
}

func (t *trial) runChange(c *change) error {
	// Up to the first change that is left out, the merged key is the logged one.
	whole, uniform := t.fateOfWhole()
	if !t.diverged && uniform && whole == repeated {
		return fold(t.merged, &c.effect)
	}
	t.diverged = true
	if c.existed && !c.exists {
		t.lastTTL = c.ttlBefore
	}
	if c.role == expiry {
		return t.runExpiry(c)
	}

	// Somebody else's change finds the merged key as it is at that time.
	if whole == repeated {
		if err := t.expireAt(c.timeMS); err != nil {
			return err
		}
	}
	t.noteKey(c, whole)
	if c.effect.Op == effect.Del {
		return t.runDeletion(c, whole, uniform)
	}
	if err := t.runValue(c); err != nil {
		return err
	}
	return t.runTTL(c)
}

// fateOn returns the fate of the running change on a part.
func (t *trial) fateOn(id partID) fate {
	switch c := &t.changes[t.next]; {
	case c.void.has(id):
		return skipped
	case c.role == matching && !t.held[t.next].has(id):
		return claimed
	}
	return repeated
}

// fateOfWhole returns the fate of the running change on the parts that have no fate of their own.
// uniform reports that all parts have this fate.
func (t *trial) fateOfWhole() (f fate, uniform bool) {
	c, held := &t.changes[t.next], t.held[t.next]
	uniform = len(c.void.some) == 0 && len(held.some) == 0
	switch {
	case c.void.all:
		return skipped, true
	case c.role == matching && !held.all:
		return claimed, uniform
	}
	return repeated, uniform
}

// noteKey notes what a change means for the key as a whole.
func (t *trial) noteKey(c *change, f fate) {
	if f == claimed {
		t.emptied = !c.exists
	}
	if f != repeated {
		return
	}
	t.shared = t.shared || len(t.traces) > 0
	t.obstruct(c.obstacle())

	// A key has one type, so its creation rules out the former parts of all other types.
	if !c.existed && c.exists {
		t.recreated = t.recreated || t.emptied
		for typ := range t.clearedAt {
			if typ != int(typeOf(c.effect.Op)) && typ != int(ttlPart.typ) {
				t.clearedAt[typ] = t.next
			}
		}
		t.inTransaction = t.inTransaction || t.emptied && c.inTransaction
	}
	t.emptied = false
}

// obstruct notes why the key can't be merged. The first cause stands.
func (t *trial) obstruct(cause Cause) {
	if t.obstacle == "" {
		t.obstacle = cause
	}
}

// runDeletion runs a change that deletes the key.
func (t *trial) runDeletion(c *change, whole fate, uniform bool) error {
	switch {
	case !c.existed:
		return nil // an undo has needed a frame for its record
	case whole == repeated && uniform:
		return t.repeatDeletion(c)
	case whole == skipped:
		t.leaveOut(c)
		return nil
	}

	// A deletion that follows a matching one finds only the parts that were written in between.
	parts := t.written
	if !t.swept {
		lookup(t.merged, t.key).eachPart(func(id partID) { parts = append(parts, id) })
	}
	if whole == claimed && uniform {
		t.swept, t.written = true, nil
	}
	if c.ttlBefore != state.NoDeadline || lookup(t.merged, t.key).ttl() != state.NoDeadline {
		parts = append(parts, ttlPart)
	}
	if err := t.deleteParts(c, parts); err != nil {
		return err
	}
	t.leaveOut(c)
	return nil
}

// deleteParts runs a deletion on each of the parts by itself.
func (t *trial) deleteParts(c *change, parts []partID) error {
	for _, id := range parts {
		switch t.fateOn(id) {
		case claimed:
			t.claim(id, t.next)
		case repeated:
			t.touch(id, c)
			if err := t.remove(id); err != nil {
				return err
			}
		case skipped:
			// The merged key keeps the part.
		}
	}
	return nil
}

// repeatDeletion runs somebody else's deletion of the key.
func (t *trial) repeatDeletion(c *change) error {
	t.deletedAt, t.inTransaction = t.next, t.inTransaction || c.inTransaction
	for typ := range t.clearedAt {
		t.clearedAt[typ] = t.next
	}

	// Both keys are gone, so what could not be merged before no longer matters.
	if c.obstacle() == "" {
		t.obstacle = ""
	}
	t.list, t.stream, t.valueDiverged = nil, streamMerge{}, false
	return t.fold(effect.Del)
}

// runTTL runs what a change other than a deletion does to the key's TTL.
func (t *trial) runTTL(c *change) error {
	switch f := t.fateOn(ttlPart); {
	case f == claimed && (c.ttlAfter != c.ttlBefore || c.setsTTL() && c.effect.Op != effect.Set):
		t.claim(ttlPart, t.next)
	case f == repeated && c.setsTTL():
		t.touch(ttlPart, c)
		return t.setTTL(c.ttlAfter)
	case f == repeated && !c.exists:
		// The TTL has ended with the last element. In the merged key others may be left.
		if tr := t.claimedTrace(ttlPart); tr != nil {
			tr.touched = true
		}
	}
	return nil
}

// runExpiry runs the removal of a key or of fields whose TTL has passed. The merged key has TTLs of
// its own.
func (t *trial) runExpiry(c *change) error {
	k, ttl := lookup(t.merged, t.key), t.claimedTrace(ttlPart)
	switch {
	case c.effect.Op != effect.Del:
		return t.expireFields(c)
	case ttl != nil && !t.touched(ttl):
		// A matching change has set the TTL, so the deletion belongs to that change.
		t.claimAll(ttl.claims[len(ttl.claims)-1])
		t.emptied = true
	case t.recreated && (ttl == nil || !passed(ttl.former.ttl, c.timeMS)):
		// The TTL is that of the key that somebody has created again. The former key would still exist.
		return t.repeatDeletion(c)
	case !k.exists || passed(k.ttl(), c.timeMS):
		// The key would have expired anyway, so nothing is left to undo.
		*t = trial{key: t.key, merged: t.merged, changes: t.changes, next: t.next, held: t.held, memory: t.memory}
		return t.fold(effect.Del)
	}
	t.leaveOut(c)
	return nil
}

// expireFields removes those of the expired fields whose TTL has passed in the merged key too.
func (t *trial) expireFields(c *change) error {
	for _, name := range c.effect.Args[1:] {
		id := partID{state.TypeHash, string(name)}
		if passed(lookup(t.merged, t.key).read(id).ttl, c.timeMS) {
			if err := t.remove(id); err != nil {
				return err
			}
		}
	}
	return nil
}

// expireAt deletes the merged key if its TTL has passed at a time.
func (t *trial) expireAt(ms int64) error {
	if !passed(lookup(t.merged, t.key).ttl(), ms) {
		return nil
	}

	// The logged key has these parts only because a matching change has kept them alive.
	if ttl := t.claimedTrace(ttlPart); ttl != nil {
		t.claimAll(ttl.claims[0])
	}
	return t.clear()
}

// claimAll lets the change with an index claim all parts of the merged key that have no claim yet.
func (t *trial) claimAll(index int) {
	var parts []partID
	lookup(t.merged, t.key).eachPart(func(id partID) { parts = append(parts, id) })
	for _, id := range parts {
		if t.claimedTrace(id) == nil {
			t.claim(id, index)
		}
	}
}

// claim notes that the matching change with an index has touched a part.
func (t *trial) claim(id partID, index int) {
	tr := t.traceOf(id)
	if len(tr.claims) == 0 {
		tr.former = t.mergedValue(id)
		tr.touched = tr.obstacle != "" // the merged value is not what the part would have been
		if id.typ == state.TypeStream {
			t.stream.noteGroups(lookup(t.merged, t.key))
		}
	}
	if len(tr.claims) == 0 || tr.claims[len(tr.claims)-1] != index {
		tr.claims = append(tr.claims, index)
		tr.movedIn = tr.movedIn || id != ttlPart && elementMoveCommands.has(t.changes[index].command)
	}
}

// touch notes that somebody else's change has touched a part.
func (t *trial) touch(id partID, c *change) {
	tr := t.claimedTrace(id)
	if tr == nil {
		return
	}
	tr.touched, tr.inTransaction = true, tr.inTransaction || c.inTransaction
	if id == ttlPart || c.replaces() {
		tr.replacedAt, tr.obstacle = t.next, ""
	} else {
		tr.builtOn = true
	}
}

// touched reports whether somebody else has touched a part since its first claim.
func (t *trial) touched(tr *trace) bool { return tr.touched || tr.claims[0] < t.clearedAt[tr.typ] }

// overwritten reports whether somebody else has replaced what the change with an index did to a
// part, or has removed an element that it added.
func (t *trial) overwritten(tr *trace, index int) bool {
	return index < max(tr.replacedAt, t.deletedAt) || tr.typ == state.TypeList && t.list != nil && t.list.consumed[index]
}

// find returns the trace of a part, or nil.
func (t *trial) find(id partID) *trace {
	if t.index != nil {
		return t.index[id]
	}
	if i := slices.IndexFunc(t.traces, func(tr *trace) bool { return tr.partID == id }); i >= 0 {
		return t.traces[i]
	}
	return nil
}

// claimedTrace returns the trace of a part if a matching change has touched the part, or else nil.
func (t *trial) claimedTrace(id partID) *trace {
	if tr := t.find(id); tr != nil && len(tr.claims) > 0 {
		return tr
	}
	return nil
}

// traceOf returns the trace of a part, which is made if it is missing.
func (t *trial) traceOf(id partID) *trace {
	if tr := t.find(id); tr != nil {
		return tr
	}
	tr := t.memory.traces.one()
	tr.partID, tr.number = id, len(t.traces)
	t.traces = append(t.traces, tr)
	if t.index == nil && len(t.traces) > fewTraces {
		t.index = map[partID]*trace{}
	}
	if t.index != nil {
		for _, missing := range t.traces[len(t.index):] {
			t.index[missing.partID] = missing
		}
	}
	return tr
}
