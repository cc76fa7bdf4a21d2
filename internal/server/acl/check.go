package acl

import (
	"slices"

	"github.com/kevydb/kevy/internal/command"
)

// Reason says why a request was denied.
type Reason int

// The reasons, in the order in which a request is checked.
const (
	Granted Reason = iota
	DeniedAuth
	DeniedCommand
	DeniedKey
	DeniedChannel
)

// String returns the reason as ACL LOG shows it.
func (r Reason) String() string {
	return [...]string{"granted", "auth", "command", "key", "channel"}[r]
}

// Check decides about a request. at is the position in args of the key or channel that was denied.
// If all selectors refuse, the result is that of the one that got furthest.
func (u *User) Check(row *command.Command, args [][]byte) (why Reason, at int) {
	if u.Unrestricted {
		return Granted, 0
	}
	if !u.MayDoJob(row, args) {
		return DeniedCommand, 0
	}

	// Finding the keys costs more than the rest, and many users may use all of them.
	var room [8]demand
	demands := room[:0]
	if !u.usesAllKeys {
		demands = appendKeyDemands(demands, row, args)
	}
	demands = appendChannelDemands(demands, row, args)

	furthest := -1
	for _, s := range u.selectors {
		if s.commands.allow(row, args) {
			furthest = max(furthest, s.meets(demands))
		}
	}
	switch furthest {
	case -1:
		return DeniedCommand, 0
	case len(demands):
		return Granted, 0
	}
	return demands[furthest].denial()
}

// meets returns how many demands the selector meets before it refuses one.
func (s *selector) meets(demands []demand) int {
	for i := range demands {
		var ok bool
		switch d := &demands[i]; d.kind {
		case oneKey:
			ok = s.keys.allow(d.name, d.access)
		case keysWithPrefix:
			ok = s.keys.cover(d.name, d.access)
		case oneChannel, channelPattern:
			ok = s.channels.allow(d.name, d.kind == channelPattern)
		}
		if !ok {
			return i
		}
	}
	return len(demands)
}

// MayRead reports whether one of the user's selectors lets commands read a key.
func (u *User) MayRead(key []byte) bool {
	return slices.ContainsFunc(u.selectors, func(s *selector) bool { return s.keys.allow(key, reads) })
}

// ReadsAll reports whether the user may run a request and read every key with it, also keys that
// the request does not name. SORT needs that for its options BY and GET.
func (u *User) ReadsAll(row *command.Command, args [][]byte) bool {
	return u.Unrestricted || slices.ContainsFunc(u.selectors, func(s *selector) bool {
		if !s.keys.cover(nil, reads) || !s.commands.allow(row, args) {
			return false
		}
		demands := appendKeyDemands(nil, row, args)
		return s.meets(demands) == len(demands)
	})
}

// Explain returns the text of a denial. With verbose it names the key or channel, as ACL DRYRUN
// does.
func (u *User) Explain(why Reason, row *command.Command, args [][]byte, at int, verbose bool) string {
	switch {
	case why == DeniedCommand:
		return "User " + u.Name + " has no permissions to run the '" + row.Name + "' command" + u.jobAdvice(row)
	case verbose:
		return "User " + u.Name + " has no permissions to access the '" + string(args[at]) + "' " + why.String()
	}
	return "No permissions to access a " + why.String()
}
