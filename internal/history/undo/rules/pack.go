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
		c.SetBack, c.LaterWrite)
	b = packNumbers(b, uint64(c.Role), uint64(c.Command), uint64(c.Condition), uint64(c.Transaction),
		c.ID.Generation, c.ID.Offset, uint64(c.TimeMS), uint64(c.AheadMS),
		uint64(c.ttlBefore), uint64(c.ttlAfter), uint64(c.Effect.Op), uint64(len(c.Effect.Args)))
	for i, arg := range c.Effect.Args {
		if i != c.Effect.Op.KeyAt() {
			b = packText(b, arg)
		}
	}
	return packText(packText(b, c.numberBefore), c.Record)
}

// Unpack sets c to the first change that Pack has written to packed, and returns the bytes after
// it. The change points into packed and key, and takes memory from args.
func (c *Change) Unpack(packed, key []byte, args *slab.Of[[]byte]) (rest []byte) {
	u := unpacker(packed)
	*c = Change{}
	u.flags(&c.InTransaction, &c.Swapped, &c.Copied, &c.copyAdds, &c.condensed, &c.existed, &c.exists,
		&c.SetBack, &c.LaterWrite)
	c.Role, c.Command = Role(u.number()), log.Command(u.number())
	c.Condition, c.Transaction = log.Condition(u.number()), int(u.number())
	c.ID = log.Cursor{Generation: u.number(), Offset: u.number()}
	c.TimeMS, c.AheadMS = int64(u.number()), int64(u.number())
	c.ttlBefore, c.ttlAfter = int64(u.number()), int64(u.number())
	c.Effect = effect.Effect{Op: effect.Op(u.number()), Args: args.Take(int(u.number()))}
	for i := range c.Effect.Args {
		if i == c.Effect.Op.KeyAt() {
			c.Effect.Args[i] = key
		} else {
			c.Effect.Args[i] = u.text()
		}
	}
	c.numberBefore, c.Record = u.text(), u.text()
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
