package acl

import (
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
)

// Reason says why a request was denied.
type Reason int

// The reasons. If several selectors deny a request, the latest in this list is reported.
const (
	Granted Reason = iota
	DeniedCommand
	DeniedKey
	DeniedAuth
	DeniedChannel
)

func (r Reason) String() string {
	return [...]string{"ok", "command", "key", "auth", "channel"}[r]
}

// Check decides whether the user may run a request. The user may if one selector allows all of it.
// at is the position in args of the key or channel that was denied, or 0.
func (u *User) Check(row *command.Command, args [][]byte) (why Reason, at int) {
	if u.Unrestricted {
		return Granted, 0
	}
	why = DeniedCommand
	var keys []int
	var known bool
	for _, s := range u.selectors {
		if !known && !s.allKeys && row.HasKeys() {
			keys, known = command.KeyPositions(row, args, nil), true
		}
		r, i := s.check(row, args, keys)
		if r == Granted {
			return Granted, 0
		}
		if r > why || r == why && i > at {
			why, at = r, i
		}
	}
	return why, at
}

// check decides whether this selector allows a request. keys are the positions of the request's
// keys in args. The results are those of User.Check.
func (s *selector) check(row *command.Command, args [][]byte, keys []int) (Reason, int) {
	if !s.mayRun(s.decidedBy(row), args) {
		return DeniedCommand, 0
	}

	if !s.allKeys {
		for _, i := range keys {
			flags := row.KeyFlagsAt(args, i)
			if !slices.Contains(flags, "not_key") && !s.mayUse(args[i], accessOf(flags)) {
				return DeniedKey, i
			}
		}
		// Some commands concern keys that the command table does not list.
		for _, key := range debugKeys(row, args) {
			if !s.mayUse(key, reads) {
				return DeniedKey, 1
			}
		}
		if i := s.deniedUndoKey(row, args); i > 0 {
			return DeniedKey, i
		}
		if !s.mayUsePrefixes(row, args) {
			return DeniedKey, min(1, len(args)-1)
		}
	}

	if s.allChannels {
		return Granted, 0
	}
	from, to, isPattern := channelsOf(row, args)
	for i := from; i < to; i++ {
		if !mayListen(s.channels, args[i], isPattern) {
			return DeniedChannel, i
		}
	}
	return Granted, 0
}

// decidedBy returns the command whose permission decides about row. FEED.FOLLOW shows the same
// changes as FEED.READ, so it has that command's permission, unless a rule names it.
func (s *selector) decidedBy(row *command.Command) *command.Command {
	if row.Name != "feed.follow" || slices.Contains(s.rules, "+feed.follow") || slices.Contains(s.rules, "-feed.follow") {
		return row
	}
	return command.Lookup([]byte("feed.read"))
}

// debugKeys returns the keys that a DEBUG command shows. Like Redis, the command table does not
// list them, so COMMAND GETKEYS shows none.
func debugKeys(row *command.Command, args [][]byte) [][]byte {
	if row.Name != "debug" || len(args) < 3 {
		return nil
	}
	switch ascii.Lower(args[1]) {
	case "object", "digest-value":
		return args[2:]
	}
	return nil
}

// mayUsePrefixes decides about commands that show or change all keys with a prefix. For each prefix
// of the request, one rule must allow all its keys.
func (s *selector) mayUsePrefixes(row *command.Command, args [][]byte) bool {
	access := reads
	if row.Flags&command.Write != 0 {
		access |= writes
	}
	return !slices.ContainsFunc(prefixesOf(row, args), func(prefix string) bool { return !s.covers(prefix, access) })
}

// covers reports whether a single rule allows this access to every key with the prefix.
func (s *selector) covers(prefix string, access int) bool {
	return slices.ContainsFunc(s.keys, func(p pattern) bool {
		literal, ok := strings.CutSuffix(p.text, "*")
		return ok && p.access&access == access && !strings.ContainsAny(literal, "*?[\\") && strings.HasPrefix(prefix, literal)
	})
}

// prefixesOf returns the prefixes whose keys a request shows or changes without naming them. The
// empty prefix stands for all keys.
func prefixesOf(row *command.Command, args [][]byte) []string {
	var options int // where the options of a command of the feed begin
	switch {
	case row.Name == "feed.read":
		options = 4
	case row.Name == "feed.follow":
		options = 2
	case row.Name == "feed.scan", row.Name == "past.diff":
		options = 3
	case row.Name == "past.restore" && len(args) > 2 && ascii.EqualFold(args[2], "prefix"):
		options = 2
	case row.Name == "past.undo":
		given, lists, _ := command.UndoOptions(args)
		if _, whole := given["whole"]; whole || len(lists["key"])+len(lists["prefix"]) == 0 {
			return []string{""}
		}
		return lists["prefix"] // for keys see deniedUndoKey
	case row.Name == "debug" && len(args) == 2 && ascii.EqualFold(args[1], "digest"):
		return []string{""}
	case strings.HasPrefix(row.Name, "prefix.") && len(args) > 1:
		return []string{string(args[1])}
	default:
		return nil
	}

	// The options PREFIX of a feed command. Without any, the command shows all keys.
	var prefixes []string
	for i := options; i < len(args)-1; i++ {
		if ascii.EqualFold(args[i], "PREFIX") {
			i++
			prefixes = append(prefixes, string(args[i]))
		}
	}
	if len(prefixes) == 0 {
		return []string{""}
	}
	return prefixes
}

// accessOf returns the kinds of access that the flags of a key stand for.
func accessOf(flags []string) (access int) {
	for _, f := range flags {
		switch f {
		case "access":
			access |= reads
		case "insert", "delete", "update":
			access |= writes
		}
	}
	return access
}

// channelsOf returns which arguments are channels or patterns to publish or subscribe to.
func channelsOf(row *command.Command, args [][]byte) (from, to int, isPattern bool) {
	switch row.Name {
	case "subscribe", "ssubscribe":
		return 1, len(args), false
	case "psubscribe":
		return 1, len(args), true
	case "publish", "spublish":
		return 1, 2, false
	}
	return 0, 0, false
}

// MayRead reports whether one of the user's selectors lets commands read a key.
func (u *User) MayRead(key []byte) bool {
	for _, s := range u.selectors {
		if s.mayUse(key, reads) {
			return true
		}
	}
	return u.Unrestricted
}

// ReadsAll reports whether the user may run a request and read every key with it, also keys that
// the request does not name. SORT needs that for its options BY and GET.
func (u *User) ReadsAll(row *command.Command, args [][]byte) bool {
	if u.Unrestricted {
		return true
	}
	for _, s := range u.selectors {
		if r, _ := s.check(row, args, command.KeyPositions(row, args, nil)); r == Granted && s.readsAll() {
			return true
		}
	}
	return false
}

// Explain returns the text of a denial. With verbose it names the key or channel, as ACL DRYRUN
// does.
func (u *User) Explain(why Reason, row *command.Command, args [][]byte, at int, verbose bool) string {
	what := map[Reason]string{DeniedKey: "key", DeniedChannel: "channel"}[why]
	switch {
	case what == "":
		return "User " + u.Name + " has no permissions to run the '" + row.Name + "' command"
	case verbose:
		return "User " + u.Name + " has no permissions to access the '" + string(args[at]) + "' " + what
	}
	return "No permissions to access a " + what
}

// KeepsChannels reports whether next surely may use all channels that u may use. It compares the
// rules only, so it can return false although next may.
func (u *User) KeepsChannels(next *User) bool {
	rules, all := next.channelRules()
	if all {
		return true
	}
	for _, s := range u.selectors {
		if s.allChannels {
			return false
		}
		for _, c := range s.channels {
			if !slices.Contains(rules, c) {
				return false
			}
		}
	}
	return true
}

func (u *User) channelRules() (rules []string, all bool) {
	for _, s := range u.selectors {
		all = all || s.allChannels
		rules = append(rules, s.channels...)
	}
	return rules, all
}

// MayKeep reports whether the user may stay subscribed to these channels and patterns.
func (u *User) MayKeep(channels, patterns []string) bool {
	rules, all := u.channelRules()
	if all {
		return true
	}
	for _, c := range channels {
		if !mayListen(rules, []byte(c), false) {
			return false
		}
	}
	for _, p := range patterns {
		if !mayListen(rules, []byte(p), true) {
			return false
		}
	}
	return true
}
