package command

// streamGroupCommands has the rows of the group "stream" for consumer groups.
var streamGroupCommands = []*Command{
	{
		Name: "xgroup", Arity: -2, Group: "stream",
		Scope:      ScopeNone,
		Categories: "slow",
		Sub: []*Command{
			{
				Name: "xgroup|create", Arity: -5, Group: "stream",
				Flags:      Write | DenyOOM,
				Categories: "write stream slow",
				KeySpecs:   []KeySpec{{Flags: []string{"RW", "insert"}, BeginIndex: 2, Step: 1}},
				Plan:       planXGroupCreate,
			},
			{
				Name: "xgroup|createconsumer", Arity: 5, Group: "stream",
				Flags:      Write | DenyOOM,
				Categories: "write stream slow",
				KeySpecs:   []KeySpec{{Flags: []string{"RW", "insert"}, BeginIndex: 2, Step: 1}},
				Plan:       planXGroupCreateConsumer,
			},
			{
				Name: "xgroup|delconsumer", Arity: 5, Group: "stream",
				Flags:      Write,
				Categories: "write stream slow",
				KeySpecs:   []KeySpec{{Flags: []string{"RW", "delete"}, BeginIndex: 2, Step: 1}},
				Plan:       planXGroupDelConsumer,
			},
			{
				Name: "xgroup|destroy", Arity: 4, Group: "stream",
				Flags:      Write,
				Categories: "write stream slow",
				KeySpecs:   []KeySpec{{Flags: []string{"RW", "delete"}, BeginIndex: 2, Step: 1}},
				Plan:       planXGroupDestroy,
			},
			{
				Name: "xgroup|help", Arity: 2, Group: "stream",
				Flags: Loading | Stale, Scope: ScopeNone,
				Categories: "stream slow",
				Plan:       planHelp,
			},
			{
				Name: "xgroup|setid", Arity: -5, Group: "stream",
				Flags:      Write,
				Categories: "write stream slow",
				KeySpecs:   []KeySpec{{Flags: []string{"RW", "update"}, BeginIndex: 2, Step: 1}},
				Plan:       planXGroupSetID,
				events:     events{traits: aboutPosition},
			},
		},
	},
	{
		Name: "xreadgroup", Arity: -7, Group: "stream",
		Flags:      Blocking | Write | MovableKeys,
		Categories: "write stream slow blocking",
		KeySpecs: []KeySpec{{
			Flags: []string{"RO", "access"}, Keyword: "STREAMS", StartFrom: 4, LastKey: -1, Step: 1, Limit: 2,
		}},
		Keys:   streamKeys,
		Plan:   planXReadGroup,
		events: events{traits: alsoReads},
	},
	{
		Name: "xack", Arity: -4, Group: "stream",
		Flags:      Write | Fast,
		Categories: "write stream fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planXAck,
		events:     events{traits: alsoReads},
	},
	{
		Name: "xclaim", Arity: -6, Group: "stream",
		Flags:      Write | Fast,
		Categories: "write stream fast",
		Tips:       []string{"nondeterministic_output"},
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planXClaim,
		events:     events{traits: alsoReads},
	},
	{
		Name: "xautoclaim", Arity: -6, Group: "stream",
		Flags:      Write | Fast,
		Categories: "write stream fast",
		Tips:       []string{"nondeterministic_output"},
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "delete"}, BeginIndex: 1, Step: 1}},
		Plan:       planXAutoClaim,
		events:     events{traits: alsoReads},
	},
	{
		Name: "xpending", Arity: -3, Group: "stream",
		Flags:      ReadOnly,
		Categories: "read stream slow",
		Tips:       []string{"nondeterministic_output"},
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planXPending,
	},
}
