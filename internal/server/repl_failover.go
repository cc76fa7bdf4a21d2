package server

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/resp"
)

// States of a failover, as INFO shows them.
const (
	noFailover      = "no-failover"
	failoverWaits   = "waiting-for-sync"
	failoverHandsOn = "failover-in-progress"
)

// takeOverWait is how long a replica that is asked to take over may take until it is ready.
const takeOverWait = 5 * time.Second

// failover is FAILOVER, on the primary that hands over. First it pauses writes until a replica has
// everything. Then this server becomes a replica of that one, which closes its log. The first thing
// that it sends on the new link is a request to take over, at exactly the cursors where its log
// ends.
type failover struct {
	mu     sync.Mutex
	now    string                  // state, "" for none
	cancel context.CancelCauseFunc // cancels the current failover
	done   chan struct{}           // closed when the current failover has ended
}

var errFailoverAborted = errors.New("aborted by FAILOVER ABORT")

func (o *failover) state() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.now == "" {
		return noFailover
	}
	return o.now
}

func (o *failover) set(state string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.now = state
}

// abort cancels the current failover, and returns a channel that is closed when it has ended.
// Without a failover it returns nil.
func (o *failover) abort() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.now == "" {
		return nil
	}
	o.cancel(errFailoverAborted)
	return o.done
}

// failoverOrder is a parsed FAILOVER.
type failoverOrder struct {
	abort      bool
	host, port string // empty for any replica
	force      bool
	timeout    time.Duration // 0 for none
}

// parseFailover reads FAILOVER [TO host port] [FORCE] [TIMEOUT ms], in any order, or FAILOVER
// ABORT.
func parseFailover(args [][]byte) (o failoverOrder, bad string) {
	if len(args) == 2 && isName(args[1], "abort") {
		o.abort = true
		return o, ""
	}

	for i := 1; i < len(args); i++ {
		more := len(args) - 1 - i
		switch {
		case isName(args[i], "timeout") && more >= 1 && o.timeout == 0:
			ms, ok := command.ParseInt(args[i+1])
			if !ok {
				return o, msgNotInteger
			}
			if ms <= 0 {
				return o, "ERR FAILOVER timeout must be greater than 0"
			}
			o.timeout = time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
			i++
		case isName(args[i], "to") && more >= 2 && o.port == "":
			port, ok := command.ParseInt(args[i+2])
			if !ok {
				return o, msgNotInteger
			}
			o.host, o.port = string(args[i+1]), strconv.FormatInt(port, 10)
			i += 2
		case isName(args[i], "force") && !o.force:
			o.force = true
		default:
			return o, msgSyntax
		}
	}
	return o, ""
}

// failoverCommand is FAILOVER. It replies when the failover has begun.
func failoverCommand(s *session, args [][]byte) {
	order, bad := parseFailover(args)
	if bad == "" && !order.abort {
		bad = s.srv.beginFailover(&order)
	}
	switch {
	case bad != "":
		s.w.Error(bad)
	case order.abort:
		s.abortFailover()
	default:
		s.w.OK()
	}
}

func (s *session) abortFailover() {
	done := s.srv.repl.over.abort()
	switch {
	case done == nil:
		s.w.Error("ERR No failover in progress.")
	case s.multi.running: // the failover may need locks of this transaction to end
		s.w.OK()
	default:
		s.parkRun(func(w *resp.Writer) {
			<-done
			w.OK()
		})
	}
}

// beginFailover starts a failover, or returns the error to reply.
func (srv *Server) beginFailover(order *failoverOrder) (bad string) {
	o := &srv.repl.over
	o.mu.Lock()
	defer o.mu.Unlock()

	followers := slices.DeleteFunc(srv.repl.primary.Replicas(), func(f replica.Info) bool {
		return !f.CanTakeOver()
	})
	at := slices.IndexFunc(followers, func(f replica.Info) bool { return f.Is(order.host, order.port) })

	switch {
	case o.now != "":
		return "ERR FAILOVER already in progress."
	case srv.repl.primaryLink.Load() != nil:
		return "ERR FAILOVER is not valid when server is a replica."
	case len(followers) == 0:
		return "ERR FAILOVER requires connected replicas."
	case order.force && (order.timeout == 0 || order.port == ""):
		return "ERR FAILOVER with force option requires both a timeout and target HOST and IP."
	case order.port != "" && at < 0:
		return "ERR FAILOVER target HOST and PORT is not a replica."
	case order.port != "" && followers[at].Acks == nil:
		return "ERR FAILOVER target replica is not online."
	}

	ctx, cancel := context.WithCancelCause(srv.ctx)
	o.now, o.cancel, o.done = failoverWaits, cancel, make(chan struct{})
	srv.pause.hold(true)
	srv.log.Info("failover: waiting until a replica has everything", "to", net.JoinHostPort(order.host, order.port),
		"timeout", order.timeout)

	srv.jobs.Go(func() {
		defer close(o.done)
		defer cancel(nil)
		if err := srv.failOver(ctx, order); err != nil {
			srv.log.Warn("failover: given up", "error", err)
		} else {
			srv.log.Info("failover: the replica is the primary now")
		}
		o.set("")
		srv.pause.hold(false)
	})
	return ""
}

// failOver waits for a replica and hands over to it. After an error this server is a primary again,
// except if it is shutting down.
func (srv *Server) failOver(ctx context.Context, order *failoverOrder) error {
	to, force, err := srv.awaitReplica(ctx, order)
	if err != nil {
		return err
	}

	answer := make(chan error, 1)
	if err := srv.handOver(to, force, answer); err != nil {
		return err
	}

	select {
	case err = <-answer:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}

	if err == nil || errors.Is(err, errStopping) {
		return err
	}
	return errors.Join(err, srv.promote())
}

// awaitReplica waits for a replica that has everything. force reports that the time is over, so the
// replica may lack the last writes.
func (srv *Server) awaitReplica(
	ctx context.Context, order *failoverOrder,
) (to replica.Info, force bool, err error) {
	if order.timeout > 0 {
		late := fmt.Errorf("no replica had everything within %s", order.timeout)
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, order.timeout, late)
		defer cancel()
	}

	to, err = srv.repl.primary.InStep(ctx, order.host, order.port)
	if err != nil && order.force && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return replica.Info{Host: order.host, Port: order.port}, true, nil
	}
	return to, false, err
}

// handOver makes this server a replica of to, after asking that one to take over. answer gets the
// result of the request.
func (srv *Server) handOver(to replica.Info, force bool, answer chan<- error) error {
	r := &srv.repl
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return errStopping
	}
	if r.primaryLink.Load() != nil {
		return errors.New("this server has become a replica meanwhile")
	}

	r.over.set(failoverHandsOn)
	srv.log.Info("failover: handing over", "to", net.JoinHostPort(to.Host, to.Port), "force", force)
	return srv.startReplica(to.Host, to.Port, &replica.TakeOver{
		ID: srv.ids.replID(), Force: force, Done: func(err error) { answer <- err },
	})
}

// replTakeOverCommand is REPL.TAKEOVER. A primary sends it to the replica that is to be the new
// primary.
func replTakeOverCommand(s *session, args [][]byte) {
	o, err := replica.ParseTakeOver(args, s.srv.eng.Shards())
	if err != nil {
		s.w.Error(errorReply(err))
		return
	}
	from := s.conn.RemoteAddr()
	s.parkWait(func(ctx context.Context, w *resp.Writer) {
		if err := s.srv.takeOver(ctx, &o, from); err != nil {
			w.Error(errorReply(err))
			return
		}
		w.OK()
	})
}

// takeOver makes this server the primary, as its present primary asks.
func (srv *Server) takeOver(ctx context.Context, o *replica.Order, from string) error {
	f := srv.repl.primaryLink.Load()
	switch {
	case f == nil && o.Obeyed(srv.eng.Dir()): // asked again: this server has taken over already
		return nil
	case f == nil:
		return errors.New("ERR REPL.TAKEOVER can't be sent to a primary")
	}

	if err := srv.awaitOrder(ctx, f, o); err != nil {
		return err
	}

	srv.repl.mu.Lock()
	defer srv.repl.mu.Unlock()
	if srv.repl.primaryLink.Load() != f {
		return errors.New("ERR this server follows another one meanwhile")
	}
	srv.log.Info("failover: taking over", "asked", from, "force", o.Force)
	return srv.promoteLocked()
}

// awaitOrder waits until this server may take over. The request must come from its primary, and its
// log must end where the log of the primary does. Both may take a moment: the last frames may be on
// their way, and a primary that has just been promoted has a new id, which its replicas learn only
// when they connect again.
func (srv *Server) awaitOrder(ctx context.Context, f *replica.Replica, o *replica.Order) error {
	ctx, cancel := context.WithTimeout(ctx, takeOverWait)
	defer cancel()
	for {
		var err error
		if f.Status().PrimaryID != o.ID {
			err = errors.New("ERR REPL.TAKEOVER comes from a server that this one does not follow")
		} else if have := srv.repl.primary.Tails(); !o.Force && !slices.Equal(have, o.At) {
			err = fmt.Errorf("ERR this replica ends at %v, its source at %v", have, o.At)
		}
		if err == nil {
			return nil
		}

		select {
		case <-ctx.Done():
			return err
		case <-time.After(time.Millisecond):
		}
	}
}
