package rules

import (
	"cmp"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// A counter in another server may change faster than a plan can travel there. But a merge repeats
// each increment, so the merged and the logged value keep their difference. Adding that difference
// is right however many increments have come meanwhile.

// recentChanges is how many of a key's newest changes show how others use it.
const recentChanges = 32

// Delta is the final verdict of a key in a form that further increments do not outdate.
type Delta struct {
	Parts   []PartDelta
	Effects []effect.Effect // for the parts without a sum, and for the TTL
	setsTTL bool
}

// PartDelta is a part that a Delta changes.
type PartDelta struct {
	Part
	Found Value

	// Add is the number to add. If it is empty, the part must still have the value Found.
	Add   string
	Rises bool // others only count up, so a value below Found means that somebody has reset it
}

// Delta returns nil unless the final verdict merges a key that others are incrementing.
func (k *Plan) Delta() *Delta {
	v, found := k.final, k.Found()
	if v == nil || !v.merges || v.keyIsConflict || !found.Exists || v.newType != found.Type() {
		return nil
	}
	counted, falls := k.counting()
	if !counted || (v.fresh && hasNames(v.newType)) {
		return nil
	}

	d := &Delta{setsTTL: v.newTTL != found.TTL()}
	var others []edit
	for _, e := range v.edits {
		p := PartDelta{Part: e.Part, Found: found.read(e.Part), Rises: !falls}
		if e.to.Exists && e.to.TTL == p.Found.TTL {
			p.Add = difference(e.Type, cmp.Or(p.Found.Text, "0"), e.to.Text)
		}
		if p.Add == "" || (p.Found.Exists && p.Found.Text == "") {
			p.Add, others = "", append(others, e)
		}
		d.Parts = append(d.Parts, p)
	}
	if len(others) > 0 && v.newType != state.TypeHash && v.newType != state.TypeZSet {
		return nil
	}

	w := keyWriter{key: k.Key}
	w.editNamed(v.newType, others)
	d.Effects = w.effects
	if d.setsTTL {
		d.Effects = append(d.Effects, v.ttlOrDelEffect())
	}
	return d
}

// counting reports whether others have lately incremented the key, and whether a number has fallen.
func (k *Plan) counting() (counted, falls bool) {
	changes := changeList(k.Changes)
	for i := max(0, changes.len()-recentChanges); i < changes.len(); i++ {
		c := changes.at(i)
		if c.Role != Other || !c.increments() {
			continue
		}
		eachPartOf(&c.Effect, func(_ Part, after []byte) {
			if c.Effect.Op == effect.Set {
				after = c.Effect.Args[1]
			}
			counted = true
			falls = falls || float(string(after)) < float(cmp.Or(string(c.numberBefore), "0"))
		})
	}
	return counted, falls
}

// difference returns to - from for integers and scores, and otherwise "". Redis passes INCRBYFLOAT
// on as SET, so a follower never sees other numbers being counted.
func difference(typ state.Type, from, to string) string {
	// Beyond this size a sum could overflow. Infinite scores and other texts fail the test too.
	const largest = 1 << 61
	small := math.Abs(float(from)) < largest && math.Abs(float(to)) < largest
	a, fromWhole := decimal.Int([]byte(from))
	b, toWhole := decimal.Int([]byte(to))
	switch {
	case small && typ == state.TypeZSet:
		return string(state.AppendScore(nil, float(to)-float(from)))
	case small && fromWhole && toWhole:
		return string(number(b - a))
	}
	return ""
}

// Outdated reports whether somebody did more than count between the plan and its write, so that a
// merge would have written something else. later has the key's changes since the plan.
func (d *Delta) Outdated(later []Change) (outdated bool) {
	for i := 0; i < len(later) && !later[i].ByUndo(); i++ {
		c := &later[i]
		if !c.exists || (d.setsTTL && c.setsTTL()) {
			return true
		}
		if c.increments() {
			continue
		}
		eachPartOf(&c.Effect, func(id Part, _ []byte) {
			outdated = outdated || slices.ContainsFunc(d.Parts, func(p PartDelta) bool { return p.Part == id })
		})
	}
	return outdated
}
