package command

import (
	"bytes"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// These are the error texts of XDELEX and XACKDEL, byte for byte those of Redis 8.8.
const (
	msgNumIDs     = "ERR Number of IDs must be a positive integer"
	msgNumIDsArgs = "ERR The `numids` parameter must match the number of arguments"
)

// streamRefs says what happens to references when entries are deleted. A reference is a pending
// entry of a consumer group.
type streamRefs uint8

const (
	refsUnsaid streamRefs = iota // no option was given; same as refsKept
	refsKept                     // KEEPREF: they stay pending; the default
	refsGone                     // DELREF: they are no longer pending
	refsAcked                    // ACKED: delete only entries that every group has read and acknowledged
)

// refsWord parses KEEPREF, DELREF or ACKED.
func refsWord(word []byte) streamRefs {
	switch {
	case isWord(word, "keepref"):
		return refsKept
	case isWord(word, "delref"):
		return refsGone
	case isWord(word, "acked"):
		return refsAcked
	}
	return refsUnsaid
}

// parseRefIDs parses [KEEPREF|DELREF|ACKED] IDS numids id..., in any order.
func parseRefIDs(args [][]byte) (refs streamRefs, ids [][]byte, bad errorText) {
	for i := 0; i < len(args); i++ {
		if r := refsWord(args[i]); r != refsUnsaid && refs == refsUnsaid {
			refs = r
			continue
		}
		if !isWord(args[i], "ids") || i+1 >= len(args) {
			return refs, nil, msgSyntax
		}
		n, ok := ParseInt(args[i+1])
		switch {
		case !ok || n < 1:
			return refs, nil, msgNumIDs
		case n > int64(len(args)-i-2):
			return refs, nil, msgNumIDsArgs
		}
		ids = args[i+2 : i+2+int(n)]
		i += 1 + int(n)
	}
	if ids == nil {
		return refs, nil, msgSyntax
	}
	return refs, ids, ""
}

// These are the replies of XDELEX and XACKDEL for an entry.
const (
	entryMissing  = -1
	entryDeleted  = 1
	entryRetained = 2 // a group has not yet read or acknowledged the entry
)

// referenced reports whether a consumer group has not yet read an entry, or has it pending. Pending
// entries of the group named but are ignored.
func referenced(s *state.Stream, id state.StreamID, but []byte) bool {
	return !s.EachGroup(func(g state.Group) bool {
		if g.LastID().Less(id) {
			return false
		}
		if but != nil && bytes.Equal(g.Name(), but) {
			return true
		}
		_, pending := g.PendingEntry(id)
		return !pending
	})
}

// entryDeletion collects the entries that a command deletes from a stream.
type entryDeletion struct {
	s    state.Stream
	ids  []state.StreamID
	gone map[state.StreamID]bool
}

// add adds an entry. It returns false if the entry does not exist or was already added.
func (d *entryDeletion) add(id state.StreamID) bool {
	if d.gone[id] || !d.s.Has(id) {
		return false
	}
	if d.gone == nil {
		d.gone = map[state.StreamID]bool{}
	}
	d.gone[id] = true
	d.ids = append(d.ids, id)
	return true
}

// emitDropRefs plans to acknowledge the entries in all groups that have them pending, except in the
// group named but.
func emitDropRefs(c *Ctx, key []byte, s *state.Stream, ids []state.StreamID, but []byte) {
	s.EachGroup(func(g state.Group) bool {
		if but != nil && bytes.Equal(g.Name(), but) {
			return true
		}
		var pending []state.StreamID
		for _, id := range ids {
			if _, ok := g.PendingEntry(id); ok {
				pending = append(pending, id)
			}
		}
		emitIDs(c, effect.XAck, pending, key, g.Name())
		return true
	})
}

// emitIDs plans effects with the arguments first, followed by IDs. Each effect has a bounded number
// of IDs. Without IDs it plans nothing.
func emitIDs(c *Ctx, op effect.Op, ids []state.StreamID, first ...[]byte) {
	for len(ids) > 0 {
		n := min(len(ids), maxClaimIDs)
		c.beginEffect()
		for _, b := range first {
			c.addArg(b)
		}
		for _, id := range ids[:n] {
			c.addArg(c.idText(id))
		}
		c.emitOpen(c.ShardOf(first[0]), op)
		ids = ids[n:]
	}
}

// planXDelEx plans XDELEX key [KEEPREF|DELREF|ACKED] IDS numids id...
func planXDelEx(c *Ctx) {
	key := c.Args[1]
	s, found, ok := c.stream(key)
	if !ok {
		return
	}

	refs, words, bad := parseRefIDs(c.Args[2:])
	ids, ok := entryIDs(c, words, found, bad)
	if !ok {
		return
	}

	d := entryDeletion{s: s}
	c.W.Array(len(ids))
	for _, id := range ids {
		switch {
		case refs == refsAcked && referenced(&s, id, nil): // even if the entry does not exist
			c.W.Int(entryRetained)
		case d.add(id):
			c.W.Int(entryDeleted)
		default:
			c.W.Int(entryMissing)
		}
	}

	if refs == refsGone {
		emitDropRefs(c, key, &s, ids, nil)
	}
	emitIDs(c, effect.XDel, d.ids, key)
}

// entryIDs parses the IDs. If the stream or the group does not exist, it replies that no entry
// exists. ok is false if entryIDs has replied.
func entryIDs(c *Ctx, words [][]byte, found bool, bad errorText) (ids []state.StreamID, ok bool) {
	if bad == "" && !found {
		c.W.Array(len(words))
		for range words {
			c.W.Int(entryMissing)
		}
		return nil, false
	}
	if bad == "" {
		ids, bad = streamIDArgs(words)
	}
	if bad != "" {
		c.W.Error(bad)
		return nil, false
	}
	return ids, true
}

// planXAckDel plans XACKDEL key group [KEEPREF|DELREF|ACKED] IDS numids id...
func planXAckDel(c *Ctx) {
	key, group := c.Args[1], c.Args[2]
	s, found, ok := c.stream(key)
	if !ok {
		return
	}
	var g state.Group
	if found {
		g, found = s.Group(group)
	}
	refs, words, bad := parseRefIDs(c.Args[3:])
	ids, ok := entryIDs(c, words, found, bad)
	if !ok {
		return
	}

	d := entryDeletion{s: s}
	var acked []state.StreamID
	seen := map[state.StreamID]bool{}
	c.W.Array(len(ids))
	for _, id := range ids {
		if _, pending := g.PendingEntry(id); !pending || seen[id] {
			c.W.Int(entryMissing)
			continue
		}
		seen[id] = true
		acked = append(acked, id)
		if refs == refsAcked && referenced(&s, id, group) {
			c.W.Int(entryRetained)
			continue
		}
		d.add(id)
		c.W.Int(entryDeleted)
	}

	emitIDs(c, effect.XAck, acked, key, group)
	if refs == refsGone {
		emitDropRefs(c, key, &s, acked, group)
	}
	emitIDs(c, effect.XDel, d.ids, key)
}

// entriesBefore returns the IDs of the entries before cut.
func entriesBefore(s state.Stream, cut state.StreamID) (ids []state.StreamID) {
	var it state.StreamIter
	for it.Seek(s, state.StreamID{}, cut, false); it.Next(); {
		if it.ID().Less(cut) {
			ids = append(ids, it.ID())
		}
	}
	return ids
}

// trimAcked plans a trim that keeps entries which a group has not yet read or acknowledged. It
// returns how many entries it removes.
func trimAcked(c *Ctx, key []byte, s state.Stream, t state.StreamTrim, extra state.StreamID) int {
	left := s.Len()
	if !extra.IsZero() {
		left++
	}
	var gone []state.StreamID
	// lead counts the removed entries before the first one that stays. One XTRIM removes these, and
	// XDEL the others.
	lead, kept := 0, false
	over := func(id state.StreamID) bool {
		if t.ByID {
			return id.Less(t.MinID)
		}
		return left > t.MaxLen
	}
	take := func(id state.StreamID) {
		if referenced(&s, id, nil) {
			kept = true
			return
		}
		gone = append(gone, id)
		if left--; !kept {
			lead++
		}
	}

	var it state.StreamIter
	for it.Seek(s, state.StreamID{}, state.MaxStreamID, false); it.Next() && over(it.ID()); {
		take(it.ID())
	}
	if !extra.IsZero() && over(extra) {
		take(extra)
	}

	if lead > 0 {
		if cut, ok := gone[lead-1].Next(); ok {
			c.Emit(effect.XTrim, key, wordMinID, wordEqual, c.idText(cut))
		} else {
			c.Emit(effect.XTrim, key, wordMaxLen, wordEqual, wordZero)
		}
	}
	emitIDs(c, effect.XDel, gone[lead:], key)
	return len(gone)
}
