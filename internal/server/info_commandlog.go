package server

import (
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/stats"
)

// recordCall records the duration of a command that has run and has been counted. reply is the size
// of its reply in bytes. Data commands on the loop take a shorter path, in runData.
func (s *session) recordCall(cmd *command.Command, args [][]byte, took time.Duration, reply int) {
	s.srv.stats.Time(cmd.ID, took)
	s.srv.outliers.Note(stats.Call{Cmd: cmd, Args: args, Took: took, Reply: reply}, s)
}

// AddrAndName implements stats.Caller.
func (s *session) AddrAndName() (addr, name string) { return s.conn.RemoteAddr(), s.info().Name }

// applyCommandLogs puts the settings of SLOWLOG and COMMANDLOG into force.
func (srv *Server) applyCommandLogs(cfg *config.Config) {
	o := &srv.outliers
	o.Slow.Configure(cfg.SlowLog.Threshold, cfg.SlowLog.MaxLen)
	o.LargeRequests.Configure(cfg.LargeRequestLog.Threshold, cfg.LargeRequestLog.MaxLen)
	o.LargeReplies.Configure(cfg.LargeReplyLog.Threshold, cfg.LargeReplyLog.MaxLen)
}

var slowlogHelp = []string{
	"GET [<count>]", "    Return top <count> entries from the slowlog (default: 10, -1 mean all).",
	"    Entries are made of:",
	"    id, timestamp, time in microseconds, arguments array, client IP and port,", "    client name",
	"LEN", "    Return the length of the slowlog.",
	"RESET", "    Reset the slowlog.",
}

var commandLogHelp = []string{
	"GET <count> <type>", "    Return top <count> entries of the specified <type> from the commandlog (-1 mean all).",
	"    Entries are made of:",
	"    id, timestamp,",
	"        time in microseconds for type of slow,",
	"        or size in bytes for type of large-request,",
	"        or size in bytes for type of large-reply",
	"    arguments array, client IP and port,", "    client name",
	"LEN <type>", "    Return the length of the specified type of commandlog.",
	"RESET <type>", "    Reset the specified type of commandlog.",
}

func registerCommandLogs(r registry) {
	r["slowlog|help"] = func(s *session, args [][]byte) { command.ReplyHelp(s.w, args[0], slowlogHelp) }
	r["slowlog|len"] = func(s *session, _ [][]byte) { s.w.Int(int64(s.srv.outliers.Slow.Len())) }
	r["slowlog|reset"] = func(s *session, _ [][]byte) { s.srv.outliers.Slow.Reset(); s.w.OK() }
	r["slowlog|get"] = slowlogGet

	r["commandlog|help"] = func(s *session, args [][]byte) { command.ReplyHelp(s.w, args[0], commandLogHelp) }
	r["commandlog|len"] = func(s *session, args [][]byte) {
		if l := s.commandLog(args[2]); l != nil {
			s.w.Int(int64(l.Len()))
		}
	}
	r["commandlog|reset"] = func(s *session, args [][]byte) {
		if l := s.commandLog(args[2]); l != nil {
			l.Reset()
			s.w.OK()
		}
	}
	r["commandlog|get"] = func(s *session, args [][]byte) {
		count, ok := s.logCount(args[2])
		if !ok {
			return
		}
		if l := s.commandLog(args[3]); l != nil {
			s.replyLogged(l.Newest(count))
		}
	}
}

// commandLog returns the log with this name. If there is none, it replies with an error and returns
// nil.
func (s *session) commandLog(name []byte) *stats.CommandLog {
	switch o := &s.srv.outliers; {
	case isName(name, "slow"):
		return &o.Slow
	case isName(name, "large-request"):
		return &o.LargeRequests
	case isName(name, "large-reply"):
		return &o.LargeReplies
	}
	s.w.Error("ERR type should be one of the following: slow, large-request, large-reply")
	return nil
}

// logCount parses how many entries of a log a client wants. If it can't, it replies with an error.
func (s *session) logCount(arg []byte) (count int64, ok bool) {
	if count, ok = command.ParseInt(arg); !ok || count < -1 {
		s.w.Error("ERR count should be greater than or equal to -1")
		return 0, false
	}
	return count, true
}

func slowlogGet(s *session, args [][]byte) {
	count := int64(10)
	switch {
	case len(args) > 3:
		s.w.Error(command.SubcommandArgsError(args))
		return
	case len(args) == 3:
		var ok bool
		if count, ok = s.logCount(args[2]); !ok {
			return
		}
	}
	s.replyLogged(s.srv.outliers.Slow.Newest(count))
}

// replyLogged replies with entries of a command log.
func (s *session) replyLogged(entries []stats.Entry) {
	w := s.w
	w.Array(len(entries))
	for i := range entries {
		e := &entries[i]
		w.Array(6)
		w.Int(e.ID)
		w.Int(e.At.Unix())
		w.Int(e.Value)
		w.Array(len(e.Args))
		for _, a := range e.Args {
			w.BulkString(a)
		}
		w.BulkString(e.Addr)
		w.BulkString(e.Name)
	}
}
