package lua

import (
	"hash/maphash"
	"strings"
)

// start prepares a matcher for a call. anchors says whether a "^" in front is an anchor.
func (l *stringLib) start(m *matcher, c *Call, text, source string, anchors bool) {
	m.call, m.text = c, text
	m.anchored = anchors && strings.HasPrefix(source, "^")
	m.pattern = l.compiled(c, source[oneIf(m.anchored):])
}

// compiled compiles a pattern. Scripts use the same few again and again, so it keeps some. One
// that is made for a single use, such as "^"..id, takes over the memory of an earlier one.
func (l *stringLib) compiled(c *Call, source string) *pattern {
	const longestKept = 256
	if len(source) > longestKept {
		return new(pattern).compile(c, source)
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

var patternSeed = maphash.MakeSeed()

// push pushes a capture, or the whole match if there is none.
func (m *matcher) push(c *Call, i, from, to int) {
	c.Push(m.value(c, i, from, to))
}

func (m *matcher) value(c *Call, i, from, to int) Value {
	start, end, isPlace := m.captured(i, from, to)
	if isPlace {
		return Int(int64(start + 1))
	}
	return cut(c, m.text, start, end)
}

// pushAll pushes all captures and returns their number. whole says that a pattern without captures
// has the whole match as one.
func (m *matcher) pushAll(c *Call, from, to int, whole bool) int {
	n := len(m.captures)
	if n == 0 && whole {
		n = 1
	}
	for i := range n {
		m.push(c, i, from, to)
	}
	return n
}

// find is string.find and string.match.
func (l *stringLib) find(c *Call, positions bool) int {
	text, pattern := c.String(1), c.String(2)
	at := int(min(max(relative(optInteger(c, 3, 1), len(text))-1, 0), int64(len(text))))
	if positions && (c.Arg(4).Truthy() || isPlain(pattern)) {
		i := strings.Index(text[at:], pattern)
		if i < 0 {
			return c.Return(Nil)
		}
		c.Push(Number(float64(at + i + 1)))
		c.Push(Number(float64(at + i + len(pattern))))
		return 2
	}
	m := &l.matcher
	l.start(m, c, text, pattern, true)
	from, to := m.find(at)
	if to == noMatch {
		return c.Return(Nil)
	}
	if !positions {
		return m.pushAll(c, from, to, true)
	}
	c.Push(Number(float64(from + 1)))
	c.Push(Number(float64(to)))
	return 2 + m.pushAll(c, from, to, false)
}

// gmatch returns an iterator over all matches.
func (l *stringLib) gmatch(c *Call) int {
	text, pattern := c.String(1), c.String(2)
	at := 0
	return c.Return(c.State().NewFunction(func(c *Call) int {
		if at > len(text) {
			return 0
		}
		m := &l.matcher
		l.start(m, c, text, pattern, false)
		from, to := m.find(at)
		if to == noMatch {
			at = len(text) + 1
			return 0
		}
		at = to
		if to == from {
			at++
		}
		return m.pushAll(c, from, to, true)
	}, String(text), String(pattern)))
}

func (l *stringLib) gsub(c *Call) int {
	text, pattern := c.String(1), c.String(2)
	kind := c.Arg(3).Kind()
	most := c.OptInt(4, len(text)+1)
	if kind != KindNumber && kind != KindString && kind != KindFunction && kind != KindTable {
		c.ArgError(3, "string/function/table expected")
	}
	// A function may call string.find: the matcher is this call's own then.
	m := &l.matcher
	if kind == KindFunction || kind == KindTable {
		m = &matcher{}
	}
	l.start(m, c, text, pattern, true)
	m.pinned = m.pinned || m != &l.matcher
	o := l.buffer(c)
	n, copied, at := 0, 0, 0 // text[copied:at] is still to be copied
	for n < most {
		var to int
		at, to = m.find(at)
		if to == noMatch {
			break
		}
		n++
		o.add(text[copied:at])
		l.replace(c, m, &o, kind, at, to)
		copied = to
		if to > at {
			at = to
		} else {
			at++
		}
		if m.anchored || at > len(text) {
			break
		}
	}
	if n == 0 {
		l.scratch = o.b
		c.Push(String(text))
	} else {
		o.add(text[copied:])
		c.Push(l.done(o))
	}
	c.Push(Number(float64(n)))
	return 2
}

// replace appends what replaces a match.
func (l *stringLib) replace(c *Call, m *matcher, o *output, kind Kind, from, to int) {
	var v Value
	switch kind {
	case KindFunction:
		args := make([]Value, max(len(m.captures), 1))
		for i := range args {
			args[i] = m.value(c, i, from, to)
		}
		v = c.Call1(c.Arg(3), args...)
	case KindTable:
		v = c.Index(c.Arg(3), m.value(c, 0, from, to))
	default:
		m.expand(o, c.String(3), from, to)
		return
	}
	switch s, ok := v.ToString(); {
	case ok:
		o.add(s)
	case v.Truthy():
		c.Errorf("invalid replacement value (a %s)", v.Kind())
	default:
		o.add(m.text[from:to])
	}
}

// expand appends the text that a template makes of a match: %0 is the whole match, %1 the first
// capture, % and another byte is that byte.
func (m *matcher) expand(o *output, template string, from, to int) {
	for {
		i := strings.IndexByte(template, '%')
		if i < 0 {
			o.add(template)
			return
		}
		o.add(template[:i])
		letter := "\x00" // behind the end there is C's NUL
		if i+1 < len(template) {
			letter = template[i+1 : i+2]
		}
		switch {
		case !isDigit(letter[0]):
			o.add(letter)
		case letter == "0":
			o.add(m.text[from:to])
		default:
			if start, end, isPlace := m.captured(int(letter[0]-'1'), from, to); isPlace {
				o.add(itoa(start + 1))
			} else {
				o.add(m.text[start:end])
			}
		}
		template = template[min(i+2, len(template)):]
	}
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
