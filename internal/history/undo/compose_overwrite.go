package undo

import (
	"maps"
	"slices"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// discarded returns the changes of others that the verdict loses, as a record has them.
func (v *verdict) discarded() (entries []takenChange) {
	if !v.forced {
		return nil
	}
	whole := len(v.changes)
	if v.replacesKey {
		whole = v.replacedFrom
		entries = append(entries, takenChange{id: v.changes[whole].id})
	}

	parts := map[int][]partID{} // by the index of the change from which they are discarded
	for _, tr := range v.traces {
		if len(tr.claims) > 0 && tr.claims[0] < whole && v.touched(tr) && v.standings[tr.number] == takenBack {
			parts[tr.claims[0]] = append(parts[tr.claims[0]], tr.partID)
		}
	}

	// A key that returns after somebody else's deletion has the TTL that it had then.
	if len(parts) > 0 && !v.found.exists && v.deletedAt > 0 && v.claimedTrace(ttlPart) == nil {
		parts[v.deletedAt] = append(parts[v.deletedAt], ttlPart)
	}
	for _, index := range slices.Sorted(maps.Keys(parts)) {
		entries = append(entries, takenChange{v.changes[index].id, parts[index]})
	}
	return entries
}

// mostDiscards limits the product of the discarded parts and the deletions of their key, because
// each deletion is void on each part.
const mostDiscards = 1 << 20

// discard voids the changes that the step has discarded. Beyond mostDiscards it changes nothing and
// returns false.
func (s *step) discard(changes []change, first map[log.Cursor]int, entries []takenChange) bool {
	oldest, whole := s.from, s.from // from whole on, all parts are discarded
	from := map[partID]int{}
	for _, t := range entries {
		oldest = min(oldest, first[t.id])
		if t.parts == nil {
			whole = first[t.id]
		}
		for _, id := range t.parts {
			from[id] = first[t.id]
		}
	}

	// A SET that replaces another type is two changes. Its deletion belongs to the former key.
	if whole < s.from && changes[whole].effect.Op == effect.Del && changes[whole+1].id == changes[whole].id {
		whole++
	}

	work := 0
	for i := oldest; i < whole; i++ {
		if changes[i].effect.Op == effect.Del {
			work += len(from)
		}
	}
	if work > max(mostDiscards, len(from)) {
		return false
	}

	takes := changes[s.from].takes
	for i := oldest; i < s.from; i++ {
		c := &changes[i]
		if c.role == expiry {
			continue // the merged key has TTLs of its own
		}
		if parts, all := c.partsAmong(from, i); all || i >= whole {
			c.takeBack(nil)
			takes = append(takes, takenChange{id: c.id})
		} else if len(parts) > 0 {
			c.takeBack(parts)
		}
	}
	for i := s.from; i < s.to; i++ {
		changes[i].takes = takes
	}
	s.oldest = min(s.oldest, oldest)
	return true
}

// partsAmong returns the parts that the change with an index may have touched, and whose changes
// are discarded from that index or an earlier one. all reports that it has touched no others.
func (c *change) partsAmong(from map[partID]int, index int) (parts []partID, all bool) {
	add := func(id partID) bool {
		i, known := from[id]
		if known && i <= index {
			parts = append(parts, id)
		}
		return known && i <= index
	}

	all = c.effect.Op != effect.Del
	eachPartOf(&c.effect, func(id partID, _ []byte) { all = add(id) && all })
	if c.effect.Op == effect.Del {
		for id := range from {
			if id != ttlPart && add(id) && !hasNames(id.typ) {
				all = true // a part without a name is the whole value
			}
		}
	}

	// A change of the value that leaves the TTL as it was goes with that value.
	onTTL := c.ttlBefore != c.ttlAfter || c.effect.Op != effect.Del && typeOf(c.effect.Op) == state.TypeNone
	all = (add(ttlPart) || !onTTL) && all
	return parts, all
}
