package command

// hyperloglogCommands has the rows of the group "hyperloglog".
var hyperloglogCommands = []*Command{
	{
		Name: "pfadd", Arity: -2, Group: "hyperloglog",
		Flags:      Write | DenyOOM | Fast,
		Categories: "write hyperloglog fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "insert"}, BeginIndex: 1, Step: 1}},
		Plan:       planPFAdd,
		events:     events{class: EventString, name: "pfadd"},
	},
	{
		Name: "pfcount", Arity: -2, Group: "hyperloglog",
		Flags:      ReadOnly | MayReplicate,
		Categories: "read hyperloglog slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access"}, BeginIndex: 1, LastKey: -1, Step: 1,
			Notes: "The flags are those that Redis clients expect; kevy only reads the key",
		}},
		Plan: planPFCount,
	},
	{
		Name: "pfmerge", Arity: -2, Group: "hyperloglog",
		Flags:      Write | DenyOOM,
		Categories: "write hyperloglog slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "insert"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RO", "access"}, BeginIndex: 2, LastKey: -1, Step: 1,
		}},
		Plan:   planPFMerge,
		events: events{class: EventString, name: "pfadd", traits: alsoReads},
	},
	{
		Name: "pfdebug", Arity: 3, Group: "hyperloglog",
		Flags:      Write | DenyOOM | Admin,
		Categories: "write hyperloglog admin slow dangerous",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "access"}, BeginIndex: 2, Step: 1}},
		Plan:       planPFDebug,
		events:     events{traits: silent},
	},
	{
		Name: "pfselftest", Arity: 1, Group: "hyperloglog",
		Flags: Admin, Scope: ScopeNone,
		Categories: "hyperloglog admin slow dangerous",
		KeySpecs:   []KeySpec{},
		Plan:       planPFSelfTest,
	},
}
