package state

import (
	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/longcopy"
)

// The functions of this file change one record. They decide whether to write in place or to move
// it:
//
//   - A record that an open view may see is never written. A new record takes its places in the
//     index and the order.
//   - A record moves when it no longer fits its block, or would leave more than half of it empty.
//   - A value beyond maxInline has a block of its own, which a moved record keeps. Each record
//     knows the length of its value and nobody reads beyond it. So appending in place is right even
//     if a view sees the block.
//   - That block's tag is the hash of its key. So only a view that reads this key makes a change
//     copy the block. A hold gets the bytes that are overwritten.

// set sets key to the string value and returns how many keys it created.
func (ks *Keyspace) set(key, value []byte, deadline int64) int {
	h := Hash(ks.seed, key)
	r := ks.idx.find(h, key)
	if r == 0 {
		ks.create(h, key, value, deadline, byte(TypeString))
		return 1
	}
	b := ks.a.Tail(r)

	// Fast path for a short string without deadline that stays one: write over the old value if the
	// new one needs a block of the same size.
	if b[offFlags] == byte(TypeString) && deadline == NoDeadline && len(key) < longKey && !ks.a.Frozen(r) {
		at, old := headLen+len(key), int(le.Uint16(b[offLengths:])>>keyBits)
		if max(old, len(value)) < longValue && arena.ClassOf(at+len(value)) == arena.ClassOf(at+old) {
			copy(b[at:], value)
			putLengths(b, len(key), len(value))
			ks.access.note(b, ks.access.now)
			return 0
		}
	}

	ks.overwrite(h, r, b, value, deadline)
	return 0
}

// overwrite sets an existing record to a string. It handles all cases that set's fast path does
// not.
func (ks *Keyspace) overwrite(h uint64, r arena.Ref, b, value []byte, deadline int64) {
	c := content{kind: byte(TypeString), deadline: deadline, value: value}
	kind, block := Type(b[offFlags]&typeMask), ks.detach(r, b)
	if kind != TypeString {
		ks.overwriteCollection(h, r, b, kind, block, &c)
		return
	}

	// A long value goes to its own block: the present one, if no view sees it and the size suits
	// it.
	if len(value) > maxInline {
		c.value, c.ownLen = nil, len(value)
		if block != 0 && !ks.a.FrozenFor(block, h) && !ks.a.Held(block) {
			if size := ks.a.Capacity(block); len(value) <= size && len(value) > size/2 {
				c.own = block
			}
		}
		if c.own == 0 {
			c.own = ks.newValue(len(value))
		}
		longcopy.Copy(ks.a.Bytes(c.own, len(value)), value)
	}

	n := ks.rewrite(h, r, b, &c)
	ks.access.note(ks.a.Tail(n), ks.access.now)
	if block != 0 && block != c.own {
		ks.freeValue(block)
	}
}

// overwriteCollection replaces a collection by a string. kind and block are the collection's type
// and its head.
func (ks *Keyspace) overwriteCollection(h uint64, r arena.Ref, b []byte, kind Type, block arena.Ref, c *content) {
	if v := c.value; len(v) > maxInline {
		c.value, c.own, c.ownLen = nil, ks.newValue(len(v)), len(v)
		longcopy.Copy(ks.a.Bytes(c.own, len(v)), v)
	}
	if kind == TypeHash {
		ks.moveFields(fieldDeadline(ks.a, r), r, NoDeadline, 0)
	}
	n := ks.rewrite(h, r, b, c)
	b = ks.a.Tail(n)
	putHint(b, 0)
	ks.access.note(b, ks.access.now)
	ks.discard(kind, block)
}

// create adds a record with the given content.
func (ks *Keyspace) create(h uint64, key, value []byte, deadline int64, kind byte) arena.Ref {
	c := content{kind: kind, deadline: deadline, key: key, value: value}
	if len(value) > maxInline {
		c.value, c.own, c.ownLen = nil, ks.newValue(len(value)), len(value)
		longcopy.Copy(ks.a.Bytes(c.own, len(value)), value)
	}
	return ks.add(h, &c)
}

// add puts a new record into the index, the order and the deadlines. In a bulk load, EndBulk builds
// the last two.
func (ks *Keyspace) add(h uint64, c *content) arena.Ref {
	r := ks.alloc(c, c.size())
	ks.idx.insert(h, r)
	if ks.bulk {
		ks.arrived.add(ks.a, c.key, r)
	} else {
		ks.ord.insert(r)
		ks.dl.change(NoDeadline, 0, c.deadline, r)
		ks.count(r, 1, dated(c.deadline))
	}
	return r
}

// alloc writes a new record into a new block of at least size bytes.
func (ks *Keyspace) alloc(c *content, size int) arena.Ref {
	r := ks.newValue(size)
	b := ks.a.Bytes(r, c.size())
	clear(b[:headLen])
	ks.access.fresh(b)
	c.put(b)
	return r
}

// rewrite gives record r, whose bytes are b, the content c. The key stays the same. It returns the
// record's ref, which changes if the record moves. The caller frees the old value's own block, if
// it is no longer used.
func (ks *Keyspace) rewrite(h uint64, r arena.Ref, b []byte, c *content) arena.Ref {
	return ks.rewriteRoom(h, r, b, c, 0)
}

// rewriteRoom does what rewrite does. If the record outgrows its block, the new one has room more
// bytes, into which the value can grow.
func (ks *Keyspace) rewriteRoom(h uint64, r arena.Ref, b []byte, c *content, room int) arena.Ref {
	c.key = keyOf(ks.a, r)
	oldMS := deadlineOf(b)
	size, have := c.size(), ks.a.Capacity(r)

	if size <= have && (size > have/2 || c.own != 0) && !ks.a.Frozen(r) {
		ks.putInPlace(r, b, c)
		if !ks.bulk {
			ks.dl.change(oldMS, r, c.deadline, r)
			ks.count(r, 0, dated(c.deadline)-dated(oldMS))
		}
		return r
	}

	// Move: copy the access clock, the counter and the hint, then let the new record take the old
	// one's places.
	if size > have {
		size += room
	}
	n := ks.alloc(c, size)
	nb := ks.a.Tail(n)
	copy(nb[offAccess:headLen], b[offAccess:headLen])
	nb[offFreq] = b[offFreq]
	putHint(nb, hintOf(b))
	ks.idx.replace(h, r, n)
	if ks.bulk {
		ks.arrived.move(r, n)
	} else {
		ks.ord.replace(r, n)
		ks.dl.change(oldMS, r, c.deadline, n)
		ks.count(n, 0, dated(c.deadline)-dated(oldMS))
	}

	ks.bytes -= int64(have)
	ks.a.Free(r)
	return n
}

// putInPlace writes c over its own record. A deadline that appears or disappears moves the key,
// which could overwrite a value that aliases the record. So the value is copied first.
func (ks *Keyspace) putInPlace(r arena.Ref, b []byte, c *content) {
	if len(b) < c.size() {
		b = ks.a.Bytes(r, c.size())
	}
	if (b[offFlags]^c.flags())&flagDeadline != 0 {
		ks.scratch = append(ks.scratch[:0], c.value...)
		c.value = ks.scratch
	}
	c.put(b)
}

// setDeadline changes the deadline of a key. A missing key is no error.
func (ks *Keyspace) setDeadline(key []byte, ms int64) {
	h := Hash(ks.seed, key)
	r := ks.idx.find(h, key)
	if r == 0 {
		return
	}
	b := ks.a.Tail(r)
	old := deadlineOf(b)
	if old == ms {
		return
	}

	// The record has the same size before and after, so only the number changes.
	if old != NoDeadline && ms != NoDeadline && !ks.a.Frozen(r) {
		le.PutUint64(b[headLen:], uint64(ms))
		if !ks.bulk {
			ks.dl.change(old, r, ms, r)
		}
		return
	}

	c := content{kind: b[offFlags] & (typeMask | flagRaw), deadline: ms}
	if b[offFlags]&flagOwn != 0 {
		c.own, c.ownLen = ks.own(r)
	} else {
		c.value = valueOf(ks.a, r)
	}
	next := fieldDeadline(ks.a, r)
	ks.moveFields(next, r, next, ks.rewrite(h, r, b, &c))
}

// patch writes data at off into the string value of a record. If the value ends before off, zeros
// fill the gap. OBJECT ENCODING says raw afterwards.
func (ks *Keyspace) patch(h uint64, r arena.Ref, off int, data []byte) {
	b := ks.a.Tail(r)
	c := content{kind: b[offFlags]&typeMask | flagRaw, deadline: deadlineOf(b)}
	old := valueOf(ks.a, r)
	n := max(len(old), off+len(data))

	// The value has its own block. It moves if it outgrows the block, or if a view sees bytes that
	// change. A growing value gets a quarter more than it needs.
	if b[offFlags]&flagOwn != 0 {
		block, _ := ks.own(r)
		c.own, c.ownLen = block, n
		if n > ks.a.Capacity(block) || (off < len(old) && ks.a.FrozenFor(block, h)) {
			c.own = ks.newValue(n + n/4*min(1, n-len(old)))
			longcopy.Copy(ks.a.Bytes(c.own, n), old)
		}
		ks.a.Save(c.own, off, min(len(data), len(old)-off))
		patchBytes(ks.a.Bytes(c.own, n), len(old), off, data)
		ks.rewrite(h, r, b, &c)
		if c.own != block {
			ks.freeValue(block)
		}
		return
	}

	// The value outgrows its record and gets its own block, with room to grow.
	if n > maxInline {
		c.own, c.ownLen = ks.newValue(n+n/4), n
		v := ks.a.Bytes(c.own, n)
		longcopy.Copy(v, old)
		patchBytes(v, len(old), off, data)
		ks.rewrite(h, r, b, &c)
		return
	}

	ks.patchInline(h, r, b, old, n, off, data, &c)
}

// patchInline does what patch does for a value that stays in its record. n is the value's new
// length.
func (ks *Keyspace) patchInline(h uint64, r arena.Ref, b, old []byte, n, off int, data []byte, c *content) {
	c.key, c.value = keyOf(ks.a, r), old
	if end := c.size() - len(old) + n; end <= ks.a.Capacity(r) && (n < longValue || len(old) >= longValue) &&
		!ks.a.Frozen(r) {
		b = ks.a.Bytes(r, end)
		patchBytes(b[end-n:], len(old), off, data)
		b[offFlags] |= flagRaw
		if putLengths(b, len(c.key), n); n >= longValue {
			le.PutUint16(b[end-n-longValueLen:], uint16(n))
		}
		return
	}
	v := append(ks.scratch[:0], old...)
	v = append(v, make([]byte, n-len(old))...)
	copy(v[off:], data)
	ks.scratch, c.value = v, v
	ks.rewriteRoom(h, r, b, c, min(n/4, maxInline-n))
}

// patchBytes writes data at off into v. The first old bytes of v are the present value. A gap
// between them and off becomes zeros.
func patchBytes(v []byte, old, off int, data []byte) {
	if old < off {
		longcopy.Clear(v[old:off])
	}
	longcopy.Copy(v[off:], data)
}

// own returns the value's own block and the value's length. REQUIRES: the record has flagOwn.
func (ks *Keyspace) own(r arena.Ref) (block arena.Ref, n int) { return ownValue(inlineOf(ks.a, r)) }

func (ks *Keyspace) newValue(n int) arena.Ref {
	r := ks.a.Alloc(n)
	ks.bytes += int64(ks.a.Capacity(r))
	return r
}

func (ks *Keyspace) freeValue(r arena.Ref) {
	ks.bytes -= int64(ks.a.Capacity(r))
	ks.a.Free(r)
}
