package server

import (
	"strings"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/server/pause"
	"github.com/kevydb/kevy/resp"
)

// In a replica group only committed state leaves a node. The engine knows which keys a data command
// has seen. Any other command that shows data waits for everything in the log.

const msgGroupDown = "CLUSTERDOWN The replica group can't serve this command now; it was not run"

// showsData reports whether the reply of a command may depend on the keys or the log. A new command
// does, unless it may run on a stale replica or is listed here.
func showsData(cmd *command.Command) bool {
	if cmd.Plan != nil {
		return cmd.Scope != command.ScopeNone
	}
	name, _, _ := strings.Cut(cmd.Name, "|")
	switch name {
	case "exec", "eval", "eval_ro", "evalsha", "evalsha_ro", "fcall", "fcall_ro":
		return true
	case "cluster":
		return cmd.Scope != command.ScopeNone
	case "ping", "lolwut", "asking", "memory", "hotkeys", "module", "script", "feed.shards", "past.progress":
		return false
	case "wait", "waitaof": // they count replicas, and would wait for the writes after their own
		return false
	}
	return cmd.Flags&(command.Stale|command.AllowBusy) == 0
}

// showsData is showsData for a command of this session in a replica group. Another node gets
// frames before their commit, and holds its own replies.
func (s *session) showsData(cmd *command.Command) bool {
	return s.srv.group.on && cmd != nil && showsData(cmd) && !s.redisReplica.kevy.Rounds
}

// awaitsGroup delays a command while the replica group can't serve it, and refuses the command if
// that takes too long.
func (s *session) awaitsGroup(cmd *command.Command, args [][]byte) bool {
	// MULTI waits too, so that a transaction sent as one pipeline is not answered in part. It is
	// never refused, or its commands could run one by one.
	if s.underway || !s.showsData(cmd) && cmd.Name != "multi" {
		return false
	}
	limit := outagePatience * s.srv.config().ClusterFailoverTime
	switch s.srv.group.outage.Postpone(&postponed{s: s, cmd: cmd, args: args}, s.mayWrite(cmd, args), &s.patience, limit) {
	case pause.Over:
		return false
	case pause.TooLong:
		if cmd.Name == "multi" {
			return false
		}
		s.refuse(cmd, msgGroupDown)
	case pause.Parked:
	}
	return true
}

// noteShown makes the replies of this turn wait for everything in the log, if cmd shows data.
func (s *session) noteShown(cmd *command.Command) {
	if s.showsData(cmd) {
		s.srv.eng.NoteAll(s.ticket())
	}
}

// checkLease makes sure that the replies of a turn do not come from a primary that has been
// replaced. It runs after the commands. Without a lease, the commit of a later round is the proof.
// In a handover no such round comes. The last round is the proof there: a command that still
// answers, for example at its timeout, has begun before that round.
func (srv *Server) checkLease(touched []*resp.Conn) {
	node := srv.node()
	leased := node == nil || node.Leased() || srv.group.drained.Load()
	deposals := srv.group.deposals.Load() // read second: a deposed node soon needs no lease
	for _, c := range touched {
		switch s := c.Data.(*session); {
		case s.turnTicket == nil:
		case s.deposals != deposals:
			s.abandon()
		case !leased:
			srv.eng.NoteNextRound(s.turnTicket)
		}
	}
}

// abandon closes the connection without the replies that have not left. Their commands may or may
// not take effect, and an error would invite the client to repeat them.
func (s *session) abandon() {
	s.conn.W.Buf = s.conn.W.Buf[:0]
	s.forgetSpans()
	s.conn.CloseAfterReply()
	s.conn.Close()
}
