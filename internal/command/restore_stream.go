package command

import (
	"maps"
	"slices"

	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

func sortedKeys(m map[int64][][]byte) []int64 { return slices.Sorted(maps.Keys(m)) }

func (r *restore) id(id rdb.ID) []byte { return r.c.idText(state.StreamID(id)) }

// entries emits the effects that add entries to a stream.
func (r *restore) entries(entries []rdb.Entry) {
	c := r.c
	for i := range entries {
		e := &entries[i]
		c.spill()
		c.beginEffect()
		c.args = append(append(c.args, r.key, r.id(e.ID)), e.Fields...)
		c.emitOpen(c.ShardOf(r.key), effect.XAdd)
	}
}

// stream emits the effects that create a stream. They are the same as those that rebuild one.
func (r *restore) stream(s *rdb.StreamValue) {
	c := r.c

	// No placeholder can go between the entries of earlier pieces. kevy's own fold needs none.
	var deleted []rdb.ID
	if !r.continues {
		deleted = deletedPending(s)
	}
	entries := withPlaceholders(s.Entries, deleted)
	r.entries(entries)
	if len(entries) == 0 {
		r.emptyStream(s)
	}
	c.Emit(effect.XSetID, r.key, r.id(s.Last), []byte("ENTRIESADDED"), c.Int(s.Added),
		[]byte("MAXDELETEDID"), r.id(s.Gone))

	var times consumerTimes
	for i := range s.Groups {
		g := &s.Groups[i]
		r.group(g)
		for k := range g.Consumers {
			x := &g.Consumers[k]
			times = append(times, consumerTime{g.Name, x.Name, max(x.Seen, 0), max(x.Active, 0)})
		}
	}
	r.removePlaceholders(s, deleted)
	if times != nil {
		c.mark(times)
	}
}

// deletedPending returns the IDs of pending entries that are no longer in the stream, in order.
// Redis ignores an XCLAIM of such an entry. So each gets a placeholder until it is claimed, by the
// same rules as in a rebuild (state/stream_rebuild_deleted.go).
func deletedPending(s *rdb.StreamValue) (ids []rdb.ID) {
	for i := range s.Groups {
		for _, k := range s.Groups[i].Consumers {
			for _, p := range k.Pending {
				at, there := slices.BinarySearchFunc(s.Entries, p.ID, compareEntry)
				removable := at == 0 || !s.Gone.Less(p.ID) // by a trim, or by an XDEL that changes no counter
				if !there && removable && p.ID != (rdb.ID{}) && !s.Last.Less(p.ID) {
					ids = append(ids, p.ID)
				}
			}
		}
	}
	slices.SortFunc(ids, rdb.ID.Compare)
	if ids = slices.Compact(ids); int64(len(s.Entries)+len(ids)) > s.Added {
		return nil
	}
	return ids
}

func compareEntry(e rdb.Entry, id rdb.ID) int { return e.ID.Compare(id) }

// withPlaceholders returns the entries and a placeholder for each of the IDs, in order.
func withPlaceholders(entries []rdb.Entry, ids []rdb.ID) []rdb.Entry {
	if len(ids) == 0 {
		return entries
	}
	all, fields := slices.Clone(entries), [][]byte{[]byte("x"), []byte("y")}
	for _, id := range ids {
		all = append(all, rdb.Entry{ID: id, Fields: fields})
	}
	slices.SortFunc(all, func(a, b rdb.Entry) int { return a.ID.Compare(b.ID) })
	return all
}

// removePlaceholders emits the effects that remove the placeholders with these IDs.
func (r *restore) removePlaceholders(s *rdb.StreamValue, ids []rdb.ID) {
	switch {
	case len(ids) == 0:
		return
	case len(s.Entries) == 0:
		r.c.Emit(effect.XTrim, r.key, wordMaxLen, wordEqual, wordZero)
		return
	}
	first := s.Entries[0].ID
	if ids[0].Less(first) {
		r.c.Emit(effect.XTrim, r.key, wordMinID, wordEqual, r.id(first))
	}
	var between []state.StreamID
	for _, id := range ids {
		if first.Less(id) {
			between = append(between, state.StreamID(id))
		}
	}
	emitIDs(r.c, effect.XDel, between, r.key)
}

// emptyStream creates an empty stream: it emits an entry, then trims it.
func (r *restore) emptyStream(s *rdb.StreamValue) {
	id := state.StreamID(s.Last)
	if id.IsZero() {
		id.Seq = 1
	}
	how, arg := "MAXLEN", []byte("0")
	if next, ok := id.Next(); ok {
		how, arg = "MINID", r.c.idText(next)
	}
	r.c.Emit(effect.XAdd, r.key, r.c.idText(id), []byte("x"), []byte("y"))
	r.c.Emit(effect.XTrim, r.key, []byte(how), []byte("="), arg)
}

// group emits the effects that create a group with its consumers and pending entries.
func (r *restore) group(g *rdb.Group) {
	c, last := r.c, r.id(g.Last)
	c.Emit(effect.XGroup, []byte("CREATE"), r.key, g.Name, last, []byte("ENTRIESREAD"), c.Int(g.Read))
	for i := range g.Consumers {
		k := &g.Consumers[i]
		c.Emit(effect.XGroup, []byte("CREATECONSUMER"), r.key, g.Name, k.Name)

		// One XCLAIM has pending entries with the same time and number of deliveries.
		for all := k.Pending; len(all) > 0; {
			n := 1
			for n < len(all) && n < restoreElements && all[n].Time == all[0].Time && all[n].Count == all[0].Count {
				n++
			}
			args := [][]byte{r.key, g.Name, k.Name, []byte("0")}
			for _, p := range all[:n] {
				args = append(args, r.id(p.ID))
			}
			c.spill()
			c.Emit(effect.XClaim, append(args, []byte("TIME"), c.Int(all[0].Time), []byte("RETRYCOUNT"), c.Int(all[0].Count),
				[]byte("FORCE"), []byte("JUSTID"), []byte("LASTID"), last)...)
			all = all[n:]
		}
	}
}
