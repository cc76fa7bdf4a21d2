// Package jsonfield compares and merges JSON objects member by member.
//
// It keeps the bytes of each member, so a merge changes nothing but the members that it must, and
// no number passes through a float. Nested objects have members too. An array or a scalar is one
// value. Spacing, escapes and the order of members make no difference to a comparison.
package jsonfield

import (
	"hash/maphash"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/kevydb/kevy/internal/base/slab"
)

// A text beyond these limits has no members. They bound the work that an undo may do under a lock.
const (
	MaxBytes = 1 << 20
	MaxDepth = 64 // of objects and arrays
)

// space has the characters that JSON allows between its tokens.
const space = " \t\r\n"

// Value is a JSON value. nil stands for a member that is missing.
type Value struct {
	text string // of the outermost object: with the space around it
	name string // of a member, without escapes
	head string // of a member: all between the previous value, or the brace, and this value

	isObject bool
	items    []Value        // the members; an array has none
	byName   map[string]int // nil unless the members are many
	tail     string         // of an object: all after its last value, or after its opening brace
}

// Text returns the value as it was written, or "" if it is missing.
func (v *Value) Text() string {
	if v == nil {
		return ""
	}
	return v.text
}

// Parser parses objects into memory that it uses again. The zero value is ready for use.
type Parser struct {
	values slab.Of[Value]
	open   []Value // the items of the objects and arrays that are being parsed
}

// Reset ends the life of all values that the parser has returned.
func (p *Parser) Reset() { p.values.Reset() }

// MayBeObject reports whether a text begins as an object does, and is not too long for Object.
func MayBeObject[T string | []byte](text T) bool {
	for i := 0; i < len(text) && len(text) <= MaxBytes; i++ {
		if strings.IndexByte(space, text[i]) < 0 {
			return text[i] == '{'
		}
	}
	return false
}

// Object parses a text. It returns nil unless the text is a valid JSON object within the limits, in
// which no object repeats a name. Libraries disagree on which of two such members counts.
func (p *Parser) Object(text string) *Value {
	if !MayBeObject(text) || isTooDeep(text) || !gjson.Valid(text) || !utf8.ValidString(text) {
		return nil
	}
	v := p.values.One()
	v.text = text
	if !p.parseItems(v, false) {
		return nil
	}
	v.text, v.tail = text, text[len(v.text)-len(v.tail):] // with the space after the object
	return v
}

// isTooDeep reports whether a text nests deeper than MaxDepth. The validator has no such limit.
func isTooDeep(text string) bool {
	if strings.Count(text, "{")+strings.Count(text, "[") <= MaxDepth {
		return false
	}
	depth, quoted := 0, false
	for i := 0; i < len(text) && depth <= MaxDepth; i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == '{' || c == '['):
			depth++
		case !quoted && (c == '}' || c == ']'):
			depth--
		}
	}
	return depth > MaxDepth
}

// opening returns the text of an object or array up to and including its opening bracket.
func (v *Value) opening() string { return v.text[:len(v.text)-len(strings.TrimLeft(v.text, space))+1] }

// parseItems fills in the valid object or array with which v.text begins, and cuts that text off
// after it. It returns false for a repeated name.
//
// An array is one value, and a Value for each number of [1,2,3] would take fifty times the memory
// of the text. So whatever is in an array is only checked.
//
// gjson's ForEach would read each string byte by byte, and once more for each object around it.
func (p *Parser) parseItems(v *Value, inArray bool) bool {
	first, end := len(p.open), len(v.opening())
	v.isObject = v.text[end-1] == '{'
	inArray = inArray || !v.isObject
	defer func() { p.open = p.open[:first] }()

	var item Value // within the loop, the recursion would move each one to the heap
	at := nextToken(v.text, end)
	for ; !isClosing(v.text[at]); at = nextToken(v.text, end) {
		item = Value{}
		if v.isObject {
			name := scalarAt(v.text[at:])
			at = nextToken(v.text, at+len(name))
			item.name, item.head = unescaped(name), v.text[end:at]
		}
		item.text = v.text[at:]
		if !p.parseValue(&item, inArray) {
			return false
		}
		end = at + len(item.text)
		if v.isObject {
			p.open = append(p.open, item)
		}
	}
	v.text, v.tail = v.text[:at+1], v.text[end:at+1]

	// The names of an object within an array are checked too.
	v.items = p.open[first:]
	valid := !v.isObject || v.indexNames()
	if inArray {
		v.items = nil
	} else {
		v.items = p.values.Clone(v.items)
	}
	return valid
}

// parseValue is parseItems for any value.
func (p *Parser) parseValue(v *Value, inArray bool) bool {
	if isOpening(v.text[0]) {
		return p.parseItems(v, inArray)
	}
	v.text = scalarAt(v.text)
	return true
}

func isOpening(c byte) bool { return c == '{' || c == '[' }
func isClosing(c byte) bool { return c == '}' || c == ']' }

// nextToken returns the index of the next value, name or closing bracket in a valid text.
func nextToken(text string, from int) int {
	for text[from] <= ' ' || text[from] == ',' || text[from] == ':' {
		from++
	}
	return from
}

// scalarAt returns the string, number or word with which the rest of a valid object begins.
func scalarAt(rest string) string {
	end := 1
	if rest[0] != '"' {
		for rest[end] > ' ' && rest[end] != ',' && rest[end] != '}' && rest[end] != ']' {
			end++
		}
		return rest[:end]
	}

	// A quote is escaped after an odd number of backslashes: "a\\" ends, and "a\" does not.
	for ; ; end++ {
		end += strings.IndexByte(rest[end:], '"')
		if backslashes := end - len(strings.TrimRight(rest[:end], `\`)); backslashes%2 == 0 {
			return rest[:end+1]
		}
	}
}

// unescaped returns a text that is the same for two spellings of a JSON string. Each half of a
// surrogate pair on its own decodes to U+FFFD, so "\ud800" and "\ud801" keep their spellings.
func unescaped(quoted string) string {
	if strings.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	text := gjson.Parse(quoted).Str
	if strings.Contains(text, "\ufffd") && strings.Contains(strings.ToLower(quoted), `\ud`) {
		return "\xff" + quoted // no decoded text has that byte
	}
	return text
}

// fewMembers is the number of members up to which a search is cheaper than making a map.
const fewMembers = 128

var nameSeed = maphash.MakeSeed()

// indexNames prepares an object for member, and reports whether all its names differ.
func (v *Value) indexNames() bool {
	if len(v.items) > fewMembers {
		v.byName = make(map[string]int, len(v.items))
		for i := range v.items {
			v.byName[v.items[i].name] = i
		}
		return len(v.byName) == len(v.items)
	}

	// Only a name whose hash has been seen needs a search.
	var seen [4 * fewMembers]bool
	for i := range v.items {
		m := &v.items[i]
		hash := maphash.String(nameSeed, m.name) % uint64(len(seen))
		if seen[hash] && v.member(m.name, 0) != m {
			return false
		}
		seen[hash] = true
	}
	return true
}

// member returns the member of an object that has a name, or nil. It looks at the index guess
// first, because most versions of an object have the same order.
func (v *Value) member(name string, guess int) *Value {
	if guess < len(v.items) && v.items[guess].name == name {
		return &v.items[guess]
	}
	if i, ok := v.byName[name]; ok {
		return &v.items[i]
	}
	for i := 0; i < len(v.items) && v.byName == nil; i++ {
		if v.items[i].name == name {
			return &v.items[i]
		}
	}
	return nil
}

// hasMembers reports whether the value is an object, which may be empty.
func (v *Value) hasMembers() bool { return v != nil && v.isObject }

// At returns the member at a path, or nil.
func (v *Value) At(path Path) *Value {
	for _, name := range path {
		if !v.hasMembers() {
			return nil
		}
		v = v.member(name, 0)
	}
	return v
}
