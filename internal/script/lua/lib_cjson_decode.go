package lua

import (
	"strings"
	"unicode/utf8"
)

// jsonToken is a kind of token of JSON, by the name that error texts use. Any other text is an
// error.
type jsonToken string

const (
	jsonObject    jsonToken = "T_OBJ_BEGIN"
	jsonObjectEnd jsonToken = "T_OBJ_END"
	jsonArray     jsonToken = "T_ARR_BEGIN"
	jsonArrayEnd  jsonToken = "T_ARR_END"
	jsonString    jsonToken = "T_STRING"
	jsonNumber    jsonToken = "T_NUMBER"
	jsonBoolean   jsonToken = "T_BOOLEAN"
	jsonNull      jsonToken = "T_NULL"
	jsonColon     jsonToken = "T_COLON"
	jsonComma     jsonToken = "T_COMMA"
	jsonEnd       jsonToken = "T_END"
)

// jsonDecoder reads one JSON text.
type jsonDecoder struct {
	*jsonConfig
	c     *Call
	s     string
	pos   int
	depth int

	kind  jsonToken // of the current token
	at    int       // where it starts
	value Value     // of a string, number or boolean
}

func (c *jsonConfig) decode(call *Call) int {
	if call.NArgs() != 1 {
		call.ArgError(1, "expected 1 argument")
	}
	s := call.String(1)
	if len(s) >= 2 && (s[0] == 0 || s[1] == 0) {
		call.Errorf("JSON parser does not support UTF-16 or UTF-32")
	}
	d := &jsonDecoder{jsonConfig: c, c: call, s: s}
	d.next()
	v := d.read(1)
	if d.next(); d.kind != jsonEnd {
		d.expected("the end")
	}
	return call.Return(v)
}

func (d *jsonDecoder) expected(what string) {
	d.c.Errorf("Expected %s but found %s at character %d", what, d.kind, d.at+1)
}

// byte returns the byte at i, 0 behind the end: a NUL ends the text.
func (d *jsonDecoder) byte(i int) byte {
	if i < len(d.s) {
		return d.s[i]
	}
	return 0
}

// fail makes the current token an error at the current place.
func (d *jsonDecoder) fail(text jsonToken) { d.at, d.kind = d.pos, text }

// next reads a token.
func (d *jsonDecoder) next() {
	for d.pos < len(d.s) && (d.s[d.pos] == ' ' || d.s[d.pos] == '\t' || d.s[d.pos] == '\n' || d.s[d.pos] == '\r') {
		d.pos++
	}
	d.at = d.pos
	switch c := d.byte(d.pos); c {
	case '{':
		d.single(jsonObject)
	case '}':
		d.single(jsonObjectEnd)
	case '[':
		d.single(jsonArray)
	case ']':
		d.single(jsonArrayEnd)
	case ':':
		d.single(jsonColon)
	case ',':
		d.single(jsonComma)
	case 0:
		d.kind = jsonEnd
	case '"':
		d.string()
	case '-', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9':
		d.number()
	default:
		d.word()
	}
}

func (d *jsonDecoder) single(kind jsonToken) {
	d.kind = kind
	d.pos++
}

// word reads true, false, null, or a number that only C knows.
func (d *jsonDecoder) word() {
	rest := d.s[d.pos:]
	switch {
	case strings.HasPrefix(rest, "true"):
		d.kind, d.value, d.pos = jsonBoolean, True, d.pos+len("true")
	case strings.HasPrefix(rest, "false"):
		d.kind, d.value, d.pos = jsonBoolean, False, d.pos+len("false")
	case strings.HasPrefix(rest, "null"):
		d.kind, d.pos = jsonNull, d.pos+len("null")
	case d.decodeInvalid != 0 && strings.IndexByte("+iInN", rest[0]) >= 0 && d.isInvalid():
		d.number()
	default:
		d.fail("invalid token")
	}
}

// isInvalid reports whether a number that JSON does not know begins here: +1, 0x1, 01, inf, nan.
func (d *jsonDecoder) isInvalid() bool {
	p := d.pos
	if d.byte(p) == '+' {
		return true
	}
	if d.byte(p) == '-' {
		p++
	}
	switch c := d.byte(p); {
	case c == '0':
		after := d.byte(p + 1)
		return after|0x20 == 'x' || isDigit(after)
	case c <= '9':
		return false
	}
	word := d.s[p:min(p+3, len(d.s))]
	return strings.EqualFold(word, "inf") || strings.EqualFold(word, "nan")
}

func (d *jsonDecoder) number() {
	if d.decodeInvalid == 0 && d.isInvalid() {
		d.fail("invalid number")
		return
	}
	f, n := scanNumber(d.s[d.pos:])
	if n == 0 {
		d.fail("invalid number")
		return
	}
	d.kind, d.value = jsonNumber, Number(f)
	d.pos += n
}

func (d *jsonDecoder) string() {
	d.pos++
	from := d.pos
	end := from
	for end < len(d.s) && d.s[end] != '"' && d.s[end] != '\\' && d.s[end] != 0 {
		end++
	}
	if d.byte(end) == '"' {
		d.kind, d.value = jsonString, cut(d.c, d.s, from, end)
		d.pos = end + 1
		return
	}
	var b []byte
	for {
		switch c := d.byte(d.pos); c {
		case '"':
			d.c.Alloc(len(b))
			d.kind, d.value = jsonString, SharedBytes(b)
			d.pos++
			return
		case 0:
			d.fail("unexpected end of string")
			return
		case '\\':
			if b = d.escape(b); b == nil {
				return
			}
		default:
			b = append(b, c)
			d.pos++
		}
	}
}

// escape reads an escape sequence and appends what it means. It returns nil after an error.
func (d *jsonDecoder) escape(b []byte) []byte {
	c := d.byte(d.pos + 1)
	switch c {
	case '"', '\\', '/':
	case 'b':
		c = '\b'
	case 't':
		c = '\t'
	case 'n':
		c = '\n'
	case 'f':
		c = '\f'
	case 'r':
		c = '\r'
	case 'u':
		return d.unicode(b)
	default:
		d.fail("invalid escape code")
		return nil
	}
	d.pos += 2
	return append(b, c)
}

// code reads the four digits of the \u at i, -1 if there are none.
func (d *jsonDecoder) code(i int) (r rune) {
	for j := i + 2; j < i+6; j++ {
		digit := digitOf(d.byte(j))
		if digit > 15 {
			return -1
		}
		r = r<<4 | rune(digit)
	}
	return r
}

func (d *jsonDecoder) unicode(b []byte) []byte {
	const highSurrogates, lowSurrogates, behind = 0xd800, 0xdc00, 0xe000
	r, n := d.code(d.pos), 6
	if r >= highSurrogates && r < behind {
		low := rune(-1)
		if r < lowSurrogates && d.byte(d.pos+6) == '\\' && d.byte(d.pos+7) == 'u' {
			low = d.code(d.pos + 6)
		}
		if low < lowSurrogates || low >= behind {
			r = -1
		} else {
			r, n = (r&0x3ff)<<10+(low&0x3ff)+0x10000, 12
		}
	}
	if r < 0 {
		d.fail("invalid unicode escape code")
		return nil
	}
	d.pos += n
	return utf8.AppendRune(b, r)
}

// read makes the value that the current token begins. stack is the number of values that C's
// function has on its stack.
func (d *jsonDecoder) read(stack int) Value {
	switch d.kind {
	case jsonString, jsonNumber, jsonBoolean:
		return d.value
	case jsonNull:
		return Null
	case jsonObject:
		return d.object(stack)
	case jsonArray:
		return d.array(stack)
	}
	d.expected("value")
	return Nil
}

func (d *jsonDecoder) descend(stack int) *Table {
	if d.depth++; d.depth > d.decodeDepth || stack > mostOnStack {
		d.c.Errorf("Found too many nested data structures (%d) at character %d", d.depth, d.pos)
	}
	return d.c.State().NewTable(0, 0)
}

func (d *jsonDecoder) object(stack int) Value {
	t := d.descend(stack + 3)
	if d.next(); d.kind == jsonObjectEnd {
		d.depth--
		return t.Value()
	}
	for {
		if d.kind != jsonString {
			d.expected("object key string")
		}
		key := d.value
		if d.next(); d.kind != jsonColon {
			d.expected("colon")
		}
		d.next()
		t.Set(key, d.read(stack+2))
		if d.next(); d.kind == jsonObjectEnd {
			d.depth--
			return t.Value()
		}
		if d.kind != jsonComma {
			d.expected("comma or object end")
		}
		d.next()
	}
}

func (d *jsonDecoder) array(stack int) Value {
	t := d.descend(stack + 2)
	if d.markArrays != 0 {
		mark := d.c.State().NewTable(0, 1)
		mark.SetString(arrayMark, True)
		mark.SetReadonly(true)
		t.SetMetatable(mark)
	}
	if d.next(); d.kind == jsonArrayEnd {
		d.depth--
		return t.Value()
	}
	for i := 1; ; i++ {
		t.SetInt(i, d.read(stack+1))
		if d.next(); d.kind == jsonArrayEnd {
			d.depth--
			return t.Value()
		}
		if d.kind != jsonComma {
			d.expected("comma or array end")
		}
		d.next()
	}
}
