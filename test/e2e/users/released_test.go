package users

import (
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// TestSharedUsersOfARelease upgrades a group that shares its users. Each version changes them while
// the group is mixed, and all nodes know all users throughout.
func TestSharedUsersOfARelease(t *testing.T) {
	tier.Full(t)
	o := sharing(t)
	now, err := proc.Kevy()
	must(t, err)
	o.Binary = proc.Release{Commit: "3476c82"}.Build(t)
	g := group.Start(t, o)
	var users []string
	add := func(n *group.Node, user string) {
		waitShared(g.Nodes...)
		change(n, "OK", "ACL SETUSER "+user+" on >pw ~* +@all")
		users = append(users, user)
		for _, name := range users {
			wantLogin(t, true, name, "pw", g.Nodes...)
		}
	}
	for _, n := range g.Nodes {
		add(n, "old-"+n.Name)
		n.Stop()
		n.Binary = now
		n.Start()
		write(g, n.Name)
		change(n, "group_problems:0", "INFO group")
		add(n, "new-"+n.Name)
	}
}
