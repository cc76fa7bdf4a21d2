package lua

import (
	"math"
	"strings"
)

func (l *stringLib) gsub(c *Call) int {
	text, source := c.String(1), c.String(2)
	most := c.OptInt(4, math.MaxInt)
	with := replacementArg(c, 3)

	// A callback may compile other patterns, which must not take over the memory of this one.
	s := l.search(c, text, source)
	wasPinned := s.pattern.pinned
	s.pattern.pinned = wasPinned || with.callsBack()

	e := edit{original: text, out: l.buffer(c)}
	count := 0
	for ; count < most; count++ {
		m, ok := s.next()
		if !ok {
			break
		}
		c.Poll()
		with.apply(&e, m)
	}
	s.pattern.pinned = wasPinned

	c.Push(l.edited(&e))
	c.Push(Int(int64(count)))
	return 2
}

// edit replaces parts of a text, from left to right. What lies between them is copied as late as
// possible, so a text without changes is never copied.
type edit struct {
	original string
	out      output
	settled  int // out stands for the original up to here
	changed  bool
}

// drop leaves a match out. What is added to e.out next takes its place.
func (e *edit) drop(m match) {
	e.out.add(e.original[e.settled:m.from])
	e.settled, e.changed = m.to, true
}

// edited ends an edit and returns its text.
func (l *stringLib) edited(e *edit) Value {
	if !e.changed {
		l.scratch = e.out.b
		return String(e.original)
	}
	e.out.add(e.original[e.settled:])
	return l.done(e.out)
}

// replacement says what gsub makes of a match.
type replacement struct {
	template template
	lookup   Value // the table or function that is asked in place of a template, or nil
}

func replacementArg(c *Call, i int) replacement {
	v := c.Arg(i)
	if text, ok := v.ToString(); ok {
		return replacement{template: cutTemplate(text)}
	}
	if v.AsTable() == nil && v.AsFunction() == nil {
		c.ArgError(i, "string/function/table expected")
	}
	return replacement{lookup: v}
}

// callsBack reports whether the replacement may run code of the script. A table does by __index.
func (r *replacement) callsBack() bool { return !r.lookup.IsNil() }

// apply edits one match.
func (r *replacement) apply(e *edit, m match) {
	if !r.callsBack() {
		e.drop(m)
		e.out.addTemplate(r.template, m)
		return
	}
	if answer := r.ask(m); answer.Truthy() {
		if !isText(answer) {
			e.out.c.Errorf("invalid replacement value (a %s)", answer.Kind())
		}
		e.drop(m)
		e.out.addText(answer)
	}
}

// ask returns what the table or the function has for a match.
func (r *replacement) ask(m match) Value {
	c := m.call
	if r.lookup.AsTable() != nil {
		return c.Index(r.lookup, m.value(0))
	}

	// gsub has no results yet, so their room can hold the arguments without an allocation.
	before := len(c.results)
	m.results(m.values())
	answer := c.Call1(r.lookup, c.results[before:]...)
	c.results = c.results[:before]
	return answer
}

// template is a replacement text whose first piece has been read. Most have only one, and are thus
// read once for all matches. A list of all pieces could take far more memory than the text.
type template struct {
	literal   string
	reference int // the digit of a reference such as "%1" after the literal text, or noReference
	rest      string
}

const noReference = -1

func cutTemplate(s string) template {
	switch n := strings.IndexByte(s, '%'); {
	case n < 0:
		return template{s, noReference, ""}
	case n+1 < len(s) && isDigit(s[n+1]):
		return template{s[:n], digitOf(s[n+1]), s[n+2:]}
	case n > 0:
		return template{s[:n], noReference, s[n:]}
	case s == "%":
		return template{"\x00", noReference, ""}
	}
	return template{s[1:2], noReference, s[2:]}
}

// addTemplate appends a template with the parts of a match filled in.
func (o *output) addTemplate(t template, m match) {
	for ; ; t = cutTemplate(t.rest) {
		if t.literal != "" {
			o.add(t.literal)
		}
		if t.reference != noReference {
			o.addReference(t.reference, m)
		}
		if t.rest == "" {
			return
		}
	}
}

// addReference appends the matched text for 0, and else a value of the match. It makes no Value of
// a text, since that may take a copy.
func (o *output) addReference(n int, m match) {
	if n == 0 {
		o.add(m.text[m.from:m.to])
	} else if start, end, isPlace := m.captured(n-1, m.from, m.to); isPlace {
		o.addText(m.value(n - 1))
	} else {
		o.add(m.text[start:end])
	}
}

// addText appends a string or a number.
func (o *output) addText(v Value) {
	const longestNumber = 32
	if v.isString() {
		o.add(v.str())
		return
	}
	o.room(longestNumber)
	o.b = AppendNumber(o.b, v.num())
}
