package server

import (
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
)

// The checks of session.stopped, in their order. Each returns true if it has dealt with the
// request: the request was refused or postponed, or its client was closed. All run on the loop.

const (
	msgNoAuth  = "NOAUTH Authentication required."
	msgOOM     = "OOM command not allowed when used memory > 'maxmemory'."
	msgNoMulti = "ERR Command not allowed inside a transaction"

	// msgSnapshots refuses writes while snapshots fail (stop-writes-on-bgsave-error).
	msgSnapshots = "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to " +
		"disk. The server's log says why the last snapshot failed. Writes resume after a BGSAVE succeeds, or " +
		"with CONFIG SET stop-writes-on-bgsave-error no."
	msgNoReplicas = "NOREPLICAS Not enough good replicas to write."
	msgStale      = "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
)

// closedForMemory counts the arguments of a large request, and reports whether its client was
// closed because of them (maxmemory-clients).
func (s *session) closedForMemory(args [][]byte) bool {
	n := 0
	for _, a := range args {
		n += len(a)
	}
	if n < largeRequest || s.offLoop {
		return false
	}

	s.pub.mu.Lock()
	s.pub.ArgBytes, s.pub.QueryUsed, s.pub.QueryFree = n, 0, 0
	s.pub.count(&s.srv.clientMemory)
	s.pub.mu.Unlock()
	s.srv.evictClients()
	s.pub.mu.Lock()
	defer s.pub.mu.Unlock()
	return s.pub.account.Closed()
}

// lacksLogin refuses a command that needs a login.
func (s *session) lacksLogin(cmd *command.Command) bool {
	if cmd.Flags&command.NoAuth != 0 || !s.mustLogin() {
		return false
	}
	s.refuse(cmd, msgNoAuth)
	return true
}

// forbiddenInMulti refuses a command that no transaction may have.
func (s *session) forbiddenInMulti(cmd *command.Command) bool {
	if cmd.Flags&command.NoMulti == 0 {
		return false
	}
	s.refuse(cmd, msgNoMulti)
	return true
}

// stoppedByScript refuses or postpones a command that must not run while a script does.
func (s *session) stoppedByScript(cmd *command.Command, args [][]byte) bool {
	g := &s.srv.scripts.gate
	locks := s.locksWatched(cmd)
	queued := s.multi.on && !s.multi.immediate(cmd)
	if cmd.Flags&command.AllowBusy != 0 && !locks || s.forcesFailover(cmd, args) {
		return false
	}

	// A busy script makes the server refuse most commands.
	limit := s.srv.busyLimit()
	if text := s.srv.scripts.rt.Busy(limit); text != "" && cmd.Flags&command.AllowBusy == 0 {
		s.refuse(cmd, text)
		return true
	}

	// Queuing a command in a transaction takes no shard lock.
	if queued || s.passesCommit(cmd) {
		return false
	}

	// Try the command again when the script becomes busy: it is refused then. A command that is
	// allowed during busy scripts waits for the end of the script.
	busyIn := limit
	if limit > 0 {
		busyIn = max(limit-s.srv.scripts.rt.Running(), 0) + time.Millisecond
	}
	if cmd.Flags&command.AllowBusy != 0 {
		busyIn = 0
	}
	return g.Postpone(&postponed{s: s, cmd: cmd, args: args, brief: true}, busyIn)
}

// locksWatched reports whether a command takes shard locks because of the keys that the session
// watches.
func (s *session) locksWatched(cmd *command.Command) bool {
	switch cmd.Name {
	case "watch":
		return true
	case "unwatch", "discard", "reset", "quit":
		return s.multi.watch != nil && !s.multi.watch.Empty()
	}
	return false
}

// lacksMemory refuses a command that needs memory if there is none below maxmemory, even after keys
// were evicted. While a script runs nothing is evicted, and so nothing is refused.
func (s *session) lacksMemory(cmd *command.Command, args [][]byte, gate uint32) bool {
	// An eviction is a write, so a read that made one would wait for the disk or for a commit. PING
	// and INFO must not, nor must REPL.HELLO, whose replica the commit may need.
	if !s.needsMemory(cmd, args) && s.srv.eng.RepliesWait() {
		return false
	}

	if gate&gateScript != 0 || s.makeRoom() || !s.needsMemory(cmd, args) {
		return false
	}
	s.refuse(cmd, msgOOM)
	return true
}

// makeRoom evicts keys while more memory than maxmemory is in use, and reports whether there is
// room. If keys were evicted, the client gets the invalidations of its cached keys before the
// command's reply, because that reply shows the state without them.
func (s *session) makeRoom() bool {
	before := s.srv.eng.Evicted()
	room := s.srv.memory.MakeRoom(s.ticket())
	if s.srv.eng.Evicted() != before {
		s.drainInbox()
	}
	return room
}

// needsMemory reports whether the command must be refused above maxmemory. That is a command that
// may take memory, an EXEC of such a command, or any command that a transaction would queue.
func (s *session) needsMemory(cmd *command.Command, args [][]byte) bool {
	if cmd.Name == "exec" {
		return s.multi.flags&command.DenyOOM != 0
	}
	return s.flagsOf(cmd, args)&command.DenyOOM != 0 || (s.multi.on && !leavesMulti(cmd))
}

// leavesMulti reports whether the command ends a transaction without running it.
func leavesMulti(cmd *command.Command) bool {
	switch cmd.Name {
	case "discard", "quit", "reset":
		return true
	}
	return false
}

// writeRefused refuses a write and reports whether it did. While snapshots fail it also refuses
// PING, as Redis does.
func (s *session) writeRefused(cmd *command.Command, args [][]byte, gate uint32) bool {
	if !s.writes(cmd, args) && (gate&gateSnapshot == 0 || cmd.Name != "ping") {
		return false
	}
	s.refuse(cmd, noWrites(gate))
	return true
}

// noWrites returns the error with which writes are refused, or "" if they are allowed.
func noWrites(gate uint32) string {
	switch {
	case gate&gateReplica != 0:
		return engine.ReadOnly
	case gate&gateSnapshot != 0:
		return msgSnapshots
	case gate&gateFewReplicas != 0:
		return msgNoReplicas
	}
	return ""
}

// writes reports whether the command is a write, or an EXEC of one.
func (s *session) writes(cmd *command.Command, args [][]byte) bool {
	if cmd.Name == "exec" {
		return s.multi.flags&command.Write != 0
	}
	return s.flagsOf(cmd, args)&command.Write != 0
}

// staleRefused refuses a command that shows data, or an EXEC of one, because the data may be old.
func (s *session) staleRefused(cmd *command.Command, args [][]byte) bool {
	showsData := func(q engine.Queued) bool { return s.flagsOf(q.Cmd, q.Args)&command.Stale == 0 }
	queued := cmd.Name == "exec" && slices.ContainsFunc(s.multi.queue, showsData)
	if !queued && s.flagsOf(cmd, args)&command.Stale != 0 {
		return false
	}
	s.refuse(cmd, msgStale)
	return true
}

// onlySubscribes refuses most commands on a RESP2 connection with subscriptions.
func (s *session) onlySubscribes(cmd *command.Command) bool {
	if s.w.RESP3() || subscriberMay(cmd) {
		return false
	}
	s.refuse(cmd, msgSubscriber(cmd))
	return true
}

// postponed delays a command while CLIENT PAUSE or a failover is in force.
func (s *session) postponed(cmd *command.Command, args [][]byte, gate uint32) bool {
	return s.paused(cmd, args, gate) && s.srv.pause.Postpone(&postponed{s: s, cmd: cmd, args: args})
}

// paused reports whether the command has to wait while CLIENT PAUSE or a failover is in force.
// Commands of replicas never wait.
func (s *session) paused(cmd *command.Command, args [][]byte, gate uint32) bool {
	if s.replica {
		return false
	}
	if gate&gatePauseAll != 0 {
		return true
	}
	return s.mayWrite(cmd, args)
}

// mayWrite reports whether a command, or a command of its transaction, may have to be replicated.
func (s *session) mayWrite(cmd *command.Command, args [][]byte) bool {
	flags := s.flagsOf(cmd, args)
	if cmd.Name == "exec" {
		flags |= s.multi.flags
	}
	return flags&(command.Write|command.MayReplicate) != 0
}

// awaitsMemory postpones a write while open views have taken the spare memory. A script on a
// replica can't write.
func (s *session) awaitsMemory(cmd *command.Command, args [][]byte, gate uint32) bool {
	logs := s.logs(cmd, args) && !s.multi.on
	if cmd.Name == "exec" {
		logs = slices.ContainsFunc(s.multi.queue, func(q engine.Queued) bool { return s.logs(q.Cmd, q.Args) })
	}
	if !logs || gate&gateReplica != 0 || !s.srv.memoryQueue.Postpone(&postponed{s: s, cmd: cmd, args: args, brief: true}) {
		return false
	}
	s.srv.eng.Pacer().CountWait()
	return true
}

// logs reports whether a command is a write, or a script that may be one.
func (s *session) logs(cmd *command.Command, args [][]byte) bool {
	flags := s.flagsOf(cmd, args)
	return flags&command.Write != 0 || (flags&command.MayReplicate != 0 && cmd.Group == "scripting")
}

// awaitsDisk postpones a write for which a slow disk has not reserved space yet.
func (s *session) awaitsDisk(cmd *command.Command, args [][]byte) bool {
	srv, demand := s.srv, engine.Demand{}
	add := func(cmd *command.Command, args [][]byte) {
		if s.logs(cmd, args) {
			srv.eng.AddDemand(&demand, cmd, args)
		}
	}
	switch {
	case cmd.Name == "exec":
		for _, q := range s.multi.queue {
			add(q.Cmd, q.Args)
		}
	case !s.multi.on:
		add(cmd, args)
	}
	if srv.eng.Meets(demand) {
		return false
	}

	if srv.diskQueue.Postpone(&postponed{s: s, cmd: cmd, args: args, brief: true}) {
		srv.jobs.Go(func() {
			srv.eng.Provide(demand)
			srv.diskQueue.Retry()
		})
	}
	return true
}
