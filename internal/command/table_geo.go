package command

// geoCommands has the rows of the group "geo".
var geoCommands = []*Command{
	{
		Name: "geoadd", Arity: -5, Group: "geo",
		Flags:      Write | DenyOOM,
		Categories: "write geo slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RW", "update"}, BeginIndex: 1, Step: 1}},
		Plan:       planGeoAdd,
	},
	{
		Name: "geopos", Arity: -2, Group: "geo",
		Flags:      ReadOnly,
		Categories: "read geo slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planGeoPos,
	},
	{
		Name: "geodist", Arity: -4, Group: "geo",
		Flags:      ReadOnly,
		Categories: "read geo slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planGeoDist,
	},
	{
		Name: "geohash", Arity: -2, Group: "geo",
		Flags:      ReadOnly,
		Categories: "read geo slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planGeoHash,
	},
	{
		Name: "geosearch", Arity: -7, Group: "geo",
		Flags:      ReadOnly,
		Categories: "read geo slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planGeoSearch,
	},
	{
		Name: "geosearchstore", Arity: -8, Group: "geo",
		Flags:      Write | DenyOOM,
		Categories: "write geo slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"OW", "update"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"RO", "access"}, BeginIndex: 2, Step: 1,
		}},
		Plan:   planGeoSearchStore,
		events: events{class: EventZSet, name: "geosearchstore", traits: storesResult | alsoReads},
	},
	{
		Name: "georadius", Arity: -6, Group: "geo",
		Flags:      Write | DenyOOM | MovableKeys,
		Categories: "write geo slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"OW", "update"}, Keyword: "STORE", StartFrom: 6, Step: 1,
		}, {
			Flags: []string{"OW", "update"}, Keyword: "STOREDIST", StartFrom: 6, Step: 1,
		}},
		Keys:   geoStoreKeys,
		Plan:   planGeoRadius,
		events: events{class: EventZSet, name: "georadiusstore", traits: storesResult | alsoReads},
	},
	{
		Name: "georadius_ro", Arity: -6, Group: "geo",
		Flags:      ReadOnly,
		Categories: "read geo slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planGeoRadiusRO,
	},
	{
		Name: "georadiusbymember", Arity: -5, Group: "geo",
		Flags:      Write | DenyOOM | MovableKeys,
		Categories: "write geo slow",
		KeySpecs: []KeySpec{{
			Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1,
		}, {
			Flags: []string{"OW", "update"}, Keyword: "STORE", StartFrom: 5, Step: 1,
		}, {
			Flags: []string{"OW", "update"}, Keyword: "STOREDIST", StartFrom: 5, Step: 1,
		}},
		Keys:   geoStoreKeys,
		Plan:   planGeoRadiusByMember,
		events: events{class: EventZSet, name: "georadiusstore", traits: storesResult | alsoReads},
	},
	{
		Name: "georadiusbymember_ro", Arity: -5, Group: "geo",
		Flags:      ReadOnly,
		Categories: "read geo slow",
		KeySpecs:   []KeySpec{{Flags: []string{"RO", "access"}, BeginIndex: 1, Step: 1}},
		Plan:       planGeoRadiusByMemberRO,
	},
}
