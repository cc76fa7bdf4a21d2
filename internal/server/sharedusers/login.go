package sharedusers

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/acl"
)

// login is how a node logs in to the others, and whether it refuses them without a password.
type login struct {
	User      []byte `json:"user"`
	Hash      string `json:"hash"`
	Protected bool   `json:"protected,omitzero"` // protected-mode
}

func loginOf(cfg *config.Config) login {
	user, password := cfg.ReplicationLogin()
	return login{[]byte(cmp.Or(user, acl.Default)), acl.Hash([]byte(password)), cfg.ProtectedMode}
}

// check returns why a node with this login could not work with the others, or nil. remote says that
// the nodes are on several machines.
func (l login) check(users *acl.Users, remote bool) error {
	account := users.Find(string(l.User))
	switch {
	case account == nil || !account.User().Enabled:
		return fmt.Errorf("it logs in as the user %q", l.User)
	case !account.User().AcceptsHash(l.Hash):
		return fmt.Errorf("it logs in as %q with a password that this user would not have", l.User)
	case account.User().LacksForNode() != "":
		return fmt.Errorf("its user %q would lack the permission %s", l.User, account.User().LacksForNode())
	case remote && l.Protected && users.Default().User().NoPassword:
		return errors.New("its protected mode refuses other machines while the default user has no password")
	}
	return nil
}

// checkLogins returns an error if new users lock out a node that the present ones let in.
func checkLogins(present, next *acl.Users, nodes []answer, logins map[string]login) error {
	remote := false
	for i := range nodes {
		remote = remote || isRemote(nodes[i].Host)
	}
	for i := range nodes {
		l := logins[nodes[i].ID]
		if err := l.check(next, remote); err != nil && l.check(present, remote) == nil {
			return fmt.Errorf("this would lock out the node %s: %w. First give each node its new login with CONFIG SET "+
				"masteruser and masterauth. Start or forget a node that is down", nodes[i].Addr(), err)
		}
	}
	return nil
}

func isRemote(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host != "localhost" && (err != nil || !ip.IsLoopback())
}

// loginsOf returns the login of each node. A node that has not answered has the login that the last
// set knows, or else that of this node.
func loginsOf(nodes []answer, last *set, own login) map[string]login {
	logins := map[string]login{}
	for i := range nodes {
		n := &nodes[i]
		l, known := n.Login, n.err == nil
		if !known && last != nil {
			l, known = last.Logins[n.ID]
		}
		if !known || n.self {
			l = own
		}
		logins[n.ID] = l
	}
	return logins
}

// CheckConfig returns the error of a CONFIG SET that would lock this node out of the others.
func (s *Sharer) CheckConfig(next *config.Config) error {
	if s.current() == nil {
		return nil
	}
	remote := false
	if j := s.joined.Load(); j != nil && j.Node.Record() != nil {
		for _, p := range j.Node.Record().Nodes {
			remote = remote || isRemote(p.Host)
		}
	}
	users := s.o.Users
	if err := loginOf(next).check(users, remote); err != nil && loginOf(s.o.Config()).check(users, remote) == nil {
		return fmt.Errorf("ERR CONFIG SET failed - this would lock this node out: %w. Change the shared users first", err)
	}
	return nil
}
