package jsonfield

import (
	"slices"
	"strings"
)

// equalTexts is equal for values that are not parsed, such as arrays and all that is in them. It
// reads both texts side by side, and needs memory only for members that come in another order.
func equalTexts(a, b string, byAmount bool) bool {
	if !isOpening(a[0]) && !isOpening(b[0]) {
		return equalScalars(a, b, byAmount)
	}
	c := comparison{a: reader{text: a}, b: reader{text: b}, byAmount: byAmount}
	return c.values()
}

// comparison reads two texts. After a difference, it is of no further use.
type comparison struct {
	a, b     reader
	byAmount bool
}

// values compares the next value of each text.
func (c *comparison) values() bool {
	x, y := c.a.peek(), c.b.peek()
	if !isOpening(x) && !isOpening(y) {
		return equalScalars(c.a.token(), c.b.token(), c.byAmount)
	}
	if x != y {
		return false
	}

	c.a.token()
	c.b.token()
	for !isClosing(c.a.peek()) && !isClosing(c.b.peek()) {
		if x == '{' {
			a, b := c.a, c.b
			if !equalScalars(a.token(), b.token(), false) {
				return c.membersByName()
			}
			c.a, c.b = a, b
		}
		if !c.values() {
			return false
		}
	}
	return c.a.token() == c.b.token()
}

// membersByName compares the remaining members of two objects, in whatever order they come.
func (c *comparison) membersByName() bool {
	var few [2][16]textMember // most objects need no allocation
	return slices.EqualFunc(c.a.sortedMembers(few[0][:0]), c.b.sortedMembers(few[1][:0]), func(x, y textMember) bool {
		return x.name == y.name && (x.value == y.value || equalTexts(x.value, y.value, c.byAmount))
	})
}

// reader reads the tokens of a valid object or array.
type reader struct {
	text string
	at   int
}

// peek returns the first byte of the next token.
func (r *reader) peek() byte {
	r.at = nextToken(r.text, r.at)
	return r.text[r.at]
}

// token reads a bracket, a name or a scalar.
func (r *reader) token() string {
	size := 1
	if first := r.peek(); !isOpening(first) && !isClosing(first) {
		size = len(scalarAt(r.text[r.at:]))
	}
	r.at += size
	return r.text[r.at-size : r.at]
}

// value reads a value with all that is in it.
func (r *reader) value() string {
	start := nextToken(r.text, r.at)
	for depth := 0; ; {
		if first := r.token()[0]; isOpening(first) {
			depth++
		} else if isClosing(first) {
			depth--
		}
		if depth == 0 {
			return r.text[start:r.at]
		}
	}
}

type textMember struct{ name, value string }

// sortedMembers reads the rest of an object, and appends its members in the order of their names.
func (r *reader) sortedMembers(members []textMember) []textMember {
	for name := r.token(); name != "}"; name = r.token() {
		members = append(members, textMember{unescaped(name), r.value()})
	}
	slices.SortFunc(members, func(x, y textMember) int { return strings.Compare(x.name, y.name) })
	return members
}
