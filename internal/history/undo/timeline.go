package undo

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// timelines has the changes of each key, oldest first. Most keys have few changes, and an undo may
// have millions of keys. So short timelines are strings of a keyspace, outside the Go heap.
type timelines struct {
	short        *state.Keyspace // has all keys; the value is empty if the timeline is in long
	long         map[string]*longTimeline
	longBytes    int64
	longCount    int64  // the number of changes that plans unpack from long
	longExpanded int64  // see expandedBytes
	from         []byte // the keys of short before this one count as removed
	byField      bool   // as in the request

	buf  []byte    // memory for packing
	args [2][]byte // memory for folding
}

// longTimeline is a timeline that grows without being copied for each change.
type longTimeline struct {
	rules.Timeline
	condensedSize int // len(Packed) after the last call of condenseList
}

// load returns about what the timeline and a plan of its key need.
func (t *longTimeline) load() (changes, bytes int64) {
	load := t.Load(groupKeys)
	return int64(load.Changes), int64(load.Bytes)
}

// mostShort is the size in bytes of the longest timeline that is a string of the keyspace.
const mostShort = 1 << 10

func newTimelines(seed uint64) timelines {
	return timelines{short: state.New(seed), long: map[string]*longTimeline{}}
}

func (s *timelines) release() {
	s.short.Release()
	s.long = nil
}

// len returns at least the number of timelines.
func (s *timelines) len() int { return s.short.Len() }

func (s *timelines) bytes() int64 { return s.short.UsedBytes() + s.longBytes }

// expandedBytes is bytes with each save in full. The keys can't grow by more through their changes.
func (s *timelines) expandedBytes() int64 { return s.short.UsedBytes() + s.longExpanded }

func (s *timelines) has(key []byte) bool {
	_, ok := s.entry(key)
	return ok
}

// entry returns a key's entry in short.
func (s *timelines) entry(key []byte) (state.Entry, bool) {
	if s.len() == 0 || bytes.Compare(key, s.from) < 0 {
		return state.Entry{}, false
	}
	return s.short.Lookup(key)
}

// packed returns the timeline of a key, or nil. The bytes are valid until the next add or remove.
func (s *timelines) packed(key []byte) []byte {
	entry, ok := s.entry(key)
	switch {
	case !ok:
		return nil
	case len(entry.Value()) == 0:
		return s.long[string(key)].Packed
	}
	return entry.Value()
}

// read appends the changes of a key that begin at the byte from of its timeline. It returns where
// the next change will begin. The changes use the memory m.
func (s *timelines) read(changes []rules.Change, key []byte, from int, m *rules.Memory) (_ []rules.Change, next int) {
	all := s.packed(key)
	rest := all[from:]
	if t := s.long[string(key)]; t != nil && from == 0 {
		changes = slices.Grow(changes, t.Count+t.Count/8) // so that later ones seldom need a copy
	}
	if len(all) <= mostShort {
		rest = m.Bytes.Clone(rest) // the next fold may move the string
	}
	for len(rest) > 0 {
		changes = append(changes, rules.Change{})
		rest = changes[len(changes)-1].Unpack(rest, key, &m.Args)
	}
	if from == 0 {
		changes = rules.Expand(changes)
	}
	return changes, len(all)
}

// add appends a change to the timeline of its key. With mayCondense, the earlier changes may be
// rewritten. That is allowed only while no result of read is in use.
func (s *timelines) add(c *rules.Change, mayCondense bool) error {
	key := c.Key()
	if t := s.long[string(key)]; t != nil {
		s.account(t, -1)
		t.Add(c, mayCondense)
		s.account(t, 1)
		return nil
	}

	s.buf = c.Pack(append(s.buf[:0], s.packed(key)...))
	return s.store(key, c.IsSeries())
}

// begin gives a key a timeline with its first changes. REQUIRES: the key has none.
func (s *timelines) begin(key []byte, changes ...rules.Change) error {
	s.buf = s.buf[:0]
	for i := range changes {
		s.buf = changes[i].Pack(s.buf)
	}
	return s.store(key, false)
}

// store makes s.buf the timeline of a key. One with a series is long at any size, because only a
// long one knows what its plan needs. REQUIRES: the key has no long timeline.
func (s *timelines) store(key []byte, hasSeries bool) error {
	if len(s.buf) > mostShort || hasSeries {
		t := &longTimeline{ByField: s.byField}
		for rest := s.buf; len(rest) > 0; {
			var c rules.Change
			rest = c.Unpack(rest, key, nil)
			t.Add(&c, false)
		}
		// The key stays in short with an empty value, which says that its timeline is in long.
		s.long[string(key)], s.buf = t, nil
		s.account(t, 1)
	}
	s.args = [2][]byte{key, s.buf}
	return rules.Fold(s.short, &effect.Effect{Op: effect.Set, Args: s.args[:]})
}

// longTimelineBytes is about the memory of an empty long timeline, with its entry in the map.
const longTimelineBytes = 400

// account adds a long timeline to the sums, or with the sign -1 takes it out of them.
//
// The unused capacity counts too. Keys that are saved in turns outgrow their buffers in the same
// round. By their lengths that would be a few bytes each, and the claim would take no reading.
func (s *timelines) account(t *longTimeline, sign int64) {
	changes, bytes := t.load()
	unused := int64(cap(t.Packed) - len(t.Packed))
	s.longBytes += sign * (longTimelineBytes + bytes + unused)
	s.longCount += sign * changes
	s.longExpanded += sign * int64(t.ExpandedBytes())
}

// leastListGrowth is the number of bytes by which a timeline grows before condenseList looks again.
const leastListGrowth = 64 << 10

// condenseList drops from a key's long timeline the elements of a list that have come and gone. It
// waits until the timeline has grown by as much as it has to read, so the work stays linear. former
// has the former key. REQUIRES: no result of read is in use.
func (s *timelines) condenseList(key []byte, former *state.Keyspace) {
	t := s.long[string(key)]
	if t == nil || t.HadTTL {
		return
	}
	growth, k := len(t.Packed)-t.condensedSize, rules.Lookup(former, key)
	if growth < max(leastListGrowth, t.condensedSize) || (k.Exists && growth < former.Size(k.Entry)) {
		return
	}

	changes, _ := s.read(nil, key, 0, new(rules.Memory))
	s.account(t, -1)
	*t = longTimeline{ByField: s.byField}
	for _, c := range rules.CondenseList(k, changes) {
		t.Add(&c, false)
	}
	t.condensedSize = len(t.Packed)
	s.account(t, 1)
}

// changeBytes is about the memory that a plan needs for a change, beside the packed bytes.
const changeBytes = 400

// mostKeyBytes limits the memory for the changes of one key. A test lowers it.
var mostKeyBytes int64 = 2 << 30

// checkSize returns an error if the changes of a key need more than mostKeyBytes.
func (s *timelines) checkSize(key []byte) error {
	t := s.long[string(key)]
	if t == nil {
		return nil
	}
	if changes, bytes := t.load(); bytes+changes*changeBytes > mostKeyBytes {
		return fmt.Errorf("the changes of key %.100q since the first selected one need more than %d MiB of memory: "+
			"nothing was changed. Leave the key out with EXCEPT; PAST.RESTORE can put it back", key, mostKeyBytes>>20)
	}
	return nil
}

// remove removes the timeline of a key.
func (s *timelines) remove(key []byte) error {
	s.removeLong(key)
	return rules.Fold(s.short, rules.Deletion(key))
}

// removeFirst is remove for the first key. It is quicker, because it leaves short as it is. No key
// up to this one can get a timeline afterwards.
func (s *timelines) removeFirst(key []byte) {
	s.removeLong(key)
	s.from = successor(s.from, key)
}

func (s *timelines) removeLong(key []byte) {
	if t := s.long[string(key)]; t != nil {
		s.account(t, -1)
		delete(s.long, string(key))
	}
}

// ascend calls f with the keys in order, from the key from on, until f returns false. f must not
// change the timelines, or keep the key.
func (s *timelines) ascend(from []byte, f func(key []byte) bool) {
	if bytes.Compare(from, s.from) < 0 {
		from = s.from
	}
	s.short.AscendFrom(from, func(entry state.Entry) bool { return f(entry.Key()) })
}

// eachKey calls f with each key in order, until f fails. The timelines may change meanwhile.
func (s *timelines) eachKey(f func(key []byte) error) error { return eachKey(s.short, s.from, f) }
