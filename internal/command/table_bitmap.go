package command

// bitmapCommands has the rows of the group "bitmap".
var bitmapCommands = []*Command{
	{
		Name: "setbit", Arity: 4, Group: "bitmap",
		Flags:      Write | DenyOOM,
		Categories: "write bitmap slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "access", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planSetBit,
		events:     events{class: EventString, name: "setbit"},
	},
	{
		Name: "getbit", Arity: 3, Group: "bitmap",
		Flags:      ReadOnly | Fast,
		Categories: "read bitmap fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planGetBit,
	},
	{
		Name: "bitcount", Arity: -2, Group: "bitmap",
		Flags:      ReadOnly,
		Categories: "read bitmap slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planBitCount,
	},
	{
		Name: "bitpos", Arity: -3, Group: "bitmap",
		Flags:      ReadOnly,
		Categories: "read bitmap slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planBitPos,
	},
	{
		Name: "bitop", Arity: -4, Group: "bitmap",
		Flags:      Write | DenyOOM,
		Categories: "write bitmap slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"OW", "update"}, BeginIndex: 2, Step: 1,
		}, {
			Flags: []string{"RO", "access"}, BeginIndex: 3, LastKey: -1, Step: 1,
		}},
		Plan:   planBitOp,
		events: events{class: EventString, name: "set", traits: storesResult | alsoReads},
	},
	{
		Name: "bitfield", Arity: -2, Group: "bitmap",
		Flags:      Write | DenyOOM,
		Categories: "write bitmap slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "update", "variable_flags"}, BeginIndex: 1, Step: 1,
			Notes: "A request with only GET operations needs no permission to write",
		}},
		KeyFlags: bitfieldKeyFlags,
		Plan:     planBitField,
		events:   events{class: EventString, name: "setbit"},
	},
	{
		Name: "bitfield_ro", Arity: -2, Group: "bitmap",
		Flags:      ReadOnly | Fast,
		Categories: "read bitmap fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planBitField,
	},
}
