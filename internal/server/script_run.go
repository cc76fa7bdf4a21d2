package server

import (
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/cluster/messages"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/script"
	"github.com/kevydb/kevy/internal/server/pause"
	"github.com/kevydb/kevy/internal/server/stats"
	"github.com/kevydb/kevy/resp"
)

// scriptPatience is how long a loop waits for a script before the script moves to a goroutine. Most
// scripts take less time than parking the connection.
const scriptPatience = 200 * time.Microsecond

// scripts is the server's part of Lua scripting.
type scripts struct {
	rt   *script.Runtime
	gate pause.Scripts
}

func (x *scripts) init(srv *Server) {
	x.rt = script.New(srv.eng)
	x.rt.Log = func(level int, text string) {
		switch level {
		case script.LogDebug, script.LogVerbose:
			srv.log.Debug(text)
		case script.LogNotice:
			srv.log.Info(text)
		default:
			srv.log.Warn(text)
		}
	}

	// Function libraries are stored with the keys. Load them now, under the shard locks, so that
	// INFO and the checks of the first FCALL know them.
	c := srv.newCtx()
	c.W = &resp.Writer{}
	var t engine.Ticket
	_ = srv.eng.Script(c, &t, func() error { x.rt.Sync(); return nil })
}

func registerScripting(r registry) {
	for _, name := range []string{
		"eval", "eval_ro", "evalsha", "evalsha_ro", "fcall", "fcall_ro", "function|load", "function|delete",
		"function|flush", "function|list", "function|dump", "function|restore",
	} {
		r[name] = scriptCommand
	}
	r["function|kill"] = func(s *session, _ [][]byte) { s.srv.scripts.rt.Kill(s.w, false) }
	r["function|stats"] = func(s *session, _ [][]byte) { s.srv.scripts.rt.Stats(s.w) }
	r["script|debug"] = scriptDebug
	r["script|exists"] = func(s *session, args [][]byte) { s.srv.scripts.rt.Exists(s.w, args[2:]) }
	r["script|flush"] = shareScripts(messages.FlushScripts, func(s *session, args [][]byte) {
		s.srv.scripts.rt.Flush(s.w, args[2:])
	})
	r["script|kill"] = func(s *session, _ [][]byte) { s.srv.scripts.rt.Kill(s.w, true) }
	r["script|load"] = shareScripts(messages.LoadScript, func(s *session, args [][]byte) {
		s.srv.scripts.rt.Load(s.w, args[2])
	})
	r["script|show"] = func(s *session, args [][]byte) { s.srv.scripts.rt.Show(s.w, args[2]) }
}

// scriptDebug is SCRIPT DEBUG. There is no debugger, so it can only be switched off.
func scriptDebug(s *session, args [][]byte) {
	switch {
	case isName(args[2], "no"):
		s.w.OK()
	case isName(args[2], "yes"), isName(args[2], "sync"):
		s.w.Error("ERR the debugger for scripts is not supported")
	default:
		s.w.Error("ERR Use SCRIPT DEBUG YES/SYNC/NO")
	}
}

// scriptCommand runs commands that need the locks of all shards: scripts, and commands that show or
// change function libraries.
func scriptCommand(s *session, args [][]byte) {
	if s.multi.running {
		s.scriptFailed = true
		defer s.keepDatabase(s.inGroup)()
		if err := s.srv.scripts.rt.Run(s.inGroup, s.scriptHost()); err != nil {
			s.inGroup.Abort = err // the script was ended halfway
		}
		return
	}
	s.startScript(s.cmd, args)
}

// startScript runs a script in the loop's script routine, while the loop waits. If the script takes
// long, it continues on a goroutine, with the connection parked. REQUIRES: the loop is alone.
func (s *session) startScript(cmd *command.Command, args [][]byte) {
	muted, began := s.muted(), s.began
	s.offLoop, s.jobRuns, s.args = true, true, nil

	l := s.loop
	r := l.routine
	if r == nil {
		r = newScriptRoutine(s.srv)
		l.routine = r
	}

	r.take(s, cmd, args)
	r.began = began
	ended := r.resume()

	if !ended {
		// The script has yielded. Its routine goes with it, and the loop makes a new one for the
		// next script. All loops go on, and postpone the commands that would wait for its locks.
		s.srv.scripts.gate.Begin()
		l.share()
		l.routine = nil
		r.away = true
		s.work.begin(nil)
		s.conn.ParkRunning()
		if s.reply == replySkip {
			s.setReplyMode(replyOn)
		}
		args := r.args // the script drops them at its end
		s.srv.jobs.Go(func() {
			r.resume()
			s.srv.scripts.gate.End()
			r.stop()
			s.finishScript(&r.job, cmd, args, muted, began)
		})
	}

	// The request is routed again in a later step of the loop, which is outside its gate then.
	if ended && r.job.again != nil {
		j := &job{again: r.job.again}
		r.job.again = nil
		s.conn.ParkRunning()
		s.conn.Resume(func() { s.deliver(j, muted) })
	} else if ended {
		s.deliver(&r.job, muted)
	}
}

// finishScript passes the reply of a script that moved to a goroutine to the loop.
func (s *session) finishScript(j *job, cmd *command.Command, args [][]byte, muted bool, began time.Time) {
	gone := s.work.end()
	s.recordCall(cmd, args, time.Since(began), len(j.w.Buf))
	s.srv.audit.Command(cmd, args, j.w.Buf, s)
	s.countFailure(cmd, j.w.Buf)
	if gone {
		s.srv.eng.Abandon(&j.ticket)
		s.release()
		return
	}
	s.conn.Resume(func() { s.deliver(j, muted) })
}

// runScript runs a script as a group of its own. It is called in the script routine r.
func (s *session) runScript(r *scriptRoutine) {
	x, j, cmd := &s.srv.scripts, &r.job, r.cmd

	// A script counts as a running transaction: commands of the server that it calls must not park
	// the connection. Its SELECT ends with it.
	c, db := r.ctx, s.db
	s.scriptFailed = true
	s.w, s.multi.running, s.inGroup, s.routine = &j.w, true, c, r
	defer func() {
		s.multi.running, s.inGroup, s.routine, s.db = false, nil, nil, db
		clearCtx(c)
	}()

	c.Cmd, c.Args, c.W, c.NoTouch = cmd, r.args, &j.w, s.noTouch
	c.Select(db)
	c.Rand, c.LFU = s.srv.random(), s.srv.lfu.Load()

	c.Before = s.watcher()
	h := s.scriptHost()
	h.GiveWay, h.Clock = r.maybeGiveWay, r.clock
	ran := false // a script that has run may reply any text
	err := s.srv.eng.Script(c, &j.ticket, func() error { ran = true; return x.rt.Run(c, h) })
	if !ran && isSlotGone(j.w.Buf) {
		j.again = longcopy.CloneArgs(r.args)
	}
	if err != nil { // neither the script's reply nor its messages may leave if its group has failed
		j.w.Buf, s.outbox.staged = j.w.Buf[:0], nil
		j.w.Error(err.Error())
	}
	s.releaseMessages(&j.ticket)
}

// keepDatabase returns a function that ends what a script has done with SELECT.
func (s *session) keepDatabase(c *command.Ctx) (restore func()) {
	db := s.db
	return func() {
		s.db = db
		c.Select(db)
	}
}

// countFailure counts a command of the server whose reply is an error. If the error comes from a
// command that a script has called, it is counted already, and only the script's failure is added.
func (s *session) countFailure(cmd *command.Command, reply []byte) {
	switch {
	case len(reply) == 0 || reply[0] != '-':
	case s.scriptFailed || cmd.Group != "scripting":
		s.srv.stats.Failed(cmd.ID, reply)
	default:
		s.srv.stats.FailedInside(cmd.ID)
	}
}

// scriptHost returns what the script runtime needs to know of the session.
func (s *session) scriptHost() *script.Host {
	// The callbacks never change, so a session allocates them once.
	if s.host == nil {
		st := s.srv.stats
		s.host = &script.Host{
			Local:  s.scriptLocal,
			Called: s.scriptCalled,
			Refused: func(cmd *command.Command, text string) {
				if cmd != nil {
					st.Rejected(cmd.ID)
				}
				if !strings.HasPrefix(text, "-") {
					text = "-ERR " + text
				}
				st.ErrorReply(text[1:])
			},
			Counted: func() { s.scriptFailed = false },
		}
		if guest := s.srv.opt.Guest; guest != nil {
			s.host.Timeout = guest.ScriptTimeout
		}
		if s.srv.routing.on {
			s.host.Slot = s.scriptSlot
		}
	}

	// The rest may differ from script to script. The permission hooks stay nil while nothing is
	// restricted, which saves a check for each call.
	s.host.OutOfMemory = s.srv.memory.Full()
	s.host.NoWrites = noWrites(s.srv.gate.Load())
	s.host.Allowed, s.host.May, s.host.GiveWay, s.host.Clock, s.host.Began = nil, nil, nil, nil, s.began
	if s.srv.access.users.Restricted() {
		s.host.Allowed, s.host.May = s.scriptPermitted, s.scriptMay
	}
	if s.srv.gate.Load()&gateStale != 0 {
		s.host.Allowed = s.permittedWhileStale
	}
	return s.host
}

// scriptCalled counts a command that a script has called. A command without a planner has recorded
// its own duration and failure.
func (s *session) scriptCalled(cmd *command.Command, args [][]byte, reply []byte, took time.Duration) {
	st := s.srv.stats
	onLoop := s.routine != nil && !s.routine.away // then the loop waits, and its tally is free

	// On the loop, a command with a planner is counted below, together with its duration.
	switch {
	case !onLoop:
		st.Count(cmd.ID)
	case cmd.Plan == nil:
		s.loop.tally.Count(cmd.ID)
	}
	if cmd.Plan == nil {
		return
	}

	if onLoop {
		s.loop.tally.Record(cmd.ID, took)
	} else {
		st.Time(cmd.ID, took)
	}
	s.srv.outliers.Log(stats.Call{Cmd: cmd, Args: args, Took: took, Reply: len(reply)}, s)
	s.srv.audit.Command(cmd, args, reply, s)
	if reply[0] == '-' {
		st.Failed(cmd.ID, reply)
	}
}

// permittedWhileStale is scriptPermitted on a replica that must not show its data. Only scripts
// with the flag allow-stale run there.
func (s *session) permittedWhileStale(cmd *command.Command, args [][]byte) string {
	if cmd.Flags&command.Stale == 0 {
		return "Can not execute the command on a stale replica"
	}
	return s.scriptPermitted(cmd, args)
}

// scriptLocal runs a command of the server itself for a script.
func (s *session) scriptLocal(c *command.Ctx) error {
	w := s.w
	s.w = c.W
	defer func() { s.w = w }()
	s.execLocal(c)
	return nil
}
