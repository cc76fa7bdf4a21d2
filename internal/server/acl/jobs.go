package acl

import (
	"slices"

	"github.com/kevydb/kevy/internal/command"
)

// MayDoJob reports whether the user may do what a request does to the whole store. +@all and
// +@admin grant such commands to users whose authors have never heard of them, so the user needs
// the permission that Redis demands for the same job, or a rule with the command's name.
func (u *User) MayDoJob(row *command.Command, args [][]byte) bool {
	if row.Job == command.NoJob || (row.Job == command.Erases && command.OnlyPlans(args)) {
		return true
	}

	// A node must copy the store, also if rename-command has removed the PSYNC of its rules.
	if row.Job == command.Copies && u.LacksForNode() == "" && u.selectors[0].commands.evaluate(find("psync"), nil) {
		return true
	}
	return u.HasByName(row) || slices.ContainsFunc(u.selectors, func(s *selector) bool {
		grants := func(name string) bool { return s.commands.grant(find(name)) }
		switch {
		case !s.commands.evaluate(row, args):
			return false
		case row.Job == command.Copies:
			return grants("psync") || (s.keys.cover(nil, reads) && u.SelectsAll())
		case row.Job == command.Erases:
			return s.keys.cover(nil, writes)
		}
		return grants("psync") || grants("replicaof") || grants("failover")
	})
}

// HasByName reports whether a rule grants the user a command by its name.
func (u *User) HasByName(row *command.Command) bool {
	return slices.ContainsFunc(u.selectors, func(s *selector) bool { return s.commands.grantByName(row) })
}

var jobNeeds = map[command.Job]string{
	command.Copies:   "copying the store needs PSYNC, or reading all keys and databases",
	command.Erases:   "removing history needs writing all keys",
	command.Promotes: "a promotion needs PSYNC, REPLICAOF or FAILOVER",
}

// jobAdvice explains the denial of a command that the user's categories allow.
func (u *User) jobAdvice(row *command.Command) string {
	if row.Job == command.NoJob || !u.has(row) {
		return ""
	}
	return ": " + jobNeeds[row.Job] + ", or the rule +" + row.Name
}

// has reports whether some selector allows a command that clients can use.
func (u *User) has(row *command.Command) bool {
	return slices.ContainsFunc(u.selectors, func(s *selector) bool { return s.commands.grant(row) })
}
