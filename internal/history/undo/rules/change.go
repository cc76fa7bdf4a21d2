package rules

import (
	"github.com/kevydb/kevy/internal/base/trait"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Role is what a change is to the undo.
type Role uint8

// The roles.
const (
	Other    Role = iota // somebody else's change, which stays
	Matching             // the request selects it
	Expiry               // a TTL has passed
	Eviction             // the store has made room
)

// Change is what one frame has done to one key. The caller fills in the exported fields, and
// Keys.Observe completes the change.
type Change struct {
	ID        log.Cursor // of the frame; all frames of an undo on one key have that of their group
	TimeMS    int64
	AheadMS   int64 // how far the clock of the TTLs is ahead of TimeMS: see ttlTime
	Role      Role
	Command   log.Command   // what the client has typed: INCR and SET both have the effect SET
	Effect    effect.Effect // on this key only
	Condition log.Condition // NX, GT or LT, if the command had one
	Record    []byte        // of a change by an undo: a piece of its record

	Transaction   int  // of a matching change: the number of its transaction, or 0
	InTransaction bool // its command or transaction has made other changes too
	Swapped       bool // it stands for a SWAPDB, which only an undo of that SWAPDB sees as a change
	Copied        bool // a full copy from Redis has logged it as a difference
	SetBack       bool // that difference is a loss: Redis has gone back to an older dump
	LaterWrite    bool // that difference is a write which Redis took after loading the dump
	copyAdds      bool // it is what such a copy has added or replaced, which no undo takes back
	condensed     bool // it is not as it was logged: see condense.go
	inSeries      bool // it is a save that was read from a series

	series *series // if set, the change stands for all saves of this series

	// The logged key before and after the change.
	existed, exists     bool
	ttlBefore, ttlAfter int64
	numberBefore        []byte // of an increment: the number before it; empty if there was none

	// A plan sets these fields, and Pack leaves them out.
	hidden   int           // by how much its index exceeds its place: see changeList
	undone   partSet       // the parts on which the change is undone
	tookBack []recordEntry // of a change by an undo: what that undo took back on this key
	skipTo   int           // if not 0, all changes from here to before this index are undone increments
	loaded   []Value       // of a save in a plan by field: what it has replaced, for each part that it names
	repairs  bool          // an undo by field has made it, to remove damage from others' saves
	// repairsPaths says that an undo of single paths has made it. It counts as a repair by hand.
	repairsPaths bool
}

// Key returns the key that the change concerns. XGROUP has its subcommand before the key.
func (c *Change) Key() []byte { return c.Effect.Args[c.Effect.Op.KeyAt()] }

// ttlTime returns the time of the change on the clock that ends TTLs. Beside a Redis that is
// Redis's clock, while TimeMS is the store's.
func (c *Change) ttlTime() int64 { return c.TimeMS + c.AheadMS }

// ByUndo reports whether an undo has made the change. Another store's undo that arrives through
// Redis does not count.
func (c *Change) ByUndo() bool { return c.Command == UndoCommand }

// IsOpen reports whether the change matches, and earlier undos have left something of it.
func (c *Change) IsOpen() bool { return c.Role == Matching && !c.undone.all }

// createsKey reports whether the logged key began to exist with the change.
func (c *Change) createsKey() bool { return !c.existed && c.exists }

// increments reports whether the change adds to a number.
func (c *Change) increments() bool { return c.Command.Class().Increments() }

// movesElement reports whether the change is one half of an LMOVE or SMOVE.
func (c *Change) movesElement() bool { return c.Command.Class() == trait.ElementMove }

// movesKey reports whether the change is one half of a RENAME, MOVE or MIGRATE.
func (c *Change) movesKey() bool { return c.Command.Class() == trait.KeyMove }

// changesTTL reports whether the logged key has another TTL after the change than before.
func (c *Change) changesTTL() bool { return c.ttlAfter != c.ttlBefore }

// onlyOnTTL reports whether the change's effect concerns nothing but the key's TTL.
func (c *Change) onlyOnTTL() bool {
	is := c.Effect.Op.Traits()
	return is.OnlyTTL() && is.Type == trait.NoType
}

// setsTTL reports whether the change sets or removes the key's TTL on purpose. A TTL that ends with
// the key's last element does not count.
func (c *Change) setsTTL() bool {
	switch {
	case c.repairsPaths:
		return false // it restates the TTL that it has found
	case c.onlyOnTTL():
		// EXPIRE and PERSIST count even if the TTL stays the same. But an undo restates the TTL only
		// to get a frame for its record.
		return !c.ByUndo() || c.changesTTL()
	case c.Effect.Op == effect.Set:
		// SET k v means "no TTL" also where the logged key had none: the merged key may have one.
		// INCR and SET with KEEPTTL log the TTL that the key had, and mean nothing by it.
		// But on a logged key without a TTL, SET k v KEEPTTL looks like SET k v, and so counts.
		return c.changesTTL() || (c.ttlAfter == state.NoDeadline && !c.increments())
	}
	return false
}

// replaces reports whether the change gives its parts the same values whatever they were before.
// SET, HDEL and EXPIRE do. INCR, APPEND and LPUSH build on the value that they find. So do HEXPIRE
// and HPERSIST: a field's text and TTL are one part, and these commands keep the text.
func (c *Change) replaces() bool {
	op := c.Effect.Op
	if c.increments() || (op.Traits().OnlyTTL() && hasNames(typeOf(op))) {
		return false
	}
	// TypeNone covers DEL and the key's TTL. The types with names cover HSET, SREM, ZADD and the like.
	return op == effect.Set || typeOf(op) == state.TypeNone || hasNames(typeOf(op))
}

// obstacle returns why a merge can't repeat the change on another value, or "".
//
// SUNIONSTORE, BITOP and RESTORE are such changes: their effects fit only the values that they have
// found. The DEL of "RENAME k j" is one because the bad value of k lives on in j.
func (c *Change) obstacle() Cause {
	switch op := c.Effect.Op; {
	case c.repairs || c.repairsPaths:
		return ""
	case c.Role == Eviction:
		return CauseEvicted
	case c.Command == log.NoCommand:
		return CauseUnnamed // the effect SET n 8 may have been an INCR
	case op == effect.Del && c.movesKey():
		return CauseMoved
	case c.Command.Class() == trait.Computed || c.movesKey():
		return CauseCommand
	case op == effect.Set && c.Command.Class() != trait.Assignment && !c.increments():
		return CauseCommand // neither SET nor INCR: the value may be computed from the logged one
	}
	return ""
}

// UndoCommand is the command in the frames of an undo.
var UndoCommand = log.CommandNamed("PAST.UNDO")
