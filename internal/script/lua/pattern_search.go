package lua

import "strings"

// search goes through the successive matches of a pattern in a text.
//
// A script may run other string functions between two matches, and they all share one matcher. So a
// search has its own copy of all that it needs to go on, and only borrows the matcher for a step.
type search struct {
	shared   *matcher
	call     *Call
	pattern  *pattern
	text     string
	anchored bool
	earliest int // where the next match may begin; beyond the end of the text if there is none
}

// search returns a search from the start of a text, for a pattern in which a leading "^" is an
// anchor.
func (l *stringLib) search(c *Call, text, source string) search {
	source, anchored := strings.CutPrefix(source, "^")
	return search{shared: &l.matcher, call: c, pattern: l.compiled(c, source), text: text, anchored: anchored}
}

// next returns the next match, and reports whether there is one.
func (s *search) next() (match, bool) {
	if s.earliest > len(s.text) {
		return match{}, false
	}
	m := s.shared
	m.call, m.pattern = s.call, s.pattern
	m.text, m.anchored = s.text, s.anchored
	from, to := m.find(s.earliest)

	// An empty match would be found again and again, so each step gains at least a byte.
	s.earliest = max(to, from+1)
	if to == noMatch || s.anchored {
		s.earliest = len(s.text) + 1
	}
	return match{m, from, to}, to != noMatch
}

// match is a part of a text that fits a pattern. Its values are its captures, or the part itself if
// the pattern has none. They lie in the shared matcher, so read them before the script runs again.
type match struct {
	*matcher
	from, to int
}

// value returns value i, counted from 0.
func (m match) value(i int) Value {
	start, end, isPlace := m.captured(i, m.from, m.to)
	if isPlace {
		return Int(int64(start + 1))
	}
	return cut(m.call, m.text, start, end)
}

// values returns how many values the match has.
func (m match) values() int { return max(len(m.captures), 1) }

// results adds the first n values to the results of the call, and returns n.
func (m match) results(n int) int {
	for i := range n {
		m.call.Push(m.value(i))
	}
	return n
}
