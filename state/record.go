package state

import (
	"bytes"
	"encoding/binary"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/longcopy"
)

// A record is one block of the arena with the key, its value and its attributes. Numbers are
// little-endian. A record exists only in memory.
//
//	off size
//	  0    1  type (3 bits), flags (3), hint for OBJECT ENCODING (2; not state)
//	  1    1  access counter                (not state)
//	  2    2  key length (7 bits), value length (9); all ones: the length follows below
//	  4    4  access clock                  (not state)
//	  8    8  deadline, unix ms             only with flagDeadline
//	 ..    4  key length                    only from longKey on
//	 ..    n  key
//	 ..    2  value length                  only from longValue on
//	 ..    m  value                         or, with flagOwn: block (8), length (8)
const (
	typeMask     = 0x07
	flagRaw      = 0x08 // APPEND or SETRANGE changed the value in place: OBJECT ENCODING says raw
	flagDeadline = 0x10
	flagOwn      = 0x20 // the value has a block of its own
	hintShift    = 6
	hintMask     = 0xc0

	offFlags   = 0
	offFreq    = 1
	offLengths = 2
	offAccess  = 4
	headLen    = 8

	keyBits   = 7
	longKey   = 1<<keyBits - 1
	longValue = 1<<(16-keyBits) - 1

	deadlineLen  = 8
	longKeyLen   = 4
	longValueLen = 2
	ownLen       = 16

	// maxInline is the longest value that is kept in its record. Longer ones have their own block,
	// so that growing such a value in place does not move the record.
	maxInline = 4096
)

var (
	le = binary.LittleEndian
	be = binary.BigEndian
)

// Entry is a handle on a live record. It is valid until the next Fold or until the lock is
// released.
type Entry struct {
	a   *arena.Arena
	ref arena.Ref
}

// Type returns the type of the value.
func (e Entry) Type() Type { return Type(e.a.Tail(e.ref)[offFlags] & typeMask) }

// Key returns the key as a read-only alias.
func (e Entry) Key() []byte { return keyOf(e.a, e.ref) }

// Value returns the bytes of a string value as a read-only alias.
func (e Entry) Value() []byte { return valueOf(e.a, e.ref) }

// Deadline returns the time at which the key expires, in unix milliseconds. ok is false when it
// does not expire.
func (e Entry) Deadline() (ms int64, ok bool) {
	ms = deadlineOf(e.a.Tail(e.ref))
	return ms, ms != NoDeadline
}

// Access returns the access clock as last set.
func (e Entry) Access() uint32 { return le.Uint32(e.a.Tail(e.ref)[offAccess:]) }

// Freq returns the access counter as last set.
func (e Entry) Freq() uint8 { return e.a.Tail(e.ref)[offFreq] }

// keyStart returns where a short key begins: after the header and the deadline, if there is one.
// flagDeadline is twice deadlineLen, so a shift of the flag replaces a branch.
func keyStart(flags byte) int { return headLen + int(flags&flagDeadline)>>1 }

// keySpan returns where the key of the record b begins and ends.
func keySpan(b []byte) (at, end int) {
	at = keyStart(b[offFlags])
	if n := int(b[offLengths] & longKey); n < longKey {
		return at, at + n
	}
	return at + longKeyLen, at + longKeyLen + int(le.Uint32(b[at:]))
}

func keyOf(a *arena.Arena, r arena.Ref) []byte {
	at, end := keySpan(a.Tail(r))
	return a.Bytes(r, end)[at:]
}

// hasKey reports whether the record's key is key.
func hasKey(a *arena.Arena, r arena.Ref, key []byte) bool {
	b := a.Tail(r)
	if n := int(b[offLengths] & longKey); n < longKey {
		return bytes.Equal(b[keyStart(b[offFlags]):][:n], key)
	}
	return bytes.Equal(keyOf(a, r), key)
}

// inlineOf returns what the record has in the place of its value: the value, or with flagOwn the
// description of its block.
func inlineOf(a *arena.Arena, r arena.Ref) []byte {
	b := a.Tail(r)
	_, at := keySpan(b)
	n := int(le.Uint16(b[offLengths:]) >> keyBits)
	if n == longValue {
		n = int(le.Uint16(a.Bytes(r, at+longValueLen)[at:]))
		at += longValueLen
	}
	return a.Bytes(r, at+n)[at:]
}

func valueOf(a *arena.Arena, r arena.Ref) []byte {
	// Most records have both lengths in their header.
	b := a.Tail(r)
	lengths := int(le.Uint16(b[offLengths:]))
	if key, n := lengths&longKey, lengths>>keyBits; b[offFlags]&flagOwn == 0 && key < longKey && n < longValue {
		return b[keyStart(b[offFlags])+key:][:n:n]
	}

	v := inlineOf(a, r)
	if b[offFlags]&flagOwn == 0 {
		return v
	}
	return a.Bytes(ownValue(v))
}

func ownValue(b []byte) (block arena.Ref, n int) {
	return arena.Ref(le.Uint64(b)), int(le.Uint64(b[8:]))
}

func putOwn(b []byte, block arena.Ref, n int) {
	le.PutUint64(b, uint64(block))
	le.PutUint64(b[8:], uint64(n))
}

func deadlineOf(b []byte) int64 {
	if b[offFlags]&flagDeadline == 0 {
		return NoDeadline
	}
	return int64(le.Uint64(b[headLen:]))
}

// content is everything that put writes into a record.
type content struct {
	kind     byte // type and flagRaw
	deadline int64
	key      []byte
	value    []byte    // kept in the record; unused if own is set
	own      arena.Ref // the value's own block, or 0
	ownLen   int       // length of the value in the own block
}

func (c *content) flags() byte {
	f := c.kind
	if c.deadline != NoDeadline {
		f |= flagDeadline
	}
	if c.own != 0 {
		f |= flagOwn
	}
	return f
}

// size returns the bytes of the record.
func (c *content) size() int {
	n := headLen + len(c.key)
	if c.deadline != NoDeadline {
		n += deadlineLen
	}
	if len(c.key) >= longKey {
		n += longKeyLen
	}
	switch {
	case c.own != 0:
		return n + ownLen
	case len(c.value) >= longValue:
		n += longValueLen
	}
	return n + len(c.value)
}

// put writes the record into its block b. It does not touch the access clock, the counter and the
// hint. c.key may alias the record's present key, and c.value its present value.
func (c *content) put(b []byte) {
	f := c.flags()
	at := keyStart(f)
	if len(c.key) >= longKey {
		at += longKeyLen
	}

	// Copy the key first: the following writes may cover the place where the key was.
	end := at + longcopy.Move(b[at:], c.key)
	b[offFlags] = f | b[offFlags]&hintMask
	if f&flagDeadline != 0 {
		le.PutUint64(b[headLen:], uint64(c.deadline))
	}
	if len(c.key) >= longKey {
		le.PutUint32(b[at-longKeyLen:], uint32(len(c.key)))
	}

	n := len(c.value)
	switch {
	case c.own != 0:
		n = ownLen
		putOwn(b[end:], c.own, c.ownLen)
	case n >= longValue:
		copy(b[end+longValueLen:], c.value)
		le.PutUint16(b[end:], uint16(n))
	default:
		copy(b[end:], c.value)
	}
	putLengths(b, len(c.key), n)
}

func putLengths(b []byte, key, value int) {
	le.PutUint16(b[offLengths:], uint16(min(key, longKey)|min(value, longValue)<<keyBits))
}

// hintOf returns the hint of the record b.
func hintOf(b []byte) byte { return b[offFlags] >> hintShift }

func putHint(b []byte, hint byte) { b[offFlags] = b[offFlags]&^hintMask | hint<<hintShift }
