package lua

import "strings"

// OpenStruct puts the library struct into env.
func (s *State) OpenStruct(env *Table) {
	l := &structLib{}
	s.library(env, "struct", []Reg{{"pack", l.pack}, {"unpack", l.unpack}, {"size", l.size}})
}

func (l *structLib) size(c *Call) int {
	total := 0
	for _, f := range l.compile(c) {
		switch {
		case f.kind == fieldCounted:
			c.ArgError(1, "option 'c0' has no fixed size")
		case f.kind == fieldTerminated:
			c.ArgError(1, "option 's' has no fixed size")
		case f.kind != fieldUnknown || !isAlnum(f.letter): // struct.size("b2") is 1
			f.check(c)
		}
		total += f.padding(total) + f.size
	}
	return c.Return(Int(int64(total)))
}

func (l *structLib) pack(c *Call) int {
	out, arg := output{c: c}, 1
	nextArg := func(kind string) int {
		arg++
		if arg > c.NArgs() {
			c.ArgError(arg, kind+" expected, got nil")
		}
		return arg
	}
	for _, f := range l.compile(c) {
		switch f.kind {
		case fieldSigned, fieldUnsigned, fieldFloat:
			padding := f.padding(len(out.b))
			f.encode(out.zeros(padding + f.size)[padding:], c.Number(nextArg("number")))
		case fieldFiller:
			out.zeros(1)
		case fieldCounted, fieldTerminated:
			out.add(c.String(nextArg("string")))
			out.zeros(oneIf(f.kind == fieldTerminated))
		case fieldChars:
			text := c.String(nextArg("string"))
			if len(text) < f.size {
				c.ArgError(arg+1, "string too short") // Redis blames the next argument
			}
			out.add(text[:f.size])
		default:
			f.check(c)
		}
	}
	return c.Return(SharedBytes(out.b))
}

// zeros appends n zero bytes, and returns them.
func (o *output) zeros(n int) []byte {
	o.room(n)
	o.b = append(o.b, make([]byte, n)...)
	return o.b[len(o.b)-n:]
}

// unpack returns the values of the fields, and the position after them.
func (l *structLib) unpack(c *Call) int {
	fields := l.compile(c)
	in := structReader{c, c.String(2), int(optInteger(c, 3, 1) - 1)}
	if in.offset == -1 {
		c.ArgError(3, "offset must be 1 or greater")
	}
	for i := range fields {
		in.read(&fields[i])
	}
	c.Push(Int(int64(in.offset + 1)))
	return len(c.results)
}

// structReader turns data into the results of a call.
type structReader struct {
	call   *Call
	data   string
	offset int
}

// take passes over n bytes, and returns where they begin.
func (r *structReader) take(n int) int {
	if r.offset < 0 || n < 0 || n > len(r.data)-r.offset {
		r.call.ArgError(2, "data string too short")
	}
	r.offset += n
	return r.offset - n
}

func (r *structReader) read(f *structField) {
	c := r.call
	if f.kind == fieldBadSize {
		f.check(c)
	}
	r.offset += f.padding(r.offset)
	start := r.take(f.size)
	if c.NArgs()+len(c.results)+2 > mostOnStack {
		c.Errorf("stack overflow (too many results)")
	}

	switch f.kind {
	case fieldSigned, fieldUnsigned, fieldFloat:
		c.Push(Number(f.decode(r.data[start:])))
	case fieldChars:
		c.Push(cut(c, r.data, start, r.offset))
	case fieldCounted:
		r.take(r.popCount())
		c.Push(cut(c, r.data, start, r.offset))
	case fieldTerminated:
		text, _, found := strings.Cut(r.data[start:], "\x00")
		if !found {
			c.Errorf("unfinished string in data")
		}
		r.take(len(text) + 1)
		c.Push(cut(c, r.data, start, start+len(text)))
	default:
		f.check(c)
	}
}

// popCount takes back the newest result, as the length of a string.
func (r *structReader) popCount() int {
	c := r.call
	if last := len(c.results) - 1; last >= 0 {
		if count, ok := c.results[last].ToNumber(); ok {
			c.results = c.results[:last]
			return int(toUint64(count))
		}
	}
	c.Errorf("format 'c0' needs a previous size")
	return 0
}
