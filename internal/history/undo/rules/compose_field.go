package rules

import (
	"slices"

	"github.com/kevydb/kevy/log/effect"
)

// reopenedBefore returns the index below which matching changes are open again for an undo by
// field, although the earlier undo u has taken them back with the record r. It is 0 if none are.
//
// A plain merge of "bad SET k {0,10}, SET k {0,9}" records the first SET as taken back, and leaves
// its 0. So the index is that of the last save which that merge has repeated as a whole.
func (m *composer) reopenedBefore(u *earlierUndo, r *record) int {
	if !m.byField || r.byField || len(r.discarded) > 0 {
		return 0
	}
	wasRepeated := func(c *Change) bool {
		byClient := c.isSave() && c.existed && !c.ByUndo()
		byRepair := len(c.Record) > 0 && c.Record[0] == firstPieceByField
		return c.Role == Other && (byClient || byRepair)
	}
	for i := u.from - 1; i > 0; i-- {
		if m.changes[i].any(wasRepeated) {
			return i
		}
	}
	return 0
}

// markWritesUndone marks the writes of an earlier undo as undone, since a trial arrives at their
// values by itself. But a plain trial would bring back the damage that an undo by field has removed
// from others' saves. So on the repaired parts, it takes these writes for somebody else's.
func (m *composer) markWritesUndone(writes []Change, repaired []Part) {
	var inForce partSet
	if len(repaired) > 0 {
		inForce = inForce.with(repaired...)
	}
	for i := range writes {
		c := &writes[i]
		if inForce.empty() {
			c.markUndone(nil)
			continue
		}

		c.repairs = c.Effect.Op == effect.Del
		others := []Part{TTLPart}
		eachPartOf(&c.Effect, func(id Part, _ []byte) {
			c.repairs = c.repairs || inForce.has(id)
			others = append(others, id)
		})
		if !c.repairs || m.byField {
			c.markUndone(nil)
		} else if c.Effect.Op != effect.Del {
			c.markUndone(slices.DeleteFunc(others, inForce.has))
		}
	}
}
