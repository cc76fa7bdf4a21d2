package state

import "github.com/kevydb/kevy/internal/arena"

// StreamIter iterates over the entries of a stream between two IDs, both included.
//
// It keeps no tree cursor, and searches for each next chunk. A cursor would point into the
// iterator, and then every iterator would be allocated on the heap.
type StreamIter struct {
	s        Stream
	from, to StreamID
	rev      bool
	c        chunk
	at       int                  // forward: where the next entry begins
	left     int                  // backward: how many of places are not yet returned
	places   [chunkEntries]uint32 // backward: where the chunk's entries begin

	e      chunkEntry
	fields int
	names  []byte // names that Field has not yet returned; unused with entryOwn
	items  []byte // items that Field has not yet returned
	text   [2][20]byte
}

// Seek begins an iteration over the entries between the IDs from and to. With rev, it begins at the
// end.
func (it *StreamIter) Seek(s Stream, from, to StreamID, rev bool) {
	it.s, it.from, it.to, it.rev = s, from, to, rev
	if rev {
		it.load(s.chunkFor(to))
	} else {
		it.load(s.chunkFor(from))
	}
}

// Find moves to the entry with this ID, and reports whether s has it. Find is quickest for
// ascending IDs that are close together. REQUIRES: the iterator is new, or was used only by Find on
// the same stream.
func (it *StreamIter) Find(s Stream, id StreamID) bool {
	if it.c != nil && it.e.id.Less(id) && !it.c.lastID().Less(id) {
		it.from, it.to, it.at = id, id, it.c.seek(it.at, id)
	} else {
		it.Seek(s, id, id, false)
	}
	return it.Next()
}

// load begins to read the chunk c, which is nil at the end of the stream.
func (it *StreamIter) load(c chunk) {
	if it.c = c; c == nil {
		return
	}
	it.at = c.seek(c.first(), it.from)
	if !it.rev {
		return
	}

	// Entries can only be read forwards. To return them backwards, note first where they begin.
	end := len(c)
	if after, ok := it.to.Next(); ok {
		end = c.seek(it.at, after)
	}
	it.left = 0
	for at := it.at; at < end; {
		if c[at]&entryDeleted == 0 {
			it.places[it.left] = uint32(at)
			it.left++
		}
		size, body := uvarintAt(c, at+1)
		at = body + int(size)
	}
}

// Next moves to the next entry. It returns false if there is no more entry.
func (it *StreamIter) Next() bool {
	if it.rev {
		return it.nextBack()
	}
	for it.c != nil {
		if it.at >= len(it.c) {
			it.load(it.s.neighbour(it.c, false))
			continue
		}
		it.e.load(it.c, it.at)
		it.at = it.e.next
		if it.e.flags&entryDeleted != 0 {
			continue
		}
		if it.to.Less(it.e.id) {
			it.c = nil
			return false
		}
		it.open()
		return true
	}
	return false
}

func (it *StreamIter) nextBack() bool {
	for it.c != nil {
		if it.left == 0 {
			if !it.from.Less(it.c.key()) {
				break
			}
			it.load(it.s.neighbour(it.c, true))
			continue
		}
		it.left--
		it.e.load(it.c, int(it.places[it.left]))
		it.open()
		return true
	}
	return false
}

// open prepares NumFields and Field for the present entry.
func (it *StreamIter) open() {
	it.items = it.e.rest
	if it.e.flags&entryOwn != 0 {
		n, w := uvarint(it.items)
		it.fields, it.items = n, it.items[w:]
		return
	}
	it.fields, it.names = it.c.numFields(), it.c[chunkHead:it.c.body()]
}

// ID returns the entry's ID.
func (it *StreamIter) ID() StreamID { return it.e.id }

// NumFields returns the number of the entry's fields, which is how often Field may be called.
func (it *StreamIter) NumFields() int { return it.fields }

// Field returns the entry's next field. The slices are valid until the next call.
func (it *StreamIter) Field() (name, val []byte) {
	if it.e.flags&entryOwn != 0 {
		name, it.items = cutItem(it.items, &it.text[0])
	} else {
		name, it.names = cutString(it.names)
	}
	val, it.items = cutItem(it.items, &it.text[1])
	return name, val
}

// EachEntry calls f with all entries in order, until f returns false. fields has alternating names
// and values. It is read-only and valid until f returns.
func (s *Stream) EachEntry(f func(id StreamID, fields [][]byte) bool) bool {
	var r fieldReader
	t := s.chunks()
	return t.each(func(ref arena.Ref, _, _ uint64) bool {
		c := chunkAt(s.a, ref)
		r.named = false
		for e := (chunkEntry{next: c.first()}); e.next < len(c); {
			if e.load(c, e.next); e.flags&entryDeleted == 0 && !f(e.id, r.read(c, &e)) {
				return false
			}
		}
		return true
	})
}

// fieldReader reads all fields of an entry at once.
type fieldReader struct {
	fields [][]byte
	texts  [][20]byte // for those that are stored as numbers
	named  bool       // fields has the names of the chunk
}

// read returns the fields of the entry e of c.
func (r *fieldReader) read(c chunk, e *chunkEntry) [][]byte {
	items, step := e.rest, 2
	switch {
	case e.flags&entryOwn != 0:
		n, w := uvarint(items)
		r.resize(2 * n)
		items, step, r.named = items[w:], 1, false
	case !r.named:
		r.resize(2 * c.numFields())
		for i, names := 0, c[chunkHead:]; i < len(r.fields); i += 2 {
			r.fields[i], names = cutString(names)
		}
		r.named = true
	}
	for i := step - 1; i < len(r.fields); i += step {
		r.fields[i], items = cutItem(items, &r.texts[i])
	}
	return r.fields
}

func (r *fieldReader) resize(n int) {
	if n > len(r.texts) {
		r.fields, r.texts = make([][]byte, n), make([][20]byte, n)
	}
	r.fields = r.fields[:n]
}
