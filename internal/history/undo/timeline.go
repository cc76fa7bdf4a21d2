package undo

import (
	"bytes"
	"encoding/binary"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// timelines has the changes of each key, oldest first. Most keys have few changes, and an undo may
// have millions of keys. So short timelines are strings of a keyspace, outside the Go heap.
type timelines struct {
	short     *state.Keyspace // has all keys; the value is empty if the timeline is in long
	long      map[string]*longTimeline
	longBytes int64
	from      []byte // the keys of short before this one count as removed

	buf  []byte    // memory for packing
	args [2][]byte // memory for folding
}

// longTimeline is a timeline that grows without being copied for each change.
type longTimeline struct {
	packed []byte
	last   int  // where the last change begins
	hadTTL bool // the key has had a TTL at some time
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

func (s *timelines) has(key []byte) bool { return s.packed(key) != nil }

// packed returns the timeline of a key, or nil. The bytes are valid until the next add or remove.
func (s *timelines) packed(key []byte) []byte {
	if s.len() == 0 || bytes.Compare(key, s.from) < 0 {
		return nil
	}
	entry, ok := s.short.Lookup(key)
	switch {
	case !ok:
		return nil
	case len(entry.Value()) == 0:
		return s.long[string(key)].packed
	}
	return entry.Value()
}

// read appends the changes of a key that begin at the byte from of its timeline. It returns where
// the next change will begin. The changes use the memory m.
func (s *timelines) read(changes []change, key []byte, from int, m *planMemory) (_ []change, next int) {
	all := s.packed(key)
	rest := unpacker(all[from:])
	if len(all) <= mostShort {
		rest = m.bytes.clone(rest) // the next fold may move the string
	}
	for len(rest) > 0 {
		changes = append(changes, rest.change(key, &m.args))
	}
	return changes, len(all)
}

// add appends a change to the timeline of its key. With mayCondense, the change may take the place
// of the one before it. That is allowed only while no result of read is in use.
func (s *timelines) add(c *change, mayCondense bool) error {
	key := c.key()
	if t := s.long[string(key)]; t != nil {
		size := len(t.packed)
		t.add(c, mayCondense)
		s.longBytes += int64(len(t.packed) - size)
		return nil
	}

	s.buf = c.pack(append(s.buf[:0], s.packed(key)...))
	return s.store(key)
}

// begin gives a key a timeline with its first changes. REQUIRES: the key has none.
func (s *timelines) begin(key []byte, changes ...change) error {
	s.buf = s.buf[:0]
	for i := range changes {
		s.buf = changes[i].pack(s.buf)
	}
	return s.store(key)
}

// store makes s.buf the timeline of a key. REQUIRES: the key has no long timeline.
func (s *timelines) store(key []byte) error {
	if len(s.buf) > mostShort {
		t := &longTimeline{}
		for rest := unpacker(s.buf); len(rest) > 0; {
			t.add(new(rest.change(key, nil)), false)
		}
		// The key stays in short with an empty value, which says that its timeline is in long.
		s.long[string(key)], s.buf = t, nil
		s.longBytes += int64(len(t.packed))
	}
	s.args = [2][]byte{key, s.buf}
	return fold(s.short, &effect.Effect{Op: effect.Set, Args: s.args[:]})
}

func (t *longTimeline) add(c *change, mayCondense bool) {
	t.hadTTL = t.hadTTL || c.ttlBefore != state.NoDeadline

	// A TTL decides which increments still count, so the times of increments are kept then.
	if mayCondense && c.effect.Op == effect.Set && !(c.increments() && t.hadTTL) {
		last := new(unpacker(t.packed[t.last:])).change(c.key(), nil)
		if both, ok := condense(&last, c); ok {
			t.packed, c = t.packed[:t.last], &both
		}
	}
	t.last = len(t.packed)
	t.packed = c.pack(t.packed)
}

// condense returns one change with the outcome of two, if both set a string in the same way. So a
// counter or a cached value that others write all the time takes no more and more memory.
func condense(first, second *change) (both change, ok bool) {
	if first.role != other || second.role != other || first.effect.Op != effect.Set ||
		first.command != second.command || first.byUndo() {
		return both, false
	}
	both = *second
	both.existed, both.ttlBefore, both.previous = first.existed, first.ttlBefore, bytes.Clone(first.previous)
	both.inTransaction, both.condensed = first.inTransaction || second.inTransaction, true
	return both, true
}

// remove removes the timeline of a key.
func (s *timelines) remove(key []byte) error {
	s.removeLong(key)
	return fold(s.short, deletion(key))
}

// removeFirst is remove for the first key. It is quicker, because it leaves short as it is. No key
// up to this one can get a timeline afterwards.
func (s *timelines) removeFirst(key []byte) {
	s.removeLong(key)
	s.from = append(append(s.from[:0], key...), 0)
}

func (s *timelines) removeLong(key []byte) {
	if t := s.long[string(key)]; t != nil {
		s.longBytes -= int64(len(t.packed))
		delete(s.long, string(key))
	}
}

// ascend calls f with the keys in order, until f returns false. f must not change the timelines, or
// keep the key.
func (s *timelines) ascend(f func(key []byte) bool) {
	s.short.AscendFrom(s.from, func(entry state.Entry) bool { return f(entry.Key()) })
}

// eachKey calls f with each key in order, until f fails. The timelines may change meanwhile.
func (s *timelines) eachKey(f func(key []byte) error) error { return eachKey(s.short, s.from, f) }

// pack appends the change to b, without its key.
func (c *change) pack(b []byte) []byte {
	b = packFlags(b, c.inTransaction, c.swapped, c.condensed, c.existed, c.exists)
	b = packNumbers(b, uint64(c.role), uint64(c.command), uint64(c.transaction), c.id.Generation, c.id.Offset,
		uint64(c.timeMS), uint64(c.ttlBefore), uint64(c.ttlAfter), uint64(c.effect.Op), uint64(len(c.effect.Args)))
	for i, arg := range c.effect.Args {
		if i != c.effect.Op.KeyAt() {
			b = packText(b, arg)
		}
	}
	return packText(packText(b, c.previous), c.record)
}

// change reads what pack has written. The change points into the unpacker's bytes, key and args.
func (u *unpacker) change(key []byte, args *slab[[]byte]) (c change) {
	u.flags(&c.inTransaction, &c.swapped, &c.condensed, &c.existed, &c.exists)
	c.role, c.command, c.transaction = role(u.number()), log.Command(u.number()), int(u.number())
	c.id = log.Cursor{Generation: u.number(), Offset: u.number()}
	c.timeMS, c.ttlBefore, c.ttlAfter = int64(u.number()), int64(u.number()), int64(u.number())
	c.effect = effect.Effect{Op: effect.Op(u.number()), Args: args.take(int(u.number()))}
	for i := range c.effect.Args {
		if i == c.effect.Op.KeyAt() {
			c.effect.Args[i] = key
		} else {
			c.effect.Args[i] = u.text()
		}
	}
	c.previous, c.record = u.text(), u.text()
	return c
}

func packFlags(b []byte, flags ...bool) []byte {
	var bits uint64
	for i, flag := range flags {
		if flag {
			bits |= 1 << i
		}
	}
	return packNumbers(b, bits)
}

func packNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func packText[T string | []byte](b []byte, text T) []byte {
	return append(packNumbers(b, uint64(len(text))), text...)
}

// unpacker has packed bytes that are not read yet. It becomes nil when they end too early, and
// then reads zeros.
type unpacker []byte

func (u *unpacker) number() uint64 {
	n, size := binary.Uvarint(*u)
	if size <= 0 {
		*u = nil
		return 0
	}
	*u = (*u)[size:]
	return n
}

func (u *unpacker) flags(flags ...*bool) {
	bits := u.number()
	for i, flag := range flags {
		*flag = bits&(1<<i) != 0
	}
}

func (u *unpacker) text() (b []byte) {
	n := u.number()
	if n > uint64(len(*u)) {
		*u = nil
		return nil
	}
	b, *u = (*u)[:n:n], (*u)[n:]
	return b
}
