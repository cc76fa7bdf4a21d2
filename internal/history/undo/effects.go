package undo

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// effects returns the effects that lead from the found key to the verdict.
func (v *verdict) effects() []effect.Effect {
	if !v.changesKey() {
		return nil
	}

	// A string, a list or a stream is written as a whole. SET needs no DEL, and sets the TTL too.
	w := keyWriter{key: v.key, memory: &v.memory.args, effects: v.memory.effects.room(1)}
	i := slices.IndexFunc(v.back, func(d difference) bool { return d.target.exists })
	replaces := i >= 0 && !hasNames(v.typ)
	if replaces && v.typ == state.TypeString {
		text := v.back[i].target.text
		w.set(append(v.memory.bytes.room(len(text)), text...), v.ttl)
		return w.effects
	}

	ttl := v.found.ttl()
	if (v.fresh || replaces) && v.found.exists {
		w.add(effect.Del)
		ttl = state.NoDeadline
	}
	if replaces {
		w.effects = append(w.effects, v.back[i].target.whole.effects...)
	} else if hasNames(v.typ) {
		w.elements(v.typ, v.back)
	}
	if v.typ != state.TypeNone && v.ttl != ttl {
		w.effects = append(w.effects, v.restatement())
	}
	return w.effects
}

// restatement returns an effect that gives the key the TTL of the verdict, or deletes it if the
// verdict leaves no key. After the verdict's effects it changes nothing.
func (v *verdict) restatement() effect.Effect {
	switch {
	case v.typ == state.TypeNone:
		return effectOn(v.key, effect.Del)
	case v.ttl == state.NoDeadline:
		return effectOn(v.key, effect.Persist)
	}
	return effectOn(v.key, effect.PExpireAt, number(v.ttl))
}

// progress is how much of one matching change a verdict takes back.
type progress struct {
	index  int // of the change, or of the first one with its id
	parts  []partID
	partly bool // the change stays in force on some part, or was void on some before
}

// record returns what the verdict takes back.
func (v *verdict) record() record {
	r := record{taken: v.memory.taken.room(1), discarded: v.discarded()}
	for _, p := range v.progress() {
		c := &v.changes[p.index]
		switch {
		case !p.partly:
			r.taken = append(r.taken, takenChange{id: c.id})
		case len(p.parts) > 0:
			r.taken = append(r.taken, takenChange{c.id, p.parts})
		default:
			continue // nothing of the change is taken back
		}
		r.oldestMS = earlier(r.oldestMS, c.timeMS)
	}
	return r
}

// progress returns the matching changes that have claims, oldest first.
func (v *verdict) progress() []progress {
	all, at := v.memory.progress.room(1), map[log.Cursor]int{}
	of := func(index int) *progress {
		c := &v.changes[index]
		i, known := at[c.id]
		if !known {
			i, at[c.id], all = len(all), len(all), append(all, progress{index: index})
		}
		all[i].partly = all[i].partly || !c.void.empty() || !v.held[index].empty()
		return &all[i]
	}
	for _, tr := range v.traces {
		for _, index := range tr.claims {
			if p := of(index); v.standings[tr.number] == takenBack {
				p.parts = append(p.parts, tr.partID)
			} else {
				p.partly = true
			}
		}
	}

	// An undo that had nothing to write has no claims, but its record is taken back all the same.
	for i := range v.changes {
		if c := &v.changes[i]; c.byUndo() && c.isOpen() && !v.held[i].all {
			of(i)
		}
	}
	slices.SortFunc(all, func(a, b progress) int { return cmp.Compare(a.index, b.index) })
	return all
}

// goesWithoutSaying reports whether frames without a record mean the same as with r. last is the
// key's last change.
func (r *record) goesWithoutSaying(last *change) bool {
	return r.bundle == 0 && len(r.discarded) == 0 && len(r.taken) == 1 && r.taken[0].parts == nil &&
		r.taken[0].id == last.id && !last.swapped
}

// keyWriter collects effects on one key.
type keyWriter struct {
	key     []byte
	memory  *slab[[]byte] // for the arguments; may be nil
	effects []effect.Effect

	// The effect that element collects.
	op    effect.Op
	args  [][]byte
	bytes int
}

func (w *keyWriter) add(op effect.Op, args ...[]byte) {
	all := append(w.memory.room(1+len(args)), w.key)
	w.effects = append(w.effects, effect.Effect{Op: op, Args: append(all, args...)})
}

// set writes a string.
func (w *keyWriter) set(text []byte, ttl int64) {
	if ttl == state.NoDeadline {
		w.add(effect.Set, text)
	} else {
		w.add(effect.Set, text, pxat, number(ttl))
	}
}

// elements gives the fields or members of a type their target values. Removals come last, because a
// key that is empty for a moment loses its TTL.
func (w *keyWriter) elements(typ state.Type, back []difference) {
	for i := range back {
		if d := &back[i]; d.target.exists {
			w.named(typ, []byte(d.name), []byte(d.target.text))
		}
	}
	w.flush()

	for i := range back {
		if d := &back[i]; d.target.ttl != state.NoDeadline {
			w.add(effect.HPExpireAt, number(d.target.ttl), wordFields, wordOne, []byte(d.name))
		} else if !d.target.exists && d.typ == typ {
			w.element(removalOf(typ), []byte(d.name))
		}
	}
	w.flush()
}

// named writes one field or member.
func (w *keyWriter) named(typ state.Type, name, text []byte) {
	//exhaustive:enforce
	switch typ {
	case state.TypeHash:
		w.element(effect.HSet, name, text)
	case state.TypeZSet:
		w.element(effect.ZAdd, text, name)
	case state.TypeSet:
		w.element(effect.SAdd, name)
	case state.TypeNone, state.TypeString, state.TypeList, state.TypeStream:
		// They have no named parts.
	}
}

// Bounds of one effect with elements. They keep frames small.
const (
	mostArgs  = 1024
	mostBytes = 1 << 20
)

// element adds the arguments of one element to an effect. flush ends the effect.
func (w *keyWriter) element(op effect.Op, args ...[]byte) {
	w.op, w.args = op, append(w.args, args...)
	for _, a := range args {
		w.bytes += len(a)
	}
	if len(w.args) >= mostArgs || w.bytes >= mostBytes {
		w.flush()
	}
}

func (w *keyWriter) flush() {
	if len(w.args) > 0 {
		w.add(w.op, w.args...)
		w.args, w.bytes = w.args[:0], 0
	}
}
