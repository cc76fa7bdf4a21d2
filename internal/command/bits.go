package command

import (
	"math/bits"

	"github.com/kevydb/kevy/internal/base/vector"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

const (
	msgBitOffset = "ERR bit offset is not an integer or out of range"
	msgBit       = "ERR bit is not an integer or out of range"
	msgBitArg    = "ERR The bit argument must be 1 or 0."
)

// bitOffset parses a bit offset. If width is not 0, "#n" means the n-th field of this width.
func (c *Ctx) bitOffset(b []byte, width int) (int64, errorText) {
	mul := int64(1)
	if width > 0 && len(b) > 0 && b[0] == '#' {
		b, mul = b[1:], int64(width)
	}
	n, ok := ParseInt(b)
	if !ok || n < 0 || n > state.MaxBits || n*mul>>3 >= c.maxBulk() {
		return 0, msgBitOffset
	}
	return n * mul, ""
}

// stringOf returns the bytes of a string key, or nil if the key does not exist. ok is false if
// stringOf has replied an error.
func stringOf(c *Ctx, key []byte) (b []byte, exists, ok bool) {
	e, exists := c.Lookup(key)
	if !exists {
		return nil, false, true
	}
	if !isString(c, e) {
		return nil, true, false
	}
	return e.Value(), true, true
}

// bitAt returns bit off of b. Bits after the end are 0.
func bitAt(b []byte, off int64) int64 {
	if off>>3 >= int64(len(b)) {
		return 0
	}
	return int64(b[off>>3]>>(7-off&7)) & 1
}

func planSetBit(c *Ctx) {
	off, bad := c.bitOffset(c.Args[2], 0)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	on, ok := ParseInt(c.Args[3])
	if !ok || on&^1 != 0 {
		c.W.Error(msgBit)
		return
	}
	b, exists, ok := stringOf(c, c.Args[1])
	if !ok {
		return
	}
	old := bitAt(b, off)
	if old != on || off>>3 >= int64(len(b)) {
		if !exists {
			c.DropExpired(c.Args[1])
		}
		c.Emit(effect.SetBit, c.Args[1], c.Int(off), c.Int(on))
	}
	c.W.Int(old)
}

func planGetBit(c *Ctx) {
	off, bad := c.bitOffset(c.Args[2], 0)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	if b, _, ok := stringOf(c, c.Args[1]); ok {
		c.W.Int(bitAt(b, off))
	}
}

// bitRange is the range of BITCOUNT and BITPOS, in bytes or in bits.
type bitRange struct {
	start, end int64
	inBits     bool
	open       bool // no end was given
}

// bitUnit parses BYTE or BIT.
func bitUnit(b []byte) (inBits bool, bad errorText) {
	switch {
	case isWord(b, "bit"):
		return true, ""
	case isWord(b, "byte"):
		return false, ""
	}
	return false, msgSyntax
}

// countRange parses BITCOUNT's [start end [BYTE|BIT]]. none says that the range is certainly empty.
// As in Redis, the unit is then not checked.
func countRange(args [][]byte) (r bitRange, none bool, bad errorText) {
	switch len(args) {
	case 0:
		return bitRange{open: true}, false, ""
	case 2, 3:
	default:
		return r, false, msgSyntax
	}
	if r.start, bad = intArg(args[0]); bad == "" {
		r.end, bad = intArg(args[1])
	}
	if bad != "" || r.start < 0 && r.end < 0 && r.start > r.end {
		return r, true, bad
	}
	if len(args) == 3 {
		r.inBits, bad = bitUnit(args[2])
	}
	return r, false, bad
}

// posRange parses BITPOS's [start [end [BYTE|BIT]]].
func posRange(args [][]byte) (r bitRange, bad errorText) {
	n := len(args)
	r.open = n < 2
	switch {
	case n == 0:
		return r, ""
	case n > 3:
		return r, msgSyntax
	}
	if r.start, bad = intArg(args[0]); bad == "" && n == 3 {
		r.inBits, bad = bitUnit(args[2])
	}
	if bad == "" && n > 1 {
		r.end, bad = intArg(args[1])
	}
	return r, bad
}

// within returns the first and the last bit of the range in a string of size bytes. If the range is
// empty, last is less than first.
func (r bitRange) within(size int) (first, last int64) {
	total := int64(size)
	if r.inBits {
		total *= 8
	}
	start, end := r.start, r.end
	if r.open {
		end = total - 1
	}
	if start < 0 {
		start = max(0, start+total)
	}
	if end < 0 {
		end = max(0, end+total)
	}
	end = min(end, total-1)
	if start > end {
		return 0, -1
	}
	if r.inBits {
		return start, end
	}
	return start * 8, end*8 + 7
}

func planBitCount(c *Ctx) {
	b, exists, ok := stringOf(c, c.Args[1])
	if !ok {
		return
	}
	if !exists {
		c.W.Int(0)
		return
	}
	r, none, bad := countRange(c.Args[2:])
	switch {
	case bad != "":
		c.W.Error(bad)
	case none:
		c.W.Int(0)
	default:
		first, last := r.within(len(b))
		c.W.Int(countBits(b, first, last))
	}
}

// countBits counts the ones in the bits from first to last.
func countBits(b []byte, first, last int64) int64 {
	if last < first {
		return 0
	}
	i, end := first>>3, last>>3
	head, tail := byte(0xff)>>(first&7), byte(0xff)<<(7-last&7)
	if i == end {
		return int64(bits.OnesCount8(b[i] & head & tail))
	}
	return int64(bits.OnesCount8(b[i]&head)+bits.OnesCount8(b[end]&tail)) + vector.OnesCount(b[i+1:end])
}

func planBitPos(c *Ctx) {
	bit, bad := intArg(c.Args[2])
	if bad == "" && bit&^1 != 0 {
		bad = msgBitArg
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}
	b, exists, ok := stringOf(c, c.Args[1])
	switch {
	case !ok:
		return
	case !exists:
		c.W.Int(-bit)
		return
	}

	r, bad := posRange(c.Args[3:])
	if bad != "" {
		c.W.Error(bad)
		return
	}
	first, last := r.within(len(b))
	pos := findBit(b, bit == 1, first, last)
	if pos < 0 && bit == 0 && first <= last && r.open {
		pos = int64(len(b)) * 8 // the string counts as followed by zeros
	}
	c.W.Int(pos)
}

// findBit returns the first bit with this value in the bits from first to last, or -1.
func findBit(b []byte, bit bool, first, last int64) int64 {
	if last < first {
		return -1
	}
	flip := byte(0xff) // flips the bits so that the search is always for a one
	if bit {
		flip = 0
	}
	i, end := first>>3, last>>3
	x := (b[i] ^ flip) & (0xff >> (first & 7))

	// Skip whole bytes without a match.
	if x == 0 && i < end {
		i += 1 + int64(vector.Run(b[i+1:end], flip))
		x = b[i] ^ flip
	}
	if i == end {
		x &= 0xff << (7 - last&7)
	}
	if x == 0 {
		return -1
	}
	return i<<3 + int64(bits.LeadingZeros8(x))
}
