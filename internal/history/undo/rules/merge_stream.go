package rules

import (
	"bytes"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// streamMerge is what a trial knows about the consumer groups of a stream.
type streamMerge struct {
	read           map[string]state.StreamID // how far each group had read at the first claim
	groupsDiverged bool                      // a matching change has changed a group
}

// noteGroups notes how far the groups of the merged key k have read.
func (s *streamMerge) noteGroups(k Key) {
	if k.Type() != state.TypeStream {
		return
	}
	s.read = map[string]state.StreamID{}
	new(k.Keyspace.Stream(k.Entry)).EachGroup(func(g state.Group) bool {
		s.read[string(g.Name())] = g.LastID()
		return true
	})
}

// repeatOnStream applies somebody else's change to the merged stream k.
func (t *trial) repeatOnStream(c *Change, k Key) {
	e := &c.Effect
	if t.valueDiverged {
		t.obstruct(t.stream.obstacleTo(e, k))

		// An entry that only the logged stream has was added by a matching change.
		if p := t.claimedPart(Part{Type: state.TypeStream}); p != nil && lacksEntry(k, entriesUsedBy(e)) {
			p.replacedAt = t.running
		}
	}
	if Fold(t.merged, e) != nil {
		t.obstruct(CauseCommand)
	}
}

// obstacleTo returns why an effect does not fit the merged stream k, or "".
func (s *streamMerge) obstacleTo(e *effect.Effect, k Key) Cause {
	onGroup := e.Op == effect.XGroup || e.Op == effect.XAck || e.Op == effect.XClaim
	switch {
	case onGroup && s.groupsDiverged:
		return CauseConsumerGroup
	case onGroup && !k.Exists && string(e.Args[len(e.Args)-1]) != "MKSTREAM":
		return CauseConsumerGroup // the group would be lost with the stream that a matching change made
	case e.Op == effect.XAdd && k.Exists && !new(k.Keyspace.Stream(k.Entry)).LastID().Less(entryID(e.Args[1])):
		return CauseCommand // XADD would have failed with this ID
	}
	return ""
}

// entriesUsedBy returns the IDs of the entries that an effect deletes or delivers.
func entriesUsedBy(e *effect.Effect) [][]byte {
	const claimHead, claimTail = 4, 8 // the arguments of XCLAIM before and after its IDs
	if e.Op == effect.XClaim {
		return e.Args[claimHead : len(e.Args)-claimTail]
	}
	if e.Op == effect.XDel {
		return e.Args[1:]
	}
	return nil
}

// lacksEntry reports whether the stream k lacks one of some entries.
func lacksEntry(k Key, ids [][]byte) bool {
	for _, id := range ids {
		if !k.Exists || !new(k.Keyspace.Stream(k.Entry)).Has(entryID(id)) {
			return true
		}
	}
	return false
}

// entryID reads an ID of an effect. The log has only whole and valid ones.
func entryID(text []byte) (id state.StreamID) {
	ms, seq, _ := bytes.Cut(text, []byte("-"))
	id.Ms, _ = state.ParseUint64(ms)
	id.Seq, _ = state.ParseUint64(seq)
	return id
}

// passedEntries reports whether a group of the stream k has read past entries that a merge would
// bring back. The group would never deliver them.
func (s *streamMerge) passedEntries(k, merged Key) (found bool) {
	if k.Type() != state.TypeStream || merged.Type() != state.TypeStream {
		return false
	}
	logged := k.Keyspace.Stream(k.Entry)
	logged.EachGroup(func(g state.Group) bool {
		from, more := s.read[string(g.Name())].Next()
		if !more || g.LastID().Less(from) {
			return true
		}
		var it state.StreamIter
		for it.Seek(merged.Keyspace.Stream(merged.Entry), from, g.LastID(), false); !found && it.Next(); {
			found = !logged.Has(it.ID())
		}
		return !found
	})
	return found
}
