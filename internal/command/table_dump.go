package command

// migrateKeys finds the keys of MIGRATE: the third argument or, if that is empty, the arguments
// after KEYS.
func migrateKeys(args [][]byte, pos []int) ([]int, bool) {
	for i := 6; i < len(args); i++ {
		switch {
		case isWord(args[i], "auth"):
			i++
		case isWord(args[i], "auth2"):
			i += 2
		case isWord(args[i], "keys") && len(args[3]) == 0:
			for k := i + 1; k < len(args); k++ {
				pos = append(pos, k)
			}
			return pos, true
		}
	}
	return append(pos, 3), true
}

// dumpCommands has the rows for values in the format of RDB files.
var dumpCommands = []*Command{
	{
		Name: "dump", Arity: 2, Group: "generic",
		Flags:      ReadOnly,
		Categories: "keyspace read slow",
		Tips:       []string{"nondeterministic_output"},
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planDump,
	},
	{
		Name: "migrate", Arity: -6, Group: "generic",
		// No scope: the server sends the keys to another server, and must not hold a lock meanwhile.
		Flags: Write | MovableKeys, Scope: ScopeNone,
		Categories: "keyspace write slow dangerous",
		Secret:     &Secret{After: map[string]int{"auth": 1, "auth2": 2}},
		Tips:       []string{"nondeterministic_output"},
		KeySpecs: []KeySpec{{
			Flags: []string{"RW", "access", "delete"}, BeginIndex: 3, Step: 1,
		}, {
			Flags: []string{"RW", "access", "delete", "incomplete"}, Keyword: "KEYS", StartFrom: -2, LastKey: -1, Step: 1,
		}},
		Keys: migrateKeys,
	},
	{
		Name: "restore", Arity: -4, Group: "generic",
		Flags:      Write | DenyOOM,
		Categories: "keyspace write slow dangerous",
		KeySpecs:   []KeySpec{{Flags: []string{"OW", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planRestore,
		events:     events{class: EventGeneric, name: "restore", traits: makesKey},
	},
	{
		Name: "restore-asking", Arity: -4, Group: "server",
		Flags:      Write | DenyOOM | Asking,
		Categories: "keyspace write slow dangerous",
		KeySpecs:   []KeySpec{{Flags: []string{"OW", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planRestore,
		events:     events{class: EventGeneric, name: "restore", traits: makesKey},
	},
}
