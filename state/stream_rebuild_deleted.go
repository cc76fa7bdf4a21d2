package state

import (
	"slices"

	"github.com/kevydb/kevy/log/effect"
)

// An entry stays pending in a consumer group after XDEL or XTRIM has removed it. kevy folds an
// XCLAIM of such an entry, but Redis ignores it. So a rebuild adds a placeholder with the entry's
// ID, claims it, and removes it again. The ID that a producer has given an entry outlasts the entry
// too, and the command XIDMPRECORD needs the same placeholder.

// placeholders returns the IDs that need a placeholder, in order. It leaves out IDs whose removal
// would change the stream's counters. Only XSETID and RDB files of Redis 6 lead to such IDs.
func placeholders(s *Stream) (ids []StreamID) {
	first, last, deleted := s.FirstID(), s.LastID(), s.MaxDeletedID()
	add := func(id StreamID) (more bool) {
		trimmed := s.Len() == 0 || id.Less(first)
		if last.Less(id) || (!trimmed && deleted.Less(id)) {
			return false // the same holds for all later IDs
		}
		if !id.IsZero() && (trimmed || !s.Has(id)) {
			ids = append(ids, id)
		}
		return true
	}
	s.EachGroup(func(g Group) bool {
		g.EachPending(StreamID{}, func(n Nack) bool { return add(n.ID) })
		return true
	})
	s.EachRecorded(func(_, _ []byte, entry StreamID) bool {
		add(entry)
		return true
	})

	slices.SortFunc(ids, StreamID.compare)
	ids = slices.Compact(ids)
	if int64(s.Len()+len(ids)) > s.Added() { // Redis would refuse the XSETID
		return nil
	}
	return ids
}

func (x StreamID) compare(y StreamID) int {
	switch {
	case x.Less(y):
		return -1
	case y.Less(x):
		return 1
	}
	return 0
}

// addPlaceholders emits the placeholders that are still missing, up to the ID upTo.
func (x *streamRebuild) addPlaceholders(upTo StreamID) bool {
	for ; x.added < len(x.placeholders) && !upTo.Less(x.placeholders[x.added]); x.added++ {
		if !x.do(effect.XAdd, x.key, x.t.id(x.placeholders[x.added]), []byte("x"), []byte("y")) {
			return false
		}
	}
	return true
}

// removePlaceholders emits the effects that remove the placeholders. Those before the first entry
// are trimmed, because XDEL would raise the stream's greatest deleted ID.
func (x *streamRebuild) removePlaceholders(s *Stream) bool {
	if len(x.placeholders) == 0 {
		return true
	}
	if s.Len() == 0 {
		return x.do(effect.XTrim, x.key, []byte("MAXLEN"), []byte("="), []byte("0"))
	}

	trimmed, _ := slices.BinarySearchFunc(x.placeholders, s.FirstID(), StreamID.compare)
	if trimmed > 0 && !x.do(effect.XTrim, x.key, []byte("MINID"), []byte("="), x.t.id(s.FirstID())) {
		return false
	}
	for ids := range slices.Chunk(x.placeholders[trimmed:], rebuildElements) {
		args := [][]byte{x.key}
		for _, id := range ids {
			args = append(args, x.t.id(id))
		}
		if !x.do(effect.XDel, args...) {
			return false
		}
	}
	return true
}
