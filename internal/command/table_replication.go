package command

// replicationCommands has the commands that make a server a replica, and those that replicas send.
var replicationCommands = []*Command{
	{
		Name: "replicaof", Arity: 3, Group: "server",
		Flags: Admin | NoScript | Stale | NoAsyncLoading, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Audit:      AuditAll,
	},
	{
		Name: "slaveof", Arity: 3, Group: "server",
		Flags: Admin | NoScript | Stale | NoAsyncLoading, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Audit:      AuditAll,
	},
	{
		Name: "failover", Arity: -1, Group: "server",
		Flags: Admin | NoScript | Stale, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Audit:      AuditAll,
	},
	{
		Name: "psync", Arity: -3, Group: "server",
		Flags: Admin | NoScript | NoMulti | NoAsyncLoading, Scope: ScopeNone,
		Categories: "admin slow dangerous",
	},
	{
		Name: "sync", Arity: 1, Group: "server",
		Flags: Admin | NoScript | NoMulti | NoAsyncLoading, Scope: ScopeNone,
		Categories: "admin slow dangerous",
	},
	{
		Name: "replconf", Arity: -1, Group: "server",
		Flags: Admin | NoScript | Stale | AllowBusy | Loading, Scope: ScopeNone,
		Categories: "admin slow dangerous",
	},
	{
		Name: "repl.hello", Arity: 6, Group: "server",
		Flags: Admin | NoScript | NoMulti, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Job:        Copies,
	},
	{
		Name: "repl.snapshot", Arity: -1, Group: "server",
		Flags: Admin | NoScript | NoMulti | SkipSlowlog, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Job:        Copies,
	},
	{
		Name: "repl.fetch", Arity: 4, Group: "server",
		Flags: Admin | NoScript | NoMulti | SkipSlowlog, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Job:        Copies,
	},
	{
		Name: "repl.pull", Arity: -5, Group: "server",
		Flags: Admin | NoScript | NoMulti | SkipSlowlog, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Job:        Copies,
	},
	{
		Name: "repl.check", Arity: -3, Group: "server",
		Flags: Admin | NoScript | NoMulti | SkipSlowlog, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Job:        Copies,
	},
	{
		Name: "repl.freeze", Arity: 2, Group: "server",
		Flags: Admin | NoScript | NoMulti | SkipSlowlog, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Job:        Copies,
	},
	{
		Name: "repl.takeover", Arity: -5, Group: "server",
		Flags: Admin | NoScript | NoMulti | Stale, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Job:        Promotes, Audit: AuditAll,
	},
	{
		Name: "repl.ack", Arity: -7, Group: "server",
		Flags: Admin | NoScript | NoMulti | SkipSlowlog | Fast | AllowBusy, Scope: ScopeNone,
		Categories: "admin fast dangerous",
		Job:        Copies,
	},

	// These administer a replica group. They must answer while the group is down.
	{
		Name: "cluster.status", Arity: 1, Group: "server",
		Flags: Admin | NoScript | Loading | Stale | AllowBusy, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Tips:       []string{"nondeterministic_output"},
	},
	{
		Name: "cluster.ready", Arity: 1, Group: "server",
		Flags: NoScript | Loading | Stale | NoAuth | AllowBusy, Scope: ScopeNone,
		Categories: "slow",
		Tips:       []string{"nondeterministic_output"},
	},
	{
		Name: "cluster.map", Arity: 1, Group: "server",
		Flags: NoScript | Loading | Stale | AllowBusy, Scope: ScopeNone,
		Categories: "slow",
		Tips:       []string{"nondeterministic_output"},
	},
	{
		Name: "cluster.drain", Arity: 3, Group: "server",
		Flags: Admin | NoScript | NoMulti | Loading | Stale | AllowBusy, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Audit:      AuditAll,
	},
	{
		Name: "cluster.assign", Arity: -1, Group: "server",
		Flags: Admin | NoScript | NoMulti | Loading | Stale | AllowBusy, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Audit:      AuditAll,
	},
	{
		Name: "cluster.forget", Arity: -2, Group: "server",
		Flags: Admin | NoScript | NoMulti | Loading | Stale | AllowBusy, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Audit:      AuditAll,
	},
	{
		Name: "cluster.recover", Arity: -1, Group: "server",
		Flags: Admin | NoScript | NoMulti | Loading | Stale | AllowBusy, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Audit:      AuditAll,
	},
}
