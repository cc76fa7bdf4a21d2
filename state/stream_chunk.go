package state

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/internal/base/longcopy"
)

// A stream's entries are stored in chunks. A chunk has at most chunkEntries entries and at most
// chunkBytes bytes, unless a single entry is larger. The field names of a chunk's first entry are
// written once. Entries with the same names store only values.
//
//	off size
//	  0    4  end: bytes in use
//	  4    4  first: where the first live entry begins; end if there is none
//	  8    2  live entries
//	 10    2  entries, deleted ones included
//	 12    2  entries before the first live one
//	 14    2  where the last entry begins, live or not, counted from the first one
//	 16    8  ID of the first entry there ever was: ms
//	 24    8  and number: the key of the chunk
//	 32    4  where the entries begin
//	 36    4  fields of the first entry
//	 40    ..  their names, as strings
//	 ..    ..  entries
//
//	entry = flags (1) | size of the rest, uvarint | ms since the chunk's, uvarint
//	        | number, uvarint (since the chunk's if ms is the same)
//	        | [fields, uvarint, with entryOwn] | items: values or names and values
//	item  = uvarint: length<<1, then the bytes
//	        or size<<1 | 1, then a number of that size, little-endian
//
// A deleted entry is only marked. A chunk without live entries is removed.
const (
	chunkEntries = 100
	chunkBytes   = 4096

	chunkEnd    = 0
	chunkFirst  = 4
	chunkLive   = 8
	chunkTotal  = 10
	chunkBefore = 12
	chunkLast   = 14
	chunkMs     = 16
	chunkSeq    = 24
	chunkBody   = 32
	chunkFields = 36
	chunkHead   = 40

	entryDeleted = 1
	entryOwn     = 2 // the entry has its own field names
)

// chunk is the used part of a chunk's block.
type chunk []byte

func chunkAt(a *arena.Arena, r arena.Ref) chunk {
	return a.Bytes(r, int(le.Uint32(a.Tail(r))))
}

// chunkKey returns the ID of a chunk's first entry. It reads only the chunk's header.
func chunkKey(a *arena.Arena, r arena.Ref) StreamID { return chunk(a.Tail(r)).key() }

func (c chunk) key() StreamID  { return StreamID{le.Uint64(c[chunkMs:]), le.Uint64(c[chunkSeq:])} }
func (c chunk) live() int      { return int(le.Uint16(c[chunkLive:])) }
func (c chunk) total() int     { return int(le.Uint16(c[chunkTotal:])) }
func (c chunk) before() int    { return int(le.Uint16(c[chunkBefore:])) }
func (c chunk) first() int     { return int(le.Uint32(c[chunkFirst:])) }
func (c chunk) body() int      { return int(le.Uint32(c[chunkBody:])) }
func (c chunk) last() int      { return c.body() + int(le.Uint16(c[chunkLast:])) }
func (c chunk) numFields() int { return int(le.Uint32(c[chunkFields:])) }

func (c chunk) setLive(n int)   { le.PutUint16(c[chunkLive:], uint16(n)) }
func (c chunk) setTotal(n int)  { le.PutUint16(c[chunkTotal:], uint16(n)) }
func (c chunk) setBefore(n int) { le.PutUint16(c[chunkBefore:], uint16(n)) }
func (c chunk) setLast(at int)  { le.PutUint16(c[chunkLast:], uint16(at-c.body())) }
func (c chunk) setFirst(at int) { le.PutUint32(c[chunkFirst:], uint32(at)) }

// chunkEntry is one entry of a chunk.
type chunkEntry struct {
	at, next int
	flags    byte
	id       StreamID
	rest     []byte // everything after the ID
}

// entry returns the entry that begins at offset at.
func (c chunk) entry(at int) (e chunkEntry) {
	e.load(c, at)
	return e
}

// load makes e the entry that begins at offset at of c.
func (e *chunkEntry) load(c chunk, at int) {
	size, body := uvarintAt(c, at+1)
	ms, i := uvarintAt(c, body)
	seq, i := uvarintAt(c, i)
	key, next := c.key(), body+int(size)
	if ms == 0 {
		seq += key.Seq
	}
	e.at, e.next, e.flags, e.rest = at, next, c[at], c[i:next:next]
	e.id = StreamID{key.Ms + ms, seq}
}

// lastID returns the ID of the last entry, live or not.
func (c chunk) lastID() StreamID { return c.entry(c.last()).id }

// seek returns where the first entry begins whose ID is at least id, or the end of the chunk. The
// entry may be a deleted one. The search begins with the entry at offset at.
func (c chunk) seek(at int, id StreamID) int {
	key := c.key()
	if !key.Less(id) {
		return at
	}

	// Consumers mostly ask for the newest entry, or for what follows it.
	switch last := c.lastID(); {
	case last.Less(id):
		return len(c)
	case last == id:
		return max(at, c.last())
	}

	// Compare the IDs as they are stored.
	if id.Ms -= key.Ms; id.Ms == 0 {
		id.Seq -= key.Seq
	}
	for at < len(c) {
		size, body := uvarintAt(c, at+1)
		if ms, i := uvarintAt(c, body); ms >= id.Ms {
			if seq, _ := uvarintAt(c, i); ms > id.Ms || seq >= id.Seq {
				break
			}
		}
		at = body + int(size)
	}
	return at
}

// find returns the live entry with this ID. ok is false if the chunk does not have it.
func (c chunk) find(id StreamID) (e chunkEntry, ok bool) {
	at := c.seek(c.first(), id)
	if at == len(c) {
		return e, false
	}
	e.load(c, at)
	return e, e.id == id && e.flags&entryDeleted == 0
}

// settleFirst sets the chunk's first live entry. It searches from offset at on, where entry number
// n begins.
func (c chunk) settleFirst(at, n int) {
	for at < len(c) && c[at]&entryDeleted != 0 {
		at = c.entry(at).next
		n++
	}
	c.setFirst(at)
	c.setBefore(n)
}

// truncate removes the entries whose IDs are at least from.
// REQUIRES: all of those are deleted, and a live entry remains.
func (c chunk) truncate(from StreamID) {
	end, total := c.seek(c.first(), from), c.before()
	for at := c.first(); at < end; at = c.entry(at).next {
		c.setLast(at)
		total++
	}
	c.setTotal(total)
	le.PutUint32(c[chunkEnd:], uint32(end))
}

// sameNames reports whether the entry's field names equal those at the start of the chunk.
func (c chunk) sameNames(fields [][]byte) bool {
	if c.numFields()*2 != len(fields) {
		return false
	}
	b := []byte(c[chunkHead:c.body()])
	for i := 0; i < len(fields); i += 2 {
		var name []byte
		if name, b = cutString(b); !bytes.Equal(name, fields[i]) {
			return false
		}
	}
	return true
}

// appendChunkHead appends the head of a chunk whose first entry has this ID and these fields.
func appendChunkHead(dst []byte, id StreamID, fields [][]byte) []byte {
	var head [chunkHead]byte
	le.PutUint64(head[chunkMs:], id.Ms)
	le.PutUint64(head[chunkSeq:], id.Seq)
	le.PutUint32(head[chunkFields:], uint32(len(fields)/2))
	dst = append(dst, head[:]...)
	for i := 0; i < len(fields); i += 2 {
		dst = appendString(dst, fields[i])
	}
	le.PutUint32(dst[chunkBody:], uint32(len(dst)))
	le.PutUint32(dst[chunkFirst:], uint32(len(dst)))
	return dst
}

// appendEntry appends an entry to a chunk with this key. With own, the entry's field names are
// written too.
func appendEntry(dst []byte, key, id StreamID, fields [][]byte, own bool) []byte {
	step, size := 2, 0
	if own {
		step, size = 1, uvarintSize(uint64(len(fields)/2))
	}
	for i := step - 1; i < len(fields); i += step {
		size += itemSize(fields[i])
	}
	ms, seq := id.Ms-key.Ms, id.Seq
	if ms == 0 {
		seq -= key.Seq
	}
	size += uvarintSize(ms) + uvarintSize(seq)
	dst = append(dst, byte(step%2)*entryOwn)
	dst = binary.AppendUvarint(dst, uint64(size))
	dst = binary.AppendUvarint(dst, ms)
	dst = binary.AppendUvarint(dst, seq)
	if own {
		dst = binary.AppendUvarint(dst, uint64(len(fields)/2))
	}
	for i := step - 1; i < len(fields); i += step {
		dst = appendItem(dst, fields[i])
	}
	return dst
}

func uvarintSize(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }

// numberSize returns s as a number, and the number's size in bytes. The size is 0 if s is not a
// number or would not get shorter.
func numberSize(s []byte) (n int64, size int) {
	if len(s) == 0 || len(s) > 20 || s[0] > '9' {
		return 0, 0
	}
	n, ok := decimal.Int(s)
	if !ok {
		return 0, 0
	}
	if size = (bits.Len64(uint64(n^n>>63)) + 8) / 8; size >= len(s) {
		return 0, 0
	}
	return n, size
}

// itemSize returns how many bytes appendItem writes for s.
func itemSize(s []byte) int {
	if _, size := numberSize(s); size > 0 {
		return 1 + size
	}
	return uvarintSize(uint64(len(s))<<1) + len(s)
}

// appendItem appends a value or a name. A number is written in binary form if that is shorter.
func appendItem(dst, s []byte) []byte {
	n, size := numberSize(s)
	if size == 0 {
		return longcopy.Append(binary.AppendUvarint(dst, uint64(len(s))<<1), s)
	}
	dst = append(dst, byte(size<<1|1))
	for ; size > 0; size-- {
		dst = append(dst, byte(n))
		n >>= 8
	}
	return dst
}

// cutItem returns the first item of b, and the rest. The item aliases b, or text if it is a number.
func cutItem(b []byte, text *[20]byte) (s, rest []byte) {
	h, w := uvarintAt(b, 0)
	b = b[w:]
	n := int(h >> 1)
	if h&1 == 0 {
		return b[:n:n], b[n:]
	}
	var x uint64
	for i := range n {
		x |= uint64(b[i]) << (8 * i)
	}
	shift := 64 - 8*n
	return decimal.AppendInt(text[:0], int64(x<<shift)>>shift), b[n:]
}
