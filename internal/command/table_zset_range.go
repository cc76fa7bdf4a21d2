package command

// zsetRangeCommands has the rows of the group "sorted-set" for ranges and for several keys.
var zsetRangeCommands = []*Command{
	{
		Name: "zrange", Arity: -4, Group: "sorted-set",
		Flags:      ReadOnly,
		Categories: "read sortedset slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planZRange,
	},
	{
		Name: "zrevrange", Arity: -4, Group: "sorted-set",
		Flags:      ReadOnly,
		Categories: "read sortedset slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planZRevRange,
	},
	{
		Name: "zrangebyscore", Arity: -4, Group: "sorted-set",
		Flags:      ReadOnly,
		Categories: "read sortedset slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planZRangeByScore,
	},
	{
		Name: "zrevrangebyscore", Arity: -4, Group: "sorted-set",
		Flags:      ReadOnly,
		Categories: "read sortedset slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planZRevRangeByScore,
	},
	{
		Name: "zrangebylex", Arity: -4, Group: "sorted-set",
		Flags:      ReadOnly,
		Categories: "read sortedset slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planZRangeByLex,
	},
	{
		Name: "zrevrangebylex", Arity: -4, Group: "sorted-set",
		Flags:      ReadOnly,
		Categories: "read sortedset slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planZRevRangeByLex,
	},
	{
		Name: "zrangestore", Arity: -5, Group: "sorted-set",
		Flags:      Write | DenyOOM,
		Categories: "write sortedset slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"OW", "update"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RO", "access"}, BeginIndex: 2, Step: 1,
		}},
		Plan:   planZRangeStore,
		events: events{class: EventZSet, name: "zrangestore", traits: storesResult | alsoReads},
	},
	{
		Name: "zunion", Arity: -3, Group: "sorted-set",
		Flags:      ReadOnly | MovableKeys | Slow,
		Categories: "read sortedset slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, NumKeys: true}},
		Keys:       numberedKeys(1),
		Plan:       planZUnion,
		Work:       opUnion.work,
	},
	{
		Name: "zinter", Arity: -3, Group: "sorted-set",
		Flags:      ReadOnly | MovableKeys | Slow,
		Categories: "read sortedset slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, NumKeys: true}},
		Keys:       numberedKeys(1),
		Plan:       planZInter,
		Work:       opInter.work,
	},
	{
		Name: "zdiff", Arity: -3, Group: "sorted-set",
		Flags:      ReadOnly | MovableKeys | Slow,
		Categories: "read sortedset slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, NumKeys: true}},
		Keys:       numberedKeys(1),
		Plan:       planZDiff,
		Work:       opDiff.work,
	},
	{
		Name: "zintercard", Arity: -3, Group: "sorted-set",
		Flags:      ReadOnly | MovableKeys | Slow,
		Categories: "read sortedset slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, NumKeys: true}},
		Keys:       numberedKeys(1),
		Plan:       planZInterCard,
		Work:       opInter.cardWork,
	},
	{
		Name: "zunionstore", Arity: -4, Group: "sorted-set",
		Flags:      Write | DenyOOM | MovableKeys | Slow,
		Categories: "write sortedset slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"OW", "update"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RO", "access"}, BeginIndex: 2, NumKeys: true,
		}},
		Keys:   numberedKeys(2, 1),
		Plan:   planZUnionStore,
		events: events{class: EventZSet, name: "zunionstore", traits: storesResult | alsoReads},
		Work:   opUnion.work,
	},
	{
		Name: "zinterstore", Arity: -4, Group: "sorted-set",
		Flags:      Write | DenyOOM | MovableKeys | Slow,
		Categories: "write sortedset slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"OW", "update"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RO", "access"}, BeginIndex: 2, NumKeys: true,
		}},
		Keys:   numberedKeys(2, 1),
		Plan:   planZInterStore,
		events: events{class: EventZSet, name: "zinterstore", traits: storesResult | alsoReads},
		Work:   opInter.work,
	},
	{
		Name: "zdiffstore", Arity: -4, Group: "sorted-set",
		Flags:      Write | DenyOOM | MovableKeys | Slow,
		Categories: "write sortedset slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"OW", "update"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RO", "access"}, BeginIndex: 2, NumKeys: true,
		}},
		Keys:   numberedKeys(2, 1),
		Plan:   planZDiffStore,
		events: events{class: EventZSet, name: "zdiffstore", traits: storesResult | alsoReads},
		Work:   opDiff.work,
	},
}
