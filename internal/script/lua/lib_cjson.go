package lua

import (
	"math"
	"strconv"
)

// jsonConfig is the configuration of one table cjson.
type jsonConfig struct {
	sparseConvert int
	sparseRatio   int
	sparseSafe    int
	encodeDepth   int
	decodeDepth   int
	encodeInvalid int // 0 off, 1 on, 2 null
	decodeInvalid int
	precision     int
	keepBuffer    int
	markArrays    int // decoded arrays say that they are some

	scratch []byte
}

// OpenCJSON puts the library cjson into env.
func (s *State) OpenCJSON(env *Table) { env.SetString("cjson", s.newCJSON().Value()) }

// newCJSON makes a table cjson with a configuration of its own.
func (s *State) newCJSON() *Table {
	c := &jsonConfig{
		sparseRatio: 2, sparseSafe: 10, encodeDepth: 1000, decodeDepth: 1000, decodeInvalid: 1, precision: 14, keepBuffer: 1,
	}
	t := s.NewTable(0, 0)
	s.Register(t, []Reg{
		{"encode", c.encode},
		{"decode", c.decode},
		{"encode_sparse_array", accessor(
			jsonSwitch(&c.sparseConvert), jsonLimit(&c.sparseRatio, 0), jsonLimit(&c.sparseSafe, 0),
		)},
		{"encode_max_depth", accessor(jsonLimit(&c.encodeDepth, 1))},
		{"decode_max_depth", accessor(jsonLimit(&c.decodeDepth, 1))},
		{"encode_number_precision", accessor(jsonSetting{field: &c.precision, least: 1, most: 14})},
		{"encode_keep_buffer", accessor(jsonSwitch(&c.keepBuffer))},
		{"encode_invalid_numbers", accessor(jsonSwitch(&c.encodeInvalid, "null"))},
		{"decode_invalid_numbers", accessor(jsonSwitch(&c.decodeInvalid))},
		{"decode_array_with_array_mt", accessor(jsonSwitch(&c.markArrays))},
		{"new", func(c *Call) int { return c.Return(c.State().newCJSON().Value()) }},
	})
	t.SetString("null", Null)
	t.SetString("_NAME", String("cjson"))
	t.SetString("_VERSION", String("2.1.0"))
	return t
}

// jsonEncoder builds one JSON text.
type jsonEncoder struct {
	output
	*jsonConfig
}

func (c *jsonConfig) encode(call *Call) int {
	if call.NArgs() != 1 {
		call.ArgError(1, "expected 1 argument")
	}
	scratch := c.scratch
	c.scratch = nil
	e := jsonEncoder{output{c: call, b: scratch[:0]}, c}
	e.value(call.Arg(1), 0, 1)
	const most = 64 << 10
	if cap(e.b) > most {
		return call.Return(SharedBytes(e.b))
	}
	c.scratch = e.b
	call.Alloc(len(e.b))
	return call.Return(Bytes(e.b))
}

func (e *jsonEncoder) fail(v Value, why string) { e.c.Errorf("Cannot serialise %s: %s", v.Kind(), why) }

// value appends a value. stack is the number of values that C's function has on its stack.
func (e *jsonEncoder) value(v Value, depth, stack int) {
	switch v.Kind() {
	case KindString:
		s, _ := v.AsString()
		e.string(s)
	case KindNumber:
		f, _ := v.AsNumber()
		e.number(f)
	case KindBoolean:
		e.add(strconv.FormatBool(v.Truthy()))
	case KindTable:
		if depth++; depth > e.encodeDepth || stack+3 > mostOnStack {
			e.c.Errorf("Cannot serialise, excessive nesting (%d)", depth)
		}
		t := v.AsTable()
		if n := e.arrayLen(t); n >= 0 {
			e.array(t, n, depth, stack)
		} else {
			e.object(t, depth, stack)
		}
	case KindNil:
		e.add("null")
	default:
		if !RawEqual(v, Null) {
			e.fail(v, "type not supported")
		}
		e.add("null")
	}
}

func (e *jsonEncoder) number(f float64) {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		switch {
		case e.encodeInvalid == 0:
			e.fail(Number(f), "must not be NaN or Inf")
		case e.encodeInvalid == 2:
			e.add("null")
			return
		case math.IsNaN(f):
			e.add("nan")
			return
		}
	}
	const longest = 32
	e.room(longest)
	if e.precision == 14 {
		e.b = AppendNumber(e.b, f)
		return
	}
	e.b = appendG(e.b, f, e.precision)
}

// jsonEscapes has the letter that follows the backslash for each byte that is escaped: 'u' for a
// code. 0 is no escape.
var jsonEscapes = func() (t [256]byte) {
	for i := range ' ' {
		t[i] = 'u'
	}
	for i, c := range "\b\t\n\f\r\"\\/\x7f" {
		t[c] = `btnfr"\/u`[i]
	}
	return t
}()

func (e *jsonEncoder) string(s string) {
	const hexDigits = "0123456789abcdef"
	e.room(len(s) + 2)
	e.b = append(e.b, '"')
	from := 0
	for i := range len(s) {
		letter := jsonEscapes[s[i]]
		if letter == 0 {
			continue
		}
		e.room(len(s) - from + 8)
		e.b = append(append(e.b, s[from:i]...), '\\', letter)
		from = i + 1
		if letter == 'u' {
			e.b = append(e.b, '0', '0', hexDigits[s[i]>>4], hexDigits[s[i]&15])
		}
	}
	e.room(len(s) - from + 1)
	e.b = append(append(e.b, s[from:]...), '"')
}

// arrayMark is the field of a metatable that makes an array of any table.
const arrayMark = "__is_cjson_array"

// arrayLen returns the length of the JSON array that a table stands for, or -1 for an object.
func (e *jsonEncoder) arrayLen(t *Table) int {
	if t.meta != nil && e.c.Index(t.meta.Value(), String(arrayMark)).Truthy() {
		return t.Len()
	}
	length, filled := listShape(t)
	sparse := e.sparseRatio > 0 && length > max(int32(e.sparseSafe), filled*int32(e.sparseRatio))
	if sparse && e.sparseConvert == 0 {
		e.fail(t.Value(), "excessively sparse array")
	}
	if sparse || length <= 0 {
		return -1
	}
	return int(length)
}

// listShape returns the highest key and the number of keys if all are whole numbers from 1 on, and
// else zeros. Redis counts in 32 bits, so a key like 2^31 makes it forget the highest one so far.
func listShape(t *Table) (length, filled int32) {
	for key := range t.All() {
		index, _ := key.AsNumber()
		if index < 1 || index != math.Trunc(index) {
			return 0, 0
		}
		filled++
		if index > float64(length) {
			length = toInt32(index)
		}
	}
	return length, filled
}

func (e *jsonEncoder) array(t *Table, n, depth, stack int) {
	e.add("[")
	for i := 1; i <= n; i++ {
		if i > 1 {
			e.add(",")
		}
		e.value(t.GetInt(i), depth, stack+1)
	}
	e.add("]")
}

func (e *jsonEncoder) object(t *Table, depth, stack int) {
	separator := "{"
	for k, v := range t.All() {
		e.add(separator)
		separator = ","
		switch k.Kind() {
		case KindNumber:
			e.add(`"`)
			f, _ := k.AsNumber()
			e.number(f)
			e.add(`":`)
		case KindString:
			s, _ := k.AsString()
			e.string(s)
			e.add(":")
		default:
			e.fail(k, "table key must be a number or string")
		}
		e.value(v, depth, stack+2)
	}
	if separator == "{" {
		e.add(separator)
	}
	e.add("}")
}
