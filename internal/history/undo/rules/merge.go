package rules

import (
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// repeat applies somebody else's change to one part of the merged key. text is the value or the
// score that the change gives a named part.
func (t *trial) repeat(c *Change, id Part, text []byte) error {
	t.touch(id, c)
	k := t.mergedKey()
	if k.Exists && k.Type() != id.Type {
		// The change would have failed. The trial goes on from what the change has really found.
		t.obstruct(CauseType)
		k = Key{}
		if err := t.deleteMergedKey(); err != nil {
			return err
		}
	}

	//exhaustive:enforce
	switch id.Type {
	case state.TypeString:
		return t.repeatOnString(c, k)
	case state.TypeHash, state.TypeSet, state.TypeZSet:
		return t.repeatOnNamed(c, k, id, text)
	case state.TypeList:
		return t.repeatOnList(c)
	case state.TypeStream:
		t.repeatOnStream(c, k)
	case state.TypeNone:
		// runOnTTL repeats the changes of the TTL.
	}
	return nil
}

// repeatOnString applies somebody else's change to the merged string k, and leaves its TTL alone.
func (t *trial) repeatOnString(c *Change, k Key) error {
	if c.Effect.Op != effect.Set {
		if Fold(t.merged, &c.Effect) != nil { // too long, or no HyperLogLog
			t.obstruct(CauseOverflow)
		}
		return nil
	}

	// SET would remove the merged key's TTL, so it has to name that TTL again.
	text := c.Effect.Args[1]
	if c.increments() {
		id := Part{Type: state.TypeString}
		text = t.increment(c, id, k.read(id), text)
	}
	if k.TTL() == state.NoDeadline {
		return t.fold(effect.Set, text)
	}
	return t.fold(effect.Set, text, pxat, number(k.TTL()))
}

// repeatOnNamed applies somebody else's change to one field or member of the merged key k. text
// is the value or score that the change has logged for it.
func (t *trial) repeatOnNamed(c *Change, k Key, id Part, text []byte) error {
	name, found := []byte(id.Name), k.read(id).at(c.TimeMS)
	switch op := c.Effect.Op; {
	case op == effect.HSet && c.increments():
		// HSET removes the field's TTL, and an increment does not.
		if err := t.fold(op, name, t.increment(c, id, found, text)); err != nil || found.TTL == state.NoDeadline {
			return err
		}
		return t.fold(effect.HPExpireAt, number(found.TTL), wordFields, wordOne, name)
	case op == effect.HSet:
		return t.fold(op, name, text)
	case op == effect.ZAdd && c.increments():
		return t.fold(op, t.increment(c, id, found, text), name)
	case op == effect.ZAdd:
		return t.fold(op, text, name)
	case op == effect.SAdd:
		return t.fold(op, name)

	// The other effects need the part.
	case !found.Exists && c.movesElement():
		// SMOVE has taken to another key a member that only a matching change had added.
		t.historyOf(id).obstacle = CauseMoved
	case !found.Exists || c.increments():
		// After an increment, HPEXPIREAT only gives the field the TTL that it had in the logged key.
	case op == effect.HPExpireAt:
		return t.fold(op, c.Effect.Args[1], wordFields, wordOne, name)
	case op == effect.HPersist:
		return t.fold(op, wordFields, wordOne, name)
	default:
		return t.fold(op, name)
	}
	return nil
}

// mergedKey returns the merged key as it is at the running change. While t.list is set, the
// elements of a list are there, and the result only has its type and TTL.
func (t *trial) mergedKey() Key { return Lookup(t.merged, t.key) }

// mergedValue returns the value of a part in the merged key, in a form that can be written.
func (t *trial) mergedValue(id Part) Value {
	k := t.mergedKey()
	if id.Type == state.TypeList && t.list != nil && k.Type() == state.TypeList {
		return t.list.mergedValue(t.key)
	}
	return k.readWhole(id)
}

// removePart removes a part from the merged key. A part without a name stands for the whole key.
func (t *trial) removePart(id Part) error {
	switch {
	case id == TTLPart:
		return t.setTTL(state.NoDeadline)
	case !hasNames(id.Type):
		return t.deleteMergedKey()
	case t.mergedKey().Type() != id.Type:
		return nil
	}
	return t.fold(removalOf(id.Type), []byte(id.Name))
}

// deleteMergedKey deletes the merged key, while the logged one goes on.
func (t *trial) deleteMergedKey() error {
	if t.hasList() {
		t.openList().clearMerged()
	}
	t.valueDiverged = true
	return t.fold(effect.Del)
}

// setTTL sets or removes the TTL of the merged key, if the key exists.
func (t *trial) setTTL(ms int64) error {
	switch k := t.mergedKey(); {
	case !k.Exists || k.TTL() == ms:
		return nil
	case ms == state.NoDeadline:
		return t.fold(effect.Persist)
	}
	return t.fold(effect.PExpireAt, number(ms))
}

// fold applies an effect to the merged key. args are the arguments after the key.
func (t *trial) fold(op effect.Op, args ...[]byte) error {
	m := t.memory
	m.folding = append(append(m.folding[:0], t.key), args...)
	return Fold(t.merged, &effect.Effect{Op: op, Args: m.folding})
}
