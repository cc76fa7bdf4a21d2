package engine

import (
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
)

// A marker may be logged between the arrival of a request and its shard locks. So the engine checks
// the slots under these locks. Both replies mean that nothing has changed. The server handles them.
// Their texts suit a client all the same, because a script or an undo can meet them halfway.
const (
	// MsgSlotGone is the error reply for a key whose slot this store does not serve.
	MsgSlotGone = "TRYAGAIN The slot of a key has been moved, or is being moved, to another replica group"
	// MsgMoving is the error reply for FLUSHALL, FLUSHDB and SWAPDB during a move.
	MsgMoving = "TRYAGAIN Slots are being moved to or from this replica group"
)

// msgNotLocal is Redis's reply to a script that uses a key of a slot that is not served.
const msgNotLocal = "ERR Script attempted to access a non local key in a cluster node"

// ErrSlotGone refuses a write to a key whose slot this store does not serve.
var ErrSlotGone = errors.New(MsgSlotGone)

// Serves reports whether the store serves the slot of a key. Without a marker it serves all slots.
// The result holds for as long as the caller holds a shard's lock.
func (e *Engine) Serves(key []byte) bool {
	m := e.markers.limit.Load()
	return m == nil || m.Owned.HasKey(key)
}

// CheckAllSlots returns an error unless the store serves all slots. It is for programs that can't
// redirect clients to other replica groups.
func (e *Engine) CheckAllSlots() error {
	m := e.markers.limit.Load()
	if m == nil {
		return nil
	}
	return fmt.Errorf("the directory belongs to the replica group %q of a cluster, and has %d of the %d slots: start "+
		"it as a node of that cluster, or copy its keys to a new directory with kevy restore",
		m.Group, m.Owned.Len(), slot.Count)
}

// holds reports whether the slot of a key is released, so that its commands wait.
func (e *Engine) holds(key []byte) bool {
	m := e.markers.limit.Load()
	return m != nil && m.Holds(slot.Of(key))
}

// unserved returns the error reply for a request that the marker m forbids, or "". m may be nil.
func unserved(m *slot.Marker, cmd *command.Command, args [][]byte) string {
	if m == nil {
		return ""
	}
	if m.Moving() && (cmd.Name == "flushall" || cmd.Name == "flushdb" || cmd.Name == "swapdb") {
		return MsgMoving
	}
	var room [8]int
	for _, i := range command.KeyPositions(cmd, args, room[:0]) {
		if !m.Owned.HasKey(args[i]) {
			return MsgSlotGone
		}
	}
	return ""
}

// turnsAway replies an error and returns true if the marker m forbids the command of c. REQUIRES:
// the command's shard locks are held.
func (e *Engine) turnsAway(m *slot.Marker, c *command.Ctx, t *Ticket) bool {
	if at := c.OnlyKey(); at != 0 && m.Owned.HasKey(c.Args[at]) {
		return false
	}
	return e.replyUnserved(c, unserved(m, c.Cmd, c.Args), t)
}

// replyUnserved replies the error bad, unless that is "". It reports whether it has replied.
func (e *Engine) replyUnserved(c *command.Ctx, bad string, t *Ticket) bool {
	if bad == "" {
		return false
	}
	c.W.Error(bad)
	e.NoteAll(t) // the reply shows the marker
	return true
}

// unservedIn is unserved for the commands of a transaction.
func unservedIn(m *slot.Marker, queue []Queued) (bad string) {
	for i := 0; m != nil && bad == "" && i < len(queue); i++ {
		bad = unserved(m, queue[i].Cmd, queue[i].Args)
	}
	return bad
}

// turnsAway is Engine.turnsAway for a command within the group.
func (g *group) turnsAway(m *slot.Marker, c *command.Ctx) bool {
	if at := c.OnlyKey(); at != 0 && m.Owned.HasKey(c.Args[at]) {
		return false
	}
	bad := unserved(m, c.Cmd, c.Args)
	if bad == MsgSlotGone && g.script {
		bad = msgNotLocal
	}
	return g.e.replyUnserved(c, bad, g.ticket)
}

// servesAll reports whether the store serves all keys of the planned effects.
func (e *Engine) servesAll(planned []command.Planned) bool {
	m, all := e.markers.limit.Load(), true
	for i := 0; m != nil && all && i < len(planned); i++ {
		planned[i].Effect.EachKey(func(key []byte) { all = all && m.Owned.HasKey(key) })
	}
	return all
}

// served reports whether the store serves all keys that the group writes. REQUIRES: the group's
// shard locks are held.
func (g *LargeGroup) served() bool {
	m := g.e.markers.limit.Load()
	if m == nil {
		return true
	}
	for _, p := range g.parts {
		for i := range p.runs {
			if !m.Owned.HasKey(p.runs[i].key) {
				return false
			}
		}
	}
	return true
}
