package lua

import "strings"

// pattern is a compiled pattern of the library string. Lua's patterns have no alternatives and
// repeat only single bytes, so a pattern is a plain list of items, and a match passes each once.
type pattern struct {
	items    []patternItem
	captures []captureKind
	source   []byte // the texts of the items are parts of it
	pinned   bool   // a gsub that calls back into the script uses it, so it must stay as it is
}

type patternItem struct {
	kind itemKind
	n    int
	text string
	set  byteSet
}

type itemKind uint8

const (
	itemText     itemKind = iota // the text
	itemByte                     // one byte of the set
	itemOptional                 // "?": one if possible
	itemMost                     // "*" and "+": as many as possible, and at least n
	itemFewest                   // "-": as few as possible
	itemBalanced                 // "%b": from text[0] to the text[1] that closes it
	itemFrontier                 // "%f": the place where a run of the set begins
	itemMark                     // a parenthesis: it sets the mark n; capture i has 2i and 2i+1
	itemAgain                    // "%1": the text of capture n
	itemEnd                      // "$"

	// A malformed rest, with the message as its text. It is an error only if a match gets so far:
	// string.find("x", "a[") finds nothing.
	itemMalformed
)

type captureKind uint8

const (
	unclosedCapture captureKind = iota
	textCapture
	placeCapture // "()"
)

const (
	maxCaptures     = 32
	patternItemSize = 64
	noSuchCapture   = "invalid capture index"
)

// byteSet has a bit for each byte.
type byteSet [4]uint64

func (s *byteSet) has(c byte) bool { return s[c/64]&(1<<(c%64)) != 0 }

func (s *byteSet) addRange(first, last byte) {
	for c := int(first); c <= int(last); c++ {
		s[c/64] |= 1 << (c % 64)
	}
}

func (s *byteSet) addSet(other *byteSet) {
	for i := range s {
		s[i] |= other[i]
	}
}

func (s *byteSet) invert() {
	for i := range s {
		s[i] = ^s[i]
	}
}

// escapedSets has what each byte means after a percent sign: a class, the opposite of one, or
// itself.
var escapedSets = func() (sets [256]byteSet) {
	for i := range sets {
		letter, class := byte(i), patternClass(byte(i))
		if class == 0 {
			sets[i].addRange(letter, letter)
			continue
		}
		for c := range 256 {
			if charIs(byte(c), class) == charIs(letter, classLower) {
				sets[i].addRange(byte(c), byte(c))
			}
		}
	}
	return sets
}()

// plainPrefix returns how many bytes at the start of a pattern stand for themselves.
func plainPrefix(source string) int {
	for i := range len(source) {
		switch source[i] {
		case '*', '+', '-', '?':
			return max(i-1, 0)
		case '$', '%', '(', ')', '.', '[':
			return i
		}
	}
	return len(source)
}

// isPlain reports whether string.find takes a pattern for plain text.
func isPlain(source string) bool {
	for i := range len(source) {
		switch source[i] {
		case 0:
			return true
		case '$', '%', '(', '*', '+', '-', '.', '?', '[', '^':
			return false
		}
	}
	return true
}

// compile makes p the pattern of a source without its anchor. A zero byte ends the source.
func (p *pattern) compile(c *Call, source string) *pattern {
	const uncounted = 256 // items: a kept pattern must not fail when it is half done
	*p = pattern{source: append(p.source[:0], source...), items: p.items[:0], captures: p.captures[:0]}
	for rest := cString(SharedBytes(p.source).str()); rest != ""; {
		if len(p.items) == cap(p.items) && len(p.items) > uncounted {
			c.Alloc(2 * len(p.items) * patternItemSize)
		}
		var item patternItem
		item, rest = p.cutItem(rest)
		p.items = append(p.items, item)
	}
	return p
}

func malformed(message string) (item patternItem, rest string) {
	return patternItem{kind: itemMalformed, text: message}, ""
}

// cutItem compiles the first item of a text.
func (p *pattern) cutItem(s string) (item patternItem, rest string) {
	switch n := plainPrefix(s); {
	case n > 1:
		return patternItem{kind: itemText, text: s[:n]}, s[n:]
	case s == "$":
		return patternItem{kind: itemEnd}, ""
	case s[0] == '(' || s[0] == ')':
		return p.cutParenthesis(s)
	case len(s) > 1 && s[0] == '%' && isDigit(s[1]):
		return p.cutReference(s)
	case strings.HasPrefix(s, "%b"):
		if len(s) < len("%b()") {
			return malformed("unbalanced pattern")
		}
		return patternItem{kind: itemBalanced, text: s[2:4]}, s[4:]
	case strings.HasPrefix(s, "%f["):
		return cutSet(itemFrontier, s[2:])
	case strings.HasPrefix(s, "%f"):
		return malformed("missing '[' after '%f' in pattern")
	}

	item, rest = cutSet(itemByte, s)
	switch rest[:min(1, len(rest))] {
	case "*":
		item.kind = itemMost
	case "+":
		item.kind, item.n = itemMost, 1
	case "-":
		item.kind = itemFewest
	case "?":
		item.kind = itemOptional
	default:
		return item, rest
	}
	return item, rest[1:]
}

func (p *pattern) cutParenthesis(s string) (item patternItem, rest string) {
	if s[0] == ')' {
		for i := len(p.captures) - 1; i >= 0; i-- {
			if p.captures[i] == unclosedCapture {
				p.captures[i] = textCapture
				return patternItem{kind: itemMark, n: 2*i + 1}, s[1:]
			}
		}
		return malformed("invalid pattern capture")
	}

	if len(p.captures) == maxCaptures {
		return malformed("too many captures")
	}
	item = patternItem{kind: itemMark, n: 2 * len(p.captures)}
	kind := unclosedCapture
	rest, empty := strings.CutPrefix(s[1:], ")")
	if empty {
		kind = placeCapture
	}
	p.captures = append(p.captures, kind)
	return item, rest
}

func (p *pattern) cutReference(s string) (item patternItem, rest string) {
	switch i := digitOf(s[1]) - 1; {
	case i < 0 || i >= len(p.captures) || p.captures[i] == unclosedCapture:
		return malformed(noSuchCapture)
	case p.captures[i] == placeCapture:
		return patternItem{kind: itemByte}, s[2:] // a place has no text, and the empty set never matches
	default:
		return patternItem{kind: itemAgain, n: i}, s[2:]
	}
}

// cutSet compiles "x", ".", "%a" or "[...]".
func cutSet(kind itemKind, s string) (item patternItem, rest string) {
	item.kind = kind
	switch {
	case s == "%":
		return malformed("malformed pattern (ends with '%')")
	case s[0] == '%':
		item.set = escapedSets[s[1]]
		return item, s[2:]
	case s[0] == '.':
		item.set.invert()
		return item, s[1:]
	case s[0] != '[':
		item.set.addRange(s[0], s[0])
		return item, s[1:]
	}

	// A bracket closes the set unless it is escaped or the first member.
	s, inverted := strings.CutPrefix(s[1:], "^")
	for end := 0; end < len(s); end += 1 + oneIf(s[end] == '%') {
		if s[end] == ']' && end > 0 {
			item.set.addMembers(s[:end+1])
			if inverted {
				item.set.invert()
			}
			return item, s[end+1:]
		}
	}
	return malformed("malformed pattern (missing ']')")
}

// addMembers adds the members of a set, which are given with the closing bracket.
func (s *byteSet) addMembers(members string) {
	for len(members) > len("]") {
		n := 1
		switch {
		case members[0] == '%':
			s.addSet(&escapedSets[members[1]])
			n = 2
		case len(members) >= len("a-z]") && members[1] == '-':
			s.addRange(members[0], members[2])
			n = 3
		default:
			s.addRange(members[0], members[0])
		}
		members = members[n:]
	}
}
