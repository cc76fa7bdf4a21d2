package command

// scriptingCommands has the rows of the group "scripting".
var scriptingCommands = []*Command{
	{
		Name: "eval", Arity: -3, Group: "scripting",
		Flags: NoScript | SkipMonitor | MayReplicate | NoMandatoryKeys | Stale | MovableKeys | Slow, Scope: ScopeAll,
		Categories: "slow scripting",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "update"}, BeginIndex: 2, NumKeys: true,
			Notes: "The flags allow for all that Lua code may do to a key",
		}},
		Keys: scriptKeys,
	},
	{
		Name: "eval_ro", Arity: -3, Group: "scripting",
		Flags: NoScript | SkipMonitor | NoMandatoryKeys | Stale | ReadOnly | MovableKeys | Slow, Scope: ScopeAll,
		Categories: "slow scripting",
		KeySpecs: []KeySpec{{
			Flags: []string{"RO", "access"}, BeginIndex: 2, NumKeys: true,
			Notes: "The Lua code may read each key, and can write none",
		}},
		Keys: scriptKeys,
	},
	{
		Name: "evalsha", Arity: -3, Group: "scripting",
		Flags: NoScript | SkipMonitor | MayReplicate | NoMandatoryKeys | Stale | MovableKeys | Slow, Scope: ScopeAll,
		Categories: "slow scripting",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "access", "update"}, BeginIndex: 2, NumKeys: true}},
		Keys:       scriptKeys,
	},
	{
		Name: "evalsha_ro", Arity: -3, Group: "scripting",
		Flags: NoScript | SkipMonitor | NoMandatoryKeys | Stale | ReadOnly | MovableKeys | Slow, Scope: ScopeAll,
		Categories: "slow scripting",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 2, NumKeys: true}},
		Keys:       scriptKeys,
	},
	{
		Name: "fcall", Arity: -3, Group: "scripting",
		Flags: NoScript | SkipMonitor | MayReplicate | NoMandatoryKeys | Stale | MovableKeys | Slow, Scope: ScopeAll,
		Categories: "slow scripting",
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "update"}, BeginIndex: 2, NumKeys: true,
			Notes: "The flags allow for all that Lua code may do to a key",
		}},
		Keys: scriptKeys,
	},
	{
		Name: "fcall_ro", Arity: -3, Group: "scripting",
		Flags: NoScript | SkipMonitor | NoMandatoryKeys | Stale | ReadOnly | MovableKeys | Slow, Scope: ScopeAll,
		Categories: "slow scripting",
		KeySpecs: []KeySpec{{
			Flags: []string{"RO", "access"}, BeginIndex: 2, NumKeys: true,
			Notes: "The Lua code may read each key, and can write none",
		}},
		Keys: scriptKeys,
	},
	{
		Name: "function", Arity: -2, Group: "scripting",
		Scope:      ScopeNone,
		Categories: "slow",
		Sub: []*Command{
			{
				Name: "function|delete", Arity: 3, Group: "scripting",
				Flags: NoScript | Write | Slow, Scope: ScopeAll,
				Categories: "write slow scripting",
				Audit:      AuditAll,
				Tips:       []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			},
			{
				Name: "function|dump", Arity: 2, Group: "scripting",
				Flags: NoScript | Slow, Scope: ScopeAll,
				Categories: "slow scripting",
			},
			{
				Name: "function|flush", Arity: -2, Group: "scripting",
				Flags: NoScript | Write | Slow, Scope: ScopeAll,
				Categories: "write slow scripting",
				Audit:      AuditAll,
				Tips:       []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			},
			{
				Name: "function|help", Arity: 2, Group: "scripting",
				Flags: Loading | Stale, Scope: ScopeNone,
				Categories: "slow scripting",
			},
			{
				Name: "function|kill", Arity: 2, Group: "scripting",
				Flags: NoScript | AllowBusy, Scope: ScopeNone,
				Categories: "slow scripting",
				Tips:       []string{"request_policy:all_shards", "response_policy:one_succeeded"},
			},
			{
				Name: "function|list", Arity: -2, Group: "scripting",
				Flags: NoScript | Slow, Scope: ScopeAll,
				Categories: "slow scripting",
				Tips:       []string{"nondeterministic_output_order"},
			},
			{
				Name: "function|load", Arity: -3, Group: "scripting",
				Flags: NoScript | Write | DenyOOM | Slow, Scope: ScopeAll,
				Categories: "write slow scripting",
				Tips:       []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			},
			{
				Name: "function|restore", Arity: -3, Group: "scripting",
				Flags: NoScript | Write | DenyOOM | Slow, Scope: ScopeAll,
				Categories: "write slow scripting",
				Tips:       []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			},
			{
				Name: "function|stats", Arity: 2, Group: "scripting",
				Flags: NoScript | AllowBusy, Scope: ScopeNone,
				Categories: "slow scripting",
				Tips:       []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
			},
		},
	},
	{
		Name: "script", Arity: -2, Group: "scripting",
		Scope:      ScopeNone,
		Categories: "slow",
		Sub: []*Command{
			{
				Name: "script|debug", Arity: 3, Group: "scripting",
				Flags: NoScript, Scope: ScopeNone,
				Categories: "slow scripting",
			},
			{
				Name: "script|exists", Arity: -3, Group: "scripting",
				Flags: NoScript, Scope: ScopeNone,
				Categories: "slow scripting",
				Tips:       []string{"request_policy:all_shards", "response_policy:agg_logical_and"},
			},
			{
				Name: "script|flush", Arity: -2, Group: "scripting",
				Flags: NoScript, Scope: ScopeNone,
				Categories: "slow scripting",
				Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			{
				Name: "script|help", Arity: 2, Group: "scripting",
				Flags: Loading | Stale, Scope: ScopeNone,
				Categories: "slow scripting",
			},
			{
				Name: "script|kill", Arity: 2, Group: "scripting",
				Flags: NoScript | AllowBusy, Scope: ScopeNone,
				Categories: "slow scripting",
				Tips:       []string{"request_policy:all_shards", "response_policy:one_succeeded"},
			},
			{
				Name: "script|load", Arity: 3, Group: "scripting",
				Flags: NoScript | Stale, Scope: ScopeNone,
				Categories: "slow scripting",
				Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			{
				Name: "script|show", Arity: 3, Group: "scripting",
				Flags: NoScript | Stale, Scope: ScopeNone,
				Categories: "slow scripting",
			},
		},
	},
}
