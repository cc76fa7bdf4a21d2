package command

import (
	"bytes"
	"hash/maphash"
	"math/bits"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/state"
)

// nameTable finds the items of a list by their names. Unlike a map, it does not copy the names. It
// uses open addressing, and must stay at most half full.
type nameTable []nameSlot

type nameSlot struct {
	tag  uint32 // a part of the name's hash
	item uint32 // position in the list plus 1; 0: the slot is free
}

var nameSeed = maphash.MakeSeed()

// fewNames is the number of names up to which comparing all of them is faster than a nameTable.
const fewNames = 16

// newNameTable returns a table with room for n items.
func newNameTable(n int) nameTable { return make(nameTable, 2<<bits.Len(uint(n))) }

// slot returns the slot of a name. If the slot is free, the caller may set its item. nameOf returns
// the name at a position of the list.
func (t nameTable) slot(name []byte, nameOf func(i int) []byte) *nameSlot {
	h := maphash.Bytes(nameSeed, name)
	for tag := uint32(h >> 32); ; h++ {
		s := &t[h&uint64(len(t)-1)]
		if s.item == 0 {
			s.tag = tag
			return s
		}
		if s.tag == tag && bytes.Equal(nameOf(int(s.item-1)), name) {
			return s
		}
	}
}

// repeats finds the repeated keys, fields or members of one request. These names are every step-th
// element of args.
type repeats struct {
	args [][]byte
	step int
	seen nameTable // nil for few names
}

func newRepeats(args [][]byte, step int) repeats {
	r := repeats{args: args, step: step}
	if len(args) > fewNames*step {
		r.seen = newNameTable(len(args) / step)
	}
	return r
}

// first reports whether args[i] comes for the first time. REQUIRES: first was called for the
// earlier arguments with the same name.
func (r *repeats) first(i int) bool {
	if r.seen != nil {
		s := r.seen.slot(r.args[i], func(k int) []byte { return r.args[k] })
		again := s.item != 0
		s.item = uint32(i + 1)
		return !again
	}
	for k := 0; k < i; k += r.step {
		if bytes.Equal(r.args[k], r.args[i]) {
			return false
		}
	}
	return true
}

// prefetchNames prefetches the elements that a request names in the collection of its key, so that
// their waits for memory overlap. The names are every step-th element of args. The result is valid
// until the next call.
func (c *Ctx) prefetchNames(args [][]byte, step int) prefetched {
	const mostNames = 512 // more would push each other out of the processor's cache
	if len(args) <= 2*step {
		return nil
	}
	key := c.Args[1]
	ks, e, ok := c.find(key)
	if !ok || !e.Large() || e.Elements() < threshold.PrefetchElements {
		return nil
	}
	wanted, h := c.wanted[:0], c.hash(key)
	for i := 0; i < min(len(args), mostNames*step); i += step {
		wanted = append(wanted, state.Wanted{Hash: h, Name: args[i]})
	}
	ks.PrefetchElements(wanted)
	for i := range wanted {
		wanted[i].Name = nil // c must not keep the request alive
	}
	c.wanted = wanted
	return wanted
}

// prefetched has the places of the first names of a request.
type prefetched []state.Wanted

// nowhere is the place of a name that was not prefetched. Nobody writes to it.
var nowhere state.Place

// of returns the place of name i of the request.
func (p prefetched) of(i int) *state.Place {
	if i < len(p) {
		return &p[i].Place
	}
	return &nowhere
}
