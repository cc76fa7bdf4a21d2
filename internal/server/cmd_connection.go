package server

import (
	"math"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/clientinfo"
)

const (
	defaultUser = "default"
	// RedisVersion is the version of Redis whose commands and replies kevy follows.
	RedisVersion = "7.2.4"

	msgSyntax     = "ERR syntax error"
	msgNoDatabase = "ERR DB index is out of range"
	msgNotInteger = "ERR value is not an integer or out of range"
)

// pingCommand is PING [message].
func pingCommand(s *session, args [][]byte) {
	// A RESP2 subscriber reads only arrays in the form of messages.
	if s.gate&gateSubscriber != 0 && !s.w.RESP3() && len(args) <= 2 {
		s.w.Array(2)
		s.w.BulkString("pong")
		s.w.Bulk(slices.Concat(args[1:]...))
		return
	}
	switch len(args) {
	case 1:
		s.w.Simple("PONG")
	case 2:
		s.w.Bulk(args[1])
	default:
		s.w.Error(command.ArityError(s.cmd))
	}
}

func echoCommand(s *session, args [][]byte) { s.w.Bulk(args[1]) }

func quitCommand(s *session, _ [][]byte) {
	s.stopMessages()
	s.w.OK()
	s.closeAfterReply()
}

func selectCommand(s *session, args [][]byte) {
	switch db, bad := command.ParseDatabase(args[1], s.srv.eng.Databases()); {
	case s.missing(args[1]):
		s.refuseDatabase(args[1])
	case bad != "":
		s.w.Error(bad)
	default:
		s.db = db
		s.w.OK()
	}
}

// missing reports whether arg is the number of another database although the server has only one.
func (s *session) missing(arg []byte) bool {
	n, ok := command.ParseInt(arg)
	return ok && n > 0 && n <= math.MaxInt32 && s.srv.eng.Databases() == 1
}

// refuseDatabase answers a SELECT of another database if the server has only one, and closes the
// connection. Many clients ignore the error, and their next FLUSHDB would delete the keys of
// database 0.
func (s *session) refuseDatabase(arg []byte) {
	s.w.Error(msgNoDatabase)
	s.closeAfterReply()
	if s.srv.selectLog.Ready(time.Now()) {
		s.srv.log.Warn("connection closed: the client selected a database, and kevy has database 0 only",
			"database", string(arg), "client", s.conn.RemoteAddr(), "name", s.info().Name)
	}
}

// defaultProto returns the protocol version of connections that have not sent HELLO.
func (srv *Server) defaultProto() int { return int(srv.config().DefaultRESP) }

// resetCommand is RESET: the connection gets the state of a new one.
func resetCommand(s *session, _ [][]byte) {
	s.discard()
	s.stopMessages()
	s.signsOfLife.on = false
	s.noTouch, s.noEvict, s.readsReplica, s.db = false, false, false, 0
	s.setReplyMode(replyOn)
	s.conn.W.Proto = s.srv.defaultProto()
	s.beginAs()
	s.setName("")
	s.w.Simple("RESET")
}

// stopMessages ends everything that the client gets besides replies: messages, lines of MONITOR and
// invalidations. It sends those that are queued at once. Later, the client would mistake them for
// the reply to its next command.
func (s *session) stopMessages() {
	s.subs.Clear()
	s.subscriptionsChanged()
	s.setMonitor(false)
	s.stopTracking()
	s.drainInbox()
}

// login authenticates the session. If the password is wrong, it replies the error and returns
// false.
func (s *session) login(user, password []byte) bool {
	account := s.srv.access.users.Authenticate(string(user), password)
	if account == nil {
		s.srv.stats.AuthFailed()
		s.noteDenied(acl.DeniedAuth, s.context(), string(user), string(s.args[0]))
		s.w.Error(clientinfo.MsgWrongPass)
		return false
	}
	s.setAccount(account)
	s.gate &^= gateAuth
	s.onLoop(func() { s.conn.SetAuthenticated(true) })
	return true
}

func authCommand(s *session, args [][]byte) {
	s.notePassword(args[len(args)-1])
	if len(args) > 3 {
		s.w.Error(msgSyntax)
		return
	}
	user, password := []byte(defaultUser), args[1]
	if len(args) == 3 {
		user, password = args[1], args[2]
	} else if s.srv.access.users.Default().User().NoPassword {
		s.w.Error(clientinfo.MsgNoPass)
		return
	}
	if s.login(user, password) {
		s.w.OK()
	}
}

// helloCommand is HELLO. The login comes first: without it nothing else changes.
func helloCommand(s *session, args [][]byte) {
	h, bad := clientinfo.ParseHello(args)
	if bad != "" {
		s.w.Error(bad)
		return
	}
	if h.Auth && !s.login(h.User, h.Password) {
		return
	}
	if s.mustLogin() {
		s.w.Error(clientinfo.MsgHelloAuth)
		return
	}
	if h.Named {
		s.setName(string(h.Name))
	}
	if h.Proto != 0 {
		s.w.Proto = h.Proto
	}
	if h.KeepAlive && !s.multi.running {
		s.beginKeepAlive()
	}
	s.writeHello()
}

// writeHello writes the reply of HELLO, in the protocol that the client has just chosen.
func (s *session) writeHello() {
	w := s.w
	proto := 2
	if w.RESP3() {
		proto = 3
	}

	// Client libraries choose their features by server and version, so both are Redis's.
	w.Map(7)
	w.BulkString("server")
	w.BulkString("redis")
	w.BulkString("version")
	w.BulkString(s.srv.config().RedisVersion)
	w.BulkString("proto")
	w.Int(int64(proto))
	w.BulkString("id")
	w.Uint(s.id)
	w.BulkString("mode")
	w.BulkString(s.srv.mode())
	w.BulkString("role")
	if s.srv.eng.IsReplica() {
		w.BulkString("replica")
	} else {
		w.BulkString("master")
	}
	w.BulkString("modules")
	w.Array(0)
}
