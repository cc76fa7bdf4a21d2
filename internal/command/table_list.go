package command

// listCommands has the rows of the group "list".
var listCommands = []*Command{
	{
		Name: "lpush", Arity: -3, Group: "list",
		Flags:      Write | DenyOOM | Fast,
		Categories: "write list fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "insert"}, BeginIndex: 1, Step: 1}},
		Plan:       planLPush,
	},
	{
		Name: "rpush", Arity: -3, Group: "list",
		Flags:      Write | DenyOOM | Fast,
		Categories: "write list fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "insert"}, BeginIndex: 1, Step: 1}},
		Plan:       planRPush,
	},
	{
		Name: "lpushx", Arity: -3, Group: "list",
		Flags:      Write | DenyOOM | Fast,
		Categories: "write list fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "insert"}, BeginIndex: 1, Step: 1}},
		Plan:       planLPushX,
	},
	{
		Name: "rpushx", Arity: -3, Group: "list",
		Flags:      Write | DenyOOM | Fast,
		Categories: "write list fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "insert"}, BeginIndex: 1, Step: 1}},
		Plan:       planRPushX,
	},
	{
		Name: "lpop", Arity: -2, Group: "list",
		Flags:      Write | Fast,
		Categories: "write list fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, Step: 1}},
		Plan:       planLPop,
		events:     events{class: EventList, name: "lpop"},
	},
	{
		Name: "rpop", Arity: -2, Group: "list",
		Flags:      Write | Fast,
		Categories: "write list fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, Step: 1}},
		Plan:       planRPop,
		events:     events{class: EventList, name: "rpop"},
	},
	{
		Name: "llen", Arity: 2, Group: "list",
		Flags:      ReadOnly | Fast,
		Categories: "read list fast",
		KeySpecs:   []KeySpec{{Flags: []string{"RO"}, BeginIndex: 1, Step: 1}},
		Plan:       planLLen,
	},
	{
		Name: "lrange", Arity: 4, Group: "list",
		Flags:      ReadOnly,
		Categories: "read list slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planLRange,
	},
	{
		Name: "lindex", Arity: 3, Group: "list",
		Flags:      ReadOnly,
		Categories: "read list slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planLIndex,
	},
	{
		Name: "lset", Arity: 4, Group: "list",
		Flags:      Write | DenyOOM,
		Categories: "write list slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planLSet,
	},
	{
		Name: "linsert", Arity: 5, Group: "list",
		Flags:      Write | DenyOOM,
		Categories: "write list slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "insert"}, BeginIndex: 1, Step: 1}},
		Plan:       planLInsert,
	},
	{
		Name: "lrem", Arity: 4, Group: "list",
		Flags:      Write,
		Categories: "write list slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "delete"}, BeginIndex: 1, Step: 1}},
		Plan:       planLRem,
	},
	{
		Name: "ltrim", Arity: 4, Group: "list",
		Flags:      Write,
		Categories: "write list slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "delete"}, BeginIndex: 1, Step: 1}},
		Plan:       planLTrim,
		events:     events{class: EventList, name: "ltrim"},
	},
	{
		Name: "lpos", Arity: -3, Group: "list",
		Flags:      ReadOnly,
		Categories: "read list slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planLPos,
	},
	{
		Name: "lmove", Arity: 5, Group: "list",
		Flags:      Write | DenyOOM,
		Categories: "write list slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RW", "insert"}, BeginIndex: 2, Step: 1,
		}},
		Plan:   planLMove,
		events: events{traits: pushesFirst},
	},
	{
		Name: "lmovem", Arity: -5, Group: "list",
		Flags:      Write | DenyOOM,
		Categories: "write list slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RW", "insert"}, BeginIndex: 2, Step: 1,
		}},
		Plan: planLMoveM,
	},
	{
		Name: "rpoplpush", Arity: 3, Group: "list",
		Flags:      Write | DenyOOM,
		Categories: "write list slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RW", "insert"}, BeginIndex: 2, Step: 1,
		}},
		Plan:   planRPopLPush,
		events: events{traits: pushesFirst},
	},
	{
		Name: "lmpop", Arity: -4, Group: "list",
		Flags:      Write | MovableKeys,
		Categories: "write list slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, NumKeys: true}},
		Keys:       numberedKeys(1),
		Plan:       planLMPop,
	},
	{
		Name: "blpop", Arity: -3, Group: "list",
		Flags:      Write | Blocking,
		Categories: "write list slow blocking",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, LastKey: -2, Step: 1,
		}},
		Plan: planBLPop,
	},
	{
		Name: "brpop", Arity: -3, Group: "list",
		Flags:      Write | Blocking,
		Categories: "write list slow blocking",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, LastKey: -2, Step: 1,
		}},
		Plan: planBRPop,
	},
	{
		Name: "blmove", Arity: 6, Group: "list",
		Flags:      Write | DenyOOM | Blocking,
		Categories: "write list slow blocking",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RW", "insert"}, BeginIndex: 2, Step: 1,
		}},
		Plan:   planBLMove,
		events: events{traits: pushesFirst},
	},
	{
		Name: "blmovem", Arity: -6, Group: "list",
		Flags:      Write | DenyOOM | Blocking,
		Categories: "write list slow blocking",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RW", "insert"}, BeginIndex: 2, Step: 1,
		}},
		Plan: planBLMoveM,
	},
	{
		Name: "brpoplpush", Arity: 4, Group: "list",
		Flags:      Write | DenyOOM | Blocking,
		Categories: "write list slow blocking",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "delete"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RW", "insert"}, BeginIndex: 2, Step: 1,
		}},
		Plan:   planBRPopLPush,
		events: events{traits: pushesFirst},
	},
	{
		Name: "blmpop", Arity: -5, Group: "list",
		Flags:      Write | Blocking | MovableKeys,
		Categories: "write list slow blocking",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "access", "delete"}, BeginIndex: 2, NumKeys: true}},
		Keys:       numberedKeys(2),
		Plan:       planBLMPop,
	},
}
