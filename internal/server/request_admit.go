package server

import (
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
)

// Reasons of the whole server to send requests through slowPath. Those of one session are in
// session.go.
const (
	gatePauseWrite  = 1 << (iota + 8) // CLIENT PAUSE WRITE
	gatePauseAll                      // CLIENT PAUSE ALL
	gateMemory                        // maxmemory is set
	gateScript                        // a goroutine holds all shard locks for long: see pause.Scripts
	gateACL                           // some user may not do everything
	gateSnapshot                      // snapshots fail, and stop-writes-on-bgsave-error refuses writes
	gateClients                       // maxmemory-clients is set
	gateFewReplicas                   // fewer replicas are near enough than min-replicas-to-write asks for
	gateReplica                       // this server is a replica
	gateStale                         // it has no link to its primary, and replica-serve-stale-data is no
	gateClaims                        // a large command has claimed keys
	gateOutage                        // the replica group can't serve writes
	gateCluster                       // cluster-enabled is set
	gateNoMarker                      // the node has no marker that the cluster's topology has confirmed
	gateDisk                          // the disk is slow
	gateViews                         // open views have taken the spare memory
	gateFailure                       // a test wants all commands to fail

	gatePause    = gatePauseWrite | gatePauseAll
	gateNoWrites = gateSnapshot | gateFewReplicas | gateReplica // reasons to refuse writes
)

// slowPath runs one request with all checks, and removes its reply if CLIENT REPLY says so. If cmd
// is nil, bad is the error to reply.
func (s *session) slowPath(cmd *command.Command, args [][]byte, bad string) {
	if s.gate&gateReply == 0 {
		s.admit(cmd, args, bad)
		return
	}

	// The command before was CLIENT REPLY SKIP: this one gets no reply.
	if s.reply == replySkipNext {
		s.reply = replySkip
	}

	start := len(s.conn.W.Buf)
	s.admit(cmd, args, bad)
	if s.conn.Parked() {
		return // postponed, or it runs on a goroutine: the reply comes later
	}

	if s.muted() && !repliesByPush(cmd) {
		s.dropReply(start)
	}
	if s.reply == replySkip {
		s.setReplyMode(replyOn)
	}
}

// muted reports whether CLIENT REPLY suppresses the reply of the current command.
func (s *session) muted() bool { return s.reply == replyOff || s.reply == replySkip }

func (s *session) setReplyMode(mode uint8) {
	s.reply = mode
	if mode == replyOn {
		s.gate &^= gateReply
	} else {
		s.gate |= gateReply
	}
}

// dropReply removes the replies from start on, with their spans.
func (s *session) dropReply(start int) {
	s.conn.W.Buf = s.conn.W.Buf[:start]
	for n := len(s.spans); n > 0 && s.spans[n-1].start >= start; n-- {
		s.spans = s.spans[:n-1]
	}
}

// admit runs, queues, postpones or refuses one request.
func (s *session) admit(cmd *command.Command, args [][]byte, bad string) {
	if s.track.Caching() {
		defer func() {
			if !s.conn.Parked() { // otherwise the command ends later, in deliver or unblocked
				s.commandOver(rowOf(args))
			}
		}()
	}

	if s.leaving.Load() {
		s.keepUnrun(longcopy.CloneArgs(args))
		return
	}
	if cmd == nil {
		s.rejectRequest(args, bad)
		return
	}

	s.cmd = cmd
	if !s.awaitGate() || !s.isolate(cmd) {
		return
	}
	gate := s.srv.gate.Load()
	if gate&gateFailure != 0 {
		s.refuse(cmd, *s.srv.failure.Load())
		return
	}
	stopped := s.stopped(cmd, args, gate)
	if gate&gateReplica != 0 && !s.sawReplica.Load() && s.unrun == nil && cmd.Name != "auth" {
		s.sawReplica.Store(true) // before the command runs, so a promotion finds all who know the old role
	}
	if stopped {
		return
	}

	switch {
	// Otherwise the rest of the transaction would run in another database.
	case s.multi.on && cmd.Name == "select" && s.missing(args[1]):
		s.multi.doom()
		s.execute(cmd, args)
	case s.multi.on && !s.multi.immediate(cmd):
		s.enqueue(cmd, args)
	default:
		s.execute(cmd, args)
	}
}

// stopped reports whether something refuses or delays a request. It lists all that may do so, in
// the order of Redis. A check runs only if the bit before it is set. The first check that returns
// true has dealt with the request. The checks are in request_checks.go.
func (s *session) stopped(cmd *command.Command, args [][]byte, gate uint32) bool {
	return gate&gateClients != 0 && s.closedForMemory(args) ||
		s.gate&gateAuth != 0 && s.lacksLogin(cmd) ||
		s.gate&gateMulti != 0 && s.forbiddenInMulti(cmd) ||
		gate&gateACL != 0 && !s.permitted(cmd, args) ||
		gate&gateCluster|s.gate&gateSlotGone != 0 && s.misrouted(cmd, args) ||
		gate&gateScript != 0 && s.stoppedByScript(cmd, args) ||
		gate&gateOutage != 0 && s.awaitsGroup(cmd, args) ||
		gate&gateMemory != 0 && s.lacksMemory(cmd, args, gate) ||
		gate&gateNoWrites != 0 && s.writeRefused(cmd, args, gate) ||
		gate&gateStale != 0 && s.staleRefused(cmd, args) ||
		s.gate&gateSubscriber != 0 && s.onlySubscribes(cmd) ||
		gate&gatePause != 0 && s.postponed(cmd, args, gate) ||
		gate&gateClaims != 0 && s.awaitsClaim(cmd, args) ||
		(gate&gateViews != 0 && s.awaitsMemory(cmd, args, gate)) ||
		(gate&gateDisk != 0 && s.awaitsDisk(cmd, args))
}

// FailAll makes every command fail with an error reply, for package kevytest. "" ends that.
func (srv *Server) FailAll(text string) {
	if text != "" {
		srv.failure.Store(&text)
	}
	srv.setGate(gateFailure, text != "")
}

// refuse answers a known command with an error instead of running it. A refused EXEC ends the
// transaction.
func (s *session) refuse(cmd *command.Command, text string) {
	s.srv.stats.Rejected(cmd.ID)
	if cmd.Name == "exec" {
		s.abortExec(strings.TrimPrefix(text, "ERR "))
		return
	}
	s.reject(text)
}

// flagsOf returns the flags of a request: those of its command, or those that its script declares.
func (s *session) flagsOf(cmd *command.Command, args [][]byte) command.Flags {
	if cmd.Group == "scripting" {
		return s.srv.scripts.rt.Flags(cmd, args)
	}
	return cmd.FlagsOf(args)
}

// isName reports whether arg is name in any case.
func isName(arg []byte, name string) bool { return ascii.EqualFold(arg, name) }
