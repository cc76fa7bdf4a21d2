package command

// aclCommands has the rows of ACL.
var aclCommands = []*Command{
	{
		Name: "acl", Arity: -2, Group: "server",
		Scope:      ScopeNone,
		Categories: "slow",
		Sub: []*Command{
			{
				Name: "acl|cat", Arity: -2, Group: "server",
				Flags: NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow",
			},
			{
				Name: "acl|deluser", Arity: -3, Group: "server",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Audit:      AuditRules, Secret: &Secret{From: 2},
				Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			{
				Name: "acl|dryrun", Arity: -4, Group: "server",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "acl|genpass", Arity: -2, Group: "server",
				Flags: NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow",
			},
			{
				Name: "acl|getuser", Arity: 3, Group: "server",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Secret:     &Secret{From: 2},
			},
			{
				Name: "acl|help", Arity: 2, Group: "server",
				Flags: Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow",
			},
			{
				Name: "acl|list", Arity: 2, Group: "server",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "acl|load", Arity: 2, Group: "server",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Audit:      AuditAll,
			},
			{
				Name: "acl|log", Arity: -2, Group: "server",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "acl|save", Arity: 2, Group: "server",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Audit:      AuditAll,
				Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			{
				Name: "acl|setuser", Arity: -3, Group: "server",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous",
				Audit:      AuditRules, Secret: &Secret{From: 2},
				Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			{
				Name: "acl|users", Arity: 2, Group: "server",
				Flags: Admin | NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "admin slow dangerous",
			},
			{
				Name: "acl|whoami", Arity: 2, Group: "server",
				Flags: NoScript | Loading | Stale | Sentinel, Scope: ScopeNone,
				Categories: "slow",
			},
		},
	},
}
