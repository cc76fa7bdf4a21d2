package acl

import (
	"slices"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/history/past"
)

// demand is a key or a channel that a request needs.
type demand struct {
	name   []byte
	at     int // the argument that a denial names
	kind   demandKind
	access access
}

type demandKind uint8

const (
	oneKey demandKind = iota
	keysWithPrefix
	oneChannel
	channelPattern
)

func (d *demand) denial() (why Reason, at int) {
	if d.kind == oneKey || d.kind == keysWithPrefix {
		return DeniedKey, d.at
	}
	return DeniedChannel, d.at
}

// appendKeyDemands appends all keys that a request shows or changes.
func appendKeyDemands(list []demand, row *command.Command, args [][]byte) []demand {
	for _, i := range command.KeyPositions(row, args, nil) {
		if flags := row.KeyFlagsAt(args, i); !slices.Contains(flags, "not_key") {
			list = append(list, demand{args[i], i, oneKey, accessOf(flags)})
		}
	}

	need := reads
	if row.Flags&command.Write != 0 {
		need |= writes
	}
	keys, prefixes := unlistedKeys(row, args)
	if len(keys) > 0 {
		places := map[string]int{} // any argument with the same bytes will do
		for i, arg := range args {
			places[string(arg)] = i
		}
		for _, key := range keys {
			list = append(list, demand{key, places[string(key)], oneKey, need})
		}
	}
	for _, prefix := range prefixes {
		list = append(list, demand{prefix, min(1, len(args)-1), keysWithPrefix, need})
	}
	return list
}

// unlistedKeys returns the keys of a request that the command table does not list. The empty prefix
// stands for all keys.
//
// Options are read by the parser that the command itself runs with. Any request that a second
// parser understood differently would get past the check.
func unlistedKeys(row *command.Command, args [][]byte) (keys, prefixes [][]byte) {
	switch row.Name {
	case "feed.read", "feed.follow", "feed.scan":
		if row.ArityOK(len(args)) {
			prefixes = feed.PrefixesOf(row.Name, args)
		}
	case "past.diff":
		prefixes = append(prefixes, past.PrefixOfDiff(args))
	case "past.restore":
		return nil, past.PrefixesOfRestore(args)
	case "past.undo":
		options, lists, _ := command.UndoOptions(args)
		if _, whole := options["whole"]; !whole { // whole transactions may have any keys
			keys, prefixes = asBytes(lists["key"]), asBytes(lists["prefix"])
		}
	case "prefix.stats", "prefix.digest":
		prefixes = args[1:2]
	case "debug":
		if ascii.EqualFold(args[1], "object") || ascii.EqualFold(args[1], "digest-value") {
			return args[2:], nil
		}
		if !ascii.EqualFold(args[1], "digest") {
			return nil, nil
		}
	default:
		return nil, nil
	}
	if len(keys)+len(prefixes) == 0 {
		return nil, [][]byte{nil}
	}
	return keys, prefixes
}

func asBytes(texts []string) (list [][]byte) {
	for _, text := range texts {
		list = append(list, []byte(text))
	}
	return list
}

// accessOf returns the kinds of access that the flags of a key stand for.
func accessOf(flags []string) (need access) {
	for _, f := range flags {
		switch f {
		case "access":
			need |= reads
		case "insert", "delete", "update":
			need |= writes
		}
	}
	return need
}

// appendChannelDemands appends the channels that a request publishes or subscribes to.
func appendChannelDemands(list []demand, row *command.Command, args [][]byte) []demand {
	kind, end := oneChannel, 0
	switch row.Name {
	case "publish", "spublish":
		end = 2
	case "subscribe", "ssubscribe":
		end = len(args)
	case "psubscribe":
		kind, end = channelPattern, len(args)
	}
	for i := 1; i < end; i++ {
		list = append(list, demand{name: args[i], at: i, kind: kind})
	}
	return list
}
