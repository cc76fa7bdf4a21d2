package server

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/resp"
)

// feedRead is a FEED.READ or FEED.FOLLOW of a session. The loop answers a consumer that keeps up,
// and no goroutine waits with it. Any other read becomes a job.
//
// As for BLPOP, waits do not count as execution time, and the user's permissions are checked again
// after each one.
type feedRead struct {
	s    *session
	cmd  *command.Command
	args [][]byte
	room longcopy.Kept // memory of args
	call feed.Call

	began   time.Time
	waited  time.Duration
	refused refusal

	asleep  atomic.Bool
	cause   atomic.Pointer[error] // why the sleep was interrupted
	unwatch func() bool           // stops waiting for the server's end

	// A session uses one feedRead for all its reads, so these function values are made once.
	wake        func()
	onInterrupt func(cause error)
	onWaited    func(*feed.Caller, time.Duration) error
}

// nextFeedRead returns the session's feedRead, set up for the current command.
func (s *session) nextFeedRead(args [][]byte) *feedRead {
	r := s.feedRead
	if r == nil || cap(r.room.Text) > keptOfWait {
		r.close()
		r = &feedRead{s: s}
		r.unwatch = context.AfterFunc(s.srv.ctx, r.stop)
		woken := r.woken
		r.wake = func() { s.conn.Resume(woken) }
		r.onInterrupt, r.onWaited = r.interrupt, r.afterWait
		s.feedRead = r
	}
	r.cmd, r.args = s.cmd, r.room.Keep(args)
	r.began, r.waited = s.began, 0
	r.refused = refusal{}
	r.cause.Store(nil)
	return r
}

// readFeed runs a read of the feed. Inside a transaction it runs at once and does not wait.
func (s *session) readFeed(begin func(*feed.Feed, [][]byte, feed.Caller) feed.Call, args [][]byte, by feed.Caller) {
	if s.multi.running {
		call := begin(s.srv.feed, args, by)
		call.Run(context.Background(), s.w)
		return
	}

	if s.srv.ctx.Err() != nil {
		s.w.Error(feed.ErrStoreClosed.Error())
		return
	}

	r := s.nextFeedRead(args)
	by.AfterWait, by.Client = r.onWaited, &s.consumer
	r.call = begin(s.srv.feed, r.args, by)

	outcome := feed.Deferred
	if !s.muted() { // a job knows how to drop its reply
		outcome = r.try()
	}
	switch outcome {
	case feed.Deferred:
		r.startJob()
	case feed.Asleep:
		s.args = nil
		s.srv.blocked.Add(1)
		s.work.setCancel(r.onInterrupt)
		r.asleep.Store(true)
		if s.srv.ctx.Err() != nil { // the server's call of stop may have come too early
			r.stop()
		}
	case feed.Answered: // session.handle counts the call
	}
}

// try is feed.Call.Try. It appends the reply, or parks the connection. It runs on the loop.
func (r *feedRead) try() feed.Outcome {
	s, w := r.s, &r.s.loop.feedReply
	dir := s.srv.eng.Dir()
	w.Buf, w.Proto = w.Buf[:0], s.conn.W.Proto
	outcome := r.call.Try(w, &s.loop.feedWork, r.wake)
	switch outcome {
	case feed.Answered:
		s.conn.W.Raw(w.Buf)
		s.noteShown(r.cmd)
		if s.showsData(r.cmd) && dir != s.srv.eng.Dir() { // a rewind may have removed the frames
			s.abandon()
		}
	case feed.Asleep:
		s.conn.Park()
	case feed.Deferred: // the caller starts a job
	}
	if cap(w.Buf) > keptMost {
		resp.ReturnBuffer(w.Buf)
		w.Buf = nil
	}
	return outcome
}

// woken continues after a sleep. It runs on the loop.
func (r *feedRead) woken() {
	s, w := r.s, &r.s.conn.W
	start, outcome := len(w.Buf), feed.Answered
	if err := r.failure(); err != nil {
		r.call.Abandon()
		r.waited = time.Since(r.began)
		w.Error(err.Error())
	} else if outcome = r.try(); outcome == feed.Asleep {
		return
	}

	r.endSleep()
	if outcome == feed.Deferred {
		r.startJob()
		return
	}
	s.work.setCancel(nil)

	if reply := w.Buf[min(start, len(w.Buf)):]; r.refused.why == acl.Granted {
		s.recordOwnCall(r.cmd, r.args, max(0, time.Since(r.began)-r.waited), len(reply))
		s.countFailure(r.cmd, reply)
	} else {
		s.refusedLate(r.cmd, &r.refused)
		s.srv.stats.ErrorReply("NOPERM")
	}
	s.commandOver(r.cmd)
}

// interrupt ends the sleep. Any goroutine may call it.
func (r *feedRead) interrupt(cause error) {
	if errors.Is(cause, errGone) { // woken does not run for a closed connection
		r.call.Abandon()
		r.endSleep()
		return
	}
	r.cause.CompareAndSwap(nil, &cause)
	r.call.Expire()
}

// failure returns the error reply of an interrupted sleep, unless that ends as by its timeout.
func (r *feedRead) failure() error {
	switch cause := r.cause.Load(); {
	case cause == nil, errors.Is(*cause, errUnblockTimeout), errors.Is(*cause, errStopping):
		return nil
	case errors.Is(*cause, errUnblockError):
		return errUnblockError
	}
	return feed.ErrStoreClosed
}

// stop ends a sleep because the server shuts down. Any goroutine may call it.
func (r *feedRead) stop() {
	if r.asleep.Load() {
		r.s.work.interrupt(errStopping)
	}
}

// close ends the session's use of r, which may be nil.
func (r *feedRead) close() {
	if r != nil {
		r.unwatch()
	}
}

func (r *feedRead) endSleep() {
	r.asleep.Store(false)
	r.s.srv.blocked.Add(-1)
}

// startJob leaves the rest of the read to a goroutine.
func (r *feedRead) startJob() {
	r.s.args, r.waited = r.args, 0
	r.s.startWait(func(j *job, w *resp.Writer) {
		r.call.Run(j.ctx, w)
		j.waited, j.refused = r.waited, r.refused
	})
}

// afterWait is feed.Caller.AfterWait.
func (r *feedRead) afterWait(by *feed.Caller, took time.Duration) error {
	r.waited += took
	user := r.s.account.Load().User()
	if text := r.refused.decide(user, r.cmd, r.args); text != "" {
		return feed.Error(text)
	}
	by.Only, by.Usable = !user.ReadsAll(r.cmd, r.args), usableDBsOf(user, by.DB)
	return nil
}

// farewellLimit is how long a stop waits for the replies of the consumers that it has woken.
const farewellLimit = 500 * time.Millisecond

// awaitConsumers returns when the reads of the feed have ended. Closing a connection first would
// cost its consumer the position, and so a search of all that it has slept through.
func (srv *Server) awaitConsumers() {
	for end := time.Now().Add(farewellLimit); time.Now().Before(end); {
		if reading, _, _, _ := srv.feed.Counters(); reading == 0 {
			return
		}
		time.Sleep(5 * time.Millisecond)
	}
}
