package jsonfield

import (
	"cmp"
	"strings"
)

// Rebase repeats a write on another object. A client has loaded before, and has saved after. Rebase
// appends to dst what that client would have saved if it had loaded base:
//
//	before  {"price":0,"stock":10}
//	after   {"stock": 9, "price": 0}
//	base    {"price":450,"stock":10}
//	result  {"stock": 9, "price": 450}
//
// The result is the text of after, with the bytes of base for the members that differ in base and
// that the client has left alone. If the client has changed such a member, its value stands, and
// Rebase calls onClash, which may be nil. The path is valid during that call.
func Rebase(dst []byte, before, after, base *Value, onClash func(path Path, after, base *Value)) []byte {
	r := rebaser{text: dst, onClash: onClash}
	r.object(before, after, base)
	return r.text
}

// rebaser is a running Rebase.
type rebaser struct {
	text    []byte
	path    Path // of the object that is being written
	onClash func(path Path, after, base *Value)
}

// object writes the result for three objects.
func (r *rebaser) object(before, after, base *Value) {
	r.text = append(r.text, after.opening()...)
	start, returning := len(r.text), r.returning(before, after, base)
	writeHead := func(m, of *Value) { r.text = appendHead(r.text, m, of, len(r.text) == start) }
	writeReturning := func(behind *Value) {
		for _, m := range returning[behind] {
			writeHead(m, base)
			r.text = append(r.text, m.text...)
		}
	}

	writeReturning(nil)
	for i := range after.items {
		saved := &after.items[i]
		loaded, other := before.member(saved.name, i), base.member(saved.name, i)
		if loaded.hasMembers() && saved.hasMembers() && other.hasMembers() && loaded.text != other.text {
			writeHead(saved, after)
			r.path = append(r.path, saved.name)
			r.object(loaded, saved, other)
			r.path = r.path[:len(r.path)-1]
		} else if chosen := r.choose(saved.name, loaded, saved, other); chosen != nil {
			writeHead(saved, after)
			r.text = append(r.text, chosen.text...)
		}
		writeReturning(saved)
	}
	r.text = append(r.text, after.tail...)
}

// returning finds the members of base that after lacks, and that the result has. Each returns to
// its place: it is listed under the member of after that precedes it in base, or under nil.
func (r *rebaser) returning(before, after, base *Value) (behind map[*Value][]*Value) {
	var previous *Value
	for i := range base.items {
		m := &base.items[i]
		if saved := after.member(m.name, i); saved != nil {
			previous = saved
		} else if r.choose(m.name, before.member(m.name, i), nil, m) != nil {
			if behind == nil {
				behind = map[*Value][]*Value{}
			}
			behind[previous] = append(behind[previous], m)
		}
	}

	// The client may also have removed a member that base never had.
	for i := range before.items {
		if m := &before.items[i]; after.member(m.name, i) == nil && base.member(m.name, i) == nil {
			r.clash(m.name, nil, nil)
		}
	}
	return behind
}

// choose returns the result for a member that is one value.
func (r *rebaser) choose(name string, before, after, base *Value) *Value {
	switch {
	case Equal(before, base):
		return after
	case equal(before, after, true): // JavaScript loads Python's 0.0, and saves 0
		return base
	}
	r.clash(name, after, base)
	return after
}

func (r *rebaser) clash(name string, after, base *Value) {
	if r.onClash != nil {
		r.onClash(append(r.path, name), after, base)
	}
}

// appendHead appends the comma and the name of a member of an object, spaced as in that object.
// isFirst says that the member is the first one of the result, which it may not be in its object.
func appendHead(text []byte, m, of *Value, isFirst bool) []byte {
	separator := func(m *Value) string { return m.head[:strings.IndexByte(m.head, '"')] }
	switch wasFirst := m == &of.items[0]; {
	case isFirst == wasFirst:
		return append(text, m.head...)
	case isFirst:
		text = append(text, separator(&of.items[0])...)
	case len(of.items) > 1:
		text = append(text, separator(&of.items[1])...)
	default:
		// The object shows no comma. Libraries that put a space after the colon do so after the comma.
		afterColon := m.head[strings.LastIndexByte(m.head, ':')+1:]
		text = append(append(text, ','), cmp.Or(separator(m), afterColon)...)
	}
	return append(text, m.head[len(separator(m)):]...)
}
