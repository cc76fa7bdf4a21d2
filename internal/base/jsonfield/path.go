package jsonfield

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Path has the names that lead to a member, the outermost first.
type Path []string

var plainName = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// String returns a path such as .price.net or .sizes."10.5". It is safe to print on a terminal.
func (p Path) String() string {
	var b strings.Builder
	for _, name := range p {
		if !plainName.MatchString(name) {
			name = strconv.Quote(name)
		}
		b.WriteString("." + name)
	}
	return b.String()
}

// Covers reports whether other is the same path, or one below it.
func (p Path) Covers(other Path) bool { return len(p) <= len(other) && slices.Equal(p, other[:len(p)]) }

// ParsePath reads a path as String or jq spells it: .price.net, ."a.b" or .["a.b"]. The first dot
// may be missing, and a name such as unit-price needs no quotes.
func ParsePath(text string) (path Path, err error) {
	rest := strings.TrimSpace(text)
	if !strings.HasPrefix(rest, ".") && !strings.HasPrefix(rest, "[") {
		rest = "." + rest
	}
	for rest != "" && err == nil {
		var name string
		if name, rest, err = cutStep(rest, path); len(path) > MaxDepth {
			err = fmt.Errorf("it has more than %d steps", MaxDepth+1) // the field of a hash is one more
		}
		path = append(path, name)
	}
	if err != nil {
		return nil, fmt.Errorf("the path %.200q: %w", text, err)
	}
	return path, nil
}

var errPathSyntax = errors.New(`want names with dots between them, as in .price.net or ."a.b"`)

// cutStep reads the step of a path that follows the steps in before.
func cutStep(text string, before Path) (name, rest string, err error) {
	text, dotted := strings.CutPrefix(text, ".")
	switch {
	case strings.HasPrefix(text, `["`):
		name, rest, err = cutQuoted(text[1:])
		if rest, closed := strings.CutPrefix(rest, "]"); closed {
			return name, rest, err
		}
	case strings.HasPrefix(text, "[") && len(before) > 0:
		return "", "", ArrayError(before.String())
	case dotted && strings.HasPrefix(text, `"`):
		return cutQuoted(text)
	case dotted:
		endsName := func(r rune) bool { return strings.ContainsRune(`.[]",|`, r) || unicode.IsSpace(r) }
		if end := strings.IndexFunc(text+".", endsName); end > 0 {
			return text[:end], text[end:], nil
		}
	}
	return "", "", errPathSyntax
}

var quoted = regexp.MustCompile(`^"(?:[^"\\]|\\.)*"`)

// cutQuoted reads a name in quotes. It has the escapes of Go, which String writes, or of JSON.
func cutQuoted(text string) (name, rest string, err error) {
	literal := quoted.FindString(text)
	if name, err = strconv.Unquote(literal); err != nil && json.Unmarshal([]byte(literal), &name) != nil {
		return "", "", errPathSyntax
	}
	return name, text[len(literal):], nil
}

// ArrayError refuses a path that leads into the array at this path.
type ArrayError string

func (e ArrayError) Error() string {
	return fmt.Sprintf("%[1]s is an array, which is one value: name %[1]s itself", string(e))
}

// Follow returns the value that a path leads to, and the number of its steps. If a step finds no
// object, that is where it ends. The value is nil if an object lacks the next name.
func (v *Value) Follow(path Path) (_ *Value, steps int) {
	for ; steps < len(path) && v.hasMembers(); steps++ {
		v = v.member(path[steps], 0)
	}
	return v, steps
}

// Put appends to dst an object in which the member at a path has another text, or is missing if
// text is "". All other bytes stay. A member that the object lacks gets the place that it has in
// earlier.
// REQUIRES: the member's parent exists, and the member does in object or in earlier.
func Put(dst []byte, object, earlier *Value, path Path, text string) []byte {
	dst = append(dst, object.opening()...)
	start, name := len(dst), path[0]
	write := func(m, of *Value, text string) { dst = append(appendHead(dst, m, of, len(dst) == start), text...) }

	// A member returns behind the last one that preceded it, and that still exists.
	var returning, behind *Value
	for i, missing := 0, object.member(name, 0) == nil; missing && returning == nil; i++ {
		if m := &earlier.items[i]; m.name == name {
			returning = m
		} else if present := object.member(m.name, i); present != nil {
			behind = present
		}
	}

	if returning != nil && behind == nil {
		write(returning, earlier, text)
	}
	for i := range object.items {
		switch m := &object.items[i]; {
		case m.name != name:
			write(m, object, m.text)
			if m == behind {
				write(returning, earlier, text)
			}
		case len(path) > 1:
			write(m, object, "")
			dst = Put(dst, m, earlier.At(path[:1]), path[1:], text)
		case text != "":
			write(m, object, text)
		}
	}
	return append(dst, object.tail...)
}
