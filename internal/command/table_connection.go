package command

// connectionCommands has the rows of the group "connection".
var connectionCommands = []*Command{
	{
		Name: "ping", Arity: -1, Group: "connection",
		Flags: Fast | Sentinel, Scope: ScopeNone,
		Categories: "fast connection",
		Tips:       []string{"request_policy:all_shards", "response_policy:all_succeeded"},
	},
	{
		Name: "echo", Arity: 2, Group: "connection",
		Flags: Loading | Stale | Fast, Scope: ScopeNone,
		Categories: "fast connection",
	},
	{
		Name: "hello", Arity: -1, Group: "connection",
		Flags: NoScript | Loading | Stale | Fast | NoAuth | Sentinel | AllowBusy, Scope: ScopeNone,
		Categories: "fast connection",
		Secret:     &Secret{After: map[string]int{"auth": 2}},
	},
	{
		Name: "auth", Arity: -2, Group: "connection",
		Flags: NoScript | Loading | Stale | Fast | NoAuth | Sentinel | AllowBusy, Scope: ScopeNone,
		Categories: "fast connection",
		Secret:     &Secret{From: 1},
	},
	{
		Name: "select", Arity: 2, Group: "connection",
		Flags: Loading | Stale | Fast, Scope: ScopeNone,
		Categories: "fast connection",
	},
	{
		Name: "quit", Arity: -1, Group: "connection",
		Flags: NoScript | Loading | Stale | Fast | NoAuth | AllowBusy, Scope: ScopeNone,
		Categories: "fast connection",
	},
	{
		Name: "reset", Arity: 1, Group: "connection",
		Flags: NoScript | Loading | Stale | Fast | NoAuth | AllowBusy, Scope: ScopeNone,
		Categories: "fast connection",
	},
	{
		Name: "client", Arity: -2, Group: "connection",
		Flags: Sentinel, Scope: ScopeNone,
		Categories: "slow",
		Sub: append([]*Command{
			{
				Name: "client|getname", Arity: 2, Group: "connection",
				Flags: NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
			},
			{
				Name: "client|help", Arity: 2, Group: "connection",
				Flags: Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
			},
			{
				Name: "client|id", Arity: 2, Group: "connection",
				Flags: NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
			},
			{
				Name: "client|info", Arity: 2, Group: "connection",
				Flags: NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "client|kill", Arity: -3, Group: "connection",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous connection",
				Audit:      AuditAll,
			},
			{
				Name: "client|list", Arity: -2, Group: "connection",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous connection",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "client|no-evict", Arity: 3, Group: "connection",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous connection",
			},
			{
				Name: "client|no-touch", Arity: 3, Group: "connection",
				Flags: NoScript | Loading | Stale, Scope: ScopeNone,
				Categories: "slow connection",
			},
			{
				Name: "client|pause", Arity: -3, Group: "connection",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous connection",
				Audit:      AuditAll,
			},
			{
				Name: "client|reply", Arity: 3, Group: "connection",
				Flags: NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
			},
			{
				Name: "client|setinfo", Arity: 4, Group: "connection",
				Flags: NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
				Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			{
				Name: "client|setname", Arity: 3, Group: "connection",
				Flags: NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
				Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			{
				Name: "client|unblock", Arity: -3, Group: "connection",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous connection",
			},
			{
				Name: "client|unpause", Arity: 2, Group: "connection",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous connection",
				Audit:      AuditAll,
			},
		}, clientTrackingCommands...),
	},
}
