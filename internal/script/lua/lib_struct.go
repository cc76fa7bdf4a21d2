package lua

import (
	"encoding/binary"
	"math"
	"strings"
)

const (
	mostIntegerSize  = 32
	defaultAlignment = 8
)

// layout reads a format of the library struct, one option at a time.
type layout struct {
	c     *Call
	fmt   string
	big   bool
	align int
	pos   int
}

func newLayout(c *Call) *layout { return &layout{c: c, fmt: cString(c.String(1)), align: 1} }

// number reads a number of the format.
func (f *layout) number(otherwise int) int {
	if f.fmt == "" || !isDigit(f.fmt[0]) {
		return otherwise
	}
	n := 0
	for f.fmt != "" && isDigit(f.fmt[0]) {
		d := int(f.fmt[0] - '0')
		if n > math.MaxInt32/10 || n*10 > math.MaxInt32-d {
			f.c.Errorf("integral size overflow")
		}
		n = n*10 + d
		f.fmt = f.fmt[1:]
	}
	return n
}

// next returns the next option, its size and how many bytes are left out before it. 0 is the end.
func (f *layout) next() (opt byte, size, pad int) {
	if f.fmt == "" {
		return 0, 0, 0
	}
	opt, f.fmt = f.fmt[0], f.fmt[1:]
	size = f.size(opt)
	if a := min(size, f.align); size > 0 && opt != 'c' {
		pad = (a - (f.pos & (a - 1))) & (a - 1)
	}
	return opt, size, pad
}

func (f *layout) size(opt byte) int {
	switch opt {
	case 'B', 'b', 'x':
		return 1
	case 'H', 'h':
		return 2
	case 'L', 'l', 'T', 'd':
		return 8
	case 'f':
		return 4
	case 'c':
		return f.number(1)
	case 'i', 'I':
		n := f.number(4)
		if n > mostIntegerSize {
			f.c.Errorf("integral size %d is larger than limit of %d", n, mostIntegerSize)
		}
		return n
	}
	return 0
}

// control does what an option without a value asks for.
func (f *layout) control(opt byte) {
	switch opt {
	case ' ':
	case '>':
		f.big = true
	case '<':
		f.big = false
	case '!':
		n := f.number(defaultAlignment)
		if n <= 0 || n&(n-1) != 0 {
			f.c.Errorf("alignment %d is not a power of 2", n)
		}
		f.align = n
	default:
		f.c.ArgError(1, "invalid format option '"+string([]byte{opt})+"'")
	}
}

// OpenStruct puts the library struct into env.
func (s *State) OpenStruct(env *Table) {
	t := s.NewTable(0, 3)
	s.Register(t, []Reg{{"pack", structPack}, {"unpack", structUnpack}, {"size", structSize}})
	env.SetString("struct", t.Value())
}

// want raises the error for an argument of pack that is missing: the C function sees a nil of its
// own there.
func (f *layout) want(arg int, kind string) {
	if arg > f.c.NArgs() {
		f.c.ArgError(arg, kind+" expected, got nil")
	}
}

func structPack(c *Call) int {
	f, arg := newLayout(c), 1
	out := output{c: c}
	number := func() float64 {
		arg++
		f.want(arg, "number")
		return c.Number(arg)
	}
	for {
		opt, size, pad := f.next()
		if opt == 0 {
			return c.Return(SharedBytes(out.b))
		}
		out.room(pad + 1)
		out.b = appendRun(out.b, 0, pad)
		switch opt {
		case 'x':
			out.b = append(out.b, 0)
		case 'f':
			f.integer(&out, uint64(math.Float32bits(float32(number()))), size)
		case 'd':
			f.integer(&out, math.Float64bits(number()), size)
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			f.integer(&out, toUint64(number()), size)
		case 'c', 's':
			arg++
			f.want(arg, "string")
			s := c.String(arg)
			if size == 0 {
				size = len(s)
			}
			if len(s) < size {
				c.ArgError(arg+1, "string too short")
			}
			out.add(s[:size])
			if opt == 's' {
				out.add("\x00")
			}
		default:
			f.control(opt)
		}
		f.pos = len(out.b)
	}
}

// integer appends the size low bytes of v.
func (f *layout) integer(out *output, v uint64, size int) {
	out.room(size)
	at := len(out.b)
	out.b = appendRun(out.b, 0, size)
	for i := range min(size, 8) {
		if f.big {
			out.b[at+size-1-i] = byte(v >> (8 * i))
		} else {
			out.b[at+i] = byte(v >> (8 * i))
		}
	}
}

func structUnpack(c *Call) int {
	f := newLayout(c)
	data := c.String(2)
	start := optInteger(c, 3, 1)
	if start == 0 {
		c.ArgError(3, "offset must be 1 or greater")
	}
	// A negative offset is a huge one.
	f.pos = int(min(uint64(start-1), math.MaxInt64/2))
	var room [8]Value
	values := room[:0]
	push := func(v Value) { values = append(values, v) }
	for {
		opt, size, pad := f.next()
		if opt == 0 {
			break
		}
		f.pos += pad
		f.need(data, size)
		if c.NArgs()+len(values)+2 > mostOnStack {
			c.Errorf("stack overflow (too many results)")
		}
		switch opt {
		case 'x':
		case 'f':
			push(Number(float64(math.Float32frombits(uint32(f.value(data[f.pos : f.pos+size]))))))
		case 'd':
			push(Number(math.Float64frombits(f.value(data[f.pos : f.pos+size]))))
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			push(f.number64(data[f.pos:f.pos+size], opt >= 'a'))
		case 'c':
			if size == 0 {
				size = f.previousSize(values)
				values = values[:len(values)-1]
				f.need(data, size)
			}
			push(cut(c, data, f.pos, f.pos+size))
		case 's':
			end := strings.IndexByte(data[f.pos:], 0)
			if end < 0 {
				c.Errorf("unfinished string in data")
			}
			push(cut(c, data, f.pos, f.pos+end))
			size = end + 1
		default:
			f.control(opt)
		}
		f.pos += size
	}
	for _, v := range values {
		c.Push(v)
	}
	c.Push(Number(float64(f.pos + 1)))
	return len(values) + 1
}

// previousSize returns the value that was read last, which is the length of a string.
func (f *layout) previousSize(values []Value) int {
	if len(values) > 0 {
		if n, ok := values[len(values)-1].ToNumber(); ok {
			return int(min(toUint64(n), math.MaxInt64/2))
		}
	}
	f.c.Errorf("format 'c0' needs a previous size")
	return 0
}

// need raises an error unless data has size more bytes.
func (f *layout) need(data string, size int) {
	if size > len(data) || f.pos > len(data)-size {
		f.c.ArgError(2, "data string too short")
	}
}

// value reads up to the eight low bytes.
func (f *layout) value(b string) uint64 {
	var v [8]byte
	for i := range min(len(b), 8) {
		if f.big {
			v[i] = b[len(b)-1-i]
		} else {
			v[i] = b[i]
		}
	}
	return binary.LittleEndian.Uint64(v[:])
}

// number64 reads an integer. The sign is that of the bit which C tests: for more than eight bytes
// not the highest.
func (f *layout) number64(b string, signed bool) Value {
	v := f.value(b)
	if !signed {
		return Number(float64(v))
	}
	if mask := ^uint64(0) << ((len(b)*8 - 1) & 63); v&mask != 0 {
		v |= mask
	}
	return Number(float64(int64(v)))
}

func structSize(c *Call) int {
	f := newLayout(c)
	for {
		opt, size, pad := f.next()
		switch {
		case opt == 0:
			return c.Return(Number(float64(f.pos)))
		case opt == 's':
			c.ArgError(1, "option 's' has no fixed size")
		case opt == 'c' && size == 0:
			c.ArgError(1, "option 'c0' has no fixed size")
		case !isAlnum(opt):
			f.control(opt)
		}
		f.pos += pad + size
	}
}
