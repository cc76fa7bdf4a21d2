package route

import (
	"bytes"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
)

// Values that stand in for the slot of a request.
const (
	NoSlot    = -1 // the request has no key
	CrossSlot = -2 // its keys are in different slots
)

// SlotOf returns the slot of a request's keys or shard channels, or NoSlot or CrossSlot. The keys
// of PAST.AT are those of the command that it runs.
func SlotOf(cmd *command.Command, args [][]byte) int {
	if cmd.Name == "past.at" {
		args = args[2:]
		if cmd, _ = command.Resolve(args); cmd == nil {
			return NoSlot
		}
	}

	// Some commands find their keys by a function, such as those with a number of keys.
	if cmd.Keys != nil {
		s := NoSlot
		for _, i := range command.KeyPositions(cmd, args, nil) {
			s = Join(s, slot.Of(args[i]))
		}
		return s
	}

	// Most commands have a range of keys, which needs no list of positions.
	s, last := NoSlot, min(cmd.LastKey, len(args)-1)
	if last < 0 {
		last += len(args)
	}
	for i := cmd.FirstKey; i > 0 && i <= last; i += cmd.Step {
		s = Join(s, slot.Of(args[i]))
	}
	return s
}

// Join returns the slot of two requests together.
func Join(a, b int) int {
	switch {
	case a == NoSlot || a == b:
		return b
	case b == NoSlot:
		return a
	}
	return CrossSlot
}

// Forbidden returns the error for a request that no node of a cluster runs, or "". As in Redis,
// such a request is queued in a transaction, and fails when its turn comes.
func Forbidden(cmd *command.Command, args [][]byte) string {
	switch cmd.Name {
	case "swapdb":
		return "ERR SWAPDB is not allowed in cluster mode"
	case "replicaof", "slaveof":
		return "ERR REPLICAOF not allowed in cluster mode."
	case "sort", "sort_ro":
		// BY and GET read keys that the request does not name. They must be in the slot of the sorted
		// key.
		for option, pattern := range command.SortPatterns(cmd, args) {
			if slotOfPattern(pattern) != slot.Of(args[1]) {
				return "ERR " + option + " option of SORT denied in Cluster mode when keys formed by the pattern " +
					"may be in different slots."
			}
		}
	}
	return ""
}

// slotOfPattern returns the slot of all keys that a pattern can form, or CrossSlot. A pattern has
// a slot if its hash tag ends before the first special character.
func slotOfPattern(pattern []byte) int {
	special := bytes.IndexAny(pattern, `*?[\`)
	if special < 0 {
		return slot.Of(pattern)
	}
	_, tag, _ := bytes.Cut(pattern[:special], []byte("{"))
	if bytes.IndexByte(tag, '}') <= 0 {
		return CrossSlot
	}
	return slot.Of(pattern)
}
