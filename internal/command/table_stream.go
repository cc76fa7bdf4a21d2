package command

// streamCommands has the rows of the group "stream", except those for consumer groups.
var streamCommands = []*Command{
	{
		Name: "xadd", Arity: -5, Group: "stream",
		Flags:      Write | DenyOOM | Fast,
		Categories: "write stream fast",
		Tips:       []string{"nondeterministic_output"},
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "update"}, BeginIndex: 1, Step: 1,
			Notes: "MAXLEN and MINID remove entries, so the command does more than insert",
		}},
		Plan:   planXAdd,
		events: events{traits: trimsStream},
	},
	{
		Name: "xlen", Arity: 2, Group: "stream",
		Flags:      ReadOnly | Fast,
		Categories: "read stream fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RO"}, BeginIndex: 1, Step: 1}},
		Plan:       planXLen,
	},
	{
		Name: "xrange", Arity: -4, Group: "stream",
		Flags:      ReadOnly,
		Categories: "read stream slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planXRange,
	},
	{
		Name: "xrevrange", Arity: -4, Group: "stream",
		Flags:      ReadOnly,
		Categories: "read stream slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planXRevRange,
	},
	{
		Name: "xread", Arity: -4, Group: "stream",
		Flags:      Blocking | ReadOnly | MovableKeys,
		Categories: "read stream slow blocking",
		KeySpecs: []KeySpec{{
			Flags: []string{"RO", "access"}, Keyword: "STREAMS", StartFrom: 1, LastKey: -1, Step: 1, Limit: 2,
		}},
		Keys: streamKeys,
		Plan: planXRead,
	},
	{
		Name: "xdel", Arity: -3, Group: "stream",
		Flags:      Write | Fast,
		Categories: "write stream fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "delete"}, BeginIndex: 1, Step: 1}},
		Plan:       planXDel,
	},
	{
		Name: "xtrim", Arity: -4, Group: "stream",
		Flags:      Write,
		Categories: "write stream slow",
		Tips:       []string{"nondeterministic_output"},
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "delete"}, BeginIndex: 1, Step: 1}},
		Plan:       planXTrim,
		events:     events{traits: trimsStream},
	},
	{
		Name: "xsetid", Arity: -3, Group: "stream",
		Flags:      Write | DenyOOM | Fast,
		Categories: "write stream fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planXSetID,
		events:     events{traits: aboutPosition},
	},
	{
		Name: "xinfo", Arity: -2, Group: "stream",
		Scope:      ScopeNone,
		Categories: "slow",
		Sub: []*Command{
			{
				Name: "xinfo|consumers", Arity: 4, Group: "stream",
				Flags:      ReadOnly,
				Categories: "read stream slow",
				Tips:       []string{"nondeterministic_output"},
				KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 2, Step: 1}},
				Plan:       planXInfoConsumers,
			},
			{
				Name: "xinfo|groups", Arity: 3, Group: "stream",
				Flags:      ReadOnly,
				Categories: "read stream slow",
				KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 2, Step: 1}},
				Plan:       planXInfoGroups,
			},
			{
				Name: "xinfo|help", Arity: 2, Group: "stream",
				Flags: Loading | Stale, Scope: ScopeNone,
				Categories: "stream slow",
				Plan:       planHelp,
			},
			{
				Name: "xinfo|stream", Arity: -3, Group: "stream",
				Flags:      ReadOnly,
				Categories: "read stream slow",
				KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 2, Step: 1}},
				Plan:       planXInfoStream,
			},
		},
	},
}
