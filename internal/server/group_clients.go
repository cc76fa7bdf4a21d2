package server

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/cluster/messages"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/server/primaryport"
	"github.com/kevydb/kevy/internal/server/pubsub"
	"github.com/kevydb/kevy/resp"
)

// What happens to sessions when a node stops being the primary. After a planned handover each
// session leaves between two requests, when all that has run is answered. A client of the primary
// port continues on the successor. A client of the ordinary port is disconnected, and asks a
// Sentinel. It can't continue like the others: when it learns of the successor, it would close the
// connection by itself and repeat the commands that are under way. In cluster
// mode that client stays instead, and gets MOVED.

// passage is what a session needs to leave this server.
type passage struct {
	primaryPort bool // the client has come through a primary port
	remote      bool // that port is on another machine

	leaving atomic.Bool    // the session leaves at the end of its next turn, unless a command runs
	unrun   [][]byte       // the request for which the connection is parked, if it has not run
	waited  *engine.Waiter // the wait that unrun was in, or nil
	// underway says that the session has begun to run its input in this turn, before any outage.
	// It finishes that input, because clients repeat all of a pipeline that is answered in part.
	underway bool
}

// disconnectClients ends the sessions of all clients, which may take this server for the primary.
// planned says that a successor is named and everything is committed.
func (srv *Server) disconnectClients(planned bool) {
	for _, s := range srv.clients.all() {
		if planned && srv.routing.on && srv.group.port.Load() != nil && !s.primaryPort {
			s.stayAfterHandover()
			continue
		}
		if planned && srv.group.port.Load() != nil {
			s.askToLeave()
			continue
		}
		if s.administers.Load() {
			continue
		}
		s.conn.Close()
		s.work.stopWaiting()
	}
	if node := srv.node(); planned && node != nil {
		srv.group.left.Store(node.Status().Record.Epoch)
	}
}

// askToLeave makes the session leave soon. Any goroutine may call it.
func (s *session) askToLeave() {
	s.leaving.Store(true)

	// A blocked command waits on the successor for the rest of its time. Other waits end as by their
	// timeouts.
	if w := s.work.waiting(); w != nil && w.Cancel() {
		s.conn.Resume(func() {
			s.endWait()
			s.waited = w
			if s.bound.blocked.muted && !s.muted() { // CLIENT REPLY SKIP was for this command
				s.setReplyMode(replySkip)
			}
			s.keepUnrun(w.Request())
		})
	}
	s.work.interrupt(errUnblockTimeout)
	s.conn.Post(func() {}) // gives the session a turn
}

// keepUnrun stops a leaving session at a request that must not run here.
func (s *session) keepUnrun(args [][]byte) {
	s.unrun = args
	s.conn.ParkRunning()
}

// leave gives the connection to the primary port, unless a command is still running. It runs at
// the end of a turn that withholds nothing.
func (s *session) leave() {
	if s.conn.IsClosed() || (s.conn.Parked() && s.unrun == nil) {
		return
	}

	// Some clients of the ordinary port would pass the end of the connection to the application. They
	// get one more reply, from the successor. redis-py in Sentinel mode repeats nothing by default,
	// and never closes a connection that is in use. go-redis does not repeat a transaction, and the
	// Sentinels keep it from closing the connection until the reply is there.
	g, lib := &s.srv.group, s.info().LibName
	owed := !s.primaryPort && strings.HasPrefix(lib, "go-redis") && s.unrun != nil &&
		(s.multi.on || isName(s.unrun[0], "multi"))
	once := owed || !s.primaryPort && (strings.HasPrefix(lib, "redis-py") || strings.HasPrefix(lib, "valkey-py"))

	// The successor knows neither what a client has cached, nor what MONITOR has missed. A client
	// that takes the invalidations of others is known to them by its id, which would change.
	caches := s.track.On() || slices.Contains(s.subs.Names(pubsub.Channel), "__redis__:invalidate")
	var receive primaryport.Receiver
	if (s.primaryPort || once) && !caches && !s.monitor && !s.replica {
		once = once && !s.subs.Any() // a message is no last reply
		receive = g.port.Load().Move(s.export(), once)
	} else {
		receive = g.port.Load().Dismiss()
	}

	s.stopMessages()
	g.owed.Add(int64(bit(owed)))
	s.conn.Detach(func(nc net.Conn, input []byte) {
		defer g.owed.Add(-int64(bit(owed)))
		s.srv.Front().FlushMessages() // what the client publishes next must not overtake them
		receive(nc, append(s.unrunRequest(), input...))
	})
}

// unrunRequest returns the request that a session which has left takes along, or nothing.
func (s *session) unrunRequest() []byte {
	args := s.unrun
	if s.waited != nil {
		args = s.waited.Request() // less of its timeout is left by now
	}
	var w resp.Writer
	if args != nil {
		w.Array(len(args))
		for _, arg := range args {
			w.Bulk(arg)
		}
	}
	return w.Buf
}

// export returns the state of the session for the successor, and ends its subscriptions.
func (s *session) export() *primaryport.Session {
	info, m := s.info(), &s.multi
	out := &primaryport.Session{
		Name: info.Name, LibName: info.LibName, LibVersion: info.LibVersion, DB: s.db, Proto: s.conn.W.Proto,
		ReplyMode: s.reply, NoTouch: s.noTouch, NoEvict: s.noEvict, ReadOnly: s.readsReplica,
		Watches: m.watch != nil && (!m.watch.Empty() || m.watch.Dirty()), Multi: m.on, Doomed: m.doomed,
	}
	if s.gate&gateAuth == 0 {
		user := s.account.Load().User()
		out.User, out.Passwords = []byte(user.Name), user.PasswordDigest()
	}
	for k := range out.Subscriptions {
		for _, name := range s.subs.Names(pubsub.Kind(k)) {
			out.Subscriptions[k] = append(out.Subscriptions[k], []byte(name))
		}
	}
	if s.subs.Any() {
		out.Heard = s.srv.joined().messages.Leave(s.subs.Clear)
	}
	for _, q := range m.queue {
		out.Queue = append(out.Queue, longcopy.CloneArgs(q.Args))
	}
	return out
}

// arrive begins the session of a client of the primary port.
func (s *session) arrive(c *primaryport.Client) {
	if c.Session != nil && !s.restore(c.Session) {
		s.srv.log.Warn("connection closed: its user or its database is not the same as on the former primary",
			"client", s.conn.RemoteAddr(), "user", string(c.Session.User), "database", c.Session.DB)
		s.conn.Close()
		return
	}
	if c.Session != nil && !s.resubscribe(c.Session) {
		s.srv.log.Warn("connection closed: a subscriber would miss or repeat messages after the switchover",
			"client", s.conn.RemoteAddr())
		s.conn.Close()
		return
	}
	if c.Link != nil {
		context.AfterFunc(c.Link, s.conn.Close)
	}

	// The session is in the registry. So either this check sees the end of the lead, or
	// disconnectClients sees the session.
	if !s.srv.node().Status().Leading {
		s.leaving.Store(true)
	}
}

// restore gives a new session the state that it had on the previous primary, except for its
// subscriptions. It returns false if the client could not have got that state here.
func (s *session) restore(from *primaryport.Session) bool {
	if len(from.User) > 0 {
		account := s.srv.access.users.Find(string(from.User))
		if account == nil || !account.User().Enabled || account.User().PasswordDigest() != from.Passwords {
			return false
		}
		s.setAccount(account)
		s.gate &^= gateAuth
		s.conn.SetAuthenticated(true)
	}
	user := s.account.Load().User()
	if from.DB < 0 || from.DB >= s.srv.eng.Databases() || from.DB != 0 && !user.MaySelect(from.DB) {
		return false
	}

	s.db, s.conn.W.Proto, s.noTouch, s.noEvict = from.DB, from.Proto, from.NoTouch, from.NoEvict
	s.readsReplica = from.ReadOnly
	s.setReplyMode(from.ReplyMode)
	s.setInfo(func(i *clientinfo.Info) { i.LibName, i.LibVersion = from.LibName, from.LibVersion })
	s.setName(from.Name)

	var names [len(from.Subscriptions)][]string
	for k, list := range from.Subscriptions {
		for _, name := range list {
			names[k] = append(names[k], string(name))
		}
	}
	if !user.MayKeep(slices.Concat(names[pubsub.Channel], names[pubsub.Shard]), names[pubsub.Pattern]) {
		return false
	}
	s.restoreTransaction(from)
	return true
}

// resubscribe gives a new session its subscriptions, and the messages that it has missed on its way
// here. It returns false if this node can't continue where the previous primary has stopped.
func (s *session) resubscribe(from *primaryport.Session) bool {
	defer s.subscriptionsChanged()
	return s.srv.joined().messages.Arrive(from.Heard, func(missed []messages.Message) {
		for k, list := range from.Subscriptions {
			for _, name := range list {
				s.subs.Add(pubsub.Kind(k), name)
			}
		}
		for _, m := range missed {
			s.subs.Offer(m.Kind == messages.PublishShard, m.Name, m.Body)
		}
	})
}

// restoreTransaction queues the commands of a transaction again. EXEC checks their permissions.
func (s *session) restoreTransaction(from *primaryport.Session) {
	if from.Watches { // the keys may have changed while nobody watched them
		s.multi.watch = s.srv.eng.NewWatch()
		s.multi.watch.Spoil()
	}
	if !from.Multi {
		return
	}

	s.multi.on, s.multi.doomed = true, from.Doomed
	s.gate |= gateMulti
	s.w = &resp.Writer{} // the client has had its replies
	defer func() { s.w = &s.conn.W }()
	for _, args := range from.Queue {
		if len(args) == 0 {
			s.multi.doom()
		} else if cmd, _ := command.Resolve(args); cmd == nil {
			s.multi.doom()
		} else {
			s.enqueue(cmd, args)
		}
	}
}
