package undo

import (
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// outcome is what the undo does with one key.
type outcome struct {
	back      []difference // the parts that go back
	conflicts []difference // the parts that stay

	typ    state.Type // of the key afterwards; TypeNone if there is no key then
	ttl    int64      // of the key afterwards
	fresh  bool       // nothing is left of the present key
	ttlOff bool       // the TTL is a conflict
	keyOff bool       // the whole key is a conflict
}

// difference is a claimed part that does not have its former value.
type difference struct {
	partID
	now, former value
}

// decide applies the rules to a key, which is k at the time now.
func (c *claim) decide(k keyState, now int64) outcome {
	unchanged := outcome{typ: k.typ(), ttl: k.ttl()}

	// Without the matching changes, the key would have expired by now.
	lapsed := c.ttl.claimed && passed(c.ttl.former, now)
	switch {
	case lapsed && (!k.exists || c.recreated):
		return unchanged
	case lapsed && !c.shared:
		return outcome{fresh: true}
	}

	o := c.compare(k, now)
	ttlDiffers := c.ttl.claimed && c.ttl.former != k.ttl()
	if c.recreated || !o.setType(k) {
		unchanged.keyOff = len(o.back)+len(o.conflicts) > 0 || ttlDiffers
		return unchanged
	}
	if o.typ == state.TypeNone {
		o.ttlOff = !k.exists && ttlDiffers && c.ttl.touched && len(o.conflicts) == 0
		return o
	}

	// A key that comes back without a claim on its TTL gets the TTL that it had last.
	if o.ttl = k.ttl(); !k.exists {
		o.ttl = c.lastTTL
	}
	if c.ttl.touched || lapsed {
		o.ttlOff = c.ttl.former != o.ttl
	} else if c.ttl.claimed {
		o.ttl = c.ttl.former
	}
	if passed(o.ttl, now) {
		return unchanged
	}
	return o
}

// compare sorts the parts that differ from their former values into back and conflicts.
func (c *claim) compare(k keyState, now int64) (o outcome) {
	for i := range c.parts {
		p := &c.parts[i]
		switch d := (difference{p.partID, k.read(p.partID).at(now), p.former.at(now)}); {
		case d.now.equal(d.former):
		case p.touched:
			o.conflicts = append(o.conflicts, d)
		default:
			o.back = append(o.back, d)
		}
	}
	return o
}

// setType sets typ and fresh. It returns false if the key would have parts of two types.
func (o *outcome) setType(k keyState) bool {
	stay := k.parts()
	for i := range o.back {
		d := &o.back[i]
		if !d.former.exists {
			stay--
			continue
		}
		if o.typ != state.TypeNone && o.typ != d.typ {
			return false
		}
		o.typ = d.typ
	}
	if stay > 0 && o.typ == state.TypeNone {
		o.typ = k.typ()
	}
	o.fresh = o.typ != k.typ()
	return stay == 0 || !o.fresh
}

// changes reports whether the key changes.
func (o *outcome) changes(k keyState) bool { return len(o.back) > 0 || o.fresh || o.ttl != k.ttl() }

// growth returns by about how many bytes the key grows.
func (o *outcome) growth() (bytes int) {
	for i := range o.back {
		d := &o.back[i]
		bytes += d.former.size(d.partID) - d.now.size(d.partID)
	}
	return bytes
}

// write adds the effects to b that lead from k to the outcome. REQUIRES: o.changes(k).
func (o *outcome) write(b *engine.Batch, db int, key []byte, k keyState) {
	w := keyWriter{b: b, db: uint16(db), key: key}
	i := slices.IndexFunc(o.back, func(d difference) bool { return d.former.exists })
	replaces := i >= 0 && !hasNames(o.typ)
	if replaces && o.typ == state.TypeString {
		w.set(o.back[i].former.text, o.ttl)
		return
	}

	ttl := k.ttl()
	if o.fresh || replaces {
		b.Delete(db, key)
		ttl = state.NoDeadline
	}
	switch {
	case o.typ == state.TypeNone:
		return
	case replaces:
		for _, e := range o.back[i].former.whole.effects {
			e.DB = w.db
			b.Add(&e)
		}
	case hasNames(o.typ):
		w.elements(o.typ, o.back)
	}

	if o.ttl == state.NoDeadline && ttl != state.NoDeadline {
		w.add(effect.Persist)
	} else if o.ttl != ttl {
		w.add(effect.PExpireAt, strconv.FormatInt(o.ttl, 10))
	}
}

// keyWriter adds effects on one key to a batch.
type keyWriter struct {
	b   *engine.Batch
	db  uint16
	key []byte

	// The effect that element collects.
	op    effect.Op
	args  []string
	bytes int
}

func (w *keyWriter) add(op effect.Op, args ...string) {
	e := effect.Effect{Op: op, DB: w.db, Args: append(make([][]byte, 0, 1+len(args)), w.key)}
	for _, a := range args {
		e.Args = append(e.Args, []byte(a))
	}
	w.b.Add(&e)
}

// set writes a string.
func (w *keyWriter) set(text string, ttl int64) {
	if ttl == state.NoDeadline {
		w.add(effect.Set, text)
	} else {
		w.add(effect.Set, text, "PXAT", strconv.FormatInt(ttl, 10))
	}
}

// elements gives the fields or members of a type their former values. Removals come last, because a
// key that is empty for a moment loses its TTL.
func (w *keyWriter) elements(typ state.Type, back []difference) {
	for i := range back {
		switch d := &back[i]; {
		case !d.former.exists:
		case typ == state.TypeHash:
			w.element(effect.HSet, d.name, d.former.text)
		case typ == state.TypeZSet:
			w.element(effect.ZAdd, d.former.text, d.name)
		default:
			w.element(effect.SAdd, d.name)
		}
	}
	w.flush()

	for i := range back {
		if d := &back[i]; d.former.ttl != state.NoDeadline {
			w.add(effect.HPExpireAt, strconv.FormatInt(d.former.ttl, 10), "FIELDS", "1", d.name)
		} else if !d.former.exists && d.typ == typ {
			w.element(removal[typ], d.name)
		}
	}
	w.flush()
}

// removal has the effect that removes the elements of each type.
var removal = map[state.Type]effect.Op{
	state.TypeHash: effect.HDel, state.TypeSet: effect.SRem, state.TypeZSet: effect.ZRem,
}

// Bounds of one effect with elements. They keep frames small.
const (
	mostArgs  = 1024
	mostBytes = 1 << 20
)

// element adds the arguments of one element to an effect. flush ends the effect.
func (w *keyWriter) element(op effect.Op, args ...string) {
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
