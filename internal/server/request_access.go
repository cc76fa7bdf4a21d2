package server

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/audit"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/server/nodeport"
	"github.com/kevydb/kevy/internal/server/pubsub"
	"github.com/kevydb/kevy/internal/server/sharedusers"
)

// access is the users with their permissions, and the log of denials. While every user may do
// everything, no command is checked.
type access struct {
	srv    *Server
	users  *acl.Users
	shared *sharedusers.Sharer
	log    acl.Log
	gains  acl.Gains
	denied [acl.DeniedChannel + 1]atomic.Uint64 // denials, by reason
	nodes  atomic.Pointer[nodeport.Port]        // nil outside a replica group

	openAtStart bool // the default user needed no password
}

func (a *access) init(srv *Server) { a.srv, a.users = srv, acl.NewUsers() }

// changed switches the checks of commands on or off, as the users now need them. Nodes whose
// login has become invalid lose their connections.
func (a *access) changed() {
	a.srv.setGate(gateACL, a.users.Restricted())
	a.recheckNodes()
	if exchange := a.srv.joined().messages; exchange != nil {
		exchange.UsersChanged()
	}
}

// setAccount makes a the session's user.
func (s *session) setAccount(a *acl.Account) {
	s.account.Store(a)
	s.user = a.User().Name
	s.updateAuthor()
}

// UserName implements audit.Client.
func (s *session) UserName() string { return s.account.Load().User().Name }

// beginAs makes the default user the session's user. If that user needs a password, the client has
// to log in first.
func (s *session) beginAs() {
	a := s.srv.access.users.Default()
	s.setAccount(a)
	if !a.User().Open() {
		s.requireAuth()
	}
}

// mustLogin reports whether the client has to log in before it may run most commands.
func (s *session) mustLogin() bool {
	return s.gate&gateAuth != 0 && !s.srv.access.users.Default().User().Open()
}

// noteDenied counts a denial and adds it to ACL LOG.
func (s *session) noteDenied(why acl.Reason, where acl.Context, user, object string) {
	i := s.own()
	s.srv.access.note(why, where, user, object, &i)
}

// note is noteDenied for a client that may have no session.
func (a *access) note(why acl.Reason, where acl.Context, user, object string, i *clientinfo.Info) {
	a.denied[why].Add(1)
	if why == acl.DeniedAuth {
		a.srv.audit.FailedLogin(user, a.users.Find(user) != nil, i.Addr)
	}
	now := time.Now()
	a.log.Add(acl.Entry{
		Reason: why, Context: where, Object: object, Username: user, Client: i.Line(now), Updated: now.UnixMilli(),
	})
}

// context returns where the session's commands come from, for ACL LOG.
func (s *session) context() acl.Context {
	if s.multi.on {
		return acl.InMulti
	}
	return acl.TopLevel
}

// decide checks a request, and counts and logs a denial. at is the position in args of the key or
// channel that was denied.
func (s *session) decide(cmd *command.Command, args [][]byte, where acl.Context) (u *acl.User, why acl.Reason, at int) {
	u = s.account.Load().User()
	why, at = u.Check(cmd, args)
	if why != acl.Granted {
		object := cmd.Name
		if why != acl.DeniedCommand {
			object = string(args[at])
		}
		s.noteDenied(why, where, u.Name, object)
		s.srv.audit.Command(cmd, nil, audit.Denied, s)
	}
	return u, why, at
}

// permitted reports whether the user may run a request. If not, it replies the error.
func (s *session) permitted(cmd *command.Command, args [][]byte) bool {
	u, why, at := s.decide(cmd, args, s.context())
	if why != acl.Granted {
		s.refuse(cmd, "NOPERM "+u.Explain(why, cmd, args, at, false))
		return false
	}
	if bad := sortDenied(u, cmd, args); bad != "" && !s.multi.on {
		s.srv.stats.ErrorReply(bad)
		s.w.Error(bad)
		return false
	}
	return true
}

// queuedPermitted returns the error for a queued command that the user may not run, or "". EXEC
// asks for each command, because permissions may have changed since it was queued.
func (s *session) queuedPermitted(cmd *command.Command, args [][]byte) string {
	const text = "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"The user now has "
	u, why, _ := s.decide(cmd, args, acl.InMulti)
	switch why {
	case acl.Granted:
		return sortDenied(u, cmd, args)
	case acl.DeniedKey:
		return text + "no permission to touch the specified keys"
	case acl.DeniedChannel:
		return text + "no permission to access one of the channels used as arguments to the command"
	}
	return text + "no permission to execute the command or subcommand"
}

// scriptPermitted returns the error for a command of a script that the user may not run, or "".
func (s *session) scriptPermitted(cmd *command.Command, args [][]byte) string {
	u, why, at := s.decide(cmd, args, acl.InScript)
	if why != acl.Granted {
		return "ACL failure in script: " + u.Explain(why, cmd, args, at, false)
	}
	return sortDenied(u, cmd, args)
}

// scriptMay answers redis.acl_check_cmd.
func (s *session) scriptMay(cmd *command.Command, args [][]byte) bool {
	why, _ := s.account.Load().User().Check(cmd, args)
	return why == acl.Granted
}

// msgDatabaseDenied refuses a command that would reach a database which the session may not use.
const msgDatabaseDenied = "NOPERM No permissions to access a database"

// usableDBs returns a function that reports whether the session may use a database. It returns nil
// if the session may use all databases. Every command of kevy that reaches another database without
// SELECT must ask this function.
//
// A session may use database 0, where every connection begins, the database that it has selected,
// and those that its user may select. The function keeps the permissions of this moment, and any
// goroutine may call it.
func (s *session) usableDBs() func(db int) bool { return usableDBsOf(s.account.Load().User(), s.db) }

// usableDBsOf is usableDBs for a user and the database that the session has selected.
func usableDBsOf(user *acl.User, selected int) func(db int) bool {
	if user.Unrestricted || user.SelectsAll() {
		return nil
	}
	return func(db int) bool { return db == 0 || db == selected || user.MaySelect(db) }
}

// sortDenied returns the error for options of SORT that read keys which the request does not name,
// or "". Users who may read all keys may use these options.
func sortDenied(u *acl.User, cmd *command.Command, args [][]byte) string {
	if cmd.Name != "sort" && cmd.Name != "sort_ro" || u.ReadsAll(cmd, args) {
		return ""
	}
	for i := 2; i < len(args); i++ {
		left := len(args) - 1 - i
		switch {
		case isName(args[i], "limit") && left >= 2:
			i += 2
		case isName(args[i], "store") && left >= 1:
			i++
		case isName(args[i], "get") && left >= 1:
			return "ERR GET option of SORT denied due to insufficient ACL permissions."
		case isName(args[i], "by") && left >= 1:
			i++
			if bytes.IndexByte(args[i], '*') >= 0 {
				return "ERR BY option of SORT denied due to insufficient ACL permissions."
			}
		}
	}
	return ""
}

// closeIfSubscribed closes a connection with subscriptions that its user's new rules forbid.
func (s *session) closeIfSubscribed(account *acl.Account) {
	s.conn.Post(func() {
		channels := append(s.subs.Names(pubsub.Channel), s.subs.Names(pubsub.Shard)...)
		patterns := s.subs.Names(pubsub.Pattern)
		if s.account.Load() == account && len(channels)+len(patterns) > 0 && !account.User().MayKeep(channels, patterns) {
			s.conn.Close()
		}
	})
}

// enforce applies changes of the users to the connections. It leaves the session by open for its
// reply, and reports whether that session must be closed. by may be nil.
func (a *access) enforce(changes []acl.Change, by *session) (ends bool) {
	a.changed()

	// ACL LOAD changes all users, so the clients are visited once for all changes.
	var users []*acl.User
	concerned := map[*acl.Account]acl.Change{}
	for _, change := range changes {
		users = append(users, change.Account.User())
		if change.Ends {
			a.users.End(change.Account)
		}
		if change.Ends || (change.Before != nil && !change.Before.KeepsChannels(change.Account.User())) {
			concerned[change.Account] = change
		}
	}
	a.gains.Tell(a.srv.log, users)
	if len(concerned) == 0 {
		return false
	}

	for _, c := range a.srv.clients.all() {
		switch change, ok := concerned[c.account.Load()]; {
		case !ok: // another user's client
		case !change.Ends:
			c.closeIfSubscribed(change.Account)
		case c == by:
			a.srv.clients.remove(c)
			ends = true
		default:
			a.srv.clients.remove(c)
			c.conn.Close()
			c.work.stopWaiting()
		}
	}
	return ends
}
