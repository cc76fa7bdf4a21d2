package rules

import (
	"bytes"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// FoundTTL reports whether the logged key had a TTL before the change.
func (c *Change) FoundTTL() bool { return c.ttlBefore != state.NoDeadline }

// Condense returns one change with the outcome of two that follow each other, if others have made
// both and they set a string with the same command. So a counter or a cached value that is written
// all the time does not take more and more memory. hadTTL says that the key has had a TTL.
func Condense(first, second *Change, hadTTL bool) (both Change, ok bool) {
	plainSet := func(c *Change) bool {
		return c.Role == Other && c.Effect.Op == effect.Set && c.Condition == log.NoCondition && !c.ByUndo() && !c.Copied
	}
	if !plainSet(first) || !plainSet(second) || first.Command != second.Command {
		return both, false
	}
	if second.increments() && hadTTL {
		return both, false // the merged key may expire between the two, and only the second counts then
	}
	both = *second
	both.existed, both.ttlBefore = first.existed, first.ttlBefore
	both.previous = bytes.Clone(first.previous)
	both.InTransaction = first.InTransaction || second.InTransaction
	both.condensed = true
	return both, true
}
