package lua

import (
	"encoding/binary"
	"math"
)

// packNesting is the depth of tables from which on the library packs nil instead.
const packNesting = 16

// OpenCMsgpack puts the library cmsgpack into env.
func (s *State) OpenCMsgpack(env *Table) {
	t := s.NewTable(0, 0)
	s.Register(t, []Reg{
		{"pack", msgPack}, {"unpack", msgUnpack}, {"unpack_one", msgUnpackOne}, {"unpack_limit", msgUnpackLimit},
	})
	for _, x := range [][2]string{
		{"_NAME", "cmsgpack"},
		{"_VERSION", "lua-cmsgpack 0.4.0"},
		{"_COPYRIGHT", "Copyright (C) 2012, Salvatore Sanfilippo"},
		{"_DESCRIPTION", "MessagePack C implementation for Lua"},
	} {
		t.SetString(x[0], String(x[1]))
	}
	env.SetString("cmsgpack", t.Value())
}

func msgPack(c *Call) int {
	n := c.NArgs()
	if n == 0 {
		c.ArgError(0, "MessagePack pack needs input.")
	}
	if 2*n > mostOnStack {
		c.ArgError(0, "Too many arguments for MessagePack pack.")
	}
	p := packer{output{c: c}}
	for i := 1; i <= n; i++ {
		p.value(c.Arg(i), 0)
	}
	return c.Return(SharedBytes(p.b))
}

// packer builds a text of MessagePack.
type packer struct{ output }

// put appends a format byte and the size low bytes of v.
func (p *packer) put(format byte, v uint64, size int) {
	var b [9]byte
	b[0] = format
	binary.BigEndian.PutUint64(b[1:], v<<(64-8*size))
	p.room(1 + size)
	p.b = append(p.b, b[:1+size]...)
}

func (p *packer) value(v Value, level int) {
	switch v.Kind() {
	case KindString:
		s, _ := v.AsString()
		switch n := uint64(len(s)); {
		case n < 32:
			p.put(0xa0|byte(n), 0, 0)
		case n <= math.MaxUint8:
			p.put(0xd9, n, 1)
		case n <= math.MaxUint16:
			p.put(0xda, n, 2)
		default:
			p.put(0xdb, n, 4)
		}
		p.add(s)
		return
	case KindBoolean:
		format := byte(0xc2)
		if v.Truthy() {
			format++
		}
		p.put(format, 0, 0)
		return
	case KindNumber:
		f, _ := v.AsNumber()
		p.number(f)
		return
	case KindTable:
		if level < packNesting {
			p.table(v.AsTable(), level)
			return
		}
	}
	p.put(0xc0, 0, 0)
}

func (p *packer) number(f float64) {
	if n := toInt64(f); float64(n) == f {
		p.integer(n)
		return
	}
	if short := float32(f); float64(short) == f {
		p.put(0xca, uint64(math.Float32bits(short)), 4)
		return
	}
	p.put(0xcb, math.Float64bits(f), 8)
}

func (p *packer) integer(n int64) {
	switch v := uint64(n); {
	case n >= -32 && n <= math.MaxInt8:
		p.put(byte(n), 0, 0)
	case n >= 0 && n <= math.MaxUint8:
		p.put(0xcc, v, 1)
	case n >= 0 && n <= math.MaxUint16:
		p.put(0xcd, v, 2)
	case n >= 0 && n <= math.MaxUint32:
		p.put(0xce, v, 4)
	case n >= 0:
		p.put(0xcf, v, 8)
	case n >= math.MinInt8:
		p.put(0xd0, v, 1)
	case n >= math.MinInt16:
		p.put(0xd1, v, 2)
	case n >= math.MinInt32:
		p.put(0xd2, v, 4)
	default:
		p.put(0xd3, v, 8)
	}
}

// head begins an array or a map of n items.
func (p *packer) head(n int, few, many byte) {
	switch {
	case n <= 15:
		p.put(few|byte(n), 0, 0)
	case n <= math.MaxUint16:
		p.put(many, uint64(n), 2)
	default:
		p.put(many+1, uint64(n), 4)
	}
}

// table packs a table with keys 1 to n as an array, any other as a map.
func (p *packer) table(t *Table, level int) {
	count, largest, array := 0, 0.0, true
	for k := range t.All() {
		count++
		n, ok := k.AsNumber()
		if !ok || n <= 0 || float64(toInt32(n)) != n {
			array = false
		}
		largest = max(largest, n)
	}
	if array && largest == float64(count) {
		p.head(count, 0x90, 0xdc)
		for i := 1; i <= count; i++ {
			p.value(t.GetInt(i), level+1)
		}
		return
	}
	p.head(count, 0x80, 0xde)
	for k, v := range t.All() {
		p.value(k, level+1)
		p.value(v, level+1)
	}
}

func msgUnpack(c *Call) int {
	u := unpacker{c: c, s: c.String(1), stack: c.NArgs()}
	n := 0
	for u.at < len(u.s) {
		c.Push(u.value())
		n++
	}
	return n
}

func msgUnpackOne(c *Call) int { return unpackSome(c, 1, optInteger(c, 2, 0)) }

func msgUnpackLimit(c *Call) int {
	limit := c.Integer(2)
	return unpackSome(c, limit, optInteger(c, 3, 0))
}

// unpackSome returns where it stopped, -1 for the end, and up to limit values from offset on.
func unpackSome(c *Call, limit, offset int64) int {
	s := c.String(1)
	switch {
	case offset < 0 || limit < 0:
		c.Errorf("Invalid request to unpack with offset of %d and limit of %d.", int32(offset), len(s))
	case offset > int64(len(s)):
		c.Errorf("Start offset %d greater than input length %d.", int32(offset), len(s))
	}
	if limit == 0 && offset == 0 {
		return msgUnpack(c)
	}
	u := unpacker{c: c, s: s, at: int(offset), stack: 1}
	var values []Value
	for u.at < len(s) && int64(len(values)) < limit {
		values = append(values, u.value())
	}
	next := u.at
	if next == len(s) {
		next = -1
	}
	c.Push(Number(float64(next)))
	for _, v := range values {
		c.Push(v)
	}
	return 1 + len(values)
}

// unpacker reads values of MessagePack.
type unpacker struct {
	c     *Call
	s     string
	at    int
	stack int // how many values C's function would have on its stack
}

// take returns the next n bytes.
func (u *unpacker) take(n int) string {
	if n > len(u.s)-u.at {
		u.c.Errorf("Missing bytes in input.")
	}
	u.at += n
	return u.s[u.at-n : u.at]
}

// uint reads a number of n bytes.
func (u *unpacker) uint(n int) (v uint64) {
	for _, b := range []byte(u.take(n)) {
		v = v<<8 | uint64(b)
	}
	return v
}

func (u *unpacker) string(n uint64) Value {
	from := u.at
	u.take(int(n))
	return cut(u.c, u.s, from, u.at)
}

// value reads a value. It stays on the stack.
func (u *unpacker) value() Value {
	b := byte(u.uint(1))
	if u.stack++; u.stack > mostOnStack {
		u.c.Errorf("stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)")
	}
	switch {
	case b <= 0x7f, b >= 0xe0:
		return Int(int64(int8(b)))
	case b <= 0x8f:
		return u.fields(uint64(b & 0x0f))
	case b <= 0x9f:
		return u.items(uint64(b & 0x0f))
	case b <= 0xbf:
		return u.string(uint64(b & 0x1f))
	}
	switch b {
	case 0xc0:
		return Nil
	case 0xc2, 0xc3:
		return Bool(b == 0xc3)
	case 0xca:
		return Number(float64(math.Float32frombits(uint32(u.uint(4)))))
	case 0xcb:
		return Number(math.Float64frombits(u.uint(8)))
	case 0xcc, 0xcd, 0xce, 0xcf:
		return Int(int64(u.uint(1 << (b - 0xcc)))) // from 2^63 on negative, as in C
	case 0xd0, 0xd1, 0xd2, 0xd3:
		size := 1 << (b - 0xd0)
		return Int(int64(u.uint(size)<<(64-8*size)) >> (64 - 8*size))
	case 0xd9, 0xda, 0xdb:
		return u.string(u.uint(1 << (b - 0xd9)))
	case 0xdc, 0xdd:
		return u.items(u.uint(2 << (b - 0xdc)))
	case 0xde, 0xdf:
		return u.fields(u.uint(2 << (b - 0xde)))
	}
	u.c.Errorf("Bad data format in input.")
	return Nil
}

// items reads an array of n values.
func (u *unpacker) items(n uint64) Value {
	t := u.c.State().NewTable(0, 0)
	depth := u.stack
	for i := 1; uint64(i) <= n; i++ {
		u.stack = depth + 1 // the index
		t.SetInt(i, u.value())
	}
	u.stack = depth
	return t.Value()
}

// fields reads a map of n keys and values.
func (u *unpacker) fields(n uint64) Value {
	t := u.c.State().NewTable(0, 0)
	depth := u.stack
	for range n {
		u.stack = depth
		k := u.value()
		t.Set(k, u.value())
	}
	u.stack = depth
	return t.Value()
}
