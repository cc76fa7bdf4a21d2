// Package keyshape tells which keys serve the same purpose. The shape of a key is the key with a
// star in place of each id:
//
//	app:prod:user:17       app:prod:user:*
//	bull:mail:17:lock      bull:mail:*:lock
//	{u7}:cart              {*}:cart
//	:1:views:home          :*:views:*
//	celery-task-meta-5f3a  celery-task-meta-*
//	a UUID                 *
//
// Colons divide a key into parts. An id is a part with a digit, the content of a hash tag, or a
// last part that follows no other id. Summaries store shapes, so a new rule needs a new version of
// their format.
package keyshape

import (
	"bytes"
	"strings"
)

// Longest is how many bytes of a key count for its shape.
const Longest = 128

// Any ends a shape that stands for several shapes. On its own it is the shape of all keys.
const Any = "**"

// Append appends the shape of a key to dst.
func Append(dst, key []byte) []byte {
	s := shaper{shape: dst}
	last := s.addParts(key)
	switch {
	case len(key) > Longest:
		return append(s.shape, '*')
	case s.afterID && indexDigit(last) == len(last):
		return append(s.shape, last...)
	}
	s.addID(last)
	return s.shape
}

// Widen returns a shape for all keys with the same first part. It is for tables that ids without a
// digit would fill, as in "user:ada:cart". The result uses the memory of shape.
func Widen(shape []byte) []byte { return append(shape[:bytes.IndexByte(shape, ':')+1], Any...) }

// MayBegin reports whether a key with a shape can begin with a prefix.
func MayBegin(shape string, prefix []byte) bool {
	var s shaper
	s.addParts(prefix)
	known, open := strings.CutSuffix(shape, Any)
	return strings.HasPrefix(shape, string(s.shape)) || (open && strings.HasPrefix(string(s.shape), known))
}

// Parts returns a text up to its last colon.
func Parts(text string) string { return text[:strings.LastIndexByte(text, ':')+1] }

// Common returns the longest beginning of a that b has too.
func Common[A, B string | []byte](a A, b B) A {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// shaper builds a shape. What it makes of a part depends on no later part, which MayBegin needs.
type shaper struct {
	shape   []byte
	named   bool // a part has said what the key is for
	afterID bool // the last part had an id
}

// addParts adds the parts that end with a colon, and returns the rest.
func (s *shaper) addParts(key []byte) (rest []byte) {
	rest = key[:min(len(key), Longest)]
	for end := bytes.IndexByte(rest, ':'); end >= 0; end = bytes.IndexByte(rest, ':') {
		s.addPart(rest[:end])
		s.shape, rest = append(s.shape, ':'), rest[end+1:]
	}
	return rest
}

func (s *shaper) addPart(part []byte) {
	s.afterID = false
	if len(part) > 0 && part[0] == '{' {
		if end := bytes.IndexByte(part, '}'); end > 0 {
			s.shape, part = append(s.shape, "{*}"...), part[end+1:]
			s.afterID = true
		}
	}
	if indexDigit(part) < len(part) {
		s.addID(part)
		return
	}
	s.shape, s.named = append(s.shape, part...), s.named || len(part) > 0
}

// addID adds a part with an id. Applications that use no colons have the name in the same part, as
// in "user_5f3a" and "user17". After a name, a hyphen is more likely a byte of a random token.
func (s *shaper) addID(part []byte) {
	const shortestName = 3
	if !s.named {
		name := part[:indexDigit(part)]
		if len(name) == len(part) || len(bytes.TrimRight(part, "0123456789")) > len(name) {
			name = name[:bytes.LastIndexAny(name, "-_./|#")+1]
		}
		if len(name) >= shortestName {
			s.shape, s.named = append(s.shape, name...), true
		}
	}
	s.shape, s.afterID = append(s.shape, '*'), true
}

// indexDigit returns the index of the first digit, or the length of a part without one.
func indexDigit(part []byte) int {
	for i, c := range part {
		if '0' <= c && c <= '9' {
			return i
		}
	}
	return len(part)
}
