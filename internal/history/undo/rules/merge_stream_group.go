package rules

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// undoConsumer gets the entries that a merge brings back behind the position of their group.
const undoConsumer = "kevy-undo"

// groupOf returns the name of the consumer group that an effect changes, or nil.
func groupOf(e *effect.Effect) []byte {
	if e.Op == effect.XGroup || e.Op == effect.XAck || e.Op == effect.XClaim {
		return e.Args[e.Op.KeyAt()+1]
	}
	return nil
}

// isXGroup reports whether an effect is an XGROUP with a subcommand.
func isXGroup(e *effect.Effect, subcommand string) bool {
	return e.Op == effect.XGroup && string(e.Args[0]) == subcommand
}

// positionAfter returns the last delivered ID that an effect gives its group. ok is false if the
// effect names none. XREADGROUP is logged as XCLAIM ... LASTID id, and as XGROUP SETID.
func positionAfter(e *effect.Effect) (id state.StreamID, ok bool) {
	switch {
	case e.Op == effect.XClaim:
		return entryID(e.Args[len(e.Args)-1]), true
	case isXGroup(e, "CREATE") || isXGroup(e, "SETID"):
		return entryID(e.Args[3]), true
	}
	return id, false
}

// noteSkip notes the position that an effect gives to the logged group and not to the merged one.
// The application's consumers have not got the entries up to there. Other effects change nothing.
//
// After "bad XGROUP SETID s g $", the next XREADGROUP moves the merged group past its backlog too.
// The noted position then tells which entries to make pending.
func (s *streamMerge) noteSkip(e *effect.Effect) {
	if id, ok := positionAfter(e); ok {
		if s.skippedTo == nil {
			s.skippedTo = map[string]state.StreamID{}
		}
		s.skippedTo[string(groupOf(e))] = id
	}
}

// repeatOnGroup applies somebody else's change of a consumer group to the merged stream k, which
// differs from the logged one. Entries that the group passes unread become pending.
func (t *trial) repeatOnGroup(c *Change, k Key) error {
	e := CloneEffect(&c.Effect)
	var group state.Group
	exists, creates := false, isXGroup(&e, "CREATE")
	if k.Exists {
		group, exists = k.stream().Group(groupOf(&e))
	}
	position, moves := positionAfter(&e)
	hasStream := k.Exists || string(e.Args[len(e.Args)-1]) == "MKSTREAM"

	switch {
	case !exists && (!creates || !hasStream):
		// The group is in use, and would be lost with the matching change that made it or its stream.
		t.obstruct(CauseConsumerGroup)
		return nil
	case exists && creates && c.copyAdds && group.LastID().Less(position):
		// A full copy creates the group further on: its consumers have read on in Redis meanwhile. The
		// merged stream has the group already, so XGROUP CREATE becomes XGROUP SETID.
		e.Args[0] = []byte("SETID")
	case exists && creates:
		// After a flush, a consumer gets NOGROUP and creates its group again, mostly at "$". The
		// former group stays where it is, and still delivers its backlog if nobody reads on.
		t.stream.noteSkip(&e)
		return nil
	case t.undoesCopy && isXGroup(&e, "SETID") && position.Less(group.LastID()):
		// Redis has gone back to a dump, and delivers entries again that the merged group has passed.
		return nil
	}

	// After "bad XDEL s 1-1", XREADGROUP delivers 2-1. The merged group passes 1-1, which nobody got.
	if exists && moves {
		if err := t.makePending(groupOf(&e), t.stream.unreadEntries(k, &group, position)); err != nil {
			return err
		}
	}
	if moves && e.Op == effect.XGroup {
		e.Args[5] = []byte("-1") // ENTRIESREAD has counted the logged entries, so it is unknown here
	}
	return t.apply(&e)
}

// unreadEntries returns the IDs of the entries that a group of the merged stream k passes on its
// way to a position, and that its consumers have not got: the logged stream lacked these entries,
// or the logged group had skipped them.
//
// The logged stream lacked the entries up to s.lostUpTo (a bad DEL or XTRIM) and those in s.lost (a
// bad XDEL). s.skippedTo has where only the logged group was put, as by a bad XGROUP SETID.
func (s *streamMerge) unreadEntries(k Key, g *state.Group, position state.StreamID) (ids [][]byte) {
	if !g.LastID().Less(position) {
		return nil
	}
	from, _ := g.LastID().Next()
	skippedTo := s.skippedTo[string(g.Name())]
	var it state.StreamIter
	for it.Seek(*k.stream(), from, position, false); it.Next(); {
		id := it.ID()
		lost := !s.lostUpTo.Less(id) || s.lost[id] || (s.copyEnd.Less(id) && !s.endBeforeCopy.Less(id))
		if skipped := !skippedTo.Less(id); lost || skipped {
			ids = append(ids, id.Append(nil))
		}
	}
	return ids
}

// neverDelivered ends the XCLAIM of entries that were never delivered. With the time 0 they have
// been idle for ever, so that XAUTOCLAIM takes them at once. The group's position stays.
var neverDelivered = bytes.Fields([]byte("TIME 0 RETRYCOUNT 0 FORCE JUSTID LASTID 0-0"))

// makePending makes entries of the merged stream pending in a group, for the undo's own consumer.
// They come back behind the group's position, where XREADGROUP would never deliver them. The
// options in neverDelivered make them idle since the time 0, so XAUTOCLAIM takes them at once.
func (t *trial) makePending(group []byte, ids [][]byte) (err error) {
	for some := range slices.Chunk(ids, maxArgs) {
		head := [][]byte{group, []byte(undoConsumer), []byte("0")}
		err = cmp.Or(err, t.fold(effect.XClaim, slices.Concat(head, some, neverDelivered)...))
	}
	return err
}

// unreadFindings returns a finding for each group of the merged stream in which entries are pending
// for undoConsumer. p is the history of the stream's value. The finding has the command that makes
// the group deliver these entries, for applications that never claim any.
func (v *verdict) unreadFindings(p *partHistory) (list []Finding) {
	v.mergedKey().stream().EachGroup(func(g state.Group) bool {
		if count, first := pendingForUndo(&g); count > 0 {
			before, _ := first.Prev()
			why := fmt.Sprintf("the group has passed %d of the entries unread. A merge makes them pending for the "+
				"consumer %s. If the application claims no pending entries, this delivers them after the merge, and "+
				"all later ones again: XGROUP SETID %s %s %s",
				count, undoConsumer, quote(v.key), quote(g.Name()), before.Append(nil))
			list = append(list, Finding{verdict: v, part: p, Cause: CauseUnread, Reason: &Reason{Why: why}})
		}
		return true
	})
	return list
}

// pendingForUndo returns how many entries of a group are pending for the undo's own consumer, and
// the ID of the oldest one. A merge gives that consumer the entries that the group has passed
// unread.
func pendingForUndo(g *state.Group) (count int, first state.StreamID) {
	if consumer, exists := g.Consumer([]byte(undoConsumer)); exists {
		g.EachPendingOf(consumer, state.StreamID{}, func(n state.Nack) bool {
			if count == 0 {
				first = n.ID
			}
			count++
			return true
		})
	}
	return count, first
}

// special matches a character that needs quotes in a command.
var special = regexp.MustCompile(`[^\w:.{}/@-]`)

// quote returns a name as redis-cli reads it at its prompt. A name with special characters gets
// quotes, and these characters become escapes.
func quote(name []byte) string {
	if len(name) > 0 && !special.Match(name) {
		return string(name)
	}
	return `"` + string(special.ReplaceAllFunc(name, func(char []byte) (escapes []byte) {
		for _, b := range char {
			escapes = fmt.Appendf(escapes, `\x%02x`, b)
		}
		return escapes
	})) + `"`
}
