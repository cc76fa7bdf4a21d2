package command

// serverCommands has the rows of the group "server".
var serverCommands = []*Command{
	{
		Name: "dbsize", Arity: 1, Group: "server",
		Flags: ReadOnly | Fast, Scope: ScopeAll,
		Categories: "keyspace read fast",
		Tips:       []string{"request_policy:all_shards", "response_policy:agg_sum"},
		Plan:       planDBSize,
	},
	{
		Name: "flushall", Arity: -1, Group: "server",
		Flags: Write | Slow, Scope: ScopeAll,
		Categories: "keyspace write slow dangerous",
		Audit:      AuditAll,
		Tips:       []string{"request_policy:all_shards", "response_policy:all_succeeded"},
		Plan:       planFlushAll,
	},
	{
		Name: "flushdb", Arity: -1, Group: "server",
		Flags: Write | Slow, Scope: ScopeAll,
		Categories: "keyspace write slow dangerous",
		Audit:      AuditAll,
		Tips:       []string{"request_policy:all_shards", "response_policy:all_succeeded"},
		Plan:       planFlushDB,
	},
	{
		Name: "command", Arity: -1, Group: "server",
		Flags: Loading | Stale | Sentinel, Scope: ScopeNone,
		Categories: "slow connection",
		Tips:       []string{"nondeterministic_output_order"},
		Sub: []*Command{
			{
				Name: "command|count", Arity: 2, Group: "server",
				Flags: Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
			},
			{
				Name: "command|docs", Arity: -2, Group: "server",
				Flags: Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
				Tips:       []string{"nondeterministic_output_order"},
			},
			{
				Name: "command|getkeys", Arity: -3, Group: "server",
				Flags: Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
			},
			{
				Name: "command|getkeysandflags", Arity: -3, Group: "server",
				Flags: Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
			},
			{
				Name: "command|help", Arity: 2, Group: "server",
				Flags: Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
			},
			{
				Name: "command|info", Arity: -2, Group: "server",
				Flags: Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
				Tips:       []string{"nondeterministic_output_order"},
			},
			{
				Name: "command|list", Arity: -2, Group: "server",
				Flags: Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow connection",
				Tips:       []string{"nondeterministic_output_order"},
			},
		},
	},
	{
		Name: "config", Arity: -2, Group: "server",
		Scope:      ScopeNone,
		Categories: "slow",
		Sub: []*Command{
			{
				Name: "config|get", Arity: -3, Group: "server",
				Flags: Admin | NoScript | Loading | Stale, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "config|help", Arity: 2, Group: "server",
				Flags: Loading | Stale, Scope: ScopeNone,
				Categories: "slow",
			},
			{
				Name: "config|resetstat", Arity: 2, Group: "server",
				Flags: Admin | NoScript | Loading | Stale, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			{
				Name: "config|rewrite", Arity: 2, Group: "server",
				Flags: Admin | NoScript | Loading | Stale | Slow, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Audit:      AuditAll,
				Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			{
				Name: "config|set", Arity: -4, Group: "server",
				Flags: Admin | NoScript | Loading | Stale, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Audit:      AuditSettings, Secret: &Secret{Settings: true},
				Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
		},
	},
	{
		Name: "info", Arity: -1, Group: "server",
		Flags: Loading | Stale | Sentinel, Scope: ScopeNone,
		Categories: "slow dangerous",
		Tips:       []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
	},
	{
		Name: "time", Arity: 1, Group: "server",
		Flags: Loading | Stale | Fast, Scope: ScopeNone,
		Categories: "fast",
		Tips:       []string{"nondeterministic_output"},
	},
	{
		Name: "debug", Arity: -2, Group: "server",
		Flags: Admin | NoScript | Loading | Stale | Protected | Slow, Scope: ScopeNone,
		Categories: "admin slow dangerous",
	},
	{
		Name: "shutdown", Arity: -1, Group: "server",
		Flags: Admin | NoScript | Loading | Stale | Sentinel | AllowBusy | NoMulti | Slow, Scope: ScopeNone,
		Categories: "admin slow dangerous",
	},
	{
		Name: "save", Arity: 1, Group: "server",
		Flags: Admin | NoScript | NoMulti | NoAsyncLoading | Slow, Scope: ScopeNone,
		Categories: "admin slow dangerous",
	},
	{
		Name: "bgsave", Arity: -1, Group: "server",
		Flags: Admin | NoScript | NoAsyncLoading | Slow, Scope: ScopeNone,
		Categories: "admin slow dangerous",
	},
	{
		Name: "lastsave", Arity: 1, Group: "server",
		Flags: Loading | Stale | Fast, Scope: ScopeNone,
		Categories: "admin fast dangerous",
		Tips:       []string{"nondeterministic_output"},
	},
	{
		Name: "bgrewriteaof", Arity: 1, Group: "server",
		Flags: Admin | NoScript | NoAsyncLoading | Slow, Scope: ScopeNone,
		Categories: "admin slow dangerous",
	},
	{
		Name: "role", Arity: 1, Group: "server",
		Flags: NoScript | Loading | Stale | Fast | Sentinel, Scope: ScopeNone,
		Categories: "admin fast dangerous",
	},
	{
		Name: "lolwut", Arity: -1, Group: "server",
		Flags: ReadOnly | Fast, Scope: ScopeNone,
		Categories: "read fast",
	},
	{
		Name: "swapdb", Arity: 3, Group: "server",
		Flags: Write | Fast, Scope: ScopeAll,
		Categories: "keyspace write fast dangerous",
		Audit:      AuditAll,
		Plan:       planSwapDB,
	},
	{
		Name: "memory", Arity: -2, Group: "server",
		Scope:      ScopeNone,
		Categories: "slow",
		Sub: append([]*Command{
			{
				Name: "memory|usage", Arity: -3, Group: "server",
				Flags:      ReadOnly,
				Categories: "read slow",
				KeySpecs:   []KeySpec{{Flags: []string{"RO"}, BeginIndex: 2, Step: 1}},
				Plan:       planMemoryUsage,
			},
		}, memoryCommands...),
	},
}
