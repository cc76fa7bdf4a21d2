package rules

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// OnlyPath is a path at which an undo takes the matching changes back. All plans of the undo share
// it, and note what they have seen there.
type OnlyPath struct {
	Path jsonfield.Path

	Changed bool   // a matching change has changed or created a value at the path
	Array   string // the path of an array on the way that a matching change has changed, or ""
	// Removed says that a matching change has removed the value from an object. So the objects that
	// matching changes have created without it are suspect too.
	Removed bool
}

// updateOnly is Update for a plan with Only.
func (k *Plan) updateOnly(changes []Change) error {
	if k.loaded == nil {
		if err := k.beginLoaded(); err != nil {
			return err
		}
		for _, only := range k.Only {
			p := &pathHistory{OnlyPath: only, memory: k.Memory}
			p.logged = p.look(Lookup(k.loaded, k.Key))
			p.merged = p.logged.Value
			k.paths = append(k.paths, p)
		}
	}
	for step := range steps(changes) {
		if err := k.foldLoaded(step); err != nil {
			return err
		}
		for _, p := range k.paths {
			p.run(&step[0], p.look(Lookup(k.loaded, k.Key)))
		}
	}
	return nil
}

// decideOnly is Decide for a plan with Only. The verdict has edits, and no claims.
func (k *Plan) decideOnly() {
	found := k.Found()
	t := &trial{key: k.Key, memory: k.Memory, byField: true}
	v := &verdict{trial: t, found: found, now: k.now, newType: found.Type(), newTTL: found.TTL(), merges: true}
	for _, p := range k.paths {
		if p.repaired = false; p.isDamaged() {
			v.planPath(p)
		}
	}

	// A hash would go with its last field.
	if found.Type() == state.TypeHash && len(v.edits) == found.Len() &&
		!slices.ContainsFunc(v.edits, func(e edit) bool { return e.to.Exists }) {
		v.edits = nil
		for _, p := range k.paths {
			p.repaired = false
		}
	}
	k.final = v
}

// planPath plans to give a damaged path its merged value. The paths of one part share an edit.
func (v *verdict) planPath(p *pathHistory) {
	from := v.found.read(p.logged.part)
	i := slices.IndexFunc(v.edits, func(e edit) bool { return e.Part == p.logged.part })
	e := edit{&partHistory{Part: p.logged.part}, from, from}
	if i >= 0 {
		e = v.edits[i]
	}

	// A field keeps its TTL. One that returns has its former TTL.
	if text := p.rebase(p.logged.Value, p.logged.Value, nil); len(p.logged.within) == 0 {
		if e.to = text; from.Exists && text.Exists {
			e.to.TTL = from.TTL
		}
	} else {
		v.memory.json.Reset()
		object, earlier := v.memory.json.Object(e.to.Text), v.memory.json.Object(p.undamaged)
		if object == nil { // another path has made it too long
			return
		}
		e.to.Text = string(jsonfield.Put(nil, object, earlier, p.logged.within, text.Text))
	}

	p.repaired = true
	switch {
	case e.to == from || Passed(cmp.Or(from.TTL, e.to.TTL), v.now):
		// The value is only spelled differently, or its field has expired.
	case i >= 0:
		v.edits[i] = e
	default:
		v.edits = append(v.edits, e)
	}
}

// writesOnly is Writes for a plan with Only.
func (k *Plan) writesOnly(withRecord bool) (effects []effect.Effect, pieces [][]byte) {
	if !k.ChangesKey() {
		return nil, nil
	}
	v, r := k.final, record{byField: true}
	for _, e := range v.edits {
		r.repaired = append(r.repaired, e.Part)
	}
	if withRecord {
		pieces = r.pieces(k.Memory)
	}
	return v.withFramesFor(pieces, v.effects()), pieces
}

// reviewOnly is Review for a plan with Only. All that stays counts as overwritten.
func (k *Plan) reviewOnly() (r Review) {
	for _, p := range k.paths {
		if p.isDamaged() && !p.repaired {
			p.leave(nil, CauseNoFormer, p.merged)
		}
		for _, name := range slices.Sorted(maps.Keys(p.left)) {
			if f, stays := p.finding(p.left[name]); stays {
				r.Overwritten = append(r.Overwritten, f)
			}
		}
	}
	return r
}

// finding describes a member that stays. It returns false if that has its former value by now.
func (p *pathHistory) finding(left leftMember) (f Finding, stays bool) {
	at, after := cmp.Or(left.at, &p.logged), p.logged.Value
	if p.repaired {
		after = p.merged
	}
	m := &memberFinding{
		path:  slices.Concat(at.within, left.below).String(),
		found: p.below(p.logged.Value, left.below), former: left.former, merged: p.below(after, left.below),
	}
	if p.logged.blocker != "" {
		m.path, m.found = p.logged.within[:p.logged.blockedAt].String(), memberValue(p.logged.blocker)
		m.merged = m.found
	}

	f = Finding{Cause: left.cause, part: &partHistory{Part: at.part}, member: m}
	if f.Cause == CauseChanged && p.isBad(left.below, m.merged) {
		f.Cause = CauseStillBad
	}
	return f, left.cause != CauseChanged || !sameText(m.merged, m.former)
}
