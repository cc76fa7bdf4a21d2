package acl

import "strings"

// nodeCommands stand for what a node of a replica group can do to the others: it copies all data,
// takes over as the primary, and so decides what clients read.
var nodeCommands = strings.Fields("repl.hello repl.check repl.snapshot repl.fetch repl.pull repl.ack repl.takeover " +
	"failover config|set acl|setuser")

// LacksForNode returns a rule that the user needs to log in as a node of a replica group, or "" if
// none is missing. Only the root selector counts.
func (u *User) LacksForNode() string {
	if u.Unrestricted {
		return ""
	}
	root := u.selectors[0]
	for _, name := range nodeCommands {
		if !root.commands.evaluate(find(name), nil) {
			return "+" + name
		}
	}
	switch {
	case !root.keys.all:
		return "~*"
	case !root.channels.all:
		return "&*"
	}
	return ""
}
