package command

// sortCommands has SORT and SORT_RO, which belong to the group "generic". Their patterns may name
// any key.
var sortCommands = []*Command{
	{
		Name: "sort", Arity: -2, Group: "generic",
		Flags: Write | DenyOOM | MovableKeys | Slow, Scope: ScopeAll,
		Categories: "write set sortedset list slow dangerous",
		KeySpecs: []KeySpec{{
			Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RO", "access"}, Unknown: true,
			Notes: "For the optional BY/GET keyword. It is marked 'unknown' " +
				"because the key names derive from the content of the key we sort",
		}, {
			Flags: []string{"OW", "update"}, Unknown: true, Keyword: "STORE", StartFrom: 2,
			Notes: "For the optional STORE keyword. It is marked 'unknown' " +
				"because the keyword can appear anywhere in the argument array",
		}},
		Keys: sortKeys,
		Plan: planSort,
		Work: sortWork,
	},
	{
		Name: "sort_ro", Arity: -2, Group: "generic",
		Flags: ReadOnly | MovableKeys | Slow, Scope: ScopeAll,
		Categories: "read set sortedset list slow dangerous",
		KeySpecs: []KeySpec{{
			Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RO", "access"}, Unknown: true,
			Notes: "For the optional BY/GET keyword. It is marked 'unknown' " +
				"because the key names derive from the content of the key we sort",
		}},
		Plan: planSortRO,
		Work: sortWork,
	},
}
