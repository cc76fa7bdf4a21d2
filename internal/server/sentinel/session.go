package sentinel

import (
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/server/pubsub"
	"github.com/kevydb/kevy/resp"
)

// session is the state of one connection. The connection's loop owns it.
type session struct {
	*Sentinel
	conn    *resp.Conn
	w       *resp.Writer
	account *acl.Account // nil until the client has logged in
	subs    pubsub.Subscriptions
	info    clientinfo.Info
	shown   atomic.Pointer[clientinfo.Info] // what other sessions see of this one
}

const msgSyntax = "ERR syntax error"

// handler implements resp.Handler.
type handler struct{ *Sentinel }

// Opened implements resp.Handler.
func (h handler) Opened(c *resp.Conn) {
	server := h.opts.Server
	if text := server.Denied(c.LocalAddr(), c.RemoteAddr()); text != "" {
		c.Refuse(text)
		return
	}
	if v := h.look(); v.cutOff() {
		c.Close()
		return
	}
	if !server.Reserve() {
		c.Refuse("ERR max number of clients reached")
		return
	}

	s := &session{Sentinel: h.Sentinel, conn: c, w: &c.W, info: clientinfo.Info{
		ID: c.ID(), Addr: c.RemoteAddr(), LocalAddr: c.LocalAddr(), FD: c.FD(), Created: c.Created(), Queued: -1,
	}}
	s.subs = h.hub.Of(s)
	c.Data = s
	c.SetAuthenticated(s.loggedIn())
	s.shown.Store(s.current())
	h.open.Store(s, nil)
}

// Closed implements resp.Handler.
func (h handler) Closed(c *resp.Conn, _ error) {
	if s, ok := c.Data.(*session); ok {
		s.subs.Clear()
		h.open.Delete(s)
		h.opts.Server.Unreserve()
	}
}

// EndTurn implements resp.Handler. No reply is withheld.
func (h handler) EndTurn([]*resp.Conn) {}

// Command implements resp.Handler. The checks have the order of Redis.
func (h handler) Command(c *resp.Conn, args [][]byte) {
	s := c.Data.(*session)
	name, r, bad := resolve(args)
	s.info.Cmd = s.catalog.byName[name]
	h.commands.Add(1)
	defer func() { s.shown.Store(s.current()) }()

	switch {
	case name == "post" || name == "host:": // a web page may have made a browser send a request
		c.Close()
	case s.userIsGone():
		c.Close()
	case bad != "":
		s.w.Error(bad)
	case r.flags&noAuth == 0 && !s.loggedIn():
		s.w.Error("NOAUTH Authentication required.")
	case r.flags&subscribers == 0 && s.subs.Any() && !s.w.RESP3():
		s.w.Error(fmt.Sprintf("ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET "+
			"are allowed in this context", name))
	case r.flags&guarded == 0 || s.permitted(name, args):
		r.run(s, args)
	}
}

// permitted reports whether the user may send a request to the server. If not, it replies the
// error. name is the request's command.
func (s *session) permitted(name string, request [][]byte) bool {
	user := s.account.User()
	why, _ := user.Check(ofTheServer(name), request)
	if why != acl.Granted {
		s.opts.Server.NoteDenied(why, user.Name, s.info.Cmd.Name, s.current())
		s.w.Error("NOPERM User " + user.Name + " has no permissions to run the '" + s.info.Cmd.Name + "' command")
	}
	return why == acl.Granted
}

// resolve finds the row of a request. bad is the error reply if there is none.
func resolve(args [][]byte) (name string, r row, bad string) {
	name = ascii.Lower(args[0])
	r, ok := commands[name]
	if !ok || strings.Contains(name, "|") {
		return name, r, command.UnknownCommandError(args)
	}
	if len(args) > 1 && (r.run == nil || name == "command") {
		name += "|" + ascii.Lower(args[1])
		if r, ok = commands[name]; !ok {
			return name, r, command.UnknownSubcommandError(args)
		}
	}
	if len(args) != r.arity && (r.arity > 0 || len(args) < -r.arity) {
		return name, r, arityError(name)
	}
	return name, r, ""
}

func arityError(name string) string {
	return "ERR wrong number of arguments for '" + name + "' command"
}

// loggedIn reports whether the client has logged in. If the default user needs no password, it
// logs the client in as that user.
func (s *session) loggedIn() bool {
	if a := s.opts.Server.Users().Default(); s.account == nil && a.User().Open() {
		s.account = a
	}
	return s.account != nil
}

// userIsGone reports whether the client's user has been deleted.
func (s *session) userIsGone() bool {
	return s.account != nil && s.opts.Server.Users().Find(s.account.User().Name) != s.account
}

// current returns the client's line for CLIENT INFO and ACL LOG.
func (s *session) current() *clientinfo.Info {
	i := s.info
	i.Active, i.Proto, i.User = time.Now(), s.proto(), "default"
	if s.account != nil {
		i.User = s.account.User().Name
	}
	for k := range i.Subs {
		i.Subs[k] = s.subs.Len(pubsub.Kind(k))
	}
	return &i
}

func (s *session) proto() int {
	if s.w.RESP3() {
		return 3
	}
	return 2
}

// later parks the connection, and runs reply on a goroutine. reply may only close
// the connection, and must use nothing else of the session.
func (s *session) later(reply func(w *resp.Writer)) {
	s.conn.ParkRunning()
	w := resp.Writer{Proto: s.w.Proto}
	go func() {
		reply(&w)
		s.conn.Resume(func() { s.w.Raw(w.Buf) })
	}()
}
