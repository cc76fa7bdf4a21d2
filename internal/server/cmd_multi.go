package server

import (
	"bytes"
	"runtime/debug"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
)

const msgExecAbort = "EXECABORT Transaction discarded because of previous errors."

// multi is a session's transaction and its watched keys.
type multi struct {
	on      bool // between MULTI and EXEC or DISCARD
	doomed  bool // a command was refused, so EXEC will abort
	running bool // EXEC runs the queue
	queue   []engine.Queued
	room    *queueRoom    // nil until a command is queued
	bytes   int           // size of the queued arguments
	flags   command.Flags // of all queued commands
	local   bool          // a command of the server itself is queued
	slow    bool          // a Slow command is queued that can't estimate its work
	alone   bool          // a queued command needs the other loops to wait: see isolates
	roles   bool          // a command that changes the server's role is queued
	tracks  bool          // CLIENT TRACKING is queued
	locks   bool          // a queued command, or a watched key, needs shard locks
	watch   *engine.Watch // nil until the first WATCH

	lapAt   time.Duration // when the last command of the queue has ended, since the server's start
	replied int           // where its reply ends

	stats *engine.Stats // statistics for INFO, taken before EXEC locks the shards
}

// doom makes EXEC abort. Outside a transaction it does nothing.
func (m *multi) doom() { m.doomed = m.doomed || m.on }

// immediate reports whether a command runs at once inside MULTI.
func (m *multi) immediate(cmd *command.Command) bool {
	switch cmd.Name {
	case "exec", "discard", "multi", "watch", "quit", "reset":
		return true
	}
	return false
}

// add appends a copy of a request to the queue.
func (m *multi) add(cmd *command.Command, args [][]byte) {
	if m.room == nil {
		m.room = queueRooms.Get().(*queueRoom)
		m.queue = m.room.queue[:0]
	}
	size := 0
	for _, a := range args {
		size += len(a)
	}
	m.bytes += size

	// A command of the server itself may use its arguments after the transaction: see onLoop.
	if cmd.Plan == nil {
		args, m.local = longcopy.CloneArgs(args), true
	} else {
		args = m.room.keep(args, size)
	}
	m.queue = append(m.queue, engine.Queued{Cmd: cmd, Args: args})
}

// discard ends the transaction and forgets the watched keys.
func (s *session) discard() {
	m := &s.multi
	if m.watch != nil {
		m.watch.Clear()
	}
	if m.room != nil {
		m.room.release()
	}
	*m = multi{watch: m.watch}
	s.gate &^= gateMulti
}

// enqueue queues a command. If the transaction can't run any more, enqueue keeps nothing, to save
// memory.
func (s *session) enqueue(cmd *command.Command, args [][]byte) {
	m := &s.multi
	if !m.doomed && (m.watch == nil || !m.watch.Dirty()) {
		m.add(cmd, args)
		m.flags |= s.flagsOf(cmd, args)
		m.slow = m.slow || (cmd.Flags&command.Slow != 0 && cmd.Work == nil)
		m.alone = m.alone || (cmd.Plan == nil && isolates(cmd))
		m.tracks = m.tracks || cmd.Name == "client|tracking"
		m.roles = m.roles || cmd.Name == "replicaof" || cmd.Name == "slaveof"
		m.locks = m.locks || cmd.Scope != command.ScopeNone
	}
	s.w.Simple("QUEUED")
}

func multiCommand(s *session, _ [][]byte) {
	if s.multi.on {
		s.w.Error("ERR MULTI calls can not be nested")
		return
	}
	s.multi.on = true
	s.gate |= gateMulti
	s.w.OK()
}

func discardCommand(s *session, _ [][]byte) {
	if !s.multi.on {
		s.w.Error("ERR DISCARD without MULTI")
		return
	}
	s.discard()
	s.w.OK()
}

func watchCommand(s *session, args [][]byte) {
	m := &s.multi
	if m.on {
		s.w.Error("ERR WATCH inside MULTI is not allowed")
		return
	}
	if m.watch == nil {
		m.watch = s.srv.eng.NewWatch()
	}
	if !m.watch.Dirty() {
		for _, key := range args[1:] {
			m.watch.Add(s.db, key)
		}
	}
	s.w.OK()
}

func unwatchCommand(s *session, _ [][]byte) {
	// The keys that a transaction watches are released at its end.
	if !s.multi.running && s.multi.watch != nil {
		s.multi.watch.Clear()
	}
	s.w.OK()
}

// abortExec answers an EXEC that was refused, and ends the transaction.
func (s *session) abortExec(cause string) {
	s.discard()
	text := "EXECABORT Transaction discarded because of: " + cause
	s.srv.stats.ErrorReply(text)
	s.w.Error(text)
}

// execCommand is EXEC.
func execCommand(s *session, args [][]byte) {
	m := &s.multi
	switch {
	case !m.on:
		s.w.Error("ERR EXEC without MULTI")
		return
	case m.doomed:
		s.discard()
		s.w.Error(msgExecAbort)
		return
	}

	if m.local {
		s.loop.tally.AddTo(s.srv.stats)
	}

	// Stats takes every shard's lock, which a queued INFO could not do while EXEC holds some.
	if s.needsStats() {
		stats := s.srv.eng.Stats()
		m.stats = &stats
	}

	// A slow transaction must not keep the loop from its clients. The same goes for a change of the
	// role. With shard locks held, though, the role changes only after the transaction: see
	// changeRole. A command of the server itself, such as SELECT, would spoil an estimate of the work.
	m.locks = m.locks || m.watch != nil
	if m.slow || (m.local && m.flags&command.Slow != 0) || (m.roles && !m.locks) {
		s.execOffLoop()
		return
	}

	s.loop.readTurn()
	if m.local {
		s.srv.eng.Now() // TIME must not stand still for a whole turn
	}
	c, t, w := s.loop.ctx, s.ticket(), s.w
	before, start := t.Count(), len(w.Buf)
	s.execQueue(c, t)
	if c.TakeTooLong() {
		s.execOffLoop()
		return
	}
	if isSlotGone(w.Buf[start:]) { // the transaction stays queued
		s.dropReply(start)
		s.reroute(s.cmd, args)
		return
	}
	s.guardReply(start, before)
	s.discard()
	s.runAfter()
}

// execOffLoop runs a transaction that may take long on a goroutine. That goroutine owns the session
// meanwhile.
func (s *session) execOffLoop() {
	s.offLoop = true
	s.startJob(jobRuns, func(j *job) {
		s.w = &j.w
		if s.multi.alone {
			defer s.srv.excludeLoops()()
		}
		c := s.srv.takeCtx()
		defer s.srv.giveCtx(c)
		defer func() {
			if !isSlotGone(j.w.Buf) {
				s.discard()
			}
		}()
		s.execQueue(c, &j.ticket)
	})
}

// needsStats reports whether the queue has a command that shows statistics of the engine, which
// need its locks.
func (s *session) needsStats() bool {
	for i := range s.multi.queue {
		switch s.multi.queue[i].Cmd.Name {
		case "info", "memory|stats", "memory|doctor":
			return true
		}
	}
	return false
}

// execQueue runs the queue as one group and writes EXEC's reply to s.w.
func (s *session) execQueue(c *command.Ctx, t *engine.Ticket) {
	m := &s.multi
	start := len(s.w.Buf)
	c.W, c.NoTouch, c.Rand, c.LFU = s.w, s.noTouch, s.srv.random(), s.srv.lfu.Load()

	// The engine runs the queue, so MONITOR, tracking, statistics and permissions hook into c. The
	// context serves other commands afterwards, and must lose the hooks.
	m.running = true
	c.Select(s.db)
	c.Before = s.watcher()
	m.lapAt, m.replied = s.clock(s.offLoop), start
	c.After = s.hooks().lap
	if s.srv.routing.on {
		c.Permit = s.queuedInCluster
	} else if s.srv.access.users.Restricted() {
		c.Permit = s.queuedPermitted
	}
	defer func() { c.Before, c.Permit, c.After = nil, nil, nil }()

	ran := s.srv.eng.Exec(c, m.queue, m.watch, t, s.hooks().execLocal)

	if ran && s.w.Buf[start] == '-' { // the log has refused the transaction
		s.outbox.staged = nil
	}
	s.releaseMessages(t)
	m.running = false
	c.Hits, c.Misses = 0, 0 // not counted: reads and writes are mixed
	if ran {
		s.countExec(s.w.Buf[start:])
	}
}

// lap records the duration of a queued command. Each reading of the clock ends one command and
// begins the next. A command without a planner has recorded its own duration.
func (s *session) lap(cmd *command.Command, args [][]byte) {
	m := &s.multi
	now := s.mark(s.offLoop)
	if cmd.Plan != nil {
		s.recordOwnCall(cmd, args, max(0, now-m.lapAt), len(s.w.Buf)-m.replied)
		s.srv.audit.Command(cmd, args, s.w.Buf[min(m.replied, len(s.w.Buf)):], s)
	}
	m.lapAt, m.replied = now, len(s.w.Buf)
}

// execLocal runs a command of the server itself inside a transaction or script. It stops a panic
// here, because the engine's group is not complete yet.
func (s *session) execLocal(c *command.Ctx) {
	start := len(s.w.Buf)

	// Calls nest: EXEC may run a script, which calls a command. CLIENT LIST shows the outermost one.
	group, by, outer := s.inGroup, s.cmd, s.outer
	if outer == nil {
		s.outer = by
	}
	defer func() {
		s.pending, s.inGroup, s.cmd, s.outer = nil, group, by, outer
		if p := recover(); p != nil {
			s.srv.log.Error("panic in a command: its connection is closed", "panic", p, "command", c.Cmd.Name,
				"addr", s.conn.RemoteAddr(), "stack", string(debug.Stack()))
			s.w.Buf = s.w.Buf[:start]
			s.w.Error("ERR internal error")
			s.closeAfterReply()
		}
	}()

	s.cmd, s.pending, s.inGroup = c.Cmd, c.Pending, c
	s.handle(c.Cmd, c.Args)
	c.Select(s.db) // after a SELECT
}

// countExec counts the commands of a transaction that ran, and their failures.
func (s *session) countExec(reply []byte) {
	st := s.srv.stats
	for i := range s.multi.queue {
		if id := s.multi.queue[i].Cmd.ID; s.offLoop {
			st.Count(id)
		} else {
			s.loop.tally.Count(id)
		}
	}

	// Without an error in the reply there is nothing more to count.
	if !bytes.Contains(reply, []byte("\n-")) {
		return
	}
	// A command without a planner has counted its own failure, in handle.
	eachReply(reply, func(i int, one []byte) {
		q := s.multi.queue
		if i < len(q) && len(one) > 0 && one[0] == '-' && q[i].Cmd.Plan != nil {
			st.Failed(q[i].Cmd.ID, one)
		}
	})
}
