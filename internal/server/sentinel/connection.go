package sentinel

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/server/pubsub"
)

// The commands that concern the connection: the login, CLIENT, INFO and subscriptions.

// toggle returns the handler of a subcommand of CLIENT that is switched by one of two words, and
// has no effect on a port without keys. Libraries send these on every connection.
func toggle(on, off string) func(*session, [][]byte) {
	return func(s *session, args [][]byte) {
		if is(args[2], on) || is(args[2], off) {
			s.w.OK()
		} else {
			s.w.Error(msgSyntax)
		}
	}
}

// users returns the handler that lists the server's users.
func users(show func(*acl.User) string) func(*session, [][]byte) {
	return func(s *session, _ [][]byte) {
		all := s.opts.Server.Users().All()
		s.w.Array(len(all))
		for _, u := range all {
			s.w.BulkString(show(u))
		}
	}
}

func is(arg []byte, word string) bool { return ascii.EqualFold(arg, word) }

// login authenticates the session. If the password is wrong, it replies the error and returns
// false. by is the command.
func (s *session) login(by, user, password []byte) bool {
	account := s.opts.Server.Users().Authenticate(string(user), password)
	if account == nil {
		s.opts.Server.NoteDenied(acl.DeniedAuth, string(user), string(by), s.current())
		s.w.Error(clientinfo.MsgWrongPass)
		return false
	}
	s.account = account
	s.conn.SetAuthenticated(true)
	return true
}

func (s *session) auth(args [][]byte) {
	user := []byte("default")
	switch {
	case len(args) > 3:
		s.w.Error(msgSyntax)
		return
	case len(args) == 3:
		user = args[1]
	case s.opts.Server.Users().Default().User().NoPassword:
		s.w.Error(clientinfo.MsgNoPass)
		return
	}
	if s.login(args[0], user, args[len(args)-1]) {
		s.w.OK()
	}
}

// hello is HELLO [version [AUTH user password] [SETNAME name]].
func (s *session) hello(args [][]byte) {
	h, bad := clientinfo.ParseHello(args)
	if bad != "" {
		s.w.Error(bad)
		return
	}
	if h.Auth && !s.login(args[0], h.User, h.Password) {
		return
	}
	if !s.loggedIn() {
		s.w.Error(clientinfo.MsgHelloAuth)
		return
	}
	if h.Named {
		s.info.Name = string(h.Name)
	}
	if h.Proto != 0 {
		s.w.Proto = h.Proto
	}

	s.w.Map(6)
	for _, word := range []string{"server", "redis", "version", s.opts.RedisVersion, "proto"} {
		s.w.BulkString(word)
	}
	s.w.Int(int64(s.proto()))
	s.w.BulkString("id")
	s.w.Uint(s.info.ID)
	for _, word := range []string{"mode", "sentinel", "modules"} {
		s.w.BulkString(word)
	}
	s.w.Array(0)
}

func (s *session) ping(args [][]byte) {
	switch {
	case len(args) > 2:
		s.w.Error(arityError("ping"))
	case s.subs.Any() && !s.w.RESP3(): // such a client reads only arrays in the form of messages
		s.w.Array(2)
		s.w.BulkString("pong")
		s.w.Bulk(slices.Concat(args[1:]...))
	case len(args) == 2:
		s.w.Bulk(args[1])
	default:
		s.w.Simple("PONG")
	}
}

func (s *session) role([][]byte) {
	s.w.Array(2)
	s.w.BulkString("sentinel")
	s.w.Array(1)
	s.w.BulkString(s.look().Name)
}

// infoCommand is INFO [section ...].
func (s *session) infoCommand(args [][]byte) {
	wants := func(section string) bool {
		return len(args) == 1 || slices.ContainsFunc(args[1:], func(a []byte) bool {
			return is(a, section) || is(a, "default") || is(a, "all") || is(a, "everything")
		})
	}
	v := s.look()
	var sections []string
	if wants("server") {
		_, port, _ := net.SplitHostPort(s.conn.LocalAddr()) // a TCP address has a port
		up := int64(time.Since(s.started).Seconds())
		sections = append(sections, fmt.Sprintf("# Server\r\nredis_version:%s\r\nredis_mode:sentinel\r\nprocess_id:%d\r\n"+
			"run_id:%s\r\ntcp_port:%s\r\nuptime_in_seconds:%d\r\nuptime_in_days:%d\r\n",
			s.opts.RedisVersion, os.Getpid(), v.Self.ID, port, up, up/(24*60*60)))
	}
	if wants("clients") {
		sections = append(sections, fmt.Sprintf("# Clients\r\nconnected_clients:%d\r\n", s.rs.Stats().Clients))
	}
	if wants("stats") {
		n := s.rs.Stats()
		sections = append(sections, fmt.Sprintf("# Stats\r\ntotal_connections_received:%d\r\n"+
			"total_commands_processed:%d\r\ntotal_net_input_bytes:%d\r\ntotal_net_output_bytes:%d\r\n"+
			"rejected_connections:%d\r\n", n.Connections, s.commands.Load(), n.BytesIn, n.BytesOut, n.Rejected))
	}
	if wants("sentinel") {
		sections = append(sections, v.infoSection())
	}
	s.w.Verbatim("txt", strings.Join(sections, "\r\n"))
}

func (s *session) clientID([][]byte) { s.w.Uint(s.info.ID) }

func (s *session) clientInfo([][]byte) { s.w.Verbatim("txt", s.current().Line(time.Now())+"\n") }

func (s *session) getName([][]byte) {
	if s.info.Name == "" {
		s.w.Null()
		return
	}
	s.w.BulkString(s.info.Name)
}

func (s *session) setName(args [][]byte) {
	if !clientinfo.ValidAttr(args[2]) {
		s.w.Error(clientinfo.MsgBadName)
		return
	}
	s.info.Name = string(args[2])
	s.w.OK()
}

func (s *session) setInfo(args [][]byte) {
	field := &s.info.LibName
	if is(args[2], "lib-ver") {
		field = &s.info.LibVersion
	} else if !is(args[2], "lib-name") {
		s.w.Error("ERR Unrecognized option '" + string(args[2]) + "'")
		return
	}
	if !clientinfo.ValidAttr(args[3]) {
		s.w.Error("ERR " + string(args[2]) + " cannot contain spaces, newlines or special characters.")
		return
	}
	*field = string(args[3])
	s.w.OK()
}

// publish refuses PUBLISH, with which a client could announce a false primary.
func (s *session) publish([][]byte) {
	s.w.Error("ERR Only HELLO messages are accepted by Sentinel instances.")
}

// subscribe returns the handler that begins subscriptions of a kind. word is the command's name.
func subscribe(kind pubsub.Kind, word string) func(*session, [][]byte) {
	return func(s *session, args [][]byte) {
		for _, name := range args[1:] {
			s.subs.Add(kind, name)
			s.confirm(word, name)
		}
	}
}

// unsubscribe returns the handler that ends subscriptions of a kind. No names means all.
func unsubscribe(kind pubsub.Kind, word string) func(*session, [][]byte) {
	return func(s *session, args [][]byte) {
		names := slices.Clone(args[1:])
		if len(names) == 0 {
			for _, name := range s.subs.Names(kind) {
				names = append(names, []byte(name))
			}
		}
		for _, name := range names {
			s.subs.Remove(kind, name)
			s.confirm(word, name)
		}
		if len(names) == 0 {
			s.confirm(word, nil)
		}
	}
}

// confirm writes the reply for one subscription. name is nil if there was none to end.
func (s *session) confirm(word string, name []byte) {
	s.w.Push(3)
	s.w.BulkString(word)
	if name == nil {
		s.w.Null()
	} else {
		s.w.Bulk(name)
	}
	s.w.Int(int64(s.subs.Len(pubsub.Channel) + s.subs.Len(pubsub.Pattern)))
}

// Deliver implements pubsub.Subscriber.
func (s *session) Deliver(message []byte) {
	s.conn.Post(func() {
		switch {
		case s.userIsGone():
			s.conn.Close()
		case !s.subs.Any(): // the client would take the message for a reply
		case s.w.RESP3():
			s.w.Raw(message)
		default:
			s.w.Raw([]byte{'*'})
			s.w.Raw(message[1:])
		}
	})
}
