package role

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/replica"
)

// Phase is the progress of a failover, on the primary that hands over.
type Phase int32

// The phases, in their order.
const (
	NoFailover  Phase = iota
	Waiting           // writes are held until a replica has everything
	HandingOver       // the server is a replica already, and has asked the other one to take over
)

// String returns the phase as INFO shows it.
func (p Phase) String() string {
	return [...]string{"no-failover", "waiting-for-sync", "failover-in-progress"}[p]
}

// Failover has the options of FAILOVER.
type Failover struct {
	To      Addr          // zero for the first replica that has everything
	Timeout time.Duration // for the wait for the replica; 0 for none
	Force   bool          // after the timeout, hand over to To even if that loses writes
}

// refusedError is a reason why a change of role is not allowed. Its text is the error reply.
type refusedError string

func (r refusedError) Error() string { return string(r) }

var errAborted = errors.New("aborted by FAILOVER ABORT")

// handover is the running failover.
type handover struct {
	phase atomic.Int32 // a Phase; it leaves and reaches NoFailover under mu

	mu     sync.Mutex
	cancel context.CancelCauseFunc
	done   chan struct{} // closed when the failover has ended
}

// Phase returns the progress of the running failover.
func (m *Machine) Phase() Phase { return Phase(m.handover.phase.Load()) }

func (m *Machine) setPhase(p Phase) {
	m.handover.phase.Store(int32(p))
	m.refresh()
}

// HandOver begins a failover: a replica becomes the primary, and this server becomes its replica.
// Writes are held when HandOver returns, and the rest happens in the background. If the failover
// fails, the server is a primary again.
func (m *Machine) HandOver(f Failover) error {
	h := &m.handover
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := m.mayHandOver(f); err != nil {
		return err
	}

	// The phase changes under h.mu, so Abort always finds the cancel function of a running failover.
	ctx, cancel := context.WithCancelCause(m.ctx)
	done := make(chan struct{})
	h.cancel, h.done = cancel, done
	m.setPhase(Waiting)
	m.log.Info("failover: waiting until a replica has everything", "to", f.To.String(), "timeout", f.Timeout)

	go func() {
		defer close(done)
		defer cancel(nil)
		if err := m.failOver(ctx, f); err != nil {
			m.log.Warn("failover: given up", "error", err)
		} else {
			m.log.Info("failover: the replica is the primary now")
		}

		// This releases the held writes. They succeed or get READONLY, as the outcome has decided.
		h.mu.Lock()
		defer h.mu.Unlock()
		m.setPhase(NoFailover)
	}()
	return nil
}

// mayHandOver returns why a failover can't begin, or nil. The checks are in Redis's order.
func (m *Machine) mayHandOver(f Failover) error {
	// Redis replicas and embedded stores can't become the primary, so they don't count.
	able := slices.DeleteFunc(m.replicas.Replicas(), func(r replica.Info) bool { return !r.CanTakeOver() })
	target := slices.IndexFunc(able, func(r replica.Info) bool { return r.Is(f.To.Host, f.To.Port) })
	named := f.To != Addr{}

	switch {
	case m.ctx.Err() != nil:
		return ErrStopped
	case m.Phase() != NoFailover:
		return refusedError("ERR FAILOVER already in progress.")
	case m.link.Load() != nil:
		return refusedError("ERR FAILOVER is not valid when server is a replica.")
	case len(able) == 0:
		return refusedError("ERR FAILOVER requires connected replicas.")
	case f.Force && (f.Timeout == 0 || !named):
		return refusedError("ERR FAILOVER with force option requires both a timeout and target HOST and IP.")
	case named && target < 0:
		return refusedError("ERR FAILOVER target HOST and PORT is not a replica.")
	case named && able[target].Acks == nil:
		return refusedError("ERR FAILOVER target replica is not online.")
	}
	return nil
}

// Abort cancels the running failover, and returns a channel that is closed when the failover has
// ended. Without a failover it returns nil.
func (m *Machine) Abort() <-chan struct{} {
	h := &m.handover
	h.mu.Lock()
	defer h.mu.Unlock()
	if m.Phase() == NoFailover {
		return nil
	}
	h.cancel(errAborted)
	return h.done
}

// failOver waits for a replica and hands over to it.
func (m *Machine) failOver(ctx context.Context, f Failover) error {
	to, force, err := m.awaitReplica(ctx, f)
	if err != nil {
		return err
	}

	answer := make(chan error, 1) // the link must not block, even if nobody waits any more
	if err := m.stepDown(to, force, answer); err != nil {
		return err
	}
	select {
	case err = <-answer:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}

	// After a refusal or an abort somebody must take writes again. At a shutdown the other server
	// may have obeyed, so this one stays a replica.
	if err == nil || errors.Is(err, ErrStopped) {
		return err
	}
	return errors.Join(err, m.Promote())
}

// awaitReplica waits for a replica that has everything. force reports that the time is over, so the
// replica may lack the last writes.
func (m *Machine) awaitReplica(ctx context.Context, f Failover) (to Addr, force bool, err error) {
	if f.Timeout > 0 {
		late := fmt.Errorf("no replica had everything within %s", f.Timeout)
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, f.Timeout, late)
		defer cancel()
	}

	r, err := m.replicas.InStep(ctx, f.To.Host, f.To.Port)
	if err != nil && f.Force && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return f.To, true, nil
	}
	return Addr{r.Host, r.Port}, false, err
}

// stepDown makes this server a replica of to, and asks that server to take over. answer gets the
// result of the request.
func (m *Machine) stepDown(to Addr, force bool, answer chan<- error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() != nil {
		return ErrStopped
	}
	if m.link.Load() != nil {
		return errors.New("this server has become a replica meanwhile")
	}

	m.log.Info("failover: handing over", "to", to.String(), "force", force)
	over := &replica.TakeOver{ID: m.historyID(), Force: force, Done: func(err error) { answer <- err }}
	if err := m.follow(to, over); err != nil {
		return err
	}

	// INFO and ROLE take no lock, so the phase changes only after the role.
	m.setPhase(HandingOver)
	return nil
}

// takeOverWait is how long TakeOver waits until the server is ready.
const takeOverWait = 5 * time.Second

// TakeOver makes this server the primary, as its current primary asks with REPL.TAKEOVER. from is
// that server's address, for the log.
func (m *Machine) TakeOver(ctx context.Context, o *replica.Order, from string) error {
	link := m.link.Load()
	switch {
	case link == nil && o.Obeyed(m.eng.Dir()): // the first reply was lost, and the order is repeated
		return nil
	case link == nil:
		return refusedError("ERR REPL.TAKEOVER can't be sent to a primary")
	}
	if err := m.awaitOrder(ctx, link, o); err != nil {
		return err
	}

	// The wait held no lock, so a REPLICAOF may have come in between.
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.link.Load() != link {
		return refusedError("ERR this server follows another one meanwhile")
	}
	m.log.Info("failover: taking over", "asked", from, "force", o.Force)
	return m.promote()
}

// awaitOrder waits until this server may take over. The order must come from its primary, and its
// log must end where the log of the primary does. Both may take a moment. The last frames may be on
// their way. And a primary that has just been promoted has a new id, which its replicas learn only
// when they connect again.
func (m *Machine) awaitOrder(ctx context.Context, link *replica.Replica, o *replica.Order) error {
	ctx, cancel := context.WithTimeout(ctx, takeOverWait)
	defer cancel()
	for {
		var err error
		if link.Status().PrimaryID != o.ID {
			err = refusedError("ERR REPL.TAKEOVER comes from a server that this one does not follow")
		} else if have := m.replicas.Tails(); !o.Force && !slices.Equal(have, o.At) {
			err = fmt.Errorf("ERR this replica ends at %v, its source at %v", have, o.At)
		}
		if err == nil {
			return nil
		}

		if retry.Sleep(ctx, time.Millisecond) != nil {
			return err
		}
	}
}
