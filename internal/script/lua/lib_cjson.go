package lua

import (
	"fmt"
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
	number := func(field *int, least, most int) Func {
		return func(c *Call) int {
			optionArgs(c, 1)
			return intOption(c, 1, field, least, most)
		}
	}
	choice := func(field *int, names ...string) Func {
		return func(c *Call) int {
			optionArgs(c, 1)
			return choiceOption(c, 1, field, names)
		}
	}
	t := s.NewTable(0, 0)
	s.Register(t, []Reg{
		{"encode", c.encode},
		{"decode", c.decode},
		{"encode_sparse_array", func(call *Call) int {
			optionArgs(call, 3)
			return choiceOption(call, 1, &c.sparseConvert, offOn) + intOption(call, 2, &c.sparseRatio, 0, math.MaxInt32) +
				intOption(call, 3, &c.sparseSafe, 0, math.MaxInt32)
		}},
		{"encode_max_depth", number(&c.encodeDepth, 1, math.MaxInt32)},
		{"decode_max_depth", number(&c.decodeDepth, 1, math.MaxInt32)},
		{"encode_number_precision", number(&c.precision, 1, 14)},
		{"encode_keep_buffer", choice(&c.keepBuffer, offOn...)},
		{"encode_invalid_numbers", choice(&c.encodeInvalid, "off", "on", "null")},
		{"decode_invalid_numbers", choice(&c.decodeInvalid, offOn...)},
		{"decode_array_with_array_mt", choice(&c.markArrays, offOn...)},
		{"new", func(c *Call) int { return c.Return(c.State().newCJSON().Value()) }},
	})
	t.SetString("null", Null)
	t.SetString("_NAME", String("cjson"))
	t.SetString("_VERSION", String("2.1.0"))
	return t
}

var offOn = []string{"off", "on"}

// optionArgs raises an error for more than n arguments.
func optionArgs(c *Call, n int) {
	if c.NArgs() > n {
		c.ArgError(n+1, "found too many arguments")
	}
}

// intOption sets an option to an argument, if there is one, and pushes it.
func intOption(c *Call, arg int, field *int, least, most int) int {
	if !c.Arg(arg).IsNil() {
		n := c.Int(arg)
		if n < least || n > most {
			c.ArgError(1, fmt.Sprintf("expected integer between %d and %d", least, most))
		}
		*field = n
	}
	return c.Return(Number(float64(*field)))
}

// choiceOption is intOption for an option whose values have names. The first two are also false and
// true.
func choiceOption(c *Call, arg int, field *int, names []string) int {
	switch v := c.Arg(arg); v.Kind() {
	case KindNil:
	case KindBoolean:
		*field = 0
		if v.Truthy() {
			*field = 1
		}
	default:
		name, chosen := cString(c.String(arg)), -1
		for i := range names {
			if names[i] == name {
				chosen = i
			}
		}
		if chosen < 0 {
			c.ArgError(arg, "invalid option '"+name+"'")
		}
		*field = chosen
	}
	if *field > 1 {
		return c.Return(String(names[*field]))
	}
	return c.Return(Bool(*field == 1))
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

// arrayLen returns the length of a table that is written as an array, or -1.
func (e *jsonEncoder) arrayLen(t *Table) int {
	if m := t.Metatable(); m != nil && e.c.Index(m.Value(), String(arrayMark)).Truthy() {
		return t.Len()
	}
	items, largest := 0, int32(0)
	for k := range t.All() {
		n, ok := k.AsNumber()
		if !ok || n < 1 || math.Floor(n) != n {
			return -1
		}
		items++
		if n > float64(largest) {
			largest = toInt32(n) // beyond the range it is negative, and the table an object
		}
	}
	if r := e.sparseRatio; r > 0 && largest > int32(items*r) && int(largest) > e.sparseSafe {
		if e.sparseConvert == 0 {
			e.fail(t.Value(), "excessively sparse array")
		}
		return -1
	}
	if largest <= 0 {
		return -1
	}
	return int(largest)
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
