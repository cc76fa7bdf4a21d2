package lua

import (
	"strings"
)

const (
	// maxCaptures is the most captures that a pattern can have.
	maxCaptures = 32
	// maxMatchDepth bounds the items of a pattern that wait for the rest of it. C has no such bound
	// and crashes later on.
	maxMatchDepth = 200_000
	// tickEvery is the number of steps after which a matcher calls its function tick.
	tickEvery = 1 << 16
)

// Results of matcher.match that are no position.
const (
	noMatch  = -1
	badMatch = -2 // matcher.bad says why
)

// Lengths of captures that are none.
const (
	captureOpen     = -1
	capturePosition = -2
)

// matcher matches a pattern at places of a text.
type matcher struct {
	text    string
	pattern string // without its anchor
	bad     string // an error in the pattern, or ""
	tick    func() // called now and then, as patterns can take for ever; may be nil
	steps   int
	depth   int
	level   int // number of captures, finished or not
	capture [maxCaptures]struct{ from, size int }
}

// prepare sets what is to be matched and reports whether the pattern is anchored. A pattern ends at
// its first NUL.
func (m *matcher) prepare(text, pattern string, anchors bool) (anchored bool) {
	pattern = cString(pattern)
	if anchors && pattern != "" && pattern[0] == '^' {
		pattern, anchored = pattern[1:], true
	}
	m.text, m.pattern, m.bad, m.steps = text, pattern, "", tickEvery
	return anchored
}

// at matches the pattern at a position of the text and returns where the match ends, noMatch or
// badMatch.
func (m *matcher) at(s int) int {
	m.level, m.depth = 0, 0
	return m.match(s, 0)
}

// find looks for the first match from a position on.
func (m *matcher) find(s int, anchored bool) (from, to int) {
	first := m.literalStart()
	for ; ; s++ {
		if first != 0 && !anchored {
			i := strings.IndexByte(m.text[s:], first)
			if i < 0 {
				return 0, noMatch
			}
			s += i
		}
		if to = m.at(s); to != noMatch || anchored || s == len(m.text) {
			return s, to
		}
	}
}

// literalStart returns the byte that each match begins with, 0 if that is not known.
func (m *matcher) literalStart() byte {
	p := m.pattern
	if p == "" || strings.IndexByte("(%.[$", p[0]) >= 0 || p[0] == ')' {
		return 0
	}
	if len(p) > 1 && strings.IndexByte("*?-", p[1]) >= 0 {
		return 0
	}
	return p[0]
}

// work counts steps.
func (m *matcher) work(n int) {
	if m.steps -= n; m.steps <= 0 {
		m.steps = tickEvery
		if m.tick != nil {
			m.tick()
		}
	}
}

// manyChars is the number of characters that one step looks at in a simple loop.
const manyChars = 64

func (m *matcher) fail(text string) int {
	m.bad = text
	return badMatch
}

// char returns a byte of the pattern, 0 at its end.
func (m *matcher) char(p int) byte {
	if p < len(m.pattern) {
		return m.pattern[p]
	}
	return 0
}

// match matches the pattern from p on at s.
func (m *matcher) match(s, p int) int {
	m.depth++
	if m.depth > maxMatchDepth {
		return m.fail("pattern too complex")
	}
	s = m.items(s, p)
	m.depth--
	return s
}

func (m *matcher) items(s, p int) int {
	for p < len(m.pattern) {
		m.work(1)
		switch m.pattern[p] {
		case '(':
			if m.char(p+1) == ')' {
				return m.open(s, p+2, capturePosition)
			}
			return m.open(s, p+1, captureOpen)
		case ')':
			return m.close(s, p+1)
		case '$':
			if p+1 == len(m.pattern) {
				if s == len(m.text) {
					return s
				}
				return noMatch
			}
		case '%':
			var special bool
			if s, p, special = m.escape(s, p); special {
				if s < 0 {
					return s
				}
				continue
			}
		}
		end := m.itemEnd(p)
		if end < 0 {
			return end
		}
		next := m.char(end)
		if next == '*' || next == '-' {
			return m.repeat(s, p, end, next)
		}
		one := s < len(m.text) && m.single(m.text[s], p, end)
		switch {
		case next == '?':
			if one {
				if r := m.match(s+1, end+1); r != noMatch {
					return r
				}
			}
			p = end + 1
		case !one:
			return noMatch
		case next == '+':
			return m.repeat(s+1, p, end, next)
		default:
			s, p = s+1, end
		}
	}
	return s
}

// escape matches %b, %f and %1 at s and returns what comes behind them. special is false for an
// escape that stands for one character.
func (m *matcher) escape(s, p int) (s2, p2 int, special bool) {
	switch c := m.char(p + 1); {
	case c == 'b':
		return m.balanced(s, p+2), p + 4, true
	case c == 'f':
		p += 2
		if m.char(p) != '[' {
			return m.fail("missing '[' after '%f' in pattern"), p, true
		}
		end := m.itemEnd(p)
		if end < 0 {
			return end, p, true
		}
		before, here := byte(0), byte(0)
		if s > 0 {
			before = m.text[s-1]
		}
		if s < len(m.text) {
			here = m.text[s]
		}
		if m.inSet(before, p, end-1) || !m.inSet(here, p, end-1) {
			s = noMatch
		}
		return s, end, true
	case isDigit(c):
		return m.again(s, c), p + 2, true
	}
	return s, p, false
}

// balanced matches %bxy, whose x is at p.
func (m *matcher) balanced(s, p int) int {
	if p+1 >= len(m.pattern) {
		return m.fail("unbalanced pattern")
	}
	begin, end := m.pattern[p], m.pattern[p+1]
	if s >= len(m.text) || m.text[s] != begin {
		return noMatch
	}
	m.work((len(m.text) - s) / manyChars)
	open := 1
	for i := s + 1; i < len(m.text); i++ {
		switch m.text[i] {
		case end:
			if open--; open == 0 {
				return i + 1
			}
		case begin:
			open++
		}
	}
	return noMatch
}

// again matches what a capture has captured.
func (m *matcher) again(s int, digit byte) int {
	i := int(digit) - '1'
	if i < 0 || i >= m.level || m.capture[i].size == captureOpen {
		return m.fail(msgCaptureIndex)
	}
	c := m.capture[i]
	if c.size < 0 || !strings.HasPrefix(m.text[s:], m.text[c.from:c.from+c.size]) {
		return noMatch // a position's length is a huge number in C
	}
	return s + c.size
}

const msgCaptureIndex = "invalid capture index"

func (m *matcher) open(s, p, size int) int {
	if m.level == maxCaptures {
		return m.fail("too many captures")
	}
	m.capture[m.level].from, m.capture[m.level].size = s, size
	m.level++
	r := m.match(s, p)
	if r == noMatch {
		m.level--
	}
	return r
}

func (m *matcher) close(s, p int) int {
	i := m.level - 1
	for i >= 0 && m.capture[i].size != captureOpen {
		i--
	}
	if i < 0 {
		return m.fail("invalid pattern capture")
	}
	m.capture[i].size = s - m.capture[i].from
	r := m.match(s, p)
	if r == noMatch {
		m.capture[i].size = captureOpen
	}
	return r
}

// itemEnd returns where the item for one character ends that begins at p, or badMatch.
func (m *matcher) itemEnd(p int) int {
	switch m.pattern[p] {
	case '%':
		if p+1 == len(m.pattern) {
			return m.fail("malformed pattern (ends with '%')")
		}
		return p + 2
	case '[':
		p++
		if m.char(p) == '^' {
			p++
		}
		for first := true; first || m.char(p) != ']'; first = false {
			c := m.char(p)
			if c == 0 {
				return m.fail("malformed pattern (missing ']')")
			}
			p++
			if c == '%' && p < len(m.pattern) {
				p++
			}
		}
	}
	return p + 1
}

// single reports whether a character matches the item at pattern[p:end].
func (m *matcher) single(c byte, p, end int) bool {
	switch x := m.pattern[p]; x {
	case '.':
		return true
	case '%':
		return inClass(c, m.pattern[p+1])
	case '[':
		return m.inSet(c, p, end-1)
	default:
		return x == c
	}
}

// inClass reports whether c matches % and a letter. A capital letter stands for all other
// characters.
func inClass(c, letter byte) bool {
	class := patternClass(letter)
	if class == 0 {
		return c == letter
	}
	return charIs(c, class) == charIs(letter, classLower)
}

// inSet reports whether c is in the set that begins at p and whose ] is at end.
func (m *matcher) inSet(c byte, p, end int) bool {
	in := true
	if m.pattern[p+1] == '^' {
		in = false
		p++
	}
	for p++; p < end; p++ {
		switch x := m.pattern[p]; {
		case x == '%':
			p++
			if inClass(c, m.pattern[p]) {
				return in
			}
		case m.pattern[p+1] == '-' && p+2 < end:
			p += 2
			if x <= c && c <= m.pattern[p] {
				return in
			}
		case x == c:
			return in
		}
	}
	return !in
}

// repeat matches an item followed by *, + or -, and the rest of the pattern.
func (m *matcher) repeat(s, p, end int, how byte) int {
	if how == '-' {
		for {
			if r := m.match(s, end+1); r != noMatch {
				return r
			}
			if s >= len(m.text) || !m.single(m.text[s], p, end) {
				return noMatch
			}
			s++
		}
	}
	last := m.run(s, p, end)
	m.work((last - s) / manyChars)
	if end+1 == len(m.pattern) {
		return last
	}
	for ; last >= s; last-- {
		if r := m.match(last, end+1); r != noMatch {
			return r
		}
	}
	return noMatch
}

// run returns where the characters end that match an item, from s on.
func (m *matcher) run(s, p, end int) int {
	text := m.text
	switch x := m.pattern[p]; {
	case x == '.':
		return len(text)
	case x == '%' && patternClass(m.pattern[p+1]) != 0:
		class, in := patternClass(m.pattern[p+1]), charIs(m.pattern[p+1], classLower)
		for s < len(text) && charIs(text[s], class) == in {
			s++
		}
	default:
		for s < len(text) && m.single(text[s], p, end) {
			s++
		}
	}
	return s
}

// captured returns where a capture lies in the text, or the whole match from..to if there is none.
// position is that of a capture (), counted from 1, else 0.
func (m *matcher) captured(i, from, to int) (start, end, position int, bad string) {
	if i >= m.level {
		if i == 0 {
			return from, to, 0, ""
		}
		return 0, 0, 0, msgCaptureIndex
	}
	switch c := m.capture[i]; c.size {
	case captureOpen:
		return 0, 0, 0, "unfinished capture"
	case capturePosition:
		return 0, 0, c.from + 1, ""
	default:
		return c.from, c.from + c.size, 0, ""
	}
}

// isPlain reports whether a pattern has no special characters, up to its first NUL.
func isPlain(pattern string) bool { return !strings.ContainsAny(cString(pattern), "^$*+?.([%-") }
