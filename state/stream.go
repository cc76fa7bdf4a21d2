package state

import (
	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/arena"
)

// A stream always has a head, because a stream may have no entries.
//
//	head = entries, last ID, greatest deleted ID, entries ever added, root of the tree of
//	       chunks, last chunk, root of the tree of groups, groups, greatest ID in the chunks,
//	       then what stream_producers.go needs: root of the tree of producers, seconds and number
//	       of IDs to remember (0: the defaults), ms of the newest recorded entry, position of the
//	       sweep, IDs recorded and repeated (not state), bytes of the chunks and their tree
//
// The greatest ID in the chunks may be that of an entry that XDEL removed. It is 0-0 if the stream
// has no chunks. The chunks' keys are the milliseconds of their first IDs. The groups' keys are the
// first bytes of their names (stream_group.go).
const (
	streamLen = iota
	streamLastMs
	streamLastSeq
	streamDeletedMs
	streamDeletedSeq
	streamAdded
	streamChunks
	streamTail
	streamGroups
	streamGroupCount
	streamTopMs
	streamTopSeq
	streamProducers
	streamSeconds
	streamIDs
	streamRecordMs
	streamSweep
	streamRecorded
	streamRepeated
	streamChunkBytes
	streamHeadWords
)

var streamOps = kindOps{
	headWords: streamHeadWords,
	trees:     []valueTree{{root: streamChunks, relink: relinkChunk}},
	len:       func(v value) int { return int(v.words(streamHeadWords)[streamLen]) },
	digest:    digestStream,
	rebuild:   rebuildStream,
	blocks:    streamBlocks,
	bytes:     streamBytes,
	drain:     drainStream,
	encoding:  func(value, byte) string { return "stream" },
}

// Stream reads a stream. Everything it returns aliases the keyspace: it is read-only and valid
// until the next Fold.
type Stream struct {
	a *arena.Arena
	w []uint64 // head
}

// Stream returns the content of a stream. REQUIRES: e.Type() == TypeStream.
func (ks *Keyspace) Stream(e Entry) Stream { return streamValue(valueAt(e.a, e.ref)) }

func streamValue(v value) Stream { return Stream{a: v.a, w: v.words(streamHeadWords)} }

func (s *Stream) chunks() tree { return tree{a: s.a, keyed: true, root: arena.Ref(s.w[streamChunks])} }

// Len returns the number of entries.
func (s *Stream) Len() int { return int(s.w[streamLen]) }

// LastID returns the greatest ID that an entry ever had, or the ID that XSETID set.
func (s *Stream) LastID() StreamID { return StreamID{s.w[streamLastMs], s.w[streamLastSeq]} }

// MaxDeletedID returns the greatest ID that XDEL deleted, or 0-0.
func (s *Stream) MaxDeletedID() StreamID {
	return StreamID{s.w[streamDeletedMs], s.w[streamDeletedSeq]}
}

// Added returns how many entries were ever added, or the number that XSETID set.
func (s *Stream) Added() int64 { return int64(s.w[streamAdded]) }

// FirstID returns the ID of the first entry, or 0-0 if the stream is empty.
func (s *Stream) FirstID() StreamID {
	t := s.chunks()
	if t.root == 0 {
		return StreamID{}
	}
	b := chunkAt(s.a, t.edgeItem(false))
	return b.entry(b.first()).id
}

// TopID returns the ID of the last entry, or 0-0 if the stream is empty.
func (s *Stream) TopID() (id StreamID) {
	if s.Len() == 0 {
		return id
	}
	b := chunkAt(s.a, arena.Ref(s.w[streamTail]))
	at := b.last()
	if b[at]&entryDeleted != 0 {
		at = b.first()
	}
	for e := (chunkEntry{next: at}); e.next < len(b); {
		if e.load(b, e.next); e.flags&entryDeleted == 0 {
			id = e.id
		}
	}
	return id
}

// Chunks returns the number of blocks in which the entries are stored.
func (s *Stream) Chunks() int {
	t := s.chunks()
	return int(t.weight())
}

// seekChunk returns a cursor before the only chunk that may have id. This is the last chunk that
// begins at or before id, or else the first chunk.
func seekChunk(t *tree, id StreamID) treeCursor {
	c := t.seek(id.Ms, func(r arena.Ref) int {
		if id.Less(chunkKey(t.a, r)) {
			return 1
		}
		return -1
	})
	c.prev()
	return c
}

// chunkFor returns the chunk that seekChunk finds, or nil if the stream is empty.
func (s *Stream) chunkFor(id StreamID) chunk {
	r, t := arena.Ref(s.w[streamTail]), s.chunks()
	if r == 0 {
		return nil
	}
	if id.Less(chunkKey(s.a, r)) {
		if r, _ = t.floor(id.Ms, func(r arena.Ref) int { return chunkKey(s.a, r).compare(id) }); r == 0 {
			r = t.edgeItem(false)
		}
	}
	return chunkAt(s.a, r)
}

// neighbour returns the chunk after b or, with before, the one before b. It is nil at either end.
func (s *Stream) neighbour(b chunk, before bool) chunk {
	if !before && b.key() == chunkKey(s.a, arena.Ref(s.w[streamTail])) {
		return nil
	}
	t := s.chunks()
	c := seekChunk(&t, b.key())
	if !before {
		c.next()
	} else if !c.prev() {
		return nil
	}
	r, _, _, _ := c.item()
	return chunkAt(s.a, r)
}

// Has reports whether the stream has an entry with this ID.
func (s *Stream) Has(id StreamID) (ok bool) {
	if b := s.chunkFor(id); b != nil {
		_, ok = b.find(id)
	}
	return ok
}

func digestStream(v value) (lo, hi uint64) {
	s := streamValue(v)
	var b []byte
	add := func() {
		h := xxh3.Hash128Seed(b, valueSeed)
		lo += h.Lo
		hi += h.Hi
	}

	// Hash the head, each entry, each group, each consumer and each pending entry by itself. A
	// letter at the start keeps the kinds apart.
	b = append(b, 's')
	for _, w := range s.w[:streamChunks] {
		b = le.AppendUint64(b, w)
	}
	add()

	var it StreamIter
	for it.Seek(s, StreamID{}, MaxStreamID, false); it.Next(); {
		b = appendIDBytes(append(b[:0], 'e'), it.ID())
		for range it.NumFields() {
			name, val := it.Field()
			b = appendString(appendString(b, name), val)
		}
		add()
	}

	if seconds, ids := s.ProducerLimits(); seconds != DefaultProducerSeconds || ids != DefaultProducerIDs {
		b = le.AppendUint64(le.AppendUint64(append(b[:0], 'l'), uint64(seconds)), uint64(ids))
		add()
	}
	s.EachRecorded(func(producer, id []byte, entry StreamID) bool {
		b = appendIDBytes(appendString(appendString(append(b[:0], 'r'), producer), id), entry)
		add()
		return true
	})

	s.EachGroup(func(g Group) bool {
		b = appendIDBytes(appendString(append(b[:0], 'g'), g.Name()), g.LastID())
		b = le.AppendUint64(b, uint64(g.Read()))
		add()
		g.EachConsumer(func(c Consumer) bool {
			b = appendString(appendString(append(b[:0], 'c'), g.Name()), c.Name())
			add()
			return true
		})
		g.EachPending(StreamID{}, func(n Nack) bool {
			b = appendIDBytes(appendString(append(b[:0], 'p'), g.Name()), n.ID)
			b = le.AppendUint64(le.AppendUint64(b, uint64(n.Time)), uint64(n.Count))
			b = appendString(b, n.Consumer)
			add()
			return true
		})
		return true
	})
	return lo, hi
}

func appendIDBytes(b []byte, id StreamID) []byte {
	return le.AppendUint64(le.AppendUint64(b, id.Ms), id.Seq)
}

func streamBlocks(v value, f func(arena.Ref)) {
	s := streamValue(v)
	t := s.chunks()
	t.nodes(f)
	t.each(func(r arena.Ref, _, _ uint64) bool { f(r); return true })
	for _, groups := range [...]tree{s.groups(), s.producers()} {
		groups.nodes(f)
		groups.each(func(r arena.Ref, _, _ uint64) bool {
			f(r)
			g := groupAt(s.a, r)
			g.blocks(f)
			return true
		})
	}
}

// streamBytes takes time for each group and producer, but none for entries and consumers.
func streamBytes(v value) int {
	s := streamValue(v)
	n := int(s.w[streamChunkBytes])
	for _, root := range [...]int{streamGroups, streamProducers} {
		t := tree{a: s.a, keyed: true, root: arena.Ref(s.w[root])}
		t.nodes(func(node arena.Ref) {
			n += nodeBytes
			for i, w := 0, t.words(node); level(w) == 0 && i < entries(w); i++ {
				r, _, _ := t.itemAt(w, i)
				n += s.a.Capacity(r) + int(s.a.Words(r, groupWords)[groupBytes])
			}
		})
	}
	return n
}

// countSince adds to a value's count of bytes what was allocated and freed since ks.bytes was
// before.
func (ks *Keyspace) countSince(before int64, count *uint64) { *count += uint64(ks.bytes - before) }

// drainStream frees one step's worth of a stream: first its chunks, leaf by leaf, then the last
// group's parts, then that group. Producers follow the groups.
func drainStream(ks *Keyspace, w []uint64) (more bool) {
	if w[streamChunks] != 0 {
		t := ks.treeAt(w[streamChunks])
		more = t.drain(ks.freeValue)
		w[streamChunks] = uint64(t.root)
		return more || w[streamGroups]|w[streamProducers] != 0
	}
	root := streamGroups
	if w[root] == 0 {
		root = streamProducers
	}
	if w[root] == 0 {
		return false
	}
	groups := ks.treeAt(w[root])
	c := groups.end()
	c.prev()
	r, _, _, _ := c.item()
	r = ks.ownGroup(&c, r)
	if !ks.drainGroup(ks.a.Words(r, groupWords)) {
		c.remove()
		ks.freeValue(r)
	}
	w[root] = uint64(groups.root)
	return w[streamGroups]|w[streamProducers] != 0
}

// treeAt returns the keyed tree with this root, for writing.
func (ks *Keyspace) treeAt(root uint64) tree {
	return tree{a: ks.a, keyed: true, root: arena.Ref(root), bytes: &ks.bytes}
}
