package rules

import (
	"cmp"
	"iter"

	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// ChangesFields reports whether a matching change has written to a string or hash that existed.
// Other keys have no ChangedPaths.
func ChangesFields(changes []Change) bool {
	for step := range steps(changes) {
		if last := &step[len(step)-1]; step[0].Role == Matching && step[0].existed && last.exists {
			if len(step) > 1 || last.isSave() || typeOf(last.Effect.Op) == state.TypeHash {
				return true
			}
		}
	}
	return false
}

// ChangedPaths calls f with each field or JSON member that an open change has changed, and with its
// values before and after. The first step in a hash is the field. For a string that is no JSON
// object the path is empty. It is valid during the call.
//
// ChangedPaths takes the place of all other calls on a new plan.
func (k *Plan) ChangedPaths(f func(path jsonfield.Path, from, to Value)) error {
	if k.Only == nil { // an undo of single paths does not ask what other undos have done
		Compose(k.Changes, true)
	}
	err := k.beginLoaded()
	for step := range steps(k.Changes) {
		var parts []Part
		if c := &step[0]; c.IsOpen() && c.existed && step[len(step)-1].exists {
			parts = k.textsOf(step)
		}
		before := k.readLoaded(parts)
		err = cmp.Or(err, k.foldLoaded(step))
		for i, after := range k.readLoaded(parts) {
			k.Memory.diff(parts[i], before[i], after, f)
		}
	}
	return cmp.Or(err, k.Release())
}

// textsOf returns the string or the fields that a step may change in the loaded key.
func (k *Plan) textsOf(step []Change) (parts []Part) {
	loaded, known := Lookup(k.loaded, k.Key), map[Part]bool{}
	add := func(id Part, _ []byte) {
		if id.Type == loaded.Type() && !known[id] {
			parts, known[id] = append(parts, id), true
		}
	}
	for i := range step {
		switch c := &step[i]; {
		case c.Effect.Op == effect.Del:
			for _, id := range loaded.appendParts(nil) {
				add(id, nil)
			}
		case c.isSave() || typeOf(c.Effect.Op) == state.TypeHash:
			eachPartOf(&c.Effect, add)
		}
	}
	return parts
}

// readLoaded returns the texts of some parts of the loaded key, without their TTLs.
func (k *Plan) readLoaded(parts []Part) []Value {
	values := make([]Value, len(parts))
	for i, id := range parts {
		if loaded := Lookup(k.loaded, k.Key); id.Type == state.TypeString {
			values[i] = k.Memory.saves.readString(loaded)
		} else {
			values[i] = loaded.read(id)
		}
		values[i].TTL = state.NoDeadline
	}
	return values
}

// diff calls f with the paths at which two values of a part differ.
func (m *Memory) diff(id Part, from, to Value, f func(path jsonfield.Path, from, to Value)) {
	if from == to {
		return
	}
	var start jsonfield.Path
	if id.Type == state.TypeHash {
		start = jsonfield.Path{id.Name}
	}
	before, after := m.saves.parse(from.Text, to.Text)
	if before == nil || after == nil {
		f(start, from, to)
		return
	}
	jsonfield.Diff(before, after, func(path jsonfield.Path, from, to *jsonfield.Value) {
		f(append(start, path...), memberValue(from.Text()), memberValue(to.Text()))
	})
}

// steps yields a key's changes as its clients mean them, which is mostly one by one. But many
// libraries save a hash as "MULTI, DEL h, HSET h ..., EXEC", and that is one step. A step is
// valid until the next one.
func steps(changes []Change) iter.Seq[[]Change] {
	return func(yield func([]Change) bool) {
		for len(changes) > 0 {
			if changes[0].series != nil {
				r := new(seriesReader)
				for r.start(&changes[0]); r.read < r.series.count; {
					if r.next(); !yield(r.save[:]) {
						return
					}
				}
				changes = changes[1:]
				continue
			}

			n, replaces := 1, changes[0].Effect.Op == effect.Del && !changes[0].ByUndo()
			for replaces && n < len(changes) && changes[n].follows(&changes[n-1]) {
				n++
			}
			if !yield(changes[:n]) {
				return
			}
			changes = changes[n:]
		}
	}
}

// follows reports whether the change comes right after another one in the same transaction.
func (c *Change) follows(previous *Change) bool {
	return c.InTransaction && previous.InTransaction && c.Role == previous.Role && c.TimeMS == previous.TimeMS &&
		c.ID.Generation == previous.ID.Generation && c.ID.Offset <= previous.ID.Offset+1
}
