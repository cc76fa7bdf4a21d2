package server

import (
	"context"
	"slices"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/sharedusers"
	"github.com/kevydb/kevy/resp"
)

func registerACL(r registry) {
	r["acl|cat"] = func(s *session, args [][]byte) { acl.Cat(s.w, args) }
	r["acl|deluser"] = aclChange
	r["acl|dryrun"] = func(s *session, args [][]byte) { s.srv.access.users.DryRun(s.w, args) }
	r["acl|genpass"] = func(s *session, args [][]byte) { acl.GenPass(s.w, args) }
	r["acl|getuser"] = func(s *session, args [][]byte) { s.srv.access.users.GetUser(s.w, args) }
	r["acl|list"] = func(s *session, _ [][]byte) {
		s.replyUsers(func(u *acl.User) string { return "user " + u.Name + " " + acl.AsListed(u.String()) })
	}
	r["acl|load"] = aclChange
	r["acl|log"] = func(s *session, args [][]byte) { s.srv.access.log.Command(s.w, args, s.srv.eng.Now()) }
	r["acl|save"] = aclSave
	r["acl|setuser"] = aclChange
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

// aclChange is ACL SETUSER, DELUSER or LOAD.
func aclChange(s *session, args [][]byte) {
	a := &s.srv.access
	if a.shared.On() {
		s.changeSharedUsers(args)
		return
	}
	start := len(s.w.Buf)
	if a.enforce(a.users.Command(s.w, args, s.srv.config().ACLFile), s) {
		s.closeAfterReply()
	}
	if isName(args[1], "load") && s.w.Buf[start] != '-' {
		a.warnOfLostPassword()
	}
}

// changeSharedUsers runs a command that changes or saves the users of all nodes.
func (s *session) changeSharedUsers(args [][]byte) {
	if s.multi.running {
		s.w.Error(sharedusers.MsgInTransaction)
		return
	}
	srv, cmd, r := s.srv, s.cmd, &sharedusers.Request{Args: longcopy.CloneArgs(args)}
	r.Allowed = func() bool { return s.scriptMay(cmd, r.Args) && slices.Contains(srv.clients.all(), s) }
	r.Changed = func(changes []acl.Change) {
		if srv.access.enforce(changes, s) {
			s.after = append(s.after, s.conn.CloseAfterReply)
		}
	}
	r.SetPassword = func(password string) {
		srv.cfgMu.Lock()
		defer srv.cfgMu.Unlock()
		next := srv.config().Clone()
		next.RequirePass = password
		srv.cfg.Store(next)
	}
	s.administer(recordLimit, func(ctx context.Context, w *resp.Writer) { srv.access.shared.Change(ctx, w, r) })
}

// load reads the users at the start.
func (a *access) load() (err error) {
	defer a.changed()
	if err := loadUsers(a.users, a.srv.config()); err != nil {
		return config.Wrong(err)
	}
	a.shared, err = sharedusers.New(sharedusers.Options{
		Config: a.srv.config, Users: a.users, Logger: a.srv.log, Hold: a.srv.group.setHold,
		Changed: func(changes []acl.Change) { a.enforce(changes, nil) },
	})
	a.warnOfLostPassword()
	a.openAtStart = a.users.Default().User().Open()
	a.gains.Tell(a.srv.log, a.users.All())
	return err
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

// warnOfLostPassword logs that clients need no password, if the settings make that a danger.
func (a *access) warnOfLostPassword() {
	if a.users.Default().User().Open() {
		a.srv.config().WarnOfOpenAccess(a.srv.log)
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

// aclSave is ACL SAVE.
func aclSave(s *session, args [][]byte) {
	if shared := s.srv.access.shared; shared.Sharing() {
		s.changeSharedUsers(args)
	} else if shared.SaveHere(s.w) {
		s.w.OK()
	}
}
