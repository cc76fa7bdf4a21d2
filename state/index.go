package state

import (
	"math/bits"

	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/arena"
)

// index finds records by hash, with extendible hashing. The tables lie in the arena.
//
// The directory has one entry for each value of the hash's top bits. A table of depth d serves all
// hashes that share d top bits. A table is a sorted array with gaps. A slot holds a tag and a ref.
// The tag is the next up to 24 bits of the hash below the table's depth. Slots are ordered by tag,
// none lies before its home, and there is no gap between a slot and its home. The home grows with
// the tag and never wraps, so the order of slots over all tables is the order of hashes. Scan
// relies on this order.
//
// A full table splits in two. If many hashes share a prefix, splitting would blow up the directory,
// and the table doubles instead. No growth moves the slots of more than one table.
//
//	slot      = tag (24) | ref (40); 0 is empty
//	directory = log2 of slots (8) | depth (8) | table ref (40)
//
// How many bits a tag has depends only on the depth: a tag ends at hash bit 24 + depth&^7, counted
// from the top. So seven of eight splits only shift the tags and need not read any record.
type index struct {
	a       *arena.Arena
	hash    func(key []byte) uint64 // keyed hash of a key; only splits call hash
	dir     []uint64
	shift   uint8 // 64 - depth of the directory
	depth   uint8
	byDepth [maxDepth + 1]int // tables of each depth
	n       int

	// recent has the records that were found last, by the top byte of their hashes. A command looks
	// for its key up to three times: to prefetch, to plan and to fold. An entry is the top 24 bits of
	// the hash and the ref of a record in the index, or 0.
	recent [256]uint64
}

const (
	tagBits   = 24
	tagShift  = 64 - tagBits // of the tag in a hash
	tagPos    = arena.RefBits
	maxDepth  = 24
	tableLog  = 9 // slots of an ordinary table, log2
	depthPos  = 40
	slotsPos  = 48
	spareHigh = 2 // last slots of a table: an empty one that ends every probe, and the count
)

// Hash returns the keyed hash of a key. Its low 16 bits choose the shard, and the index uses its
// top bits.
func Hash(seed uint64, key []byte) uint64 { return xxh3.HashSeed(key, seed) }

func newIndex(a *arena.Arena, seed uint64) index {
	hash := func(key []byte) uint64 { return Hash(seed, key) }
	x := index{a: a, hash: hash, dir: make([]uint64, 2), shift: 63, depth: 1}
	e := x.newTable(0, tableLog)
	x.dir[0], x.dir[1] = e, e
	x.byDepth[0] = 1
	return x
}

// newTable returns the directory entry of an empty table.
func (x *index) newTable(depth, log uint) uint64 {
	r := x.a.Alloc(8 << log)
	clear(x.a.Words(r, 1<<log))
	return uint64(r) | uint64(depth)<<depthPos | uint64(log)<<slotsPos
}

func entryDepth(e uint64) uint { return uint(e>>depthPos) & 63 }

func (x *index) words(e uint64) []uint64 {
	return x.a.Words(arena.Ref(e&arena.RefMask), 1<<(e>>slotsPos&63))
}

// tagOf returns the tag of a hash in a table of depth d.
func tagOf(h uint64, d uint) uint64 {
	return h << (d & 63) >> tagShift >> (d & 7) << (d & 7)
}

// home returns the slot where a tag belongs in a table of n slots. The last sixteenth of the table
// is left for slots that moved up.
func home(tag uint64, n int) int {
	return int(tag * uint64(n-n>>4) >> tagBits)
}

// probeSlots is how many slots seek looks at in one step.
const probeSlots = 4

// seek returns the position of the first slot that is empty or has a tag of at least t. The search
// begins at the home of t.
//
// The distance differs from key to key, so a branch for each slot would often be mispredicted. seek
// counts the slots with a smaller tag instead. The count is right because all slots after an empty
// one have a greater tag.
func seek(w []uint64, t uint64) int {
	least := t << tagPos
	for i := home(t, len(w)); ; i += probeSlots {
		if i+probeSlots >= len(w) {
			for w[i]-1 < least {
				i++
			}
			return i
		}
		// No ref is 0, so a slot less 1 still has its tag. An empty slot becomes the greatest number.
		s := w[i : i+probeSlots : i+probeSlots]
		_, a := bits.Sub64(s[0]-1, least, 0)
		_, b := bits.Sub64(s[1]-1, least, 0)
		_, c := bits.Sub64(s[2]-1, least, 0)
		_, d := bits.Sub64(s[3]-1, least, 0)
		if d == 0 {
			return i + int(a+b+c)
		}
	}
}

// find returns the ref of key, or 0.
func (x *index) find(h uint64, key []byte) arena.Ref {
	if s := x.recent[h>>56]; (s^h)>>tagPos == 0 && s != 0 && hasKey(x.a, refOf(s), key) {
		return refOf(s)
	}
	e := x.dir[h>>(x.shift&63)]
	t := tagOf(h, entryDepth(e))
	w := x.words(e)
	for i := seek(w, t); w[i]>>tagPos == t && w[i] != 0; i++ {
		if r := refOf(w[i]); hasKey(x.a, r, key) {
			x.remember(h, r)
			return r
		}
	}
	return 0
}

// remember makes r a recent record. REQUIRES: the hash of r's key has the top byte of h.
func (x *index) remember(h uint64, r arena.Ref) { x.recent[h>>56] = h&^arena.RefMask | uint64(r) }

func refOf(word uint64) arena.Ref { return arena.Ref(word & arena.RefMask) }

// slot returns the position of record r with tag t in its table. REQUIRES: the record is in the
// table.
func (x *index) slot(w []uint64, t uint64, r arena.Ref) int {
	s := t<<tagPos | uint64(r)
	for i := seek(w, t); ; i++ {
		if w[i] == s {
			return i
		}
	}
}

// replace changes the ref of a record from old to r. REQUIRES: old is in the index.
func (x *index) replace(h uint64, old, r arena.Ref) {
	e := x.dir[h>>(x.shift&63)]
	t := tagOf(h, entryDepth(e))
	w := x.words(e)
	w[x.slot(w, t, old)] = t<<tagPos | uint64(r)
	x.remember(h, r)
}

// insert adds a record. REQUIRES: its key is not in the index.
func (x *index) insert(h uint64, r arena.Ref) {
	for {
		e := x.dir[h>>(x.shift&63)]
		w := x.words(e)
		if int(w[len(w)-1]) < fullAt(len(w)) && place(w, tagOf(h, entryDepth(e)), r) {
			break
		}
		x.grow(h, e)
	}
	x.n++
}

// fullAt returns the number of entries at which a table of n slots is split.
func fullAt(n int) int { return n / 16 * 13 }

// place puts a slot into a table in tag order. It returns false if the table has no room there.
func place(w []uint64, t uint64, r arena.Ref) bool {
	i := seek(w, t)
	for w[i] != 0 && w[i]>>tagPos <= t {
		i++
	}
	end := i
	for w[end] != 0 {
		end++
	}
	if end >= len(w)-spareHigh {
		return false
	}
	copy(w[i+1:end+1], w[i:end])
	w[i] = t<<tagPos | uint64(r)
	w[len(w)-1]++
	return true
}

// remove removes a record. REQUIRES: the record is in the index.
func (x *index) remove(h uint64, r arena.Ref) {
	e := x.dir[h>>(x.shift&63)]
	w := x.words(e)
	i := x.slot(w, tagOf(h, entryDepth(e)), r)

	// Close the gap: move the following slots one place down, up to the first that is at its home.
	end := i + 1
	for w[end] != 0 && home(w[end]>>tagPos, len(w)) < end {
		end++
	}
	copy(w[i:end-1], w[i+1:end])
	w[end-1] = 0
	w[len(w)-1]--
	x.n--
	x.recent[h>>56] = 0

	if int(w[len(w)-1]) < len(w)/8 {
		x.shrink(h, e)
	}
}
