package lua

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math"
	"math/bits"
)

// bitArg converts an argument as the library bit does: rounded to the nearest integer, modulo 2^32.
// Adding the number leaves the low bits of that integer at the end of the sum's mantissa.
func bitArg(c *Call, i int) uint32 {
	const magic = 1<<52 + 1<<51
	f, ok := c.Arg(i).ToNumber()
	if !ok {
		c.TypeError(i, "number")
	}
	return uint32(math.Float64bits(f + magic))
}

// returnBits returns 32 bits as a signed number.
func returnBits(c *Call, b uint32) int { return c.Return(Number(float64(int32(b)))) }

// OpenBit puts the library bit into env.
func (s *State) OpenBit(env *Table) {
	fold := func(f func(a, b uint32) uint32) Func {
		return func(c *Call) int {
			b := bitArg(c, 1)
			for i := c.NArgs(); i > 1; i-- {
				b = f(b, bitArg(c, i))
			}
			return returnBits(c, b)
		}
	}
	shift := func(f func(b uint32, n int) uint32) Func {
		return func(c *Call) int {
			b := bitArg(c, 1)
			return returnBits(c, f(b, int(bitArg(c, 2)&31)))
		}
	}
	funcs := []Reg{
		{"tobit", func(c *Call) int { return returnBits(c, bitArg(c, 1)) }},
		{"bnot", func(c *Call) int { return returnBits(c, ^bitArg(c, 1)) }},
		{"band", fold(func(a, b uint32) uint32 { return a & b })},
		{"bor", fold(func(a, b uint32) uint32 { return a | b })},
		{"bxor", fold(func(a, b uint32) uint32 { return a ^ b })},
		{"lshift", shift(func(b uint32, n int) uint32 { return b << n })},
		{"rshift", shift(func(b uint32, n int) uint32 { return b >> n })},
		{"arshift", shift(func(b uint32, n int) uint32 { return uint32(int32(b) >> n) })},
		{"rol", shift(bits.RotateLeft32)},
		{"ror", shift(func(b uint32, n int) uint32 { return bits.RotateLeft32(b, -n) })},
		{"bswap", func(c *Call) int { return returnBits(c, bits.ReverseBytes32(bitArg(c, 1))) }},
		{"tohex", bitToHex},
	}
	t := s.NewTable(0, len(funcs))
	s.Register(t, funcs)
	env.SetString("bit", t.Value())
}

// bitToHex returns the last of a number's eight digits. A negative count asks for capitals.
func bitToHex(c *Call) int {
	var raw [4]byte
	binary.BigEndian.PutUint32(raw[:], bitArg(c, 1))
	digits := hex.AppendEncode(make([]byte, 0, 8), raw[:])
	if c.NArgs() > 1 {
		count := int64(int32(bitArg(c, 2)))
		if count < 0 {
			digits, count = bytes.ToUpper(digits), -count
		}
		digits = digits[max(8-count, 0):]
	}
	return c.Return(Bytes(digits))
}
