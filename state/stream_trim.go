package state

import "github.com/kevydb/kevy/internal/arena"

// StreamTrim describes which entries to remove from the beginning of a stream.
type StreamTrim struct {
	ByID   bool
	MinID  StreamID // with ByID: remove the entries before this one
	MaxLen int      // without ByID: keep this many entries at the end
	// With Approx, only whole nodes are removed. A node is a run of Node entries, or a chunk if
	// Node is 0. At most Limit entries are removed; 0 means no limit.
	Approx bool
	Node   int
	Limit  int
}

// trimmer computes what a trim removes.
type trimmer struct {
	StreamTrim
	a       *arena.Arena
	length  int
	extra   StreamID // ID of an entry that is about to be added, or 0-0
	cut     StreamID
	removed int
}

// Trim computes how many entries t would remove, and does not change the stream. These are the
// entries before the ID cut. If extra is not 0-0, Trim counts one more entry with this ID, which is
// about to be added. The zero Stream stands for a key that does not exist.
func (s *Stream) Trim(t StreamTrim, extra StreamID) (cut StreamID, removed int) {
	x := trimmer{StreamTrim: t, a: s.a, extra: extra}
	var chunks tree
	if s.a != nil {
		x.length, chunks = s.Len(), s.chunks()
	}
	if !extra.IsZero() {
		x.length++
	}
	if !t.ByID && x.length <= t.MaxLen {
		return cut, 0
	}

	c := chunks.begin()
	for {
		r, _, _, ok := c.item()
		if !ok {
			break
		}
		c.next()
		next, _, _, _ := c.item()
		if !x.chunk(chunkAt(s.a, r), next) {
			return x.cut, x.removed
		}
	}
	if !x.extra.IsZero() {
		x.node(1, extra, extra)
	}
	return x.cut, x.removed
}

// chunk decides about the entries of chunk b. next is the following chunk, or 0. It returns true if
// the whole chunk is removed, so that the next one must be examined.
func (x *trimmer) chunk(b chunk, next arena.Ref) bool {
	// Quick decision for an exact trim that removes the whole chunk.
	switch {
	case !x.Approx && !x.ByID && x.length-b.live() >= x.MaxLen,
		!x.Approx && x.ByID && next != 0 && !x.MinID.Less(chunkKey(x.a, next)):
		x.length -= b.live()
		x.removed += b.live()
		if next == 0 {
			x.cut = b.lastID().after()
		} else {
			nb := chunkAt(x.a, next)
			x.cut = nb.entry(nb.first()).id
		}
		return true
	}

	// Entries are removed in nodes of size entries. For an exact trim, a node is a single entry.
	size := x.Node
	switch {
	case !x.Approx:
		size = 1
	case size <= 0 || size > chunkEntries:
		size = chunkEntries
	}

	at, n := b.first(), b.before()
	if head := b.entry(at).id; x.stays(b, head, size) {
		x.cut = head
		return false
	}

	// Collect the live entries of each node, then decide about the node.
	for at < len(b) {
		live, total := 0, n%size
		var first, last StreamID
		for at < len(b) && total < size {
			e := b.entry(at)
			if e.flags&entryDeleted == 0 {
				if live++; live == 1 {
					first = e.id
				}
			}
			last, at = e.id, e.next
			total++
			n++
		}
		if at == len(b) && next == 0 && total < size && !x.extra.IsZero() {
			if live == 0 {
				first = x.extra
			}
			live, last = live+1, x.extra // the new entry belongs to this node
			x.extra = StreamID{}
		}
		if live > 0 && !x.node(live, first, last) {
			return false
		}
	}
	return true
}

// stays reports whether the whole chunk certainly stays. head is the ID of its first live entry.
// The check does not read the other entries.
func (x *trimmer) stays(b chunk, head StreamID, size int) bool {
	if x.ByID {
		return !head.Less(x.MinID)
	}
	return x.length <= x.MaxLen || size == chunkEntries && x.length-b.live() < x.MaxLen
}

// node decides about a node with live entries from first to last. It returns false if they stay.
func (x *trimmer) node(live int, first, last StreamID) bool {
	gone := x.Limit == 0 || !x.Approx || x.removed+live <= x.Limit
	if x.ByID {
		gone = gone && last.Less(x.MinID)
	} else {
		gone = gone && x.length > x.MaxLen && x.length-live >= x.MaxLen
	}
	if !gone {
		if x.removed > 0 {
			x.cut = first
		}
		return false
	}
	x.length -= live
	x.removed += live
	x.cut = last.after()
	return true
}

// after returns the ID after x, or x itself if x is the greatest ID.
func (x StreamID) after() StreamID {
	if next, ok := x.Next(); ok {
		return next
	}
	return x
}
