package sentinel

import (
	"fmt"
	"strings"
	"time"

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
}

// row describes a command or a subcommand.
type row struct {
	arity int // the number of words; negative: at least so many
	run   func(s *session, args [][]byte)
	flags int
}

// The flags of a row.
const (
	noAuth      = 1 << iota // allowed before the login
	subscribers             // allowed on a RESP2 connection with subscriptions
)

// commands has the rows by their names in lower case. A command without run has subcommands.
var commands = map[string]row{
	"auth":         {-2, (*session).auth, noAuth},
	"hello":        {-1, (*session).hello, noAuth},
	"ping":         {-1, (*session).ping, subscribers},
	"role":         {1, (*session).role, 0},
	"info":         {-1, (*session).infoCommand, 0},
	"publish":      {3, (*session).publish, 0},
	"subscribe":    {-2, subscribe(pubsub.Channel, "subscribe"), subscribers},
	"psubscribe":   {-2, subscribe(pubsub.Pattern, "psubscribe"), subscribers},
	"unsubscribe":  {-1, unsubscribe(pubsub.Channel, "unsubscribe"), subscribers},
	"punsubscribe": {-1, unsubscribe(pubsub.Pattern, "punsubscribe"), subscribers},

	"client":         {arity: -2},
	"client|getname": {2, (*session).getName, 0},
	"client|help":    {2, help(clientHelp), 0},
	"client|id":      {2, (*session).clientID, 0},
	"client|info":    {2, (*session).clientInfo, 0},
	"client|setinfo": {4, (*session).setInfo, 0},
	"client|setname": {3, (*session).setName, 0},

	"sentinel":                         {arity: -2},
	"sentinel|ckquorum":                {3, named(writeQuorum), 0},
	"sentinel|failover":                {3, (*session).failover, 0},
	"sentinel|get-master-addr-by-name": {3, (*session).masterAddr, 0},
	"sentinel|help":                    {2, help(sentinelHelp), 0},
	"sentinel|master":                  {3, named((*view).writeMaster), 0},
	"sentinel|masters":                 {2, (*session).masters, 0},
	"sentinel|myid":                    {2, (*session).myID, 0},
	"sentinel|replicas":                {3, named(writeReplicas), 0},
	"sentinel|sentinels":               {3, named(writeSentinels), 0},
	"sentinel|slaves":                  {3, named(writeReplicas), 0},
}

// handler implements resp.Handler.
type handler struct{ *Sentinel }

// Opened implements resp.Handler.
func (h handler) Opened(c *resp.Conn) {
	server := h.opts.Server
	if text := server.Denied(c.LocalAddr(), c.RemoteAddr()); text != "" {
		c.Refuse(text)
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
}

// Closed implements resp.Handler.
func (h handler) Closed(c *resp.Conn, _ error) {
	if s, ok := c.Data.(*session); ok {
		s.subs.Clear()
		h.opts.Server.Unreserve()
	}
}

// EndTurn implements resp.Handler. No reply is withheld.
func (h handler) EndTurn([]*resp.Conn) {}

// Command implements resp.Handler. The checks have the order of Redis.
func (h handler) Command(c *resp.Conn, args [][]byte) {
	s := c.Data.(*session)
	name, r, bad := resolve(args)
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
	default:
		r.run(s, args)
	}
}

// resolve finds the row of a request. bad is the error reply if there is none.
func resolve(args [][]byte) (name string, r row, bad string) {
	name = strings.ToLower(string(args[0]))
	r, ok := commands[name]
	if !ok || strings.Contains(name, "|") {
		return name, r, command.UnknownCommandError(args)
	}
	if r.run == nil && len(args) > 1 {
		name += "|" + strings.ToLower(string(args[1]))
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

// later parks the connection, and runs reply on a goroutine. reply must not use the session.
func (s *session) later(reply func(w *resp.Writer)) {
	s.conn.ParkRunning()
	w := resp.Writer{Proto: s.w.Proto}
	go func() {
		reply(&w)
		s.conn.Resume(func() { s.w.Raw(w.Buf) })
	}()
}
