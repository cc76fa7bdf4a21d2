package server

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// waitCommand is WAIT: it waits until replicas have applied everything that is in the log now.
func waitCommand(s *session, args [][]byte) {
	replicas, timeout, bad := command.ParseWait(args, time.Now().UnixMilli())
	src := s.srv.role.Replicas()
	dismissed := src.Dismissed() // read before the role, so that no change of the role is missed

	switch {
	case s.srv.eng.IsReplica():
		s.w.Error("ERR WAIT cannot be used with replica instances. Send it to the primary.")
		return
	case bad != "":
		s.w.Error(bad)
		return
	}

	// Inside a transaction WAIT never waits.
	to := src.Tails()
	if n := src.Reached(to, false); int64(n) >= replicas || s.multi.running {
		s.w.Int(int64(n))
		return
	}

	s.awaitReplicas(replica.Goal{Replicas: int(replicas)}, timeout, dismissed, func(w *resp.Writer, n int) {
		w.Int(int64(n))
	})
}

// awaitReplicas parks the connection until the goal is reached or timeout ms have passed, and then
// calls reply on the loop. No goroutine waits meanwhile.
func (s *session) awaitReplicas(
	goal replica.Goal, timeout int64, dismissed <-chan struct{}, reply func(w *resp.Writer, n int),
) {
	cmd, args, muted, worked := s.cmd, longcopy.CloneArgs(s.args), s.muted(), time.Since(s.began)
	if s.args = nil; s.reply == replySkip {
		s.setReplyMode(replyOn)
	}
	s.conn.Park()
	s.srv.blocked.Add(1)

	var refused atomic.Bool // by CLIENT UNBLOCK ... ERROR
	wait := s.srv.role.Replicas().BeginWait(goal, milliseconds(timeout), dismissed, func(n int, ok bool) {
		s.srv.blocked.Add(-1)
		s.conn.Resume(func() {
			s.work.setCancel(nil)
			j := job{w: resp.Writer{Proto: s.conn.W.Proto}}
			switch {
			case !ok:
				j.w.Error(engine.Unblocked)
			case refused.Load():
				j.w.Error(errUnblockError.Error())
			default:
				reply(&j.w, n)
			}
			s.recordOwnCall(cmd, args, worked, len(j.w.Buf))
			s.countFailure(cmd, j.w.Buf)
			s.deliver(&j, muted)
		})
	})
	s.work.setCancel(func(cause error) {
		refused.Store(errors.Is(cause, errUnblockError))
		wait.End()
	})
}

// waitaofCommand is WAITAOF. It waits until everything that is in the log now is durable: in this
// server's log if local is 1, and in those of the replicas.
func waitaofCommand(s *session, args [][]byte) {
	local, replicas, timeout, bad := command.ParseWaitAOF(args, time.Now().UnixMilli())
	src := s.srv.role.Replicas()
	dismissed := src.Dismissed() // read before the role, so that no change of the role is missed

	switch {
	case bad != "":
		s.w.Error(bad)
		return
	case s.srv.eng.IsReplica():
		s.w.Error("ERR WAITAOF cannot be used with replica instances. Send it to the primary.")
		return
	case local > 0 && s.srv.eng.InMemory():
		s.w.Error("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.")
		return
	}

	answer := func(w *resp.Writer, synced bool, n int) {
		w.Array(2)
		w.Int(int64(bit(synced && !s.srv.eng.InMemory())))
		w.Int(int64(n))
	}

	// Inside a transaction WAITAOF never waits. Otherwise the timeout covers both waits.
	to, logs := src.Tails(), s.srv.notDurable()
	n := src.Reached(to, true)
	if s.multi.running || (len(logs) == 0 || local == 0) && int64(n) >= replicas {
		answer(s.w, len(logs) == 0, n)
		return
	}

	s.parkWait(func(ctx context.Context, w *resp.Writer) {
		ctx, cancel := withTimeout(ctx, timeout)
		defer cancel()
		reached := make(chan bool, 1)
		goal := replica.Goal{Replicas: int(replicas), Durable: true}
		wait := src.BeginWait(goal, 0, dismissed, func(have int, ok bool) { n = have; reached <- ok })
		defer context.AfterFunc(ctx, wait.End)()
		synced := waitDurable(ctx, logs)
		if !<-reached {
			w.Error(engine.Unblocked)
			return
		}
		answer(w, synced, n)
	})
}

// withTimeout returns ctx with a timeout in ms. 0 means no timeout.
func withTimeout(ctx context.Context, ms int64) (context.Context, context.CancelFunc) {
	if ms == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, milliseconds(ms))
}

// milliseconds returns a client's timeout as a duration that does not overflow.
func milliseconds(ms int64) time.Duration { return time.Duration(min(ms, 1<<43)) * time.Millisecond }

// logPosition is a position in a log.
type logPosition struct {
	log *log.Log
	to  log.Cursor
}

// notDurable returns the logs that are not durable up to their tails, each with its tail.
func (srv *Server) notDurable() (out []logPosition) {
	for i := range srv.eng.Shards() {
		l := srv.eng.Dir().Log(i)
		if to := l.Tail(); l.DurableTail() != to {
			out = append(out, logPosition{l, to})
		}
	}
	return out
}

// waitDurable makes the logs durable up to their positions. It returns false if ctx ends first or
// if a log fails.
func waitDurable(ctx context.Context, marks []logPosition) bool {
	for _, m := range marks {
		done := make(chan struct{})
		m.log.SyncTo(m.to, func() { close(done) })
		select {
		case <-done:
		case <-ctx.Done():
			return false
		}
		if m.log.Err() != nil {
			return false
		}
	}
	return true
}
