package command

// stringConditionCommands has the rows of the group "string" that Redis 8.4 and Valkey 9 added.
var stringConditionCommands = []*Command{
	{
		Name: "digest", Arity: 2, Group: "string",
		Flags:      ReadOnly | Fast,
		Categories: "read string fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planDigest,
	},
	{
		Name: "delex", Arity: -2, Group: "string",
		Flags:      Write | Fast,
		Categories: "write string fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "delete", "variable_flags"}, BeginIndex: 1, Step: 1}},
		KeyFlags:   delexKeyFlags,
		Plan:       planDelEx,
	},
	{
		Name: "delifeq", Arity: 3, Group: "string",
		Flags:      Write | Fast,
		Categories: "write string fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RM", "delete"}, BeginIndex: 1, Step: 1}},
		Plan:       planDelIfEq,
	},
	{
		Name: "msetex", Arity: -4, Group: "string",
		Flags:      Write | DenyOOM | MovableKeys,
		Categories: "write string slow",
		Tips:       []string{"request_policy:multi_shard", "response_policy:all_succeeded"},
		KeySpecs:   []KeySpec{{Flags: []string{"OW", "update"}, BeginIndex: 1, NumKeys: true, Step: 2}},
		Keys:       msetKeys,
		Plan:       planMSetEx,
		events:     events{traits: setsValue},
	},
	{
		Name: "increx", Arity: -2, Group: "string",
		Flags:      Write | DenyOOM | Fast,
		Categories: "write string fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "access", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planIncrEx,
	},
}
