package server

import (
	"runtime"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
)

// The server's side of package pause: the gate bits, and the requests that wait.

// gateSpin is how long a loop waits for the gate of scripts before it postpones a command.
const gateSpin = 50 * time.Microsecond

// awaitGate waits a moment if the gate of scripts is closed: a transaction with a script usually
// takes less time than to park a request. It returns false if the client was killed meanwhile.
func (s *session) awaitGate() bool {
	if s.srv.gate.Load()&gateScript == 0 || s.srv.scripts.rt.Running() > gateSpin {
		return true
	}
	s.loop.gate.Leave() // the transaction may be waiting for this loop
	for end := time.Now().Add(gateSpin); s.srv.gate.Load()&gateScript != 0 && time.Now().Before(end); {
		runtime.Gosched()
	}
	s.loop.gate.Enter()
	return !s.conn.IsClosed()
}

// initPauses connects CLIENT PAUSE and the gate of scripts to the gate bits.
func (srv *Server) initPauses() {
	srv.pause.OnChange = func(writes, all bool) {
		srv.setGate(gatePauseWrite, writes)
		srv.setGate(gatePauseAll, all)
		srv.pauseExpiry()
	}
	srv.scripts.gate.OnChange = func(closed bool) { srv.setGate(gateScript, closed) }
}

// pauseExpiry stops expiry while writes wait, and else resumes it. An expiry is a write too.
func (srv *Server) pauseExpiry() {
	srv.expiry.Lock()
	defer srv.expiry.Unlock()
	srv.eng.PauseExpiry(srv.gate.Load()&(gatePauseWrite|gateOutage) != 0)
}

// busyLimit returns the time after which a script counts as busy, 0 for never.
func (srv *Server) busyLimit() time.Duration {
	return time.Duration(min(srv.config().BusyReplyThreshold, 1<<40)) * time.Millisecond
}

// postponed is a request that has to wait before it runs. It implements pause.Request.
type postponed struct {
	s    *session
	cmd  *command.Command
	args [][]byte
	// brief says that the wait usually ends soon. The request then runs also if its client has hung up
	// meanwhile, unless the wait turns out to be a stall: see watchHangUp.
	brief bool
}

// delay is a session's part of its postponed request.
type delay struct {
	retrying bool   // the request is tried again, and has its own copy of the arguments
	hold     bool   // the connection is to be held at the end of this turn
	held     bool   // it is held
	unwatch  func() // ends watchHangUp; nil without a brief wait
}

// Client implements pause.Request.
func (p *postponed) Client() uint64 { return p.s.id }

// Park implements pause.Request. It runs on the loop.
func (p *postponed) Park() {
	s := p.s
	if !s.delay.retrying {
		p.args = longcopy.CloneArgs(p.args) // a parked connection continues to read into its buffer
	}
	s.unrun = p.args
	s.srv.blocked.Add(1)
	if !p.brief {
		s.conn.Park()
		return
	}

	// Earlier replies wait too. If a client sends MULTI; INCR n; EXEC and closes, its system would
	// answer the OK with a reset, which ends the connection before EXEC has run.
	s.conn.ParkRunning()
	s.delay.hold = true
	if s.delay.unwatch == nil {
		s.delay.unwatch = s.srv.watchHangUp(s)
	}
}

// Retry implements pause.Request.
func (p *postponed) Retry() {
	p.s.srv.blocked.Add(-1)
	p.s.conn.Resume(func() { p.s.again(p.cmd, p.args) })
}

// Drop implements pause.Request.
func (p *postponed) Drop() {
	p.s.srv.blocked.Add(-1)
	if !p.s.leaving.Load() { // otherwise the request goes to another primary
		p.s.srv.droppedClients.Add(1)
	}
}

// again runs a command that was postponed. It passes all checks again, because the role or the
// client's permissions may have changed meanwhile. So it may also be postponed again.
func (s *session) again(cmd *command.Command, args [][]byte) {
	s.loop.gate.Enter()
	defer s.loop.gate.Leave()
	d := &s.delay
	if d.held {
		s.conn.Release(nil)
	}
	d.hold, d.held = false, false
	if s.conn.IsClosed() {
		return // the request may have left for another primary
	}

	s.unrun, d.retrying = nil, true
	s.slowPath(cmd, args, "")
	if d.retrying = false; !d.hold && d.unwatch != nil {
		d.unwatch()
		d.unwatch = nil
	}
}

// A client that has hung up keeps its connection for hangUpPatience, because it may have closed
// only its sending side, as nc does. In a stall, clients time out and come back on new connections,
// which would fill maxclients.
const (
	hangUpPatience = 2 * time.Second
	hangUpCheck    = 250 * time.Millisecond
)

// watchHangUp closes the connections of waiting sessions whose clients hang up, once the disk has
// stalled for hangUpPatience. Any goroutine may call end when the wait is over.
func (srv *Server) watchHangUp(waiting ...*session) (end func()) {
	var over atomic.Bool
	var check func(s *session)
	check = func(s *session) {
		s.conn.Post(func() {
			switch hungUp, leftInput := s.conn.HungUp(); {
			case over.Load(): // its commands run now
			case !hungUp || srv.eng.Dir().Stalled() < hangUpPatience: // such as behind a long transaction
				time.AfterFunc(hangUpCheck, func() { check(s) })
			case !s.conn.IsClosed():
				srv.droppedClients.Add(uint64(bit(leftInput && s.unrun == nil))) // Drop counts the others
				s.conn.Close()
			}
		})
	}

	timer := time.AfterFunc(max(hangUpPatience-srv.eng.Dir().Stalled(), hangUpCheck), func() {
		for _, s := range waiting {
			check(s)
		}
	})
	return func() {
		over.Store(true)
		timer.Stop()
	}
}
