package lua

import (
	"math"
	"strings"

	"github.com/kevydb/kevy/internal/base/longcopy"
)

const (
	// mostOnStack is the most values that a C function can have on its stack. Some functions raise an
	// error beyond it.
	mostOnStack = 8000
	// binaryHead begins what string.dump returns. Nothing can be made of it again.
	binaryHead = "\x1bLuaQ\x00\x01\x04\x08\x04\x08\x00"
)

// stringLib is the library string. It keeps memory from call to call.
type stringLib struct {
	matcher     matcher
	patterns    [128]*pattern
	longPattern *pattern
	scratch     []byte
}

// OpenString puts the library string into env and makes it the methods of strings.
func (s *State) OpenString(env *Table) {
	lib := &stringLib{}
	funcs := []Reg{
		{"byte", stringByte},
		{"char", lib.char},
		{"dump", stringDump},
		{"find", lib.find},
		{"format", lib.format},
		{"gfind", lib.gmatch},
		{"gmatch", lib.gmatch},
		{"gsub", lib.gsub},
		{"len", func(c *Call) int { return c.Return(Number(float64(len(c.String(1))))) }},
		{"lower", func(c *Call) int { return lib.mapBytes(c, classUpper) }},
		{"match", lib.match},
		{"rep", stringRep},
		{"reverse", lib.reverse},
		{"sub", stringSub},
		{"upper", func(c *Call) int { return lib.mapBytes(c, classLower) }},
	}
	t := s.NewTable(0, len(funcs))
	s.Register(t, funcs)
	t.SetString("gfind", t.GetString("gmatch")) // two names of one function
	env.SetString("string", t.Value())
	meta := s.NewTable(0, 1)
	meta.SetString("__index", t.Value())
	s.SetKindMetatable(KindString, meta)
}

// singleBytes has all strings of one byte.
var singleBytes = func() (s string) {
	b := make([]byte, 256)
	for i := range b {
		b[i] = byte(i)
	}
	return string(b)
}()

// cut returns a part of a string as a value. It shares the memory of the string unless that would
// keep much more than the part.
func cut(c *Call, s string, from, to int) Value {
	const small = 128
	n := to - from
	switch {
	case n == 1:
		i := s[from]
		return String(singleBytes[i : int(i)+1])
	case len(s) <= small || n >= len(s)/2:
		return String(s[from:to])
	}
	c.Alloc(n)
	return String(strings.Clone(s[from:to]))
}

// relative converts a position that may count from the end of a string of n bytes.
func relative(pos int64, n int) int64 {
	if pos < 0 {
		pos += int64(n) + 1
	}
	return max(pos, 0)
}

func optInteger(c *Call, i int, otherwise int64) int64 {
	if c.Arg(i).IsNil() {
		return otherwise
	}
	return c.Integer(i)
}

// bounds converts the positions of a first and a last byte to those of a slice, which may be empty.
func bounds(s string, first, last int64) (from, to int) {
	end := min(relative(last, len(s)), int64(len(s)))
	return int(min(max(relative(first, len(s))-1, 0), end)), int(end)
}

func stringSub(c *Call) int {
	s := c.String(1)
	from, to := bounds(s, c.Integer(2), optInteger(c, 3, -1))
	return c.Return(cut(c, s, from, to))
}

func stringByte(c *Call) int {
	s, first := c.String(1), optInteger(c, 2, 1)
	from, to := bounds(s, first, optInteger(c, 3, first))
	for i, code := range []byte(s[from:to]) {
		if c.NArgs()+i >= mostOnStack {
			c.Errorf("stack overflow (string slice too long)")
		}
		c.Push(Int(int64(code)))
	}
	return to - from
}

// buffer returns an empty buffer. What it holds at the end goes to done.
func (l *stringLib) buffer(c *Call) output {
	b := l.scratch
	l.scratch = nil // a function that is called meanwhile needs one of its own
	return output{c: c, b: b[:0]}
}

// done returns the text of a buffer as a value, and keeps the buffer for the next call.
func (l *stringLib) done(o output) Value {
	const most = 16 << 10
	if cap(o.b) > most {
		return SharedBytes(o.b)
	}
	l.scratch = o.b
	if len(o.b) == 1 {
		return String(singleBytes[o.b[0] : int(o.b[0])+1])
	}
	o.c.Alloc(len(o.b))
	return Bytes(o.b)
}

// output is a text that grows. Its memory counts as the script's.
type output struct {
	c *Call
	b []byte
}

// room makes room for n more bytes.
func (o *output) room(n int) {
	if need := len(o.b) + n; need > cap(o.b) {
		size := max(need, 2*cap(o.b), 64)
		o.c.Alloc(size)
		o.b = longcopy.Append(make([]byte, 0, size), o.b)
	}
}

func (o *output) add(s string) {
	o.room(len(s))
	o.b = longcopy.AppendString(o.b, s)
}

func (l *stringLib) char(c *Call) int {
	o := l.buffer(c)
	n := c.NArgs()
	o.room(n)
	for i := 1; i <= n; i++ {
		x := c.Int(i)
		if x < 0 || x > math.MaxUint8 {
			c.ArgError(i, "invalid value")
		}
		o.b = append(o.b, byte(x))
	}
	return c.Return(l.done(o))
}

func stringDump(c *Call) int {
	f := c.Function(1).AsFunction()
	if f.goFunc != nil {
		c.Errorf("unable to dump given function")
	}
	return c.Return(String(binaryHead))
}

func stringRep(c *Call) int {
	s, n := c.String(1), c.Int(2)
	if n <= 0 || s == "" {
		return c.Return(String(""))
	}
	size := len(s) * n // at most 2^63: a string has less than 2^32 bytes
	c.Alloc(size)
	return c.Return(String(strings.Repeat(s, n)))
}

func (l *stringLib) reverse(c *Call) int {
	s := c.String(1)
	o := l.buffer(c)
	o.room(len(s))
	for i := len(s) - 1; i >= 0; i-- {
		o.b = append(o.b, s[i])
	}
	return c.Return(l.done(o))
}

// mapBytes changes the case of the letters of a class.
func (l *stringLib) mapBytes(c *Call, class charClass) int {
	s := c.String(1)
	i := 0
	for i < len(s) && !charIs(s[i], class) {
		i++
	}
	if i == len(s) {
		return c.Return(String(s))
	}
	o := l.buffer(c)
	o.add(s)
	for ; i < len(s); i++ {
		if charIs(s[i], class) {
			o.b[i] ^= 0x20
		}
	}
	return c.Return(l.done(o))
}
