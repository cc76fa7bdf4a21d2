package server

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// Reasons why a waiting command ends early. context.Cause returns them for the context that
// parkWait passes on.
var (
	errGone           = errors.New("server: the client has gone")
	errStopping       = feed.ErrStopping
	errUnblockTimeout = feed.ErrTimeUp
	errUnblockError   = errors.New("UNBLOCKED client unblocked via CLIENT UNBLOCK")
)

// Kinds of jobs.
const (
	jobRuns  = iota // works; its reply is sent even if the client stops sending
	jobWaits        // waits for an event; ends when the client disconnects
	jobSeeks        // as jobRuns, but CLIENT UNBLOCK and CLIENT KILL can end its search
)

// job is a command that runs on a goroutine of its own while its connection is parked.
type job struct {
	w      resp.Writer
	ticket engine.Ticket
	ctx    context.Context // set for jobWaits and jobSeeks
	err    error           // set if the command has panicked
	dir    *log.Dir        // at the start, if the command may show frames in a replica group
	// again is the request if the engine has refused its slot. The job then has no reply.
	again   [][]byte
	waited  time.Duration // does not count as execution time
	refused refusal       // set if the user has lost a permission during a wait
}

// parkRun runs fn on a goroutine, for commands of the server that would keep the loop from its
// other clients. The connection is parked meanwhile, so the replies stay in order. fn must use
// copies of the command's arguments. Inside a transaction or script, fn runs at once on the
// caller's goroutine.
func (s *session) parkRun(fn func(w *resp.Writer)) {
	if s.multi.running {
		fn(s.w)
		return
	}
	s.startJob(jobRuns, func(j *job) { fn(&j.w) })
}

// parkWait is parkRun for a command that waits for an event. ctx ends when the client disconnects,
// when the server stops, or on CLIENT UNBLOCK. Inside a transaction or script, ctx never ends.
// The time of fn does not count as execution time.
func (s *session) parkWait(fn func(ctx context.Context, w *resp.Writer)) {
	s.startWait(func(j *job, w *resp.Writer) {
		began := time.Now()
		fn(j.ctx, w)
		j.waited = time.Since(began)
	})
}

// startWait is parkWait for a command that also works. Its time counts, except for j.waited.
func (s *session) startWait(fn func(j *job, w *resp.Writer)) {
	if s.multi.running {
		fn(&job{ctx: context.Background()}, s.w)
		return
	}
	s.startJob(jobWaits, func(j *job) {
		fn(j, &j.w)

		// fn treats every end of ctx as its timeout. CLIENT UNBLOCK ... ERROR replaces that reply.
		if errors.Is(context.Cause(j.ctx), errUnblockError) {
			j.w.Buf = j.w.Buf[:0]
			j.w.Error(errUnblockError.Error())
		}
	})
}

// startJob parks the connection and runs fn on a goroutine. Then it hands the reply to the loop.
func (s *session) startJob(kind int, fn func(*job)) {
	j := &job{w: resp.Writer{Proto: s.conn.W.Proto}, ticket: engine.Ticket{Client: s.id, Author: s.author}}

	// While a job waits, the client still gets messages, and its hang-up ends the job. A job that
	// works holds messages back: an invalidation must not overtake the value that it concerns.
	var cancel context.CancelCauseFunc
	if kind != jobRuns {
		j.ctx, cancel = context.WithCancelCause(s.srv.ctx)
	}
	if kind == jobWaits {
		s.conn.Park()
	} else {
		s.conn.ParkRunning()
		s.jobRuns = true
	}
	s.work.begin(cancel)

	// The goroutine needs the request for SLOWLOG, and the connection reuses the request's buffer.
	cmd, muted, began := s.cmd, s.muted(), time.Now()
	args := longcopy.CloneArgs(s.args)
	s.args = nil

	// CLIENT REPLY SKIP is for this command only, and muted remembers it.
	if s.reply == replySkip {
		s.setReplyMode(replyOn)
	}

	// A handover and a stop wait for the job, unless the job waits itself.
	awaited := s.showsData(cmd) || (cmd != nil && s.mayWrite(cmd, args))
	running := int64(bit(kind != jobWaits && awaited))
	s.srv.group.jobs.Add(running)
	if s.showsData(cmd) {
		j.dir = s.srv.eng.Dir()
	}

	s.srv.jobs.Go(func() {
		defer s.srv.group.jobs.Add(-running)
		if kind == jobWaits {
			s.srv.blocked.Add(1)
			defer s.srv.blocked.Add(-1)
		} else {
			growStack()
		}
		if cancel != nil {
			defer cancel(nil)
		}

		j.run(s, fn)

		if isSlotGone(j.w.Buf) {
			j.again = args
		} else if cmd != nil && j.refused.why == acl.Granted {
			s.recordCall(cmd, args, time.Since(began)-j.waited, len(j.w.Buf))
			s.srv.audit.Command(cmd, args, j.w.Buf, s)
			if len(j.w.Buf) > 0 && j.w.Buf[0] == '-' {
				s.srv.stats.Failed(cmd.ID, j.w.Buf)
			}
		}

		// If the connection has closed, nobody else releases the session.
		if s.work.end() {
			s.release()
			s.srv.eng.Abandon(&j.ticket)
			return
		}
		s.conn.Resume(func() { s.deliver(j, muted) })
	})
}

// growStack makes the stack of a new goroutine large enough for the engine. The runtime would do so
// in several steps, and adjust all open calls in each. That costs a short job a tenth of its time.
//
//go:noinline
func growStack() {
	var room [10 << 10]byte
	runtime.KeepAlive(&room)
}

// run calls fn. A panic of fn is kept in j.err and does not end the process. That is safe: the
// engine releases its locks with defer, and a planner that panics has changed nothing.
func (j *job) run(s *session, fn func(*job)) {
	defer func() {
		if p := recover(); p != nil {
			j.err = fmt.Errorf("%v", p)
			s.srv.log.Error("panic in a command: its connection is closed", "panic", p,
				"addr", s.conn.RemoteAddr(), "stack", string(debug.Stack()))
		}
	}()
	fn(j)
}

// shortReply is the length up to which a reply is copied, in bytes.
const shortReply = 1 << 10

// giveReply appends the job's reply to those of a connection. The memory of a short reply stays
// with the job, which may run again.
func (j *job) giveReply(c *resp.Conn) {
	if len(j.w.Buf) <= shortReply {
		c.W.Buf = append(c.W.Buf, j.w.Buf...)
		return
	}
	c.Give(j.w.Buf)
	j.w.Buf = nil
}

// deliver appends a job's reply to the connection's output. It runs on the loop.
func (s *session) deliver(j *job, muted bool) {
	w := &s.conn.W
	s.w, s.offLoop, s.jobRuns = w, false, false
	defer s.drainInbox()

	if args := j.again; args != nil {
		j.again = nil
		s.rerouteLate(s.cmd, args, muted)
		return
	}

	if j.refused.why != acl.Granted {
		s.refusedLate(s.cmd, &j.refused)
		s.srv.stats.ErrorReply("NOPERM")
	}
	s.commandOver(s.cmd)
	w.Proto = j.w.Proto // a transaction may have run HELLO

	// After a panic the reply is incomplete, and the session's state is unknown.
	if j.err != nil {
		w.Error("ERR internal error")
		s.conn.CloseAfterReply()
		return
	}

	// The reply leaves when everything is safe that the job has written or read.
	start := len(w.Buf)
	if !muted {
		j.giveReply(s.conn)
	}
	s.adoptReply(start, &j.ticket)
	s.noteShown(s.cmd)
	if j.dir != nil && j.dir != s.srv.eng.Dir() { // a rewind may have removed what the job has read
		s.abandon()
	}
	s.runAfter()
}
