package command

// streamEntryCommands has the rows of the group "stream" that Redis 8 added.
var streamEntryCommands = []*Command{
	{
		Name: "xdelex", Arity: -5, Group: "stream",
		Flags:      Write | Fast,
		Categories: "write stream fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "delete"}, BeginIndex: 1, Step: 1}},
		Plan:       planXDelEx,
	},
	{
		Name: "xackdel", Arity: -6, Group: "stream",
		Flags:      Write | Fast,
		Categories: "write stream fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "update", "delete"}, BeginIndex: 1, Step: 1}},
		Plan:       planXAckDel,
	},
	{
		Name: "xcfgset", Arity: -2, Group: "stream",
		Flags:      Write | Fast,
		Categories: "write stream fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planXCfgSet,
	},
	{
		Name: "xidmprecord", Arity: 5, Group: "stream",
		Flags:      Write | DenyOOM | Fast,
		Categories: "write stream fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planXIDMPRecord,
	},
	{
		Name: "xnack", Arity: -7, Group: "stream",
		Flags:      Write | Fast,
		Categories: "write stream fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planXNack,
		events:     events{traits: hasNoConsumer},
	},
}
