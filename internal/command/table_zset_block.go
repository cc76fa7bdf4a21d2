package command

// zsetBlockingCommands has the rows of the group "sorted-set" that wait for elements.
var zsetBlockingCommands = []*Command{
	{
		Name: "bzpopmin", Arity: -3, Group: "sorted-set",
		Flags:      Write | Fast | Blocking,
		Categories: "write sortedset fast blocking",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, LastKey: -2, Step: 1,
		}},
		Plan:   planBZPopMin,
		events: events{class: EventZSet, name: "zpopmin"},
	},
	{
		Name: "bzpopmax", Arity: -3, Group: "sorted-set",
		Flags:      Write | Fast | Blocking,
		Categories: "write sortedset fast blocking",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, LastKey: -2, Step: 1,
		}},
		Plan:   planBZPopMax,
		events: events{class: EventZSet, name: "zpopmax"},
	},
	{
		Name: "bzmpop", Arity: -5, Group: "sorted-set",
		Flags:      Write | Blocking | MovableKeys,
		Categories: "write sortedset slow blocking",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "access", "delete"}, BeginIndex: 2, NumKeys: true}},
		Keys:       numberedKeys(2),
		Plan:       planBZMPop,
	},
}
