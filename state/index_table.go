package state

import (
	"math/bits"

	"github.com/kevydb/kevy/internal/arena"
)

// table is one table of the index: a sorted array with gaps. A slot holds a tag and a ref. Slots
// are ordered by tag. Each tag has a home position, where its search begins. A record lies at its
// home position or after it, with no empty slot in between. A greater tag never has an earlier
// home position, so no search wraps around.
//
// A stored slot has three bytes for the tag. Then it has as many for the ref as the arena's refs
// needed when the table was made: three, four or five. Methods take and return a slot as a word:
//
//	slot  = tag (24) | ref (40); 0 is empty
//	entry = bytes of a stored slot (8) | log2 of slots (8) | depth (8) | the table's ref (40)
type table struct {
	b []byte
	entry
}

// entry describes a table in the index's directory.
type entry uint64

const (
	tagBytes  = 3
	tagBits   = 8 * tagBytes
	tagPos    = arena.RefBits
	depthPos  = 40
	slotsPos  = 48
	widthPos  = 56
	spareHigh = 2 // last slots of a table: an empty one that ends every probe, and the count
	countLen  = 4 // the count is in the last bytes of the table
)

// newTable returns an empty table of 1<<log slots. The refs of all present blocks fit its slots.
func newTable(a *arena.Arena, depth, log uint) table {
	width := tagBytes + a.RefBytes()
	e := entry(a.Alloc(width<<log)) | entry(depth)<<depthPos | entry(log)<<slotsPos | entry(width)<<widthPos
	t := e.table(a)
	clear(t.b)
	return t
}

func (e entry) ref() arena.Ref { return refOf(uint64(e)) }
func (e entry) depth() uint    { return uint(e>>depthPos) & 63 }
func (e entry) log() uint      { return uint(e>>slotsPos) & 63 }
func (e entry) slots() int     { return 1 << e.log() }
func (e entry) width() int     { return int(e >> widthPos) }
func (e entry) bytes() int     { return e.width() << e.log() }

// mask selects a stored slot in the eight bytes from its start.
func (e entry) mask() uint64 { return ^uint64(0) >> (-8 * e.width() & 63) }

// fits reports whether the table's slots are wide enough for a ref.
func (e entry) fits(r arena.Ref) bool { return uint64(r) <= e.mask()>>tagBits }

// home returns the slot where a tag belongs. The last sixteenth of the table is left for slots that
// moved up.
func (e entry) home(tag uint64) int { return int(15 * tag << e.log() >> (tagBits + 4)) }

func (e entry) table(a *arena.Arena) table { return table{a.Bytes(e.ref(), e.bytes()), e} }

func refOf(word uint64) arena.Ref { return arena.Ref(word & arena.RefMask) }

// at returns slot i. REQUIRES: i is not the last one.
func (t table) at(i int) uint64 { return unpackSlot(t.b[i*t.width():], t.mask()) }

func unpackSlot(b []byte, mask uint64) uint64 { return bits.RotateLeft64(le.Uint64(b)&mask, tagPos) }

// set changes slot i. REQUIRES: i is not the last one, and the ref fits.
func (t table) set(i int, slot uint64) {
	b := t.b[i*t.width():]
	le.PutUint64(b, le.Uint64(b)&^t.mask()|bits.RotateLeft64(slot, tagBits))
}

// move copies the slots from first up to end to the position to.
func (t table) move(to, first, end int) {
	copy(t.b[to*t.width():], t.b[first*t.width():end*t.width()])
}

// len returns the number of records.
func (t table) len() int { return int(le.Uint32(t.b[len(t.b)-countLen:])) }

func (t table) setLen(n int) { le.PutUint32(t.b[len(t.b)-countLen:], uint32(n)) }

// full reports whether the table must grow before it takes another record.
func (t table) full() bool { return t.len() >= t.slots()/16*13 }

// all yields the slots that are not empty, in order.
func (t table) all(yield func(slot uint64) bool) {
	for i := range t.slots() - 1 {
		if s := t.at(i); s != 0 && !yield(s) {
			return
		}
	}
}

// probeSlots is how many slots seek looks at in one step.
const probeSlots = 4

// seek returns the position of the first slot that is empty or has at least this tag. The search
// begins at the tag's home.
//
// The distance differs from key to key, so a branch for each slot would often be mispredicted. seek
// counts the slots with a smaller tag instead. The count is right because all slots after an empty
// one have a greater tag.
func (t table) seek(tag uint64) int {
	least, mask := tag<<tagPos, t.mask()
	i, width := t.home(tag), t.width()&15
	for ; i*width+probeBytes <= len(t.b); i += probeSlots {
		// No ref is 0, so a slot less 1 still has its tag. An empty slot becomes the greatest number.
		s := (*[probeBytes]byte)(t.b[i*width:])
		_, a := bits.Sub64(unpackSlot(s[:], mask)-1, least, 0)
		_, b := bits.Sub64(unpackSlot(s[width:], mask)-1, least, 0)
		_, c := bits.Sub64(unpackSlot(s[2*width:], mask)-1, least, 0)
		_, d := bits.Sub64(unpackSlot(s[3*width:], mask)-1, least, 0)
		if d == 0 {
			return i + int(a+b+c)
		}
	}
	for t.at(i)-1 < least {
		i++
	}
	return i
}

// probeBytes is more than probeSlots take, so that the compiler leaves out the checks of bounds.
const probeBytes = 16 * probeSlots

// index returns the position of a record. REQUIRES: the table has the record under this tag.
func (t table) index(tag uint64, r arena.Ref) int {
	i := t.seek(tag)
	for t.at(i) != tag<<tagPos|uint64(r) {
		i++
	}
	return i
}

// place adds a record in the order of tags. It returns false if the table has no room there.
// REQUIRES: the ref fits.
func (t table) place(tag uint64, r arena.Ref) bool {
	i := t.home(tag)
	end := i
	for s := t.at(end); s != 0; s = t.at(end) {
		if end++; s>>tagPos <= tag {
			i = end
		}
	}
	if end >= t.slots()-spareHigh {
		return false
	}
	if i < end {
		t.move(i+1, i, end)
	}
	t.set(i, tag<<tagPos|uint64(r))
	t.setLen(t.len() + 1)
	return true
}

// remove removes slot i. It closes the gap: the following slots move one place down, up to the
// first that is at its home.
func (t table) remove(i int) {
	end := i + 1
	for s := t.at(end); s != 0 && t.home(s>>tagPos) < end; s = t.at(end) {
		end++
	}
	t.move(i, i+1, end)
	t.set(end-1, 0)
	t.setLen(t.len() - 1)
}
