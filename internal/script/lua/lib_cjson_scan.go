package lua

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// jsonToken is a kind of token. Malformed ones are tokens too, which no state accepts.
type jsonToken uint8

const (
	jsonStray jsonToken = iota
	jsonBadNumber
	jsonBadEscape
	jsonBadUnicode
	jsonUnfinished
	jsonString
	jsonNumber
	jsonBoolean
	jsonNull
	jsonOpenArray
	jsonCloseArray
	jsonOpenObject
	jsonCloseObject
	jsonComma
	jsonColon
	jsonEnd
	jsonTokens
)

var jsonTokenNames = [jsonTokens]string{
	jsonStray: "invalid token", jsonBadNumber: "invalid number", jsonBadEscape: "invalid escape code",
	jsonBadUnicode: "invalid unicode escape code", jsonUnfinished: "unexpected end of string",
	jsonString: "T_STRING", jsonNumber: "T_NUMBER", jsonBoolean: "T_BOOLEAN", jsonNull: "T_NULL",
	jsonOpenArray: "T_ARR_BEGIN", jsonCloseArray: "T_ARR_END", jsonOpenObject: "T_OBJ_BEGIN",
	jsonCloseObject: "T_OBJ_END", jsonComma: "T_COMMA", jsonColon: "T_COLON", jsonEnd: "T_END",
}

// jsonPunctuation has the tokens of one byte. A zero byte ends the text.
var jsonPunctuation = [256]jsonToken{
	'[': jsonOpenArray, ']': jsonCloseArray, '{': jsonOpenObject, '}': jsonCloseObject,
	',': jsonComma, ':': jsonColon, 0: jsonEnd,
}

type jsonScanner struct {
	call       *Call
	text       string
	start, end int  // of the newest token; a malformed one starts at its fault
	lax        bool // numbers may be like +1, 01, 0x1, inf and nan
}

func (s *jsonScanner) next() (jsonToken, Value) {
	rest := s.text[s.end:]
	for rest != "" && (rest[0] == ' ' || rest[0] == '\t' || isLineBreak(rest[0])) {
		rest = rest[1:]
	}
	s.start = len(s.text) - len(rest)
	switch {
	case rest == "":
		return jsonEnd, Nil
	case jsonPunctuation[rest[0]] != jsonStray:
		return s.take(1, jsonPunctuation[rest[0]], Nil)
	case rest[0] == '"':
		return s.quoted()
	case strings.HasPrefix(rest, "null"):
		return s.take(len("null"), jsonNull, Null)
	case strings.HasPrefix(rest, "true"):
		return s.take(len("true"), jsonBoolean, True)
	case strings.HasPrefix(rest, "false"):
		return s.take(len("false"), jsonBoolean, False)
	}
	return s.numeral(rest)
}

func (s *jsonScanner) take(n int, t jsonToken, v Value) (jsonToken, Value) {
	s.end = s.start + n
	return t, v
}

// numeral reads a number as tonumber does, and then decides whether JSON may have it.
func (s *jsonScanner) numeral(rest string) (jsonToken, Value) {
	f, n := scanNumber(rest)
	usual := isDigit(rest[0]) || rest[0] == '-'
	unusual := rest[0] == '+' || (isAlpha(rest[0]) && n > 0)
	switch {
	case !usual && (!unusual || !s.lax):
		return jsonStray, Nil
	case n == 0 || (!s.lax && needsLax(strings.TrimPrefix(rest, "-"))):
		return jsonBadNumber, Nil
	}
	return s.take(n, jsonNumber, Number(f))
}

// needsLax reports whether a number begins with a letter, or with a zero that says nothing.
func needsLax(s string) bool {
	after, zero := strings.CutPrefix(s, "0")
	return isAlpha(s[0]) || (zero && after != "" && (isDigit(after[0]) || after[0]|0x20 == 'x'))
}

// quoted scans a string, as runs of plain bytes with escapes between them.
func (s *jsonScanner) quoted() (jsonToken, Value) {
	text, content := s.text, output{c: s.call}
	for from := s.start + 1; ; {
		to := from
		for to < len(text) && text[to] != '"' && text[to] != '\\' && text[to] != 0 {
			to++
		}
		s.end = to + 1
		switch {
		case to == len(text) || text[to] == 0:
			s.start = to
			return jsonUnfinished, Nil
		case text[to] == '"' && content.b == nil:
			return jsonString, cut(s.call, text, from, to)
		}
		content.add(text[from:to])
		if text[to] == '"' {
			return jsonString, SharedBytes(content.b)
		}

		r, n, token := jsonEscape(text[to:])
		if token != jsonString {
			s.start = to
			return token, Nil
		}
		content.room(utf8.UTFMax)
		content.b = utf8.AppendRune(content.b, r)
		from = to + n
	}
}

// jsonEscape returns the character and the length of the escape that s begins with. The token is
// jsonString unless the escape is malformed.
func jsonEscape(s string) (r rune, n int, t jsonToken) {
	if !strings.HasPrefix(s, `\u`) {
		if i := strings.IndexAny(`"\/bfnrt`, s[1:min(2, len(s))]); i >= 0 {
			return rune("\"\\/\b\f\n\r\t"[i]), 2, jsonString
		}
		return 0, 0, jsonBadEscape
	}
	r = codeUnit(s)
	if utf8.ValidRune(r) {
		return r, codeUnitLength, jsonString
	}
	if r = utf16.DecodeRune(r, codeUnit(s[min(codeUnitLength, len(s)):])); r != utf8.RuneError {
		return r, 2 * codeUnitLength, jsonString
	}
	return 0, 0, jsonBadUnicode
}

const codeUnitLength = len(`\u0000`)

// codeUnit returns the value of the escape \uXXXX that s begins with, or -1.
func codeUnit(s string) rune {
	if len(s) >= codeUnitLength && strings.HasPrefix(s, `\u`) {
		if unit, err := strconv.ParseUint(s[2:codeUnitLength], 16, 16); err == nil {
			return rune(unit)
		}
	}
	return -1
}
