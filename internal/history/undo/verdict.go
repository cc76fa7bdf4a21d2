package undo

import (
	"slices"

	"github.com/kevydb/kevy/state"
)

// verdict is what a policy makes of one key, without regard to transactions.
type verdict struct {
	*trial
	found keyState // the key as the log has it
	now   int64

	back    []difference // the parts of the value that change
	typ     state.Type   // of the key afterwards; TypeNone if there is no key then
	ttl     int64        // of the key afterwards
	fresh   bool         // nothing is left of the found key
	expired bool         // the key is deleted, because its former TTL has passed
	merges  bool         // the key becomes the merged key, and not the former one
	forced  bool         // changes of others are discarded

	// With replacesKey, the changes from the index replacedFrom on are discarded on all parts.
	replacesKey  bool
	replacedFrom int

	standings []standing // by the number of the trace
	conflicts []*trace
	wholeKey  bool  // the whole key is one conflict
	cause     Cause // of the conflicts whose traces have no obstacle
}

// standing says what becomes of the matching changes of a part.
type standing uint8

const (
	takenBack standing = iota
	moot               // they stay in force, which does no harm
	inTheWay           // they stay in force, and so must the rest of their transactions
)

// difference is a part that gets another value.
type difference struct {
	*trace
	now, target value
}

// judge applies the rules of a policy to the trial's key, which is k at the time now.
func (t *trial) judge(policy Policy, k keyState, now int64) *verdict {
	v := t.memory.verdicts.one()
	*v = verdict{trial: t, found: k, now: now, standings: make([]standing, len(t.traces)), cause: CauseChanged}
	v.leaveKey()
	if policy != Merge {
		v.goBack(policy == Overwrite)
		return v
	}

	// What can't be merged is treated as with Keep.
	obstacle := t.obstacle
	if obstacle == "" && t.stream.passedEntries(k, lookup(t.merged, t.key)) {
		obstacle = CauseConsumerGroup
	}
	if obstacle == "" {
		if v.merges = v.merge(); v.merges {
			return v
		}
		obstacle = CauseType
	}
	v = t.judge(Keep, k, now)
	v.cause = obstacle
	return v
}

// leaveKey drops all planned changes.
func (v *verdict) leaveKey() {
	v.back, v.typ, v.ttl, v.fresh = nil, v.found.typ(), v.found.ttl(), false
}

// leaveAll leaves the key as it is, and gives all parts one standing.
func (v *verdict) leaveAll(s standing) {
	v.leaveKey()
	v.conflicts = nil
	for i := range v.standings {
		v.standings[i] = s
	}
}

// expire deletes the key, which would have expired by now without the matching changes.
func (v *verdict) expire() {
	if !v.found.exists {
		v.leaveAll(moot)
		return
	}
	v.back, v.typ, v.ttl, v.fresh, v.expired = nil, state.TypeNone, state.NoDeadline, true, true
}

// valueTraces yields the claimed parts of the value, which are all claimed parts but the TTL.
func (t *trial) valueTraces(yield func(*trace) bool) {
	for _, tr := range t.traces {
		if len(tr.claims) > 0 && tr.partID != ttlPart && !yield(tr) {
			return
		}
	}
}

// hasFormer reports whether the found key has the former value of a part.
func (v *verdict) hasFormer(tr *trace) bool {
	if tr.partID == ttlPart {
		return v.found.ttl() == tr.former.ttl
	}
	return v.found.read(tr.partID).at(v.now).equal(tr.former.at(v.now))
}

// merge plans the merged key. It returns false if parts that can't be merged have another type.
func (v *verdict) merge() bool {
	merged := lookup(v.merged, v.key)
	if passed(merged.ttl(), v.now) {
		v.expire()
		return true
	}
	for tr := range v.valueTraces {
		if tr.obstacle != "" {
			v.leavePart(tr)
		} else {
			v.change(tr, v.mergedValue(tr.partID))
		}
	}
	if merged.exists {
		v.ttl = merged.ttl()
	}
	return v.setType()
}

// goBack plans the former values of the parts that nobody else has touched. With overwrite it plans
// those of all parts.
func (v *verdict) goBack(overwrite bool) {
	// Without the matching changes, the key would have expired by now. A key that somebody has
	// created again is not that key.
	ttl := v.claimedTrace(ttlPart)
	lapsed := ttl != nil && passed(ttl.former.ttl, v.now)
	if lapsed && (!v.found.exists || v.recreated) {
		v.leaveAll(moot)
		return
	}
	if lapsed && (!v.shared || overwrite) {
		v.forced, v.replacesKey, v.replacedFrom = v.shared, true, ttl.claims[0]
		v.expire()
		return
	}

	if !v.recreated {
		for tr := range v.valueTraces {
			if touched := v.touched(tr); touched && !overwrite {
				v.leavePart(tr)
			} else {
				v.forced = v.forced || touched
				v.change(tr, tr.former)
			}
		}
		if v.setType() {
			v.goBackTTL(ttl, lapsed, overwrite)
			return
		}
	}

	// The former parts and the present ones do not make one key.
	switch differs := v.differsFromFormer(); {
	case !overwrite:
		v.leaveWholeKey(differs)
	case differs:
		v.replaceKey(ttl)
	default:
		// The key stays. Its former values must outlast an undo of those who have written them again.
		v.leaveAll(takenBack)
		v.forced = true
	}
}

// differsFromFormer reports whether any claimed part lacks its former value.
func (v *verdict) differsFromFormer() bool {
	return slices.ContainsFunc(v.traces, func(tr *trace) bool { return len(tr.claims) > 0 && !v.hasFormer(tr) })
}

// goBackTTL plans the TTL. ttl is its trace, or nil if no matching change has touched it. lapsed
// says that the former TTL has passed.
func (v *verdict) goBackTTL(ttl *trace, lapsed, overwrite bool) {
	// A key that comes back without a claim on its TTL gets the TTL that it had last.
	if !v.found.exists && v.typ != state.TypeNone {
		v.ttl = v.lastTTL
	}
	switch {
	case ttl == nil || v.fresh && v.typ == state.TypeNone:
		// The TTL is not claimed, or goes with its key.
	case overwrite || !v.touched(ttl) && !lapsed:
		v.forced = v.forced || v.touched(ttl)
		if v.typ != state.TypeNone {
			v.ttl = ttl.former.ttl
		}
	case ttl.former.ttl == v.ttl || v.typ == state.TypeNone && len(v.conflicts) > 0:
		v.standings[ttl.number] = v.harmless(ttl)
	default:
		v.standings[ttl.number], v.conflicts = inTheWay, append(v.conflicts, ttl)
	}

	// Nothing comes back only to expire.
	if passed(v.ttl, v.now) {
		v.leaveAll(moot)
	}
}

// change plans a value for a part, unless the part has it.
func (v *verdict) change(tr *trace, target value) {
	if d := (difference{tr, v.found.read(tr.partID).at(v.now), target.at(v.now)}); !d.now.equal(d.target) {
		if v.back == nil {
			v.back = v.memory.differences.room(1)
		}
		v.back = append(v.back, d)
	}
}

// leavePart leaves a part as it is. That is a conflict, unless the part has its former value and
// nothing of it has escaped.
func (v *verdict) leavePart(tr *trace) {
	if v.hasFormer(tr) && !v.escaped(tr) {
		v.standings[tr.number] = v.harmless(tr)
	} else {
		v.standings[tr.number], v.conflicts = inTheWay, append(v.conflicts, tr)
	}
}

// escaped reports whether somebody else has moved to another key what a matching change has written
// to a part. What a matching change has only moved there does not count: it may have been moved
// back.
func (v *verdict) escaped(tr *trace) bool {
	return (tr.obstacle == CauseMoved || v.obstacle == CauseMoved) &&
		slices.ContainsFunc(tr.claims, func(index int) bool {
			c := &v.changes[index]
			return c.exists && !c.moves()
		})
}

// harmless returns the standing of a part that others have touched, and that is no conflict. If a
// single command has set the former value, that was a repair. An increment or a transaction may
// have reached the value by chance, and may rest on the matching change. Somebody who removes an
// element that was moved in has worked it off.
func (v *verdict) harmless(tr *trace) standing {
	if tr.builtOn || tr.inTransaction || v.inTransaction || !v.mergesToFormer(tr) || tr.movedIn && !tr.former.exists {
		return inTheWay
	}
	return moot
}

// mergesToFormer reports whether the changes of others leave a part with its former value.
func (v *verdict) mergesToFormer(tr *trace) bool { return v.mergedValue(tr.partID).equal(tr.former) }

// leaveWholeKey leaves the key as it is. differs says that this is a conflict.
func (v *verdict) leaveWholeKey(differs bool) {
	v.leaveAll(inTheWay)
	v.wholeKey, v.forced, v.cause = differs, false, CauseType
	if v.recreated {
		v.cause = CauseCreatedAgain
	}
	if !differs {
		for _, tr := range v.traces {
			v.standings[tr.number] = v.harmless(tr)
		}
	}
}

// replaceKey plans a key that has the former parts and no others. ttl is the trace of the TTL, or
// nil.
func (v *verdict) replaceKey(ttl *trace) {
	v.back, v.typ, v.ttl, v.fresh, v.forced = nil, state.TypeNone, state.NoDeadline, v.found.exists, true
	typ, end := v.formerKey()
	v.replacesKey, v.replacedFrom = end < len(v.changes), end
	for tr := range v.valueTraces {
		if former := tr.former.at(v.now); former.exists && tr.typ == typ && tr.claims[0] <= end {
			v.typ, v.back = typ, append(v.back, difference{tr, v.found.read(tr.partID), former})
		}
	}
	if ttl != nil && ttl.claims[0] <= end && v.typ != state.TypeNone {
		v.ttl = ttl.former.ttl
	}
}

// formerKey returns the type of the first key that has lost parts to matching changes. end is the
// index of the change with which another key takes its place, or len(t.changes).
func (t *trial) formerKey() (typ state.Type, end int) {
	first := len(t.changes)
	for tr := range t.valueTraces {
		if tr.former.exists && (typ == state.TypeNone || tr.claims[0] < first) {
			typ, first = tr.typ, tr.claims[0]
		} else if typ == state.TypeNone {
			first = min(first, tr.claims[0])
		}
	}

	last := first // the last change that is not void
	for i := first + 1; i < len(t.changes); i++ {
		switch c := &t.changes[i]; {
		case c.void.all:
			continue
		case c.existed || !c.exists:
			// It creates no key.
		case t.changes[last].isOpen() && !c.isOpen():
			return typ, last
		case typeOf(c.effect.Op) != typ || t.changes[last].role == expiry:
			return typ, i
		}
		last = i
	}
	return typ, len(t.changes)
}

// setType sets typ and fresh. It returns false if the key would have parts of two types.
func (v *verdict) setType() bool {
	typ, staying := state.TypeNone, v.found.parts()
	for i := range v.back {
		switch d := &v.back[i]; {
		case !d.target.exists:
			staying--
		case typ != state.TypeNone && typ != d.typ:
			return false
		default:
			typ = d.typ
		}
	}
	if staying > 0 && typ == state.TypeNone {
		typ = v.found.typ()
	}
	v.typ, v.fresh = typ, typ != v.found.typ()
	if typ == state.TypeNone {
		v.ttl = state.NoDeadline
	}
	return staying == 0 || !v.fresh
}

// blocks reports whether the matching change with an index can't be taken back on a part, so that
// its transaction has to stay.
func (v *verdict) blocks(tr *trace, index int) bool {
	if v.standings[tr.number] == inTheWay {
		return true
	}
	return v.merges && v.overwritten(tr, index) && v.harmless(tr) != moot
}

// changesKey reports whether the key changes.
func (v *verdict) changesKey() bool { return len(v.back) > 0 || v.fresh || v.ttl != v.found.ttl() }

// growth returns by about how many bytes the key grows.
func (v *verdict) growth() (bytes int) {
	for i := range v.back {
		d := &v.back[i]
		bytes += d.target.size(d.partID) - d.now.size(d.partID)
	}
	if v.fresh && !v.found.exists {
		bytes += len(v.key) + partOverhead
	}
	return bytes
}
