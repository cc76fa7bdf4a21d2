package rules

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// hasTexts reports whether the parts of a type are texts that a client can load and save.
func hasTexts(typ state.Type) bool { return typ == state.TypeString || typ == state.TypeHash }

// isSave reports whether the change writes texts that its client may have loaded before. What a
// full copy writes is the result of commands that the log lacks.
func (c *Change) isSave() bool {
	return (c.Effect.Op == effect.Set || c.Effect.Op == effect.HSet) && !c.increments() && !c.Copied
}

// noteLoaded applies a change to the logged key in loaded. If the change is a save, it gets the
// values that it has replaced there. So timelines need not hold each text twice.
func (k *Plan) noteLoaded(loaded *state.Keyspace, c *Change) (err error) {
	switch e := &c.Effect; {
	case c.isSave() && e.Op == effect.HSet:
		// Field by field, because HSET h a 1 a 2 replaces its own 1.
		c.loaded = k.Memory.values.Room(len(e.Args) / 2)
		for pair := range slices.Chunk(e.Args[1:], 2) {
			found := Lookup(loaded, k.Key).read(Part{state.TypeHash, string(pair[0])}).liveAt(c.ttlTime())
			c.loaded = append(c.loaded, found)
			if !found.is(pair[1]) {
				err = cmp.Or(err, k.fold(loaded, effect.HSet, pair...))
			}
		}
		return err
	case c.isSave():
		c.loaded = append(k.Memory.values.Room(1), k.Memory.saves.readString(Lookup(loaded, k.Key)))
	}
	return foldTexts(loaded, &c.Effect)
}

// beginLoaded makes k.loaded a copy of the former string or hash.
func (k *Plan) beginLoaded() error {
	k.loaded = k.Keys.scratch(loadedKeys)
	return k.copyTexts(k.loaded)
}

// copyTexts makes the plan's key in a keyspace a copy of the former string or hash.
func (k *Plan) copyTexts(to *state.Keyspace) error {
	err := k.fold(to, effect.Del)
	if former := Lookup(k.Keys.Former, k.Key); hasTexts(former.Type()) {
		err = cmp.Or(err, former.CopyTo(to))
	}
	return err
}

// foldLoaded applies changes to k.loaded.
func (k *Plan) foldLoaded(changes []Change) (err error) {
	for i := range changes {
		err = cmp.Or(err, foldTexts(k.loaded, &changes[i].Effect))
	}
	return err
}

// foldTexts applies an effect, unless it is on another type than strings and hashes, or on the TTL.
func foldTexts(ks *state.Keyspace, e *effect.Effect) error {
	if e.Op == effect.Del || hasTexts(typeOf(e.Op)) {
		return Fold(ks, e)
	}
	return nil
}

// fold applies an effect to a copy of the plan's key. args are the arguments after the key.
func (k *Plan) fold(ks *state.Keyspace, op effect.Op, args ...[]byte) error {
	return Fold(ks, &effect.Effect{Op: op, Args: k.Memory.argsOn(k.Key, args)})
}

// is reports whether saving a text leaves the value as it is. HSET removes the TTL of its fields.
func (v Value) is(text []byte) bool {
	return v.Exists && v.TTL == state.NoDeadline && v.Text == string(text)
}

// runSave runs the save c on a part by field. It has replaced the logged value loaded with text. If
// done is false, the part is one value, and the usual rules apply.
func (t *trial) runSave(c *Change, id Part, loaded Value, text []byte) (done bool, err error) {
	if id.Type == state.TypeString {
		text = c.Effect.Args[1]
	}
	switch t.fateOn(id) {
	case repeated:
		t.repeatsSave = true
		return t.repeatSave(c, id, loaded, text)
	case claimed:
		if loaded.is(text) {
			return true, nil // "bad HSET h price 0 stock 10" has no claim on a stock that was 10
		}
		if c.Transaction != 0 {
			t.claimMembers(id, loaded.Text, string(text))
		}
	case skipped:
		// An undo of another client's save has written the bad value again, as any save would:
		//
		//	p SET k {"price":450,"stock":0}
		//	bad SET k {"price":0,"stock":0}
		//	undo of p by field, which writes {"price":0,"stock":10}
		if p := t.claimedPart(id); p != nil && c.repairs {
			p.carriedAt, t.repeatsSave = t.running, true
		}
	}
	return false, nil
}

// repeatSave applies to the merged key only what somebody else's save has changed in a part.
func (t *trial) repeatSave(c *Change, id Part, loaded Value, text []byte) (done bool, err error) {
	base := t.mergedKey().read(id).liveAt(c.ttlTime())
	switch {
	case !loaded.Exists || (base == loaded && t.claimedPart(id) == nil):
		// The client has loaded no damage, as in "bad SET k 0, DEL k, SET k 5".
		return false, nil
	case !base.Exists && (id.Type == state.TypeString || jsonfield.MayBeObject(text)):
		// A matching change has created the object, or has kept it alive. It stays whole:
		//
		//	DEL k
		//	bad SET k {"item":"tea","paid":0}
		//	SET k {"item":"tea","paid":1}       would give only {"paid":1}
		return false, nil
	case c.repairsPaths && base.Exists && base.Text == string(text):
		// An undo of single paths has done this part's work, and overwrites nothing:
		//
		//	SET k {"price":450}
		//	bad SET k {"price":0}
		//	undo of .price, which writes {"price":450}
		return true, nil
	case loaded.is(text):
		// The last save of "HSET h price 450, bad HSET h price 0, HSET h price 0 stock 9" only carries
		// the price, so the merged one stays 450.
		t.noteCarried(t.historyOf(id), base != loaded)
		return true, nil
	case loaded.Text == string(text) && base.Exists:
		// The save has the same text, and changes only the field's TTL:
		//
		//	HSET h price 450
		//	bad HSETEX h EX 60 FIELDS 1 price 0
		//	HSET h price 0                      gives 450 without a TTL
		t.noteCarried(t.touchMembers(id, c), base.Text != loaded.Text)
		return true, t.setPart(id, []byte(base.Text), state.NoDeadline)
	case !jsonfield.MayBeObject(text):
		return false, nil
	}

	m := t.memory
	before, after := m.saves.parse(loaded.Text, string(text))
	if before == nil || after == nil {
		return false, nil
	}
	m.json.Reset()
	onto := m.json.Object(base.Text)
	if onto == nil {
		// The part is one value. A client that has only spelled it differently has not changed it:
		//
		//	SET k sold-out
		//	bad SET k {"a":1,"b":2}
		//	SET k {"b":2,"a":1}                 leaves the merged sold-out
		same := jsonfield.Equal(before, after)
		if same {
			t.historyOf(id).carriedAt = t.running
		}
		return same, nil
	}

	p := t.touchMembers(id, c)
	m.text = jsonfield.Rebase(m.text[:0], before, after, onto, func(path jsonfield.Path, now, former *jsonfield.Value) {
		isRepair := !c.InTransaction && jsonfield.Equal(now, former)
		p.memberHistory().overwrite(t.running, path, before.At(path), former, isRepair)
	})
	t.noteCarried(p, string(m.text) != after.Text())
	p.rebasedAt = t.running
	return true, t.setPart(id, m.text, state.NoDeadline)
}

// adoptsHash reports whether somebody else's change c uses a hash that only matching changes have
// created or kept alive. If c were repeated on the missing merged key, little would be left of it:
//
//	bad HSET order:7 item tea total 450 status new
//	HSET order:7 item tea total 450 status paid       would give only {status: paid}
//
// Counters are merged as ever: "bad HINCRBY h n 100, HINCRBY h n 1" gives 1.
func (t *trial) adoptsHash(c *Change) bool {
	if !t.byField || !c.existed || !c.exists {
		return false
	}
	if t.newHash {
		return c.isSave() && c.Effect.Op == effect.HSet
	}
	merged := t.mergedKey()
	wasSaved := func(p *partHistory) bool { return len(p.claims) > 0 && t.exactly(p.claims[0]).isSave() }
	return merged.Type() == state.TypeHash && Passed(merged.TTL(), c.ttlTime()) && !c.increments() &&
		slices.ContainsFunc(t.parts, wasSaved)
}

// adoptHash makes the merged key the logged hash as it is after the running change c. All claims
// count as overwritten by c, except for counters that others have counted too.
func (t *trial) adoptHash(c *Change) (err error) {
	if !t.newHash {
		t.outlivedAt = t.running
	}
	t.newHash, t.repeatsSave = false, true

	counters := t.sharedCounters(c)

	// The effects on a hash don't depend on its values, so they lead any version to the logged one.
	first := t.changes.placeOf(t.running)
	for first > 0 && !t.changes[first].createsKey() {
		first--
	}
	if t.changes[first].createsKey() {
		err = t.deleteMergedKey()
	}
	for i := first + t.changes[first].hidden; i <= t.running; i++ {
		err = cmp.Or(err, t.apply(&t.exactly(i).Effect))
	}

	t.touchKey(c)
	for p := range t.claimedParts {
		if merged, ok := counters[p.Part]; ok {
			err = cmp.Or(err, t.setPart(p.Part, []byte(merged), state.NoDeadline))
			continue
		}
		t.touch(p.Part, c)
		p.replacedAt, p.carriedAt = t.running, 0
	}
	t.othersSetTTLAt = t.running
	return err
}

// sharedCounters returns the merged values of the fields that matching changes have only
// incremented, that others have incremented too, and that c does not write.
func (t *trial) sharedCounters(c *Change) map[Part]string {
	counters := map[Part]string{}
	for p := range t.claimedValueParts {
		counted := !slices.ContainsFunc(p.claims, func(index int) bool { return !t.changes.at(index).increments() })
		if merged := t.mergedKey().read(p.Part); counted && merged.Exists && merged.TTL == state.NoDeadline {
			counters[p.Part] = strings.Clone(merged.Text)
		}
	}
	eachPartOf(&c.Effect, func(id Part, _ []byte) { delete(counters, id) })
	return counters
}

// noteCarried notes whether the running save has written a bad value again.
func (t *trial) noteCarried(p *partHistory, carries bool) {
	p.carriedAt = 0
	if carries {
		p.carriedAt = t.running
	}
}

// touchMembers notes that the running save c has changed a part, but has not replaced all of it.
// It returns the part's history.
func (t *trial) touchMembers(id Part, c *Change) *partHistory {
	p := t.historyOf(id)
	if len(p.claims) > 0 {
		p.raiseTouch(c, c.replaces())
	}
	delete(t.displaced, id) // a write with NX that a save follows has begun no counter
	return p
}

// respell returns the target of an edit, spelled as the found text is wherever their members agree.
// A bad deploy may have reordered all members, and the undo changes only those that are wrong.
func (v *verdict) respell(e edit) string {
	if v.merges && e.rebasedAt > 0 && e.rebasedAt == v.changes.len()-1 {
		return e.to.Text // it was made from the found text
	}
	m := v.memory
	found, target, ok := m.objects(e.from.Text, e.to.Text)
	if !ok {
		return e.to.Text
	}
	m.text = jsonfield.Rebase(m.text[:0], found, found, target, nil)
	return string(m.text)
}

// objects parses two texts, and reports whether both are JSON objects. These live until the
// memory's parser is used again.
func (m *Memory) objects(first, second string) (a, b *jsonfield.Value, ok bool) {
	m.json.Reset()
	if a = m.json.Object(first); a != nil {
		b = m.json.Object(second)
	}
	return a, b, b != nil
}

// repairedParts returns the parts from which the verdict removes what others' saves have carried.
func (v *verdict) repairedParts() (parts []Part) {
	for p := range v.claimedValueParts {
		if p.carriedAt > v.wipedAt(p) && v.outcomes[p.number] == takenBack && !v.expired {
			parts = append(parts, p.Part)
		}
	}
	return parts
}

// Repairable reports whether an undo by field would repair more of the key than a merge. It does
// not look at the other keys of transactions. It takes the place of all other calls on a new plan.
func (k *Plan) Repairable(now int64) (bool, error) {
	k.ByField = true
	if err := k.Update(now); err != nil {
		return false, err
	}
	k.Decide(Merge)
	repairs := k.final != nil && len(k.final.repairedParts()) > 0
	return repairs, k.Release()
}

// MayCarryDamage reports whether somebody else may have saved again what a matching change wrote.
// Other keys are not Repairable: counters, lists, and plain strings that have got new values.
func MayCarryDamage(changes []Change) bool {
	damaged, afterSet := false, false
	var previous, buf []byte // the text of that SET, and memory for it
	for c := range changeList(changes).each {
		if damaged && c.Role == Other && c.isSave() && c.existed {
			if text := c.Effect.Args[1]; !afterSet || jsonfield.MayBeObject(text) || slices.Equal(text, previous) {
				return true
			}
		}
		damaged = damaged || c.Role == Matching

		if afterSet = c.Effect.Op == effect.Set; afterSet {
			previous = c.Effect.Args[1]
		}
		if afterSet && c.inSeries {
			buf = append(buf[:0], previous...)
			previous = buf
		}
	}
	return false
}
