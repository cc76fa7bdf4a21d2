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
			Notes: "BY and GET build key names from the elements, so the request does not show them",
		}, {
			Flags: []string{"OW", "update"}, Unknown: true, Keyword: "STORE", StartFrom: 2,
			Notes: "The destination follows the last STORE, which has no fixed position",
		}},
		Keys:   sortKeys,
		Plan:   planSort,
		events: events{class: EventList, name: "sortstore", traits: storesResult | alsoReads},
		Work:   sortWork,
	},
	{
		Name: "sort_ro", Arity: -2, Group: "generic",
		Flags: ReadOnly | MovableKeys | Slow, Scope: ScopeAll,
		Categories: "read set sortedset list slow dangerous",
		KeySpecs: []KeySpec{{
			Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RO", "access"}, Unknown: true,
			Notes: "BY and GET build key names from the elements, so the request does not show them",
		}},
		Plan: planSortRO,
		Work: sortWork,
	},
}
