package undo

import (
	"slices"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// role is what a change is to the undo.
type role uint8

const (
	other    role = iota // somebody else's change, which stays
	matching             // the request selects it
	expiry               // a TTL has passed
	eviction
)

// change is what one frame has done to one key.
type change struct {
	id      log.Cursor // of the frame; all frames of an undo on one key have that of their group
	timeMS  int64
	role    role
	command log.Command
	effect  effect.Effect // on this key only

	transaction   int  // of a matching change: the number of its transaction, or 0
	inTransaction bool // the frame's group has other frames
	swapped       bool // it stands for a SWAPDB, which only an undo of that SWAPDB sees as a change
	condensed     bool // it also stands for the changes before it; see condense

	// The key as the log has it, before and after the change.
	existed, exists     bool
	ttlBefore, ttlAfter int64
	previous            []byte // of an increment: the number before it; empty if there was none

	record []byte // of a change by an undo: a piece of its record

	// compose sets these fields. They are not stored in a timeline.
	void  partSet       // the parts on which later undos read the history without this change
	takes []takenChange // of a change by an undo: what that undo took back on this key
}

// key returns the key that the change concerns.
func (c *change) key() []byte { return c.effect.Args[c.effect.Op.KeyAt()] }

// byUndo reports whether an undo that logs its record has made the change.
func (c *change) byUndo() bool { return c.command == undoCommand }

// increments reports whether the change adds to a number.
func (c *change) increments() bool {
	return incrementCommands.has(c.command) || c.command == log.ZAddIncr
}

// moves reports whether the change is a part of a command that moves an element or a whole key.
func (c *change) moves() bool {
	return elementMoveCommands.has(c.command) || keyMoveCommands.has(c.command)
}

// setsTTL reports whether the change sets or removes the key's TTL on purpose. A TTL that ends with
// the key's last element does not count.
func (c *change) setsTTL() bool {
	switch op := c.effect.Op; {
	case op == effect.PExpireAt || op == effect.Persist:
		// An undo logs such an effect without a new TTL when it needs a frame for its record.
		return !c.byUndo() || c.ttlAfter != c.ttlBefore
	case op == effect.Set:
		// SET removes a TTL also where there is none. With KEEPTTL it logs the TTL that the key had.
		return c.ttlAfter != c.ttlBefore || c.ttlAfter == state.NoDeadline && !c.increments()
	}
	return false
}

// replaces reports whether the outcome of the change is independent of what its parts were before.
func (c *change) replaces() bool {
	op := c.effect.Op
	if op == effect.HPExpireAt || op == effect.HPersist {
		return false // the field keeps its value
	}
	return !c.increments() && (op == effect.Set || typeOf(op) == state.TypeNone || hasNames(typeOf(op)))
}

// obstacle returns why a merge can't repeat the change on another value, or "".
func (c *change) obstacle() Cause {
	switch op := c.effect.Op; {
	case c.role == eviction:
		return CauseEvicted
	case c.command == log.NoCommand:
		return CauseUnnamed
	case op == effect.Del && keyMoveCommands.has(c.command):
		return CauseMoved
	case wholeValueCommands.has(c.command) || keyMoveCommands.has(c.command):
		return CauseCommand
	case op == effect.Set && !setCommands.has(c.command) && !c.increments():
		return CauseCommand // the value was computed from the former one
	}
	return ""
}

// families is a list of commands, each with its variants.
type families []log.Command

func familiesOf(names ...string) (f families) {
	for _, name := range names {
		f = append(f, log.CommandNamed(name).Family())
	}
	return f
}

func (f families) has(c log.Command) bool { return slices.Contains(f, c.Family()) }

// undoCommand is the command in the frames of an undo.
var undoCommand = log.CommandNamed("PAST.UNDO")

// The commands whose meaning can't be told from their effects.
var (
	setCommands         = familiesOf("SET", "MSET")
	incrementCommands   = familiesOf("INCR", "HINCRBY", "ZINCRBY")
	keyMoveCommands     = familiesOf("RENAME", "MOVE", "MIGRATE")
	elementMoveCommands = familiesOf("LMOVE", "SMOVE")

	// These log a DEL when they remove all elements of a key.
	drainCommands = familiesOf("LTRIM", "SPOP", "ZPOPMIN", "ZPOPMAX", "ZMPOP",
		"ZREMRANGEBYLEX", "ZREMRANGEBYRANK", "ZREMRANGEBYSCORE")

	// The effects of these fit only the value that the command has found.
	wholeValueCommands = familiesOf("COPY", "RESTORE", "SORT", "SWAPDB", "BITOP", "BITFIELD", "PFMERGE", "PFDEBUG",
		"SDIFFSTORE", "SINTERSTORE", "SUNIONSTORE", "ZDIFFSTORE", "ZINTERSTORE", "ZUNIONSTORE", "ZRANGESTORE",
		"GEORADIUS", "GEORADIUSBYMEMBER", "GEOSEARCHSTORE", "XSETID", "PAST.RESTORE", "PAST.UNDO")
)
