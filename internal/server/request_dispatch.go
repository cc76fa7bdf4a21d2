package server

import (
	"errors"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/server/primaryport"
	"github.com/kevydb/kevy/internal/server/stats"
	"github.com/kevydb/kevy/resp"
)

// handler receives the calls of the event loops. It implements resp.Handler, resp.Pipeliner,
// resp.BatchPreviewer, resp.ShortTurner and resp.OutputObserver.
type handler struct{ srv *Server }

// Opened implements resp.Handler. It makes the session of a new connection, and refuses the
// connection if protected mode says so.
func (h handler) Opened(c *resp.Conn) {
	s := newSession(h.srv, c, h.srv.loopOf(c))
	client, _ := c.Data.(*primaryport.Client)
	s.primaryPort, s.remote = client != nil, client != nil && client.Remote
	c.Data = s
	s.loop.connOpened()
	h.srv.clients.add(s)
	if h.srv.protected() && !s.isLocal() {
		c.Refuse(msgDenied)
	} else if client != nil {
		s.arrive(client)
	}
}

// Closed implements resp.Handler. It removes the session from everything that refers to it.
func (h handler) Closed(c *resp.Conn, cause error) {
	s, ok := c.Data.(*session)
	if !ok {
		return
	}

	// An undo outlasts its client, as after a Ctrl-C. A sign of life then finds the connection broken,
	// which must not end the undo as CLIENT KILL does.
	if s.jobRuns && s.signsOfLife.on && !errors.Is(cause, resp.ErrClosed) {
		s.work.setCancel(nil)
	}

	h.srv.clients.remove(s)
	h.srv.pause.Forget(s.id)
	h.srv.group.outage.Forget(s.id)
	h.srv.routing.held.Forget(s.id)
	h.srv.scripts.gate.Forget(s.id)
	h.srv.diskQueue.Forget(s.id)
	h.srv.memoryQueue.Forget(s.id)
	h.srv.unread.Forget(&s.unread)
	defer s.loop.connClosed()

	s.loop.gate.Enter()
	defer s.loop.share() // no EndTurn may follow
	defer s.loop.gate.Leave()
	if h.srv.gate.Load()&gateScript != 0 {
		go s.ended() // ended takes shard locks, which a script may hold for a long time
		return
	}
	s.ended()
}

// ended releases what a session holds after its connection has closed. If a goroutine still works
// for the session, that goroutine releases it at its end.
func (s *session) ended() {
	s.work.stopWaiting()
	s.endWait()
	if !s.work.close() {
		s.release()
	}
}

// Pipeline implements resp.Pipeliner. It runs requests of one client.
func (h handler) Pipeline(c *resp.Conn, p *resp.Pipeline) {
	s := c.Data.(*session)

	// A script begins only when no other loop is inside its gate.
	s.loop.gate.Enter()
	defer s.loop.gate.Leave()

	s.underway = s.underway || h.srv.gate.Load()&gateOutage == 0
	if coming := p.Coming(); len(coming) > 1 {
		s.loop.prefetch(coming)
	}
	for args := p.Next(); args != nil; args = p.Next() {
		s.dispatch(args)
	}
}

// Command implements resp.Handler. It runs one request. The event loops call Pipeline instead.
func (h handler) Command(c *resp.Conn, args [][]byte) {
	s := c.Data.(*session)
	s.loop.gate.Enter()
	defer s.loop.gate.Leave()
	s.dispatch(args)
}

// PreviewBatch implements resp.BatchPreviewer.
func (h handler) PreviewBatch(c *resp.Conn, requests [][][]byte) {
	l := c.Data.(*session).loop
	l.gate.Enter()
	defer l.gate.Leave()
	l.prefetch(requests)
}

// dispatch runs one request, through slowPath if anything may refuse or delay it. REQUIRES: the
// loop is inside its gate.
func (s *session) dispatch(args [][]byte) {
	cmd, bad := command.Resolve(args)
	if cmd != nil && (cmd.Plan == nil || s.loop.gate.HasTurn()) && !s.isolate(cmd) {
		return
	}

	// Cluster mode alone is no reason for a data command with one key: the engine checks its slot.
	if gate := s.gate | s.srv.gate.Load(); gate != 0 && (gate != gateCluster || cmd == nil || !cmd.HasOneKey()) {
		if s.gate&gateMessages != 0 {
			s.drainInbox() // messages from before this command are sent before its reply
		}
		s.slowPath(cmd, args, bad)
		return
	}
	if cmd == nil {
		s.rejectRequest(args, bad)
		return
	}
	s.execute(cmd, args)
}

// execute runs a command that has passed all checks.
func (s *session) execute(cmd *command.Command, args [][]byte) {
	s.cmd = cmd

	// Show the command to the clients of MONITOR.
	if s.srv.monitored(cmd) {
		if s.monitor {
			s.drainInbox() // the lines of its earlier commands come first
		}
		// EXEC is shown after the commands of its transaction. A client of MONITOR gets the line of
		// its own command after the reply. It gets no line for the RESET or QUIT that ends MONITOR.
		if cmd.Name == "exec" || s.monitor {
			defer func(args [][]byte) { s.srv.monitors.Show(cmd, args, s.db, s.monitorAddr()) }(longcopy.CloneArgs(args))
		} else {
			s.srv.monitors.Show(cmd, args, s.databaseAfter(cmd, args), s.monitorAddr())
		}
	}

	// Remember the keys that the client may cache from now on.
	if s.track.On() {
		s.noteRead(cmd, args)
	}

	// Commands of the server itself have no planner.
	if cmd.Plan == nil {
		s.loop.boundTo = nil // the command may change the session, the settings or the loop's context

		// The command may show or reset the stats. Scripts and transactions are too frequent for
		// this step: EXEC does it only if it has a command of the server itself.
		if cmd.Group != "scripting" && cmd.Group != "transactions" {
			s.loop.tally.AddTo(s.srv.stats)
		}
		s.loop.tally.Count(cmd.ID)
		s.handle(cmd, args)
		if !s.conn.Parked() {
			s.noteShown(cmd)
		}
		return
	}

	// A slow command leaves the loop to the other clients. One that can estimate its work is tried
	// on the loop first.
	if cmd.Flags&command.Slow != 0 && cmd.Work == nil {
		s.leaveLoop(cmd, args)
		return
	}
	s.runData(cmd, args)
}

// leaveLoop runs a Slow command that has a planner.
func (s *session) leaveLoop(cmd *command.Command, args [][]byte) {
	s.loop.tally.Count(cmd.ID)
	if s.srv.handlers[cmd.ID] != nil { // the handler decides whether the planner is needed
		s.handle(cmd, args)
		return
	}
	s.runSlow(cmd, args)
}

// runData runs a data command on the loop and appends its reply.
func (s *session) runData(cmd *command.Command, args [][]byte) {
	l, w := s.loop, &s.conn.W
	if l.boundTo != s {
		l.bind(s)
	}
	c, t := l.ctx, s.turnTicket
	c.Cmd, c.Args, c.Rand = cmd, args, l.random()

	// The ticket's count and the start of the reply show later what this command has done.
	before, start := t.Count(), len(w.Buf)

	switch {
	case cmd.Flags&command.Blocking != 0:
		l.tally.Count(cmd.ID)
		if s.runBlocking(c, t) {
			return
		}
	default:
		began := l.clock(s)
		if d := s.srv.eng.RunOrDefer(c, t); d != nil {
			s.writeDeferred(d, args)
			break
		}
		if c.TakeTooLong() {
			s.leaveLoop(cmd, args)
			break
		}
		l.mark(s)
		took := max(0, l.marked-began)
		l.tally.Record(cmd.ID, took)
		if replied := len(w.Buf) - start; l.notable.Reached(took, replied, args) {
			s.srv.outliers.Note(stats.Call{Cmd: cmd, Args: args, Took: took, Reply: replied}, s)
		}
	}

	s.guardReply(start, before)

	if cmd.Flags&command.ReadOnly != 0 {
		l.tally.Hits += c.Hits
		l.tally.Misses += c.Misses
	}
	c.Hits, c.Misses = 0, 0

	if start < len(w.Buf) && w.Buf[start] == '-' {
		if isSlotGone(w.Buf[start:]) {
			s.dropReply(start)
			s.reroute(cmd, args)
			return
		}
		s.srv.stats.Failed(cmd.ID, w.Buf[start:])
	}
}

// writeDeferred writes a long reply, or runs a large write, on a goroutine while the connection is
// parked.
func (s *session) writeDeferred(d *engine.Deferred, args [][]byte) {
	s.loop.tally.Count(s.cmd.ID)
	s.args = args
	s.startJob(jobRuns, func(j *job) { d.Write(&j.w, &j.ticket) })
}

// runSlow runs a data command on a goroutine while the connection is parked.
func (s *session) runSlow(cmd *command.Command, args [][]byte) {
	args, db := longcopy.CloneArgs(args), s.db
	s.args = args
	s.startJob(jobRuns, func(j *job) {
		c := s.srv.takeCtx()
		defer s.srv.giveCtx(c)
		c.Cmd, c.Args, c.W, c.NoTouch = cmd, args, &j.w, s.noTouch
		c.Select(db)
		c.Rand, c.LFU = s.srv.random(), s.srv.lfu.Load()
		if cmd.Name == "flushall" || cmd.Name == "flushdb" {
			s.srv.eng.PrepareFlush()
		}
		for again := true; again; again = s.srv.madeWayForFlush(&j.w) {
			if d := s.srv.eng.RunOrDefer(c, &j.ticket); d != nil {
				d.Write(&j.w, &j.ticket)
			}
		}
		if cmd.Flags&command.ReadOnly != 0 {
			s.srv.stats.Lookups(c.Hits, c.Misses)
		}
	})
}

// handle runs a command of the server itself. It also serves transactions and scripts.
func (s *session) handle(cmd *command.Command, args [][]byte) {
	fn := s.srv.handlers[cmd.ID]
	if fn == nil { // the name of a container command without a subcommand
		s.srv.stats.Rejected(cmd.ID)
		s.reject(command.ArityError(cmd))
		return
	}

	w, start, inExec := s.w, len(s.w.Buf), s.multi.running
	began := s.clock(inExec)
	s.began = s.srv.stats.Start.Add(began)
	s.args = args
	fn(s, args)
	if !inExec && s.conn.Parked() {
		return // the command runs on a goroutine now, and its job counts the call
	}

	s.args = nil
	s.recordOwnCall(cmd, args, max(0, s.mark(inExec)-began), len(w.Buf)-start)
	s.srv.audit.Command(cmd, args, w.Buf[min(start, len(w.Buf)):], s)
	if start < len(w.Buf) && w.Buf[start] == '-' {
		s.countFailure(cmd, w.Buf[start:])
	}
}

// rejectRequest answers a request that names no command or has a wrong number of arguments.
func (s *session) rejectRequest(args [][]byte, text string) {
	name := string(args[0])

	// These are words of an HTTP request. A web page may have made a browser send it.
	if ascii.EqualFold(name, "host:") || ascii.EqualFold(name, "post") {
		s.srv.log.Warn("possible SECURITY ATTACK detected: POST or Host: commands are sent to kevy, "+
			"likely by a web browser made to (cross protocol scripting); connection closed", "addr", s.conn.RemoteAddr())
		s.conn.Close()
		return
	}

	row := rowOf(args)
	if row == nil {
		s.reject(text)
		return
	}
	s.cmd = row
	s.refuse(row, text)
}

// rowOf returns the command that a refused request was meant for, or nil.
func rowOf(args [][]byte) *command.Command {
	row := command.Lookup(args[0])
	if row != nil && len(row.Sub) > 0 && len(args) > 1 {
		return row.Subcommand(args[1])
	}
	return row
}

// reject answers a command that is not run with an error. Inside MULTI it also makes EXEC abort.
func (s *session) reject(text string) {
	s.multi.doom()
	s.srv.stats.ErrorReply(text)
	s.w.Error(text)
}
