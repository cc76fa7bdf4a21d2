package state

import (
	"fmt"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/log/effect"
)

// slots is what a keyspace knows about the slots of a cluster. See "Slots" in the package comment.
type slots struct {
	marker  *slot.Marker // the newest one; nil if there is none
	hidden  *slot.Set    // the slots whose keys are hidden; nil outside a move
	counted bool         // CountSlots was called

	// These are not maintained in a bulk load.
	bySlot *[slot.Count]keyCount // nil until a key is counted
	away   keyCount              // of the hidden slots
}

// keyCount is a number of keys, and how many of them have a deadline.
type keyCount struct{ keys, dated int32 }

func (c *keyCount) add(o keyCount) { c.keys, c.dated = c.keys+o.keys, c.dated+o.dated }

// Marker returns the newest marker that was folded, or nil.
func (ks *Keyspace) Marker() *slot.Marker { return ks.slots.marker }

// Marker returns the newest marker before the view was taken, or nil.
func (v *View) Marker() *slot.Marker { return v.marker }

// Hides reports whether a key belongs to a slot that is being moved and is not served here.
func (ks *Keyspace) Hides(key []byte) bool {
	return ks.slots.hidden != nil && ks.slots.hidden.HasKey(key)
}

// Hides does what Keyspace.Hides does, for the frozen state.
func (v *View) Hides(key []byte) bool {
	return v.marker != nil && v.marker.Moving() && v.marker.Slots.HasKey(key)
}

// Shown returns the number of keys that are not hidden, and how many of these have a deadline.
func (ks *Keyspace) Shown() (keys, withDeadline int) {
	return ks.Len() - int(ks.slots.away.keys), ks.LenWithDeadline() - int(ks.slots.away.dated)
}

// Hidden returns the number of hidden keys.
func (ks *Keyspace) Hidden() int { return int(ks.slots.away.keys) }

// LenInSlot returns the number of keys in a slot, hidden or not. REQUIRES: CountSlots was called.
func (ks *Keyspace) LenInSlot(n int) int {
	if ks.slots.bySlot == nil {
		return 0
	}
	return int(ks.slots.bySlot[n].keys)
}

// CountSlots makes the keyspace count its keys by slot. The first call reads every key.
func (ks *Keyspace) CountSlots() {
	if !ks.slots.counted {
		ks.slots.counted = true
		ks.recount()
	}
}

// Inherit gives the keyspace the marker of another database of its shard.
func (ks *Keyspace) Inherit(from *Keyspace) {
	if m := from.slots.marker; m != nil {
		ks.setMarker(m)
	}
}

func (ks *Keyspace) foldMarker(e *effect.Effect) (Change, error) {
	m, err := e.Marker()
	if err != nil {
		return Change{}, fmt.Errorf("%w: %w", ErrFold, err)
	}
	ks.setMarker(m)
	return Change{}, nil
}

func (ks *Keyspace) setMarker(m *slot.Marker) {
	s := &ks.slots
	s.marker, s.hidden, s.away = m, nil, keyCount{}
	if m.Moving() {
		ks.CountSlots()
		s.hidden = &m.Slots
		for n := range m.Slots.Slots() {
			if s.bySlot != nil {
				s.away.add(s.bySlot[n])
			}
		}
	}
	ks.hideDeadlines()
}

// hideDeadlines tells the deadline indexes which keys are hidden.
func (ks *Keyspace) hideDeadlines() {
	ks.dl.hidden, ks.dl.shown = ks.slots.hidden, due{}
	ks.fields.hidden, ks.fields.shown = ks.slots.hidden, due{}
}

// recount counts all keys again. In a bulk load it leaves that to EndBulk.
func (ks *Keyspace) recount() {
	ks.slots.bySlot, ks.slots.away = nil, keyCount{}
	if ks.slots.counted && !ks.bulk {
		ks.ord.eachPrefix(nil, func(r arena.Ref) { ks.count(r, 1, dated(deadlineOf(ks.a.Tail(r)))) })
	}
}

// dated returns 1 for a deadline, and 0 for NoDeadline.
func dated(ms int64) int32 {
	if ms == NoDeadline {
		return 0
	}
	return 1
}

// count adds to the counts of a record's slot.
func (ks *Keyspace) count(r arena.Ref, keys, dated int32) {
	if ks.slots.counted && keys|dated != 0 {
		ks.slots.add(keyOf(ks.a, r), keyCount{keys, dated})
	}
}

func (s *slots) add(key []byte, c keyCount) {
	if s.bySlot == nil {
		s.bySlot = new([slot.Count]keyCount)
	}
	n := slot.Of(key)
	s.bySlot[n].add(c)
	if s.hidden != nil && s.hidden.Has(n) {
		s.away.add(c)
	}
}

// slots checks the counts against the records.
func (c *checker) slots() error {
	s := &c.ks.slots
	if !s.counted {
		return nil
	}
	want := slots{hidden: s.hidden, bySlot: new([slot.Count]keyCount)}
	c.ks.idx.each(func(r arena.Ref) { want.add(keyOf(c.ks.a, r), keyCount{1, dated(deadlineOf(c.ks.a.Tail(r)))}) })
	if s.bySlot == nil && c.ks.Len() > 0 || s.bySlot != nil && *s.bySlot != *want.bySlot || s.away != want.away {
		return fmt.Errorf("slots: the counts differ from the records; hidden are %v, counted %v", want.away, s.away)
	}
	return nil
}
