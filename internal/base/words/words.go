// Package words splits lines into words as Redis does: in configuration files and in the first line
// of a library.
package words

import (
	"fmt"
	"unicode"
)

// Split splits a line at spaces, as Redis splits inline requests. Words may be in single
// quotes, or in double quotes with escapes. ok is false if quotes are unbalanced.
func Split(line string) (words []string, ok bool) {
	i := 0
	for {
		for i < len(line) && isSpace(line[i]) {
			i++
		}
		if i == len(line) {
			return words, true
		}
		var w []byte
		if w, i, ok = splitWord(line, i); !ok {
			return nil, false
		}
		words = append(words, string(w))
	}
}

func isSpace(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' || c == 0 }

func splitWord(s string, i int) (w []byte, next int, ok bool) {
	var quote byte
	for ; i < len(s); i++ {
		c := s[i]
		switch {
		case quote == 0 && isSpace(c):
			return w, i, true
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote == '"' && c == '\\' && i+1 < len(s):
			var n int
			c, n = unescape(s[i+1:])
			w = append(w, c)
			i += n
		case quote == '\'' && c == '\\' && i+1 < len(s) && s[i+1] == '\'':
			w = append(w, '\'')
			i++
		case quote != 0 && c == quote:
			return w, i + 1, i+1 == len(s) || isSpace(s[i+1])
		default:
			w = append(w, c)
		}
	}
	return w, i, quote == 0
}

// unescape decodes the escape after a backslash and returns how many bytes it used.
func unescape(s string) (c byte, n int) {
	if s[0] == 'x' && len(s) >= 3 && isHex(s[1]) && isHex(s[2]) {
		return hexDigit(s[1])<<4 | hexDigit(s[2]), 3
	}
	switch s[0] {
	case 'n':
		return '\n', 1
	case 'r':
		return '\r', 1
	case 't':
		return '\t', 1
	case 'b':
		return '\b', 1
	case 'a':
		return '\a', 1
	}
	return s[0], 1
}

func isHex(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'f' }

func hexDigit(c byte) byte {
	if c <= '9' {
		return c - '0'
	}
	return c | 0x20 - 'a' + 10
}

// Invisible returns a hint about the first character of line that its author can't see, such as a
// no-break space from a web page. It returns "" if there is none.
func Invisible(line string) string {
	for _, r := range line {
		if !unicode.IsPrint(r) && r != '\t' && r != '\r' {
			return fmt.Sprintf("the line has the invisible character %U: type the line again", r)
		}
	}
	return ""
}
