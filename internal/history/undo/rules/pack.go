package rules

import (
	"encoding/binary"

	"github.com/kevydb/kevy/internal/base/slab"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// Pack appends the change to b, without its key. An undo may hold millions of changes in memory, so
// it keeps them in this compact form until it plans their key. Unpack reads the same fields in the
// same order.
func (c *Change) Pack(b []byte) []byte {
	b = packFlags(b, c.InTransaction, c.Swapped, c.Copied, c.copyAdds, c.condensed, c.existed, c.exists,
		c.SetBack, c.LaterWrite, c.series != nil)
	b = packNumbers(b, uint64(c.Role), uint64(c.Command), uint64(c.Condition), uint64(c.Transaction),
		c.ID.Generation, c.ID.Offset, uint64(c.TimeMS), uint64(c.AheadMS),
		uint64(c.ttlBefore), uint64(c.ttlAfter), uint64(c.Effect.Op), uint64(len(c.Effect.Args)))
	for i, arg := range c.Effect.Args {
		if i != c.Effect.Op.KeyAt() {
			b = packText(b, arg)
		}
	}
	b = packText(packText(b, c.numberBefore), c.Record)
	if c.series != nil {
		b = c.packSeries(b)
	}
	return b
}

// Unpack sets c to the first change that Pack has written to packed, and returns the bytes after
// it. The change points into packed and key, and takes memory from args.
func (c *Change) Unpack(packed, key []byte, args *slab.Of[[]byte]) (rest []byte) {
	u, isSeries := unpacker(packed), false
	*c = Change{}
	u.flags(&c.InTransaction, &c.Swapped, &c.Copied, &c.copyAdds, &c.condensed, &c.existed, &c.exists,
		&c.SetBack, &c.LaterWrite, &isSeries)
	var n [12]uint64
	u.numbers(n[:])
	c.Role, c.Command = Role(n[0]), log.Command(n[1])
	c.Condition, c.Transaction = log.Condition(n[2]), int(n[3])
	c.ID = log.Cursor{Generation: n[4], Offset: n[5]}
	c.TimeMS, c.AheadMS = int64(n[6]), int64(n[7])
	c.ttlBefore, c.ttlAfter = int64(n[8]), int64(n[9])
	c.Effect = effect.Effect{Op: effect.Op(n[10]), Args: args.Take(int(n[11]))}
	for i := range c.Effect.Args {
		if i == c.Effect.Op.KeyAt() {
			c.Effect.Args[i] = key
		} else {
			c.Effect.Args[i] = u.text()
		}
	}
	c.numberBefore, c.Record = u.text(), u.text()
	if isSeries {
		return c.unpackSeries(u)
	}
	return u
}

// packFlags appends flags as the bits of one number. The first flag is the lowest bit.
func packFlags(b []byte, flags ...bool) []byte {
	var bits uint64
	for i, flag := range flags {
		if flag {
			bits |= 1 << i
		}
	}
	return packNumbers(b, bits)
}

// packNumbers appends each number as an unsigned varint.
func packNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// packText appends the length of a text, and its bytes.
func packText[T string | []byte](b []byte, text T) []byte {
	return append(packNumbers(b, uint64(len(text))), text...)
}

// unpacker has packed bytes that are not read yet. It becomes nil when they end too early, and
// then reads zeros.
type unpacker []byte

// number reads one number of packNumbers. If the number is cut off or too large, *u becomes nil.
// Callers check for nil to detect the failure.
func (u *unpacker) number() uint64 {
	n, size := binary.Uvarint(*u)
	if size <= 0 {
		*u = nil
		return 0
	}
	*u = (*u)[size:]
	return n
}

// numbers fills a list with numbers. It is much quicker than a call of number for each, and a plan
// unpacks each save of a series several times. REQUIRES: u has them all.
func (u *unpacker) numbers(list []uint64) {
	b, at := *u, 0
	for i := range list {
		var n uint64
		for shift, more := 0, true; more; shift, at = shift+7, at+1 {
			n, more = n|uint64(b[at]&0x7f)<<(shift&63), b[at] >= 0x80
		}
		list[i] = n
	}
	*u = b[at:]
}

// flags reads what packFlags has written.
func (u *unpacker) flags(flags ...*bool) {
	bits := u.number()
	for i, flag := range flags {
		*flag = bits&(1<<i) != 0
	}
}

// text reads what packText has written, without copying it. If the bytes end too early, u becomes
// nil to mark the error.
func (u *unpacker) text() (b []byte) {
	n := u.number()
	if n > uint64(len(*u)) {
		*u = nil
		return nil
	}
	b, *u = (*u)[:n:n], (*u)[n:]
	return b
}
