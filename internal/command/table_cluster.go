package command

// clusterCommands has the rows of the group "cluster".
var clusterCommands = []*Command{
	{
		Name: "asking", Arity: 1, Group: "cluster",
		Flags: Fast, Scope: ScopeNone,
		Categories: "fast connection",
	},
	{
		Name: "cluster", Arity: -2, Group: "cluster",
		Scope:      ScopeNone,
		Categories: "slow",
		Sub: []*Command{
			{
				Name: "cluster|addslots", Arity: -3, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|addslotsrange", Arity: -4, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|bumpepoch", Arity: 2, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "cluster|cancelslotmigrations", Arity: 2, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|count-failure-reports", Arity: 3, Group: "cluster",
				Flags: Admin | Stale, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "cluster|countkeysinslot", Arity: 3, Group: "cluster",
				Flags: Stale, Scope: ScopeAll,
				Categories: "slow",
			},
			{
				Name: "cluster|delslots", Arity: -3, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|delslotsrange", Arity: -4, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|failover", Arity: -2, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Audit:      AuditAll,
			},
			{
				Name: "cluster|flushslots", Arity: 2, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|forget", Arity: 3, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|getkeysinslot", Arity: 4, Group: "cluster",
				Flags: Stale, Scope: ScopeAll,
				Categories: "slow",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "cluster|getslotmigrations", Arity: 2, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|help", Arity: 2, Group: "cluster",
				Flags: Loading | Stale, Scope: ScopeNone,
				Categories: "slow",
			},
			{
				Name: "cluster|info", Arity: 2, Group: "cluster",
				Flags: Stale, Scope: ScopeNone,
				Categories: "slow",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "cluster|keyslot", Arity: 3, Group: "cluster",
				Flags: Stale, Scope: ScopeNone,
				Categories: "slow",
			},
			{
				Name: "cluster|links", Arity: 2, Group: "cluster",
				Flags: Stale, Scope: ScopeNone,
				Categories: "slow",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "cluster|meet", Arity: -4, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|migrateslots", Arity: -4, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|myid", Arity: 2, Group: "cluster",
				Flags: Stale, Scope: ScopeNone,
				Categories: "slow",
			},
			{
				Name: "cluster|myshardid", Arity: 2, Group: "cluster",
				Flags: Stale, Scope: ScopeNone,
				Categories: "slow",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "cluster|nodes", Arity: 2, Group: "cluster",
				Flags: Stale, Scope: ScopeNone,
				Categories: "slow",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "cluster|replicas", Arity: 3, Group: "cluster",
				Flags: Admin | Stale, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "cluster|replicate", Arity: 3, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|reset", Arity: -2, Group: "cluster",
				Flags: Admin | NoScript | Stale, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|saveconfig", Arity: 2, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|set-config-epoch", Arity: 3, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|setslot", Arity: -4, Group: "cluster",
				Flags: Admin | Stale | NoAsyncLoading, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "cluster|shards", Arity: 2, Group: "cluster",
				Flags: Loading | Stale, Scope: ScopeNone,
				Categories: "slow",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "cluster|slaves", Arity: 3, Group: "cluster",
				Flags: Admin | Stale, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Tips:       []string{"nondeterministic_output"},
			},
			{
				Name: "cluster|slots", Arity: 2, Group: "cluster",
				Flags: Loading | Stale, Scope: ScopeNone,
				Categories: "slow",
				Tips:       []string{"nondeterministic_output"},
			},
		},
	},
	{
		Name: "clusterscan", Arity: -2, Group: "cluster",
		Flags: ReadOnly, Scope: ScopeNone,
		Categories: "keyspace read slow",
		Tips:       []string{"nondeterministic_output", "request_policy:special", "response_policy:special"},
		KeySpecs:   []KeySpec{{Flags: []string{"not_key"}, BeginIndex: 1, Step: 1}},
	},
	{
		Name: "readonly", Arity: 1, Group: "cluster",
		Flags: Loading | Stale | Fast, Scope: ScopeNone,
		Categories: "fast connection",
	},
	{
		Name: "readwrite", Arity: 1, Group: "cluster",
		Flags: Loading | Stale | Fast, Scope: ScopeNone,
		Categories: "fast connection",
	},
}
