package rules

import (
	"slices"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Keys has the copies of keys that the rules work on, for one database.
type Keys struct {
	Former *state.Keyspace // each key as it was before the first of its changes
	Logged *state.Keyspace // each key as it is after the last of its changes
	Seed   uint64          // of all keyspaces

	// InPlace lets a trial turn the former key into the merged key, which saves a copy. Each key can
	// then have only one more plan, and no transaction.
	InPlace bool

	copies [4]*state.Keyspace // see scratch
}

// loadedKeys is the number of the keyspace in which Plan.noteLoaded works. The next one is for
// second trials.
const loadedKeys = 2

// scratch returns a keyspace that all plans share: 0 has the merged keys of the first trials, and 1
// those of the second ones.
func (k *Keys) scratch(n int) *state.Keyspace {
	if k.copies[n] == nil {
		k.copies[n] = state.New(k.Seed)
		k.copies[n].BeginBulk() // the keys need no order
	}
	return k.copies[n]
}

// Release frees the undo's copies of a database's keys: the former ones, the logged ones, and
// those that plans work on.
func (k *Keys) Release() {
	for _, ks := range append(k.copies[:], k.Former, k.Logged) {
		if ks != nil {
			ks.Release()
		}
	}
}

// Observe applies a change to its logged key. It appends the change to list in the form that trials
// need, which may be no change or two.
//
// An earlier undo's DEL is never dropped or read as an expiry. That DEL may carry the undo's
// record, even for a missing key.
func (k *Keys) Observe(list []Change, c Change) (_ []Change, err error) {
	key := c.Key()
	before := Lookup(k.Logged, key)
	switch op := c.Effect.Op; {
	case op == effect.Del && !before.Exists && !c.ByUndo():
		return list, nil // a flush has not found this key
	case op == effect.Del && Passed(before.TTL(), c.ttlTime()) && !c.ByUndo():
		c.Role = Expiry // Redis tells its replicas of an expiry with a plain DEL
	case op == effect.HDel && !c.ByUndo() && fieldsHavePassed(&c, before):
		c.Role = Expiry // and of that of a field with a plain HDEL
	case op == effect.Del && c.Command.Class().Drains():
		// SPOP s 5 logs a DEL if it takes all members. It must not remove those that a merge brings back.
		c.Effect = removalOfElements(key, before)
	case op == effect.Set && before.Exists && before.Type() != state.TypeString:
		// A change has parts of one type, so SET on a hash becomes a DEL and a SET.
		// Only the DEL keeps an undo's record, which must not be read twice.
		if list, err = k.Observe(list, c.Deleting(key, before)); err != nil {
			return list, err
		}
		before, c.Record = Key{}, nil
	}

	// Note what the change has found and what it has left.
	c.existed, c.ttlBefore = before.Exists, before.TTL()
	if c.increments() {
		eachPartOf(&c.Effect, func(id Part, _ []byte) { c.numberBefore = []byte(before.read(id).Text) })
	}
	copyReplaces := c.Copied && replacesPartOf(&c.Effect, before)
	err = Fold(k.Logged, &c.Effect)
	after := Lookup(k.Logged, key)
	c.exists, c.ttlAfter = after.Exists, after.TTL()

	// Only the removals of a full copy can be undone. Its other changes count as others' writes, and
	// so does its XDEL, which removes only a placeholder. If the copy's "SET k new" replaces a value,
	// it is listed twice: with its own role, to claim the old value, and then as that write.
	// If Redis has gone back to a dump, the copy says itself which differences are losses.
	removes := c.Effect.Op.OnlyDeletes() && c.Effect.Op != effect.XDel
	if c.Copied && !c.SetBack && c.Role != Expiry && (!removes || c.LaterWrite) {
		if copyReplaces || removes {
			list = append(list, c)
		}
		c.Role, c.copyAdds = Other, true
	}
	return append(list, c), err
}

// fieldsHavePassed reports whether all fields that an HDEL removes from k were past their TTL.
func fieldsHavePassed(c *Change, k Key) bool {
	return !slices.ContainsFunc(c.Effect.Args[1:], func(name []byte) bool {
		return !Passed(k.read(Part{state.TypeHash, string(name)}).TTL, c.ttlTime())
	})
}

// replacesPartOf reports whether an effect writes to a string, field or score that the key k has
// already. It does not compare the values. Observe asks this about the effects of a full copy:
// "HSET h a 2" loses an old value of a. Observe then lists the change twice: to claim the old
// value, and as somebody else's write of 2. SADD and RPUSH lose nothing.
func replacesPartOf(e *effect.Effect, k Key) (replaces bool) {
	if e.Op == effect.Set || e.Op == effect.HSet || e.Op == effect.ZAdd {
		eachPartOf(e, func(id Part, _ []byte) { replaces = replaces || k.read(id).Exists })
	}
	return replaces
}

// Deleting returns a copy of c that is a DEL of one key. A flush is such a DEL for each key, and
// SET on another type begins with one. before is the logged key, which exists. The copy notes that
// fact and the key's TTL, as Observe would.
func (c Change) Deleting(key []byte, before Key) Change {
	c.Effect = *Deletion(key)
	c.existed, c.ttlBefore = true, before.TTL()
	return c
}

// removalOfElements returns the effect that removes exactly the elements that a list, set or sorted
// set has: an LPOP with their number, or an SREM or ZREM with their names.
//
// It replaces the DEL that some commands log on emptying a key. After "SADD s a b, bad SREM s a",
// "SPOP s 5" logs DEL. That becomes "SREM s b", so a merge can bring back a.
func removalOfElements(key []byte, k Key) effect.Effect {
	if k.Type() == state.TypeList {
		return effectOn(key, effect.LPop, number(int64(k.Len())))
	}
	e := effectOn(key, removalOf(k.Type()))
	for _, id := range k.appendParts(nil) {
		e.Args = append(e.Args, []byte(id.Name))
	}
	return e
}
