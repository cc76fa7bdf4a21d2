package lua

import (
	"hash/maphash"
	"strings"
)

// compiled compiles a pattern. Scripts use the same few again and again, so it keeps some. One
// that is made for a single use, such as "^"..id, takes over the memory of an earlier one.
func (l *stringLib) compiled(c *Call, source string) *pattern {
	if len(source) > longestShort {
		return l.compiledLong(c, source)
	}
	kept := &l.patterns[maphash.String(patternSeed, source)%uint64(len(l.patterns))]
	if *kept != nil && string((*kept).source) == source {
		return *kept
	}
	if *kept == nil || (*kept).pinned {
		*kept = new(pattern)
	}
	return (*kept).compile(c, source)
}

// These sizes of patterns bound the memory that is kept.
const (
	longestShort = 256
	longestKept  = 64 << 10
)

// compiledLong keeps only the newest long pattern. Compiling one may fail halfway for lack of
// memory, so it takes over nothing.
func (l *stringLib) compiledLong(c *Call, source string) *pattern {
	p := l.longPattern
	if p == nil || string(p.source) != source {
		p = new(pattern).compile(c, source)
	}
	if len(source) <= longestKept {
		l.longPattern = p
	}
	return p
}

var patternSeed = maphash.MakeSeed()

// searchArgs returns the arguments that find and match have in common. The offset counts from 0.
func searchArgs(c *Call) (text, source string, offset int) {
	text, source = c.String(1), c.String(2)
	offset, _ = bounds(text, optInteger(c, 3, 1), -1)
	return text, source, offset
}

// firstMatch returns the first match at an offset or after it.
func (l *stringLib) firstMatch(c *Call, text, source string, offset int) (match, bool) {
	s := l.search(c, text, source)
	s.earliest = offset
	return s.next()
}

func (l *stringLib) match(c *Call) int {
	text, source, offset := searchArgs(c)
	if m, ok := l.firstMatch(c, text, source, offset); ok {
		return m.results(m.values())
	}
	return c.Return(Nil)
}

func (l *stringLib) find(c *Call) int {
	text, source, offset := searchArgs(c)
	if c.Arg(4).Truthy() || isPlain(source) {
		if skip := strings.Index(text[offset:], source); skip >= 0 {
			return pushPositions(c, offset+skip, offset+skip+len(source))
		}
	} else if m, ok := l.firstMatch(c, text, source, offset); ok {
		return pushPositions(c, m.from, m.to) + m.results(len(m.captures))
	}
	return c.Return(Nil)
}

// pushPositions adds the positions of the first and the last byte of a slice to the results, and
// returns 2.
func pushPositions(c *Call, from, to int) int {
	c.Push(Int(int64(from + 1)))
	c.Push(Int(int64(to)))
	return 2
}

func (l *stringLib) gmatch(c *Call) int {
	text, source := c.String(1), c.String(2)

	// A compiled pattern would not count as the script's memory, so the function keeps only the
	// source, and asks the cache at each step.
	earliest := 0
	step := func(c *Call) int {
		s := search{shared: &l.matcher, call: c, pattern: l.compiled(c, source), text: text, earliest: earliest}
		m, ok := s.next()
		earliest = s.earliest
		if !ok {
			return 0
		}
		return m.results(m.values())
	}
	return c.Return(c.State().NewFunction(step, String(text), String(source)))
}

func (l *stringLib) format(c *Call) int {
	format, arg := c.String(1), 1
	o := l.buffer(c)
	for {
		i := strings.IndexByte(format, '%')
		if i < 0 {
			o.add(format)
			return c.Return(l.done(o))
		}
		o.add(format[:i])
		format = format[i+1:]
		if strings.HasPrefix(format, "%") {
			o.add("%")
			format = format[1:]
			continue
		}
		if arg++; arg > c.NArgs() {
			c.ArgError(arg, "no value")
		}
		v, n, bad := parseConversion(format)
		if bad != "" {
			c.Errorf("%s", bad)
		}
		format = format[n:]
		o.convert(&v, arg)
	}
}

// longestItem bounds what a conversion makes of a number or a short string.
const longestItem = 512

// convert appends one conversion of string.format.
func (o *output) convert(v *conversion, arg int) {
	c := o.c
	switch v.verb {
	case 'c', 'd', 'i', 'o', 'u', 'x', 'X', 'e', 'E', 'f', 'g', 'G':
		f := c.Number(arg)
		o.room(longestItem)
		switch v.verb {
		case 'c':
			o.b = v.char(o.b, byte(toInt32(f)))
		case 'd', 'i':
			o.b = v.integer(o.b, toInt64(f))
		case 'o', 'u', 'x', 'X':
			o.b = v.unsigned(o.b, toUint64(f))
		default:
			o.b = v.float(o.b, f)
		}
	case 'q':
		s := c.String(arg)
		o.room(4*len(s) + 2)
		o.b = appendQuoted(o.b, s)
	case 's':
		s := c.String(arg)
		o.room(len(s) + longestItem)
		o.b = v.string(o.b, s)
	case 0:
		c.Errorf("invalid option '%%' to 'format'")
	default:
		c.Errorf("invalid option '%%%s' to 'format'", string([]byte{v.verb}))
	}
}
