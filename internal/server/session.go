package server

import (
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/script"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/server/memory"
	"github.com/kevydb/kevy/internal/server/pause"
	"github.com/kevydb/kevy/internal/server/pubsub"
	"github.com/kevydb/kevy/internal/server/tracking"
	"github.com/kevydb/kevy/internal/server/unread"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// Reasons of one session to send its next request through slowPath. Those of the whole server are
// in request_admit.go.
const (
	gateAuth       = 1 << iota // not authenticated
	gateMulti                  // inside MULTI
	gateReply                  // CLIENT REPLY OFF or SKIP
	gateSubscriber             // has subscriptions
	gateTracking               // has CLIENT TRACKING on
	gateAsking                 // the last command was ASKING
	gateSlotGone               // the engine has refused the slot of the current request

	// gateMessages are the reasons of sessions that get messages other than replies.
	gateMessages = gateSubscriber | gateTracking
)

// Reply modes (CLIENT REPLY).
const (
	replyOn = iota
	replyOff
	replySkipNext // the command after this one is not answered
	replySkip     // this one is not answered
)

// session is the state of one connection. The connection's loop owns it, except for pub, work and
// consumer.Lag, which any goroutine may use.
type session struct {
	srv  *Server
	conn *resp.Conn
	loop *loop
	// w takes replies. It is &conn.W, or a job's writer while a transaction or script runs off the
	// loop.
	w    *resp.Writer
	id   uint64
	gate uint32

	cmd   *command.Command // the current command, or the last one
	outer *command.Command // the EXEC or the script that runs cmd, or nil
	args  [][]byte         // arguments of cmd, while it runs
	db    int              // the client's database
	began time.Time        // when cmd began; set for commands of the server itself
	user  string           // name of the user that the client is logged in as

	knownPassword string // of the primary, if the client has sent it

	author  log.Author // the user, the client and its address, for frames
	account atomic.Pointer[acl.Account]
	reply   uint8
	noTouch bool
	noEvict bool

	link         *replica.Link // the link to a kevy or Redis replica, nil for other clients
	redisReplica redisReplica  // what a Redis replica has said about itself
	replica      bool          // one of a replica's connections
	signsOfLife  signsOfLife

	delay       delay
	patience    pause.Patience // with an outage of the replica group
	administers atomic.Bool    // a command reads or changes the record of the replica group
	sawReplica  atomic.Bool    // the server has answered more than AUTH while it was a replica
	deposals    uint64         // group.deposals when the connection was opened
	passage
	routed

	multi      multi
	spans      []span         // places of this turn's replies that depend on unsafe frames
	turnTicket *engine.Ticket // what this turn's replies wait for, or nil; borrowed from the loop

	subs    pubsub.Subscriptions
	inbox   inbox
	outbox  outbox
	track   tracking.Client
	claimed atomic.Bool            // the engine serves the waiting command: other messages come after its reply
	monitor bool                   // gets the lines of MONITOR
	jobRuns bool                   // a command runs on a goroutine: other messages come after its reply
	offLoop bool                   // a transaction or script runs on a goroutine, which owns the session
	pending func(shard int) uint64 // frames that the running transaction has planned, nil outside
	after   []func()               // runs on the loop, without shard locks, after the transaction

	inGroup      *command.Ctx   // context of the transaction or script that runs, nil outside
	host         *script.Host   // what the script runtime needs of the session; made for the first script
	routine      *scriptRoutine // runs the present script; nil if there is none, or if it is part of a transaction
	scriptFailed bool           // the running script's error is its own, not that of a command it called

	bound    *hooks    // nil until the first transaction or wait
	feedRead *feedRead // nil until the first read of the feed

	pub      published
	work     work
	unread   unread.Client
	consumer feed.Client
}

// published is what other goroutines may read of a session, for example for CLIENT LIST.
type published struct {
	mu lockorder.Mutex[lockorder.ClientInfo]
	clientinfo.Info
	account memory.Account // closed when the session leaves the registry
}

// work records whether the connection has closed and whether a goroutine works for the session. The
// one that ends last releases the session.
type work struct {
	mu      lockorder.Mutex[lockorder.Work]
	running bool
	gone    bool              // the connection is closed
	cancel  func(cause error) // ends the waiting command, nil if none can be ended
	wait    *engine.Waiter    // set while the command waits in the engine
}

func newSession(srv *Server, c *resp.Conn, l *loop) *session {
	s := &session{srv: srv, conn: c, loop: l, id: c.ID(), user: defaultUser, deposals: srv.group.deposals.Load()}
	s.w = &c.W
	c.W.Proto = srv.defaultProto()
	s.subs = srv.hub.Of(s)
	s.track = tracking.NewClient(s.id, s)
	s.inbox.drain = s.drainUnlessHeld
	s.unread.Conn, s.unread.FD = s, c.FD()
	s.pub.Info = clientinfo.Info{
		ID: s.id, Addr: c.RemoteAddr(), LocalAddr: c.LocalAddr(), FD: c.FD(), Created: c.Created(),
		Active: c.Created(), User: defaultUser, Proto: c.W.Proto, Queued: -1,
	}
	s.beginAs()
	return s
}

// requireAuth makes the client log in before it may run most commands.
func (s *session) requireAuth() {
	s.gate |= gateAuth
	s.conn.SetAuthenticated(false)
}

// ticket returns the ticket that collects what the session's replies of this turn wait for.
func (s *session) ticket() *engine.Ticket {
	if s.turnTicket == nil {
		s.turnTicket = s.loop.borrowTicket()
		s.turnTicket.Client = s.id
	}
	s.turnTicket.Author = s.author // a pipeline may change the names within a turn
	return s.turnTicket
}

// setName sets the client's name.
func (s *session) setName(name string) {
	s.setInfo(func(i *clientinfo.Info) { i.Name = name })
	s.updateAuthor()
}

// updateAuthor makes later writes name the session's present user and client name.
func (s *session) updateAuthor() {
	addr, _ := netip.ParseAddrPort(s.conn.RemoteAddr()) // a Unix socket has none
	s.author = log.NewAuthor(s.user, s.info().Name).WithAddress(addr)
}

// onLoop runs fn on the session's loop, outside shard locks. It runs fn now, or after the
// transaction that the session is running.
func (s *session) onLoop(fn func()) {
	if s.multi.running {
		s.after = append(s.after, fn)
		return
	}
	fn()
}

// runAfter runs the functions that onLoop has postponed.
func (s *session) runAfter() {
	after := s.after
	s.after = nil
	for _, fn := range after {
		fn()
	}
}

// closeAfterReply closes the connection once the replies have left.
func (s *session) closeAfterReply() {
	s.onLoop(func() { s.conn.CloseAfterReply() })
}

// release releases what the session holds in the engine and the server. It is called once, when the
// connection has closed and no goroutine works for the session.
func (s *session) release() {
	if s.multi.watch != nil {
		s.multi.watch.Clear()
	}
	s.multi = multi{}
	if s.link != nil {
		s.link.Close()
		s.link = nil
	}
	s.abandonOutbox()
	s.feedRead.close()
	s.subs.Clear()
	s.setMonitor(false)
	if s.track.On() { // not stopTracking: this may run off the loop, which owns s.gate
		s.srv.tracking.Disable(&s.track)
		s.srv.applyWanted()
	}
}

// begin records that a goroutine works for the session. cancel ends the goroutine's command early;
// it may be nil.
func (k *work) begin(cancel func(error)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.running, k.cancel = true, cancel
}

// setCancel sets the function that ends a command which waits without a goroutine, nil for none.
func (k *work) setCancel(cancel func(error)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.cancel = cancel
}

// end records that the goroutine has ended, and reports whether the connection has closed
// meanwhile.
func (k *work) end() (gone bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.running, k.cancel = false, nil
	return k.gone
}

// close records that the connection has closed, and reports whether a goroutine still works for the
// session. It ends a waiting command.
func (k *work) close() (running bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.gone = true
	if k.cancel != nil {
		k.cancel(errGone)
	}
	return k.running
}

// interrupt ends the command in which the session waits, and reports whether there was one.
func (k *work) interrupt(cause error) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.cancel == nil {
		return false
	}
	k.cancel(cause)
	return true
}

// hooks has methods of a session as function values for the engine. Each value is an allocation, so
// they are made once.
type hooks struct {
	lap       func(*command.Command, [][]byte)
	execLocal func(*command.Ctx)
	waiter    engine.Client
	resume    func()

	blocked blocked // what waiter and resume work on
}

func (s *session) hooks() *hooks {
	if s.bound == nil {
		s.bound = &hooks{
			lap: s.lap, execLocal: s.execLocal, resume: s.waitOver,
			waiter: engine.Client{Claim: s.claim, Unclaim: s.unclaim, Permit: s.permitLate, Done: s.waitDone},
		}
	}
	return s.bound
}
