package sharedusers

import (
	"fmt"
	"maps"
	"slices"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/server/acl"
)

// overruled is the part of a node's configuration that the shared users have replaced at its start.
// Later changes only remove from it, because they are what an administrator has asked for. It never
// changes in place.
type overruled struct {
	users    map[string]string // by name, as configured: see describeNamed
	password string            // the hash of a requirepass that does not work, or empty
}

// compare returns what the shared users overrule.
func compare(configured, shared *acl.Users, cfg *config.Config) *overruled {
	o := overruled{users: map[string]string{}}
	for _, u := range slices.Concat(configured.All(), shared.All()) {
		o.users[u.Name] = describeNamed(configured, u.Name)
	}

	// An ACL file overrules requirepass too, with or without sharing.
	hash := acl.Hash([]byte(cfg.RequirePass))
	if slices.Contains(configured.Default().User().Passwords, hash) {
		o.password = hash
	}
	return o.remaining(shared)
}

// remaining returns the part of o that the shared users still differ from.
func (o *overruled) remaining(shared *acl.Users) *overruled {
	rest := &overruled{users: maps.Clone(o.users)}
	maps.DeleteFunc(rest.users, func(name, configured string) bool { return describeNamed(shared, name) == configured })
	if u := shared.Default().User(); u.Enabled && !u.AcceptsHash(o.password) {
		rest.password = o.password
	}
	return rest
}

// describeNamed describes a user of a table. It returns "" if there is no such user.
func describeNamed(users *acl.Users, name string) string {
	if account := users.Find(name); account != nil {
		return describe(account.User())
	}
	return ""
}

// Amend adds to a status what is wrong with the node's users, and returns the status.
func (s *Sharer) Amend(status *replgroup.Status) *replgroup.Status {
	if o := s.overruled.Load(); o != nil && s.Sharing() {
		s.addDifferences(status, o)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	status.Add(s.troubles...)
	return status
}

// mostNamed is how many users a note names.
const mostNamed = 10

// addDifferences adds to a status where the node's settings and the shared users disagree.
func (s *Sharer) addDifferences(status *replgroup.Status, o *overruled) {
	cfg := s.o.Config()
	switch err := loginOf(cfg).check(s.o.Users, false); {
	case err != nil: // it is the cause of the other problems, so it comes first
		p := health.Problemf(health.SettingsDiffer, "The stored shared users refuse this node's own settings: %v. A restart "+
			"changes no shared user. Send each node CONFIG SET masterauth with the former password, or restart it with its "+
			"former settings. Then change the password as docs/guides/security.md says. If the former one is lost, "+
			"restart all nodes with cluster-share-users no.", err)
		status.List = health.ListOf(append([]health.Problem{p}, status.Details...)...)
	case cfg.RequirePass != "" && s.o.Users.Default().User().Open():
		status.Add(health.Problemf(health.SettingsDiffer, "This node has requirepass, but the shared "+
			"default user needs no password: give all nodes that password, and run CONFIG SET requirepass on one."))
	case o.password != "":
		status.Add(health.Problemf(health.SettingsDiffer, "This node's requirepass does not work, because the stored "+
			"shared users have another password. Change that one as docs/guides/security.md says, or restart the node "+
			"with it."))
	}

	// After ACL SETUSER and a restart this is normal, so it is no problem.
	if names := slices.Sorted(maps.Keys(o.users)); len(names) > 0 {
		status.Notes = append(status.Notes, fmt.Sprintf("The stored shared users have replaced those of this node's "+
			"configuration, and differ in %q. To apply the configuration, use ACL SETUSER, DELUSER or LOAD. To keep "+
			"the stored users, put the lines of ACL LIST into the configuration.", names[:min(len(names), mostNamed)]))
	}
}
