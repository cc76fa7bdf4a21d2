package undo

import (
	"bytes"
	"encoding/binary"
	"iter"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// claimSet has claims by key. Most claims are small, and an undo may have millions. They are packed
// into strings of a keyspace, outside the Go heap. So a claim takes about as much memory as the
// former values in it.
type claimSet struct {
	packed *state.Keyspace // has all keys; the value is empty if the claim is in large
	large  map[string]*claim
	buf    []byte // memory for packing
}

// mostPacked is the size in bytes of the largest packed claim. Each change of a key unpacks and
// packs its claim.
const mostPacked = 1 << 10

func newClaimSet(seed uint64) claimSet {
	return claimSet{packed: state.New(seed), large: map[string]*claim{}}
}

func (s *claimSet) release() {
	s.packed.Release()
	s.large = nil
}

func (s *claimSet) len() int { return s.packed.Len() }

func (s *claimSet) has(key []byte) bool { return lookup(s.packed, key).exists }

// get returns the claim on a key, or nil. A caller that changes the claim must call put.
func (s *claimSet) get(key []byte) *claim {
	switch entry, ok := s.packed.Lookup(key); {
	case !ok:
		return nil
	case len(entry.Value()) == 0:
		return s.large[string(key)]
	default:
		return unpackClaim(entry.Value())
	}
}

// put sets the claim on a key.
func (s *claimSet) put(key []byte, c *claim) error {
	if s.large[string(key)] == c {
		return nil
	}
	var fits bool
	if s.buf, fits = c.pack(s.buf[:0]); !fits {
		s.large[string(key)], s.buf = c, s.buf[:0]
	}
	return fold(s.packed, &effect.Effect{Op: effect.Set, Args: [][]byte{key, s.buf}})
}

// remove ends the claim on a key.
func (s *claimSet) remove(key []byte) error {
	delete(s.large, string(key))
	return fold(s.packed, deletion(key))
}

// keys yields the claimed keys in order, up to groupKeys at a time. The set may change meanwhile.
func (s *claimSet) keys() iter.Seq[[][]byte] {
	return func(yield func([][]byte) bool) {
		for from := []byte(nil); ; {
			var keys [][]byte
			s.packed.AscendFrom(from, func(entry state.Entry) bool {
				keys = append(keys, bytes.Clone(entry.Key()))
				return len(keys) < groupKeys
			})
			if len(keys) == 0 || !yield(keys) {
				return
			}
			from = append(keys[len(keys)-1], 0)
		}
	}
}

// pack appends the claim to b. It returns false if the claim is too large, or has the former value
// of a list or stream.
func (c *claim) pack(b []byte) (packed []byte, fits bool) {
	b = packFlags(b, c.ttl.claimed, c.ttl.touched, c.deleted, c.recreated, c.shared)
	b = binary.AppendVarint(binary.AppendVarint(b, c.ttl.former), c.lastTTL)
	for i := range c.parts {
		p := &c.parts[i]
		if p.former.whole != nil || len(b)+len(p.name)+len(p.former.text) > mostPacked {
			return b, false
		}
		b = packFlags(append(b, byte(p.typ)), p.touched, p.former.exists)
		b = packText(packText(binary.AppendVarint(b, p.former.ttl), p.name), p.former.text)
	}
	return b, true
}

func packFlags(b []byte, flags ...bool) []byte {
	var bits byte
	for i, flag := range flags {
		if flag {
			bits |= 1 << i
		}
	}
	return append(b, bits)
}

func packText(b []byte, text string) []byte {
	return append(binary.AppendVarint(b, int64(len(text))), text...)
}

// unpackClaim returns the claim that pack has made b from. It shares no memory with b.
func unpackClaim(b unpacker) *claim {
	c := &claim{}
	b.flags(&c.ttl.claimed, &c.ttl.touched, &c.deleted, &c.recreated, &c.shared)
	c.ttl.former, c.lastTTL = b.number(), b.number()
	for len(b) > 0 {
		p := claimedPart{partID: partID{typ: state.Type(b.take(1)[0])}}
		b.flags(&p.touched, &p.former.exists)
		p.former.ttl, p.name, p.former.text = b.number(), b.text(), b.text()
		c.parts = append(c.parts, p)
	}
	return c
}

// unpacker has the bytes of a packed claim that are not read yet.
type unpacker []byte

func (u *unpacker) take(n int) (b []byte) {
	b, *u = (*u)[:n], (*u)[n:]
	return b
}

func (u *unpacker) flags(flags ...*bool) {
	bits := u.take(1)[0]
	for i, flag := range flags {
		*flag = bits&(1<<i) != 0
	}
}

func (u *unpacker) number() int64 {
	n, size := binary.Varint(*u)
	u.take(size)
	return n
}

func (u *unpacker) text() string { return string(u.take(int(u.number()))) }
