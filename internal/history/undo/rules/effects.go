package rules

import (
	"slices"

	"github.com/kevydb/kevy/internal/base/slab"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Writes returns the effects that turn the found key into that of the final verdict, and the record
// that belongs to them. pieces[i] is to be logged with effects[i]. Without withRecord there are no
// pieces. Both results are empty if nothing is taken back.
func (k *Plan) Writes(withRecord bool) (effects []effect.Effect, pieces [][]byte) {
	if k.Only != nil {
		return k.writesOnly(withRecord)
	}
	v := k.final
	if v == nil || v.keyIsConflict {
		return nil, nil
	}
	if k.ChangesKey() {
		effects = v.effects()
	}

	// A key that keeps its value needs a record if anything is taken back, as in a merge of
	// "bad SET k 1, SET k 2". withFramesFor adds effects that only carry the record's pieces.
	// Effects that take back just the key's last change need no record: later undos assume that.
	r := v.record(k.Bundle)
	needed := len(r.taken) > 0
	if len(effects) > 0 {
		needed = !r.isImplied(&k.Changes[len(k.Changes)-1])
	}
	if needed && withRecord {
		pieces = r.pieces(k.Memory)
	}
	return v.withFramesFor(pieces, effects), pieces
}

// withFramesFor appends effects that change nothing, until there is one for each piece of a record.
// Each piece needs a frame, also if the key keeps its value.
func (v *verdict) withFramesFor(pieces [][]byte, effects []effect.Effect) []effect.Effect {
	for len(effects) < len(pieces) {
		effects = append(effects, v.ttlOrDelEffect())
	}
	return effects
}

// effects returns the effects that turn the found key into the one that the verdict plans.
func (v *verdict) effects() []effect.Effect {
	// A string, a list or a stream is written as a whole. SET needs no DEL, and sets the TTL too.
	w := keyWriter{key: v.key, memory: &v.memory.Args, effects: v.memory.effects.Room(1)}
	i := slices.IndexFunc(v.edits, func(e edit) bool { return e.to.Exists })
	replaces := i >= 0 && !hasNames(v.newType)
	if replaces && v.newType == state.TypeString {
		text := v.edits[i].to.Text
		w.set(append(v.memory.Bytes.Room(len(text)), text...), v.newTTL)
		return w.effects
	}

	// Delete the found key first if none of its parts remains, or to rewrite a list or stream.
	// Fields and members are written one by one. ttl follows the TTL that the key has meanwhile.
	ttl := v.found.TTL()
	if (v.fresh || replaces) && v.found.Exists {
		w.add(effect.Del)
		ttl = state.NoDeadline
	}
	if replaces {
		w.effects = append(w.effects, v.edits[i].to.Collection.effects...)
	} else if hasNames(v.newType) {
		w.editNamed(v.newType, v.edits)
	}
	if v.newType != state.TypeNone && v.newTTL != ttl {
		// The key exists, so this is PEXPIREAT or PERSIST, and never DEL.
		w.effects = append(w.effects, v.ttlOrDelEffect())
	}
	return w.effects
}

// ttlOrDelEffect returns an effect that gives the key the TTL of the verdict, or deletes it if the
// verdict leaves no key. After the verdict's effects it changes nothing, so it also serves to make
// a frame for a piece of the record.
func (v *verdict) ttlOrDelEffect() effect.Effect {
	switch {
	case v.newType == state.TypeNone:
		return effectOn(v.key, effect.Del)
	case v.newTTL == state.NoDeadline:
		return effectOn(v.key, effect.Persist)
	}
	return effectOn(v.key, effect.PExpireAt, number(v.newTTL))
}

// keyWriter collects effects on one key.
type keyWriter struct {
	key     []byte
	memory  *slab.Of[[]byte] // for the arguments; may be nil
	effects []effect.Effect

	// The effect that collect is building.
	op    effect.Op
	args  [][]byte
	bytes int
}

// add adds an effect with the key and further arguments.
func (w *keyWriter) add(op effect.Op, args ...[]byte) {
	all := append(w.memory.Room(1+len(args)), w.key)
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

// editNamed gives the fields or members of a type their target values. Removals come last, because
// a key that is empty for a moment loses its TTL.
func (w *keyWriter) editNamed(typ state.Type, edits []edit) {
	for i := range edits {
		if e := &edits[i]; e.to.Exists {
			w.setNamed(typ, []byte(e.Name), []byte(e.to.Text))
		}
	}
	w.flush()

	// HSET has removed the TTLs of its fields, so they are set again. A part of another type needs no
	// removal: the caller has deleted the key that had it.
	for i := range edits {
		if e := &edits[i]; e.to.TTL != state.NoDeadline {
			w.add(effect.HPExpireAt, number(e.to.TTL), wordFields, wordOne, []byte(e.Name))
		} else if !e.to.Exists && e.Type == typ {
			w.collect(removalOf(typ), []byte(e.Name))
		}
	}
	w.flush()
}

// setNamed adds one field or member to the HSET, ZADD or SADD that the writer is collecting. text
// is its value or score.
func (w *keyWriter) setNamed(typ state.Type, name, text []byte) {
	//exhaustive:enforce
	switch typ {
	case state.TypeHash:
		w.collect(effect.HSet, name, text)
	case state.TypeZSet:
		w.collect(effect.ZAdd, text, name)
	case state.TypeSet:
		w.collect(effect.SAdd, name)
	case state.TypeNone, state.TypeString, state.TypeList, state.TypeStream:
		// They have no named parts.
	}
}

// Bounds of one effect with elements. They keep frames small.
const (
	maxArgs  = 1024
	maxBytes = 1 << 20
)

// collect adds the arguments of one element to the open effect, so that many elements share a
// frame. It ends an effect that has become large. Call flush before another op, and after the last
// element.
func (w *keyWriter) collect(op effect.Op, args ...[]byte) {
	w.op, w.args = op, append(w.args, args...)
	for _, a := range args {
		w.bytes += len(a)
	}
	if len(w.args) >= maxArgs || w.bytes >= maxBytes {
		w.flush()
	}
}

// flush adds the effect that collect has built, if there is one.
func (w *keyWriter) flush() {
	if len(w.args) > 0 {
		w.add(w.op, w.args...)
		w.args, w.bytes = w.args[:0], 0
	}
}
