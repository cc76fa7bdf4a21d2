package rules

import (
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// repeat applies somebody else's change to one part of the merged key. text is the value or the
// score that the change gives a named part. A ZADD is refused if its GT or LT fails on the merged
// score.
func (t *trial) repeat(c *Change, id Part, text []byte) error {
	if refused, err := t.judgeCondition(c, id, text); refused || err != nil {
		return err
	}
	t.touch(id, c)
	k := t.mergedKey()
	if k.Exists && k.Type() != id.Type {
		// After "SET k v, bad DEL k", "SADD k a" would have failed on the merged string. The key can't
		// be merged, but later claims still need former values. The trial continues with a new key.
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

// repeatOnString applies somebody else's change to the merged string k. A key that exists keeps
// its TTL here: runOnTTL repeats what the change does to the TTL.
//
// APPEND, SETRANGE, PFADD and the like are applied as they were logged. INCR is logged as a SET of
// its result, so its step is added to the merged number instead.
func (t *trial) repeatOnString(c *Change, k Key) error {
	if c.Effect.Op != effect.Set {
		if t.apply(&c.Effect) != nil { // too long, or no HyperLogLog
			t.obstruct(CauseOverflow)
		}
		return nil
	}
	id, text := Part{Type: state.TypeString}, c.Effect.Args[1]
	if c.increments() {
		text = t.increment(c, id, k.read(id), text)
	}

	// A rate limiter sends "SET n 0 NX EX 5" before each INCR. After a bad DEL, the former window can
	// end before the logged one. That SET would then have begun a new window, but it has changed
	// nothing and is not in the log. Without the logged TTL, the counter would never expire.
	if !k.Exists && c.increments() && t.hasTTLOfNX(c) {
		return t.fold(effect.Set, text, pxat, number(c.ttlAfter))
	}
	return t.setPart(id, text, state.NoDeadline) // no field TTL; the key keeps its own TTL
}

// repeatOnNamed applies somebody else's change to one field or member of the merged key k. text
// is the value or score that the change has logged for it.
func (t *trial) repeatOnNamed(c *Change, k Key, id Part, text []byte) error {
	name, found := []byte(id.Name), k.read(id).liveAt(c.ttlTime())
	switch op := c.Effect.Op; {
	case (op == effect.HSet || op == effect.ZAdd) && c.increments():
		return t.setPart(id, t.increment(c, id, found, text), found.TTL) // a field keeps its TTL
	case op == effect.HSet || op == effect.ZAdd || op == effect.SAdd:
		return t.setPart(id, text, state.NoDeadline)

	// The other effects need the part.
	case !found.Exists && c.movesElement():
		// SMOVE has taken to another key a member that only a matching change had added.
		t.historyOf(id).obstacle = CauseMoved
	case !found.Exists || c.increments():
		// A missing part has nothing to remove or expire. An increment gets here with the HPEXPIREAT that
		// it logs after its HSET. That only restates the logged TTL, and the merged field keeps its own.
	case op == effect.HPExpireAt:
		return t.fold(op, c.Effect.Args[1], wordFields, wordOne, name)
	case op == effect.HPersist:
		return t.fold(op, wordFields, wordOne, name)
	default:
		return t.fold(op, name) // HDEL, SREM or ZREM
	}
	return nil
}

// mergedKey returns the merged key as it is at the running change. While t.list is set, the
// elements of a list are there, and the result only has its type and TTL.
func (t *trial) mergedKey() Key { return Lookup(t.merged, t.key) }

// mergedValue returns the value of a part in the merged key, in a form that can be written.
//
// Once the logged and the merged list differ, t.list has the elements, and the keyspace has only a
// stand-in.
func (t *trial) mergedValue(id Part) Value {
	k := t.mergedKey()
	if id.Type == state.TypeList && t.list != nil && k.Type() == state.TypeList {
		return t.list.mergedValue(t.key)
	}
	return k.readWhole(id)
}

// setPart gives a string, field or member of the merged key a text, and a field also a TTL. The TTL
// of the key stays.
func (t *trial) setPart(id Part, text []byte, fieldTTL int64) error {
	name := []byte(id.Name)
	switch id.Type {
	case state.TypeSet:
		return t.fold(effect.SAdd, name)
	case state.TypeZSet:
		return t.fold(effect.ZAdd, text, name)
	case state.TypeHash:
		if err := t.fold(effect.HSet, name, text); err != nil || fieldTTL == state.NoDeadline {
			return err
		}
		return t.fold(effect.HPExpireAt, number(fieldTTL), wordFields, wordOne, name)
	}

	// SET would remove the key's TTL, so it has to name that TTL again.
	if ttl := t.mergedKey().TTL(); ttl != state.NoDeadline {
		return t.fold(effect.Set, text, pxat, number(ttl))
	}
	return t.fold(effect.Set, text)
}

// removePart removes a part from the merged key. A part without a name stands for the whole key.
func (t *trial) removePart(id Part) error {
	switch {
	case id == TTLPart:
		return t.setTTL(state.NoDeadline)
	case !hasNames(id.Type):
		return t.deleteMergedKey()
	case t.mergedKey().Type() != id.Type:
		return nil // the key is missing or has another type, so it lacks the field or member
	}
	return t.fold(removalOf(id.Type), []byte(id.Name))
}

// deleteMergedKey deletes the merged key, while the logged one goes on.
//
// That happens after "bad PERSIST k", when the former TTL passes. Of a list, the trial first saves
// the logged elements, because later pops refer to them.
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
	return t.apply(&effect.Effect{Op: op, Args: t.memory.argsOn(t.key, args)})
}

// apply applies a whole effect to the merged key. t.journal is set only while the undo builds a
// long stream without a lock. It collects the effects of others' writes in that time, such as XADD,
// which Rewrite.Finish then adds to that stream.
func (t *trial) apply(e *effect.Effect) error {
	if t.journal != nil {
		*t.journal = append(*t.journal, CloneEffect(e))
	}
	return Fold(t.merged, e)
}
