package server

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/acl"
)

func registerACL(r registry) {
	r["acl|cat"] = func(s *session, args [][]byte) { acl.Cat(s.w, args) }
	r["acl|deluser"] = aclDelUser
	r["acl|dryrun"] = func(s *session, args [][]byte) { s.srv.access.users.DryRun(s.w, args) }
	r["acl|genpass"] = func(s *session, args [][]byte) { acl.GenPass(s.w, args) }
	r["acl|getuser"] = func(s *session, args [][]byte) { s.srv.access.users.GetUser(s.w, args) }
	r["acl|help"] = func(s *session, args [][]byte) { command.ReplyHelp(s.w, args[0], acl.Help) }
	r["acl|list"] = func(s *session, _ [][]byte) {
		s.replyUsers(func(u *acl.User) string { return "user " + u.Name + " " + u.String() })
	}
	r["acl|load"] = aclLoad
	r["acl|log"] = func(s *session, args [][]byte) { s.srv.access.log.Command(s.w, args, s.srv.eng.Now()) }
	r["acl|save"] = aclSave
	r["acl|setuser"] = aclSetUser
	r["acl|users"] = func(s *session, _ [][]byte) { s.replyUsers(func(u *acl.User) string { return u.Name }) }
	r["acl|whoami"] = func(s *session, _ [][]byte) { s.w.BulkString(s.user) }
}

func (s *session) replyUsers(show func(*acl.User) string) {
	users := s.srv.access.users.All()
	s.w.Array(len(users))
	for _, u := range users {
		s.w.BulkString(show(u))
	}
}

func aclSetUser(s *session, args [][]byte) {
	rules := make([]string, 0, len(args)-3)
	for _, a := range args[3:] {
		rules = append(rules, string(a))
	}
	a := &s.srv.access
	account, before, err := a.users.Set(string(args[2]), rules)
	if err != nil {
		s.w.Error("ERR " + err.Error())
		return
	}
	a.changed()
	a.killSubscribers(account, before)
	s.w.OK()
}

func aclDelUser(s *session, args [][]byte) {
	for _, name := range args[2:] {
		if string(name) == acl.Default {
			s.w.Error("ERR The 'default' user cannot be removed")
			return
		}
	}

	a := &s.srv.access
	var gone []*acl.Account
	for _, name := range args[2:] {
		if account := a.users.Delete(string(name)); account != nil {
			gone = append(gone, account)
		}
	}

	a.changed()
	s.killClients(gone)
	s.w.Int(int64(len(gone)))
}

// load reads the users at the start.
func (a *access) load() error {
	defer a.changed()
	if err := loadUsers(a.users, a.srv.config()); err != nil {
		return err
	}
	a.warnOfLostPassword()
	return nil
}

// loadUsers reads the users from the ACL file, or from the configuration if there is no such file.
func loadUsers(users *acl.Users, cfg *config.Config) error {
	if cfg.ACLFile != "" {
		_, err := users.Load(cfg.ACLFile)
		return err
	}
	declared := make([]acl.Declaration, len(cfg.Users))
	for i, u := range cfg.Users {
		declared[i] = acl.Declaration(u)
	}
	return users.Define(declared)
}

// warnOfLostPassword logs that the users have overruled requirepass. Redis does the same, but
// silently: an ACL file without the default user leaves the server open.
func (a *access) warnOfLostPassword() {
	if a.srv.config().RequirePass != "" && a.users.Default().User().Open() {
		a.srv.log.Warn("requirepass has no effect, and clients need no password: the default user is defined by " +
			"aclfile or users; give it a password there")
	}
}

// configured returns the users for the configuration file. It returns none if the users are in the
// ACL file, or if they are just those of a new server.
func (a *access) configured(cfg *config.Config) []config.User {
	initial := acl.NewUsers()
	initial.SetPassword(cfg.RequirePass)
	lines := a.users.Lines()
	if cfg.ACLFile != "" || slices.Equal(lines, initial.Lines()) {
		return nil
	}
	return config.UsersOf("ACL LIST", lines)
}

func aclLoad(s *session, _ [][]byte) {
	path, a := s.srv.config().ACLFile, &s.srv.access
	if path == "" {
		s.w.Error("ERR " + errNoACLFile.Error())
		return
	}
	gone, err := a.users.Load(path)
	if _, wrong := errors.AsType[acl.DeclarationErrors](err); wrong {
		err = fmt.Errorf("%w. WARNING: ACL errors detected, no change to the previously active ACL rules was performed", err)
	}
	if err != nil {
		s.w.Error("ERR " + err.Error())
		return
	}
	a.changed()
	a.warnOfLostPassword()
	s.killClients(gone)
	s.w.OK()
}

func aclSave(s *session, _ [][]byte) {
	path, a := s.srv.config().ACLFile, &s.srv.access
	if path == "" {
		s.w.Error("ERR " + errNoACLFile.Error())
		return
	}
	if err := a.users.Save(path); err != nil {
		s.srv.log.Warn("ACL SAVE failed", "error", err)
		s.w.Error("ERR There was an error trying to save the ACLs. Please check the server logs for more information")
		return
	}
	s.w.OK()
}
