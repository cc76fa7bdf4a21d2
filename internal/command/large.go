package command

import (
	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/state"
)

// defersWrite is called by a planner that is about to write n elements. If it returns true, the
// planner must return at once, without effects and reply. The engine then plans the command again
// without a lock, and with Spill set. There the planner can read only the keys of its request.
func (c *Ctx) defersWrite(n int) bool {
	if n < threshold.LargeElements || !c.CanDefer {
		return false
	}
	c.deferred = &Deferred{TargetDB: c.DB}
	return true
}

// defersCopy is defersWrite for a copy of the entry e, in the database db.
func (c *Ctx) defersCopy(e state.Entry, db int) bool {
	if !c.CanDefer || !e.Large() ||
		e.Elements() < threshold.LargeElements && c.shard(e.Key()).Size(e) < threshold.LargeBytes {
		return false
	}
	c.deferred = &Deferred{TargetDB: db}
	return true
}

// defersRestore is defersWrite for the value in a payload of DUMP.
func (c *Ctx) defersRestore(payload []byte) bool {
	const stringType = 0
	large := len(payload) >= threshold.LargeBytes || (len(payload) >= threshold.LargePayload && payload[0] != stringType)
	return large && c.defersWrite(threshold.LargeElements)
}

// spill passes the effects planned so far to c.Spill, if that is set. So a large write does not
// keep all its effects in memory. Planners call spill before they begin another piece of a value.
func (c *Ctx) spill() {
	const manyArgs, pieceArgs = 16 << 10, 1 + 2*pieceMembers
	switch {
	case c.Spill != nil:
		c.Spill(c.planned)
		c.planned, c.args = c.planned[:0], c.args[:0]
	case len(c.args) >= manyArgs:
		// In a transaction the effects stay. Growing their array would copy all arguments many times.
		c.args = make([][]byte, 0, manyArgs+pieceArgs)
	}
}
