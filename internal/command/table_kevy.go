package command

// prefixCommands has the commands on all keys with a prefix.
var prefixCommands = []*Command{
	{
		Name: "prefix.stats", Arity: 2, Group: "prefix",
		Flags: ReadOnly | Slow, Scope: ScopeAll,
		Categories: "keyspace read slow",
		Plan:       planPrefixStats,
	},
	{
		Name: "prefix.digest", Arity: -2, Group: "prefix",
		Flags: ReadOnly | Slow, Scope: ScopeAll,
		Categories: "keyspace read slow",
		Plan:       planPrefixDigest,
	},
}

// snapshotCommands has the commands on snapshot sets, except SAVE, BGSAVE and LASTSAVE.
var snapshotCommands = []*Command{
	{
		Name: "snapshot.prune", Arity: -1, Group: "server",
		Flags: Admin | NoScript | NoMulti | Slow, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Job:        Erases, Audit: AuditAll,
	},
}

// feedCommands has the commands that read the change log.
var feedCommands = []*Command{
	{
		Name: "feed.shards", Arity: 1, Group: "feed",
		Flags: ReadOnly | Fast, Scope: ScopeNone,
		Categories: "read fast",
	},
	{
		Name: "feed.tail", Arity: 2, Group: "feed",
		Flags: ReadOnly | Fast, Scope: ScopeNone,
		Categories: "read fast",
	},
	{
		Name: "feed.read", Arity: -4, Group: "feed",
		Flags: ReadOnly | Blocking | Slow, Scope: ScopeNone,
		Categories: "read slow blocking",
	},
	{
		Name: "feed.follow", Arity: -2, Group: "feed",
		// The scope holds in a transaction. Alone, FEED.FOLLOW locks the shards only to find their tails.
		Flags: ReadOnly | Blocking | NoScript | Slow, Scope: ScopeAll,
		Categories: "read slow blocking",
	},
	{
		Name: "feed.scan", Arity: -3, Group: "feed",
		// The scope holds in a transaction. Alone, FEED.SCAN only locks the shard it reads, to take a
		// view.
		Flags: ReadOnly | Slow, Scope: ScopeAll,
		Categories: "read slow",
	},
	{
		Name: "feed.info", Arity: -1, Group: "feed",
		Flags: ReadOnly, Scope: ScopeNone,
		Categories: "read slow",
	},
}

// pastCommands has the commands on earlier states. They don't run in transactions and scripts,
// because they would hold the locks for long.
var pastCommands = []*Command{
	{
		// The command that it runs is checked by itself, with its keys.
		Name: "past.at", Arity: -3, Group: "past",
		Flags: ReadOnly | NoScript | NoMulti | Slow, Scope: ScopeNone,
		Categories: "read slow",
	},
	{
		Name: "past.log", Arity: -2, Group: "past",
		Flags: ReadOnly | NoScript | NoMulti | Slow, Scope: ScopeNone,
		Categories: "read slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
	},
	{
		Name: "past.diff", Arity: -3, Group: "past",
		Flags: ReadOnly | NoScript | NoMulti | Slow, Scope: ScopeNone,
		Categories: "keyspace read slow",
	},
	{
		Name: "past.activity", Arity: -1, Group: "past",
		Flags: ReadOnly | NoScript | NoMulti | Slow, Scope: ScopeNone,
		Categories: "read slow",
	},
	{
		Name: "past.info", Arity: -1, Group: "past",
		Flags: ReadOnly | NoScript | NoMulti | Slow, Scope: ScopeNone,
		Categories: "read slow",
	},
	{
		Name: "past.point", Arity: -2, Group: "past",
		Flags: ReadOnly | NoScript | NoMulti | Slow, Scope: ScopeNone,
		Categories: "read slow",
	},
	{
		Name: "past.help", Arity: 1, Group: "past",
		Flags: Loading | Stale, Scope: ScopeNone,
		Categories: "slow",
	},
	{
		Name: "past.restore", Arity: -4, Group: "past",
		Flags: Write | NoScript | NoMulti | Slow, Scope: ScopeNone,
		Categories: "keyspace write slow dangerous",
		Audit:      AuditKeywords,
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "update"}, Keyword: "KEY", StartFrom: 2, LastKey: -1, Step: 1,
		}},
		Keys: pastRestoreKeys,
	},
	{
		Name: "past.undo", Arity: -1, Group: "past",
		Flags: Write | NoScript | NoMulti | Slow, Scope: ScopeNone,
		Categories: "keyspace write slow dangerous",
		Audit:      AuditKeywords, Secret: &Secret{After: map[string]int{"writepassword": 1}},
	},
	{
		Name: "past.forget", Arity: -3, Group: "past",
		Flags: Admin | NoScript | NoMulti | Slow, Scope: ScopeNone,
		Categories: "admin slow dangerous",
		Job:        Erases, Audit: AuditKeywords,
	},
	{
		Name: "past.progress", Arity: -1, Group: "past",
		Flags: NoScript | Fast, Scope: ScopeNone,
		Categories: "keyspace fast",
	},
}
