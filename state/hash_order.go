package state

import (
	"math/bits"
	"slices"
)

// hashOrder sorts the names of one effect into the order of a hashed tree. Then each search
// continues near the one before it. The zero value is empty.
type hashOrder struct {
	added, sorted []orderedName
}

// orderedName has the hashedKey of a name, and below the key the name's position in its effect.
type orderedName uint64

func (n orderedName) key() uint64   { return uint64(n) & hashedKeyBits }
func (n orderedName) position() int { return int(uint64(n) &^ hashedKeyBits) }

// orderedNames is how many names a hashOrder sorts at once.
const orderedNames = 512

// add adds a name. REQUIRES: o has fewer than orderedNames.
func (o *hashOrder) add(key uint64, position int) {
	o.added = append(o.added, orderedName(key|uint64(position)))
}

// take returns the names by key, then by position, and empties o. The result is valid until the
// next add.
func (o *hashOrder) take() []orderedName {
	names := o.added
	if o.added = names[:0]; slices.IsSorted(names) {
		return names
	}
	if len(names) >= manyElements {
		names = o.spread(names)
	}
	for i, name := range names {
		for ; i > 0 && names[i-1] > name; i-- {
			names[i] = names[i-1]
		}
		names[i] = name
	}
	return names
}

// spread sorts names by the top bits of their keys. Hashes are spread evenly, so this puts nearly
// every name in its place.
func (o *hashOrder) spread(names []orderedName) []orderedName {
	var room [orderedNames + 1]uint16
	top := bits.Len(uint(len(names) - 1))
	starts, shift := room[:1<<top+1], (64-top)&63
	for _, name := range names {
		starts[name>>shift+1]++
	}
	sum := uint16(0)
	for i, n := range starts {
		sum += n
		starts[i] = sum
	}

	sorted := slices.Grow(o.sorted[:0], len(names))[:len(names)]
	for _, name := range names {
		sorted[starts[name>>shift]] = name
		starts[name>>shift]++
	}
	o.sorted = sorted
	return sorted
}
