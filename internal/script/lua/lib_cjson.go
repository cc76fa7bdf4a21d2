package lua

// arrayMark is the field of a metatable that makes an array of any table.
const arrayMark = "__is_cjson_array"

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

	scratch []byte // the buffer of the last encode, if it was small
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
