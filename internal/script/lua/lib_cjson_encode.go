package lua

import (
	"math"
	"strings"
)

// cjson.encode is a loop over a stack of cursors, one for each table that is open. Every value is
// written with a comma after it, and a closing bracket takes the place of the last comma. So no
// step needs to know whether its value is the first or the last one.

// maxKeptJSON is the largest buffer that is kept for the next call.
const maxKeptJSON = 64 << 10

// jsonCursor is a place in a table that is being written.
type jsonCursor struct {
	table  *Table
	at     int // an array's elements so far, or an object's position for Table.entry
	length int // of an array; asObject for an object
	weight int // as in jsonContainer
}

const asObject = -1

// jsonWriter has the text so far.
type jsonWriter struct {
	output
	config *jsonConfig
}

func (c *jsonConfig) encode(call *Call) int {
	if call.NArgs() != 1 {
		call.ArgError(1, "expected 1 argument")
	}
	w := jsonWriter{output{c: call, b: c.scratch[:0]}, c}
	c.scratch = nil // a metamethod that encodes meanwhile needs a buffer of its own

	// The first cursor stands for the document, and is never moved.
	stack := make([]jsonCursor, 1, 8)
	for v, more := call.Arg(1), true; more; {
		if v.Kind() == KindTable {
			stack = append(stack, w.open(v.table(), len(stack), stack[len(stack)-1].weight))
		} else {
			w.scalar(v)
		}
		for more = false; !more && len(stack) > 1; {
			inner := &stack[len(stack)-1]
			if v, more = w.advance(inner); !more {
				w.close(inner)
				stack = stack[:len(stack)-1]
			}
		}
	}

	text := w.b[:len(w.b)-len(",")]
	if cap(text) > maxKeptJSON {
		return call.Return(SharedBytes(text))
	}
	c.scratch = text
	call.Alloc(len(text))
	return call.Return(Bytes(text))
}

// open writes the opening bracket of a table. outer is the weight of the tables around it, which
// Redis limits whatever the setting allows.
func (w *jsonWriter) open(t *Table, depth, outer int) jsonCursor {
	if depth > w.config.encodeDepth || outer > mostOnStack-4 {
		w.c.Errorf("Cannot serialise, excessive nesting (%d)", depth)
	}
	length := w.layout(t)
	if length == asObject {
		w.mark('{')
	} else {
		w.mark('[')
	}
	return jsonCursor{table: t, length: length, weight: outer + 1 + oneIf(length == asObject)}
}

// advance returns the next value of a table. In an object it writes that value's name.
func (w *jsonWriter) advance(c *jsonCursor) (v Value, ok bool) {
	if c.length != asObject {
		if c.at == c.length {
			return Nil, false
		}
		c.at++
		return c.table.GetInt(c.at), true
	}

	var name Value
	if name, v, c.at = c.table.entry(c.at); c.at == 0 {
		return Nil, false
	}
	switch {
	case name.isString():
		w.quoted(name.str())
	case name.isNumber():
		w.mark('"')
		w.numeral(name.num())
		w.mark('"')
	default:
		w.refuse(name.Kind(), "table key must be a number or string")
	}
	w.mark(':')
	return v, true
}

// close writes the closing bracket of a table.
func (w *jsonWriter) close(c *jsonCursor) {
	if last := len(w.b) - 1; w.b[last] == ',' { // an empty table has none
		w.b = w.b[:last]
	}
	if c.length == asObject {
		w.add("},")
	} else {
		w.add("],")
	}
}

// layout returns the length of the array that a table is written as, or asObject.
func (w *jsonWriter) layout(t *Table) int {
	if t.meta != nil && w.c.Index(t.meta.Value(), String(arrayMark)).Truthy() {
		return t.Len()
	}

	// The keys of the array part are indexes in any case, so only the hash part can rule an array out.
	var highest, count int32
	for i := range t.array {
		if !t.array[i].IsNil() {
			highest, count = int32(i+1), count+1
		}
	}
	for key, _, at := t.entry(len(t.array)); at != 0; key, _, at = t.entry(at) {
		if !key.isNumber() || key.num() < 1 || key.num() != math.Floor(key.num()) {
			return asObject
		}
		if count++; key.num() > float64(highest) {
			highest = toInt32(key.num()) // as in Redis, a key like 2^31 wraps around
		}
	}

	c := w.config
	switch allowed := max(int32(c.sparseSafe), count*int32(c.sparseRatio)); {
	case highest <= 0:
	case highest <= allowed || c.sparseRatio == 0:
		return int(highest)
	case c.sparseConvert == 0:
		w.refuse(KindTable, "excessively sparse array")
	}
	return asObject
}

// scalar writes any value other than a table.
func (w *jsonWriter) scalar(v Value) {
	switch {
	case v.isString():
		w.quoted(v.str())
	case v.isNumber():
		w.numeral(v.num())
	case v.IsNil(), RawEqual(v, Null):
		w.add("null")
	case v.Kind() != KindBoolean:
		w.refuse(v.Kind(), "type not supported")
	case v.Truthy():
		w.add("true")
	default:
		w.add("false")
	}
	w.mark(',')
}

// numeral writes a number with the configured precision.
func (w *jsonWriter) numeral(f float64) {
	const (
		longest         = 32
		refused, asNull = 0, 2 // positions of encode_invalid_numbers
	)
	w.room(longest)
	switch finite := math.Abs(f) <= math.MaxFloat64; {
	case !finite && w.config.encodeInvalid == refused:
		w.refuse(KindNumber, "must not be NaN or Inf")
	case !finite && w.config.encodeInvalid == asNull:
		w.add("null")
	case math.IsNaN(f):
		w.add("nan") // without its sign
	case w.config.precision == 14:
		w.b = AppendNumber(w.b, f)
	default:
		w.b = appendG(w.b, f, w.config.precision)
	}
}

// A byte of jsonShort is escaped as a backslash and the letter at its place in jsonLetters.
const jsonShort, jsonLetters = "\"\\/\b\f\n\r\t", `"\/bfnrt`

// jsonPlain says which bytes stand for themselves in a string.
var jsonPlain = func() (plain [256]bool) {
	for b := ' '; int(b) < len(plain); b++ {
		plain[b] = b != 0x7f && !strings.ContainsRune(jsonShort, b)
	}
	return plain
}()

// quoted writes a string, as runs of plain bytes with an escape between them.
func (w *jsonWriter) quoted(s string) {
	const hex = "0123456789abcdef"
	w.room(len(s) + len(`"",`))
	w.mark('"')
	for {
		run := 0
		for run < len(s) && jsonPlain[s[run]] {
			run++
		}
		w.add(s[:run])
		if run == len(s) {
			w.mark('"')
			return
		}

		b := s[run]
		s = s[run+1:]
		w.room(len(`\u0000`) + len(s) + len(`",`))
		if i := strings.IndexByte(jsonShort, b); i >= 0 {
			w.b = append(w.b, '\\', jsonLetters[i])
		} else {
			w.b = append(w.b, '\\', 'u', '0', '0', hex[b/16], hex[b%16])
		}
	}
}

// mark writes one character of JSON's punctuation.
func (w *jsonWriter) mark(b byte) {
	w.room(1)
	w.b = append(w.b, b)
}

func (w *jsonWriter) refuse(what Kind, why string) { w.c.Errorf("Cannot serialise %s: %s", what, why) }
