package lua

import "strings"

// matcher looks for a pattern in a text, by backtracking.
type matcher struct {
	*pattern
	call     *Call
	text     string
	anchored bool

	// marks are the ends of the captures. Backtracking need not restore them: whatever it takes back
	// is set again on the way to a match.
	marks   [2 * maxCaptures]uint32
	choices []choice
}

// choice is a repetition that may also take another number of bytes.
type choice struct {
	item int
	end  int // where it ends now
	last int // the last end to try
}

const (
	noMatch    = -1
	maxChoices = 200_000
)

// find returns the first match that begins at from or later. to is noMatch if there is none.
func (m *matcher) find(from int) (start, to int) {
	if m.anchored {
		return from, m.matchAt(from)
	}

	// Most places can be ruled out by the first item that takes bytes.
	first := &anywhere
	for i := range m.items {
		if first = &m.items[i]; first.kind != itemMark {
			break
		}
	}
	for text := m.text; from <= len(text); from++ {
		switch {
		case first.kind == itemText:
			skip := strings.Index(text[from:], first.text)
			if skip < 0 {
				return from, noMatch
			}
			from += skip
		case first.kind == itemByte || (first.kind == itemMost && first.n > 0):
			for from < len(text) && !first.set.has(text[from]) {
				from++
			}
		}
		if to := m.matchAt(from); to != noMatch {
			return from, to
		}
	}
	return from, noMatch
}

var anywhere = patternItem{kind: itemMark}

// matchAt returns the end of the match that begins at a place, or noMatch.
func (m *matcher) matchAt(at int) int {
	m.choices = m.choices[:0]
	text, items := m.text, m.items
	for i := 0; i < len(items); i++ {
		item, ok := &items[i], true
		switch item.kind {
		case itemText:
			ok = strings.HasPrefix(text[at:], item.text)
			at += len(item.text)
		case itemByte:
			ok = at < len(text) && item.set.has(text[at])
			at++
		case itemOptional:
			if at < len(text) && item.set.has(text[at]) {
				m.remember(choice{i, at + 1, at})
				at++
			}
		case itemMost:
			least := at + item.n
			for at < len(text) && item.set.has(text[at]) {
				at++
			}
			if ok = at >= least; ok && i+1 < len(items) {
				m.remember(choice{i, at, least})
			}
		case itemFewest:
			m.remember(choice{i, at, len(text)})
		case itemBalanced:
			n := balancedPrefix(text[at:], item.text[0], item.text[1])
			at, ok = at+n, n > 0
		case itemFrontier:
			ok = item.set.has(m.byteAt(at)) && !item.set.has(m.byteAt(at-1))
		case itemMark:
			m.marks[item.n] = uint32(at)
		case itemAgain:
			again := text[m.marks[2*item.n]:m.marks[2*item.n+1]]
			ok = strings.HasPrefix(text[at:], again)
			at += len(again)
		case itemEnd:
			ok = at == len(text)
		case itemMalformed:
			m.call.Errorf("%s", item.text)
		}
		if !ok {
			if i, at = m.backtrack(); at == noMatch {
				break
			}
		}
	}
	return at
}

func (m *matcher) remember(c choice) {
	m.choices = append(m.choices, c)
	if len(m.choices) == maxChoices {
		m.call.Errorf("pattern too complex")
	}
}

// backtrack changes the newest choice that has another length left, and returns its item and its
// new end. That is noMatch if there is no such choice.
func (m *matcher) backtrack() (item, end int) {
	m.call.Poll()
	for n := len(m.choices); n > 0; n-- {
		c := &m.choices[n-1]
		switch {
		case c.end > c.last:
			c.end--
		case c.end < c.last && m.items[c.item].set.has(m.text[c.end]):
			c.end++
		default:
			continue
		}
		m.choices = m.choices[:n]
		return c.item, c.end
	}
	return 0, noMatch
}

// byteAt returns a byte of the text, which has zeros around it.
func (m *matcher) byteAt(i int) byte {
	if i < 0 || i == len(m.text) {
		return 0
	}
	return m.text[i]
}

// balancedPrefix returns the length of the bracketed text that s begins with, or 0.
func balancedPrefix(s string, opener, closer byte) int {
	depth := 0
	for i := range len(s) {
		switch {
		case depth > 0 && s[i] == closer:
			depth--
		case s[i] == opener:
			depth++
		case depth == 0:
			return 0
		}
		if depth == 0 {
			return i + 1
		}
	}
	return 0
}

// captured returns the ends of capture i, from 0, of a match. A pattern without captures has the
// whole match as one. A place has no end.
func (m *matcher) captured(i, from, to int) (start, end int, isPlace bool) {
	switch {
	case i == 0 && len(m.captures) == 0:
		return from, to, false
	case i >= len(m.captures):
		m.call.Errorf(noSuchCapture)
	case m.captures[i] == unclosedCapture:
		m.call.Errorf("unfinished capture")
	}
	return int(m.marks[2*i]), int(m.marks[2*i+1]), m.captures[i] == placeCapture
}
