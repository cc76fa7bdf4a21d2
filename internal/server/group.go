package server

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/server/pause"
	"github.com/kevydb/kevy/internal/server/primaryport"
	"github.com/kevydb/kevy/internal/server/role"
	"github.com/kevydb/kevy/resp"
)

// group is the server's state as a node of a replica group. Package replgroup decides, and the
// server turns the decisions into gate bits.
type group struct {
	on     bool                   // the server is a node; never changes
	joined atomic.Pointer[joined] // nil until Join
	port   atomic.Pointer[primaryport.Port]
	outage pause.Outage

	left atomic.Uint64 // the record's epoch at the last planned disconnect
	owed atomic.Int64  // clients of the ordinary port whose transaction the successor is running

	deposals atomic.Uint64 // how often the clients were disconnected without a plan
	jobs     atomic.Int64  // commands on goroutines that write or, in a group, show keys
	drained  atomic.Bool   // a handover has committed everything, and has held all commands since

	afterHalt func() // from Disconnect until Halt, which one goroutine calls

	mu          lockorder.Mutex[lockorder.Group] // guards the two reasons for an outage
	hold        replgroup.Hold
	unconfirmed bool
}

// Commands wait this many times cluster-failover-time for the group. A reply waits a little longer
// for its commit, because the primary first tries to drop a member that is so far behind.
const (
	outagePatience = 5
	commitPatience = 6
)

// initGroup makes a node hold commands until its group lets it serve them.
func (srv *Server) initGroup() {
	g := &srv.group
	if g.on = srv.eng.InGroup(); !g.on {
		return
	}
	g.outage.OnChange = func(on bool) {
		srv.setGate(gateOutage, on)
		srv.pauseExpiry()
	}
	srv.eng.SetCommitPatience(commitPatience * srv.config().ClusterFailoverTime)
	g.change(func() { g.hold = replgroup.HoldAll })
}

// change calls set, which changes a reason for an outage, and puts the result into force.
func (g *group) change(set func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	set()
	if g.hold != replgroup.HoldAll {
		g.drained.Store(false)
	}
	all := g.hold == replgroup.HoldAll || g.unconfirmed
	g.outage.Set(all || g.hold == replgroup.HoldWrites, all)
}

// Leads reports whether the server is the primary of its replica group and has a lease.
func (srv *Server) Leads() bool {
	n := srv.node()
	return n != nil && n.Leased() && n.Status().Leading && !srv.eng.IsReplica()
}

// node returns the server's node. It is nil outside a replica group, and until Join is called.
func (srv *Server) node() *replgroup.Node { return srv.joined().node }

// hostOfNode returns the server as its node sees it. It must be called once.
func (srv *Server) hostOfNode(network replgroup.Network) replgroup.Host {
	return groupHost{srv.role.Group(srv.access.shared.ToPrimary(network), srv.runningEnded), srv}
}

// groupHost implements replgroup.Host. The role takes care of the log.
type groupHost struct {
	*role.Group
	srv *Server
}

// Hold implements replgroup.Host.
func (h groupHost) Hold(what replgroup.Hold) {
	if j := h.srv.joined(); j.messages != nil && what == replgroup.HoldNothing {
		j.messages.Serving(j.node.Record())
	}
	h.srv.access.shared.Hold(what) // which calls setHold
}

func (g *group) setHold(what replgroup.Hold) { g.change(func() { g.hold = what }) }

// Progress implements replgroup.Host.
func (h groupHost) Progress() replgroup.Progress {
	p, srv := h.Group.Progress(), h.srv
	p.Script, p.ClockMS = srv.scripts.rt.Running(), srv.eng.Now()
	p.Limits, p.Unannounced = role.NodeLimits(srv.config(), srv.memory.Last().Used), !srv.config().Announced
	p.Problems = srv.tlsProblems(time.Now())
	switch gate := srv.gate.Load(); {
	case gate&gateSnapshot != 0:
		p.Refusal = replgroup.SnapshotsFail
	case gate&gateFewReplicas != 0:
		p.Refusal = replgroup.FewReplicas
	case gate&gatePause != 0:
		p.Refusal = replgroup.Paused
	case gate&gateOutage != 0:
		p.Refusal = replgroup.Holding
	case srv.servesNoSlot():
		p.Refusal = replgroup.SlotsClosed
	case srv.memory.Exhausted():
		p.Refusal = replgroup.OutOfMemory
	}
	return p
}

// Disconnect implements replgroup.Host.
func (h groupHost) Disconnect(planned bool) {
	defer h.srv.scripts.rt.UndoLongScripts(runningPatience)()
	disconnect := func() {
		if !planned {
			h.srv.group.deposals.Add(1)
		}
		h.srv.disconnectClients(planned)
	}
	disconnect()
	h.srv.group.afterHalt = disconnect
}

// Halt implements replgroup.Host. After a Disconnect it disconnects the clients again: one that has
// connected in between may have asked ROLE, and would take a replica's reads for the primary's.
func (h groupHost) Halt() {
	defer h.srv.scripts.rt.UndoLongScripts(runningPatience)() // a script holds the locks of all shards
	h.Group.Halt()
	if g := &h.srv.group; g.afterHalt != nil {
		g.afterHalt()
		g.afterHalt = nil
	}
}

// Lead implements replgroup.Host.
func (h groupHost) Lead(term replgroup.Term, awaited []replgroup.Member) (replgroup.Rounds, error) {
	rounds, err := h.Group.Lead(term, awaited)
	if err != nil {
		return nil, err
	}
	if !h.srv.routing.on { // in a cluster, clients learn the roles from MOVED
		h.srv.disconnectReplicaClients()
	}
	return groupRounds{rounds, h.srv}, nil
}

// disconnectReplicaClients closes the connections that may take a new primary for a replica, as
// Redis Sentinel does. StackExchange.Redis would otherwise keep the old role for up to a minute. No
// write of these clients has run, because commands are held until the first round is committed.
func (srv *Server) disconnectReplicaClients() {
	for _, s := range srv.clients.all() {
		// A subscriber in RESP2 can't write, and would only lose messages.
		i := s.info()
		listens := i.Type() == clientinfo.PubSub && i.Proto < 3
		if s.sawReplica.Load() && !listens && !i.Replica && !s.primaryPort && !s.administers.Load() {
			s.conn.Post(s.closeBetweenRequests)
		}
	}
}

// closeBetweenRequests closes the connection after the replies that it has. A command that waits
// gets none. It runs on the loop.
func (s *session) closeBetweenRequests() {
	if s.conn.Parked() {
		s.conn.Close()
		s.work.stopWaiting()
	} else {
		s.conn.CloseAfterReply()
	}
}

// groupRounds adds the server's commands to what Drain waits for.
type groupRounds struct {
	replgroup.Rounds
	srv *Server
}

// Drain implements replgroup.Rounds. It first lets the commands end that began before the hold. The
// connection of a command that takes too long is closed by the handover.
func (r groupRounds) Drain(ctx context.Context) error {
	r.srv.runningEnded()
	err := r.Rounds.Drain(ctx)
	r.srv.group.change(func() { r.srv.group.drained.Store(err == nil) })
	return err
}

// runningPatience is how long runningEnded waits.
const runningPatience = 200 * time.Millisecond

// runningEnded waits for the commands that began before an outage, and reports whether all have
// ended. A pipeline that has begun runs until the end of its loop's turn, so it waits for two
// visits to each loop: the second one is in a later turn.
func (srv *Server) runningEnded() bool {
	end := time.Now().Add(runningPatience)
	for range 2 {
		turned := make(chan struct{})
		srv.rs.DoAsync(func([]*resp.Conn) {}, func() { close(turned) })
		select {
		case <-turned:
		case <-time.After(time.Until(end)):
			return false
		}
	}
	for srv.group.jobs.Load() > 0 || srv.gate.Load()&gateScript != 0 {
		if time.Now().After(end) {
			return false
		}
		time.Sleep(time.Millisecond)
	}
	return true
}
