package move

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// Node is the node of a replica group that a Mover runs on. *replgroup.Node implements it.
type Node interface {
	Status() replgroup.Status
	Changed() <-chan struct{}
}

// Options configure a Mover.
type Options struct {
	Group    string // cluster-group
	Node     Node
	Engine   *engine.Engine
	Topology topology.Source
	Network  replgroup.Network
	// Review is topology.Membership.Review. It may be nil.
	Review func(context.Context) error
	Code   Code // nil if no group has functions or scripts
	// FailoverTime is cluster-failover-time. The limits of a move's waits scale with it.
	FailoverTime time.Duration
	Logger       *slog.Logger
}

const (
	// etcdLimit bounds one request to etcd.
	etcdLimit = 5 * time.Second
	// retryPause is the time before a step that has failed is derived again.
	retryPause = 50 * time.Millisecond
)

// Mover takes a group's part in moves while its node is the primary. Its exported methods are safe
// for concurrent use.
type Mover struct {
	o       Options
	eng     *engine.Engine
	log     *slog.Logger
	stop    context.CancelFunc
	running sync.WaitGroup

	// broken is the abort that is due because a copy has failed. Only the steps use it.
	broken step
	// assignments are run between the steps.
	assignments chan func(leading context.Context)

	mu       sync.Mutex
	export   *export             // the copy that this node is the source of, or nil
	exported chan struct{}       // closed when export is set
	progress map[uint64]Progress // of the copies that this node has taken part in, by move
}

// Start starts a Mover. It does nothing until the node is the primary, and its log has a marker.
func Start(o Options) *Mover {
	ctx, stop := context.WithCancel(context.Background())
	m := &Mover{
		o: o, eng: o.Engine, log: o.Logger, stop: stop, exported: make(chan struct{}), progress: map[uint64]Progress{},
		assignments: make(chan func(context.Context)),
	}
	o.Network.Handle(Service, m.serve)
	m.running.Go(func() { m.run(ctx) })
	return m
}

// Stop interrupts the current step, and waits for its end.
func (m *Mover) Stop() {
	m.stop()
	m.running.Wait()
}

// patience returns n failover times, but at least n seconds. A short failover time must not make
// moves fail on a busy machine.
func (m *Mover) patience(n time.Duration) time.Duration {
	return n * max(m.o.FailoverTime, time.Second)
}

// term returns the term that this node leads, or the zero term.
func (m *Mover) term() replgroup.Term {
	if s := m.o.Node.Status(); s.Leading && s.Record != nil {
		return s.Record.Term()
	}
	return replgroup.Term{}
}

var errDeposed = errors.New("the node has stopped being the primary")

// run takes steps during each term that the node leads.
func (m *Mover) run(ctx context.Context) {
	for ctx.Err() == nil {
		// Each term gets its own context, so that no step outlives the term in which it was derived.
		changed, term := m.o.Node.Changed(), m.term()
		leading, depose := context.WithCancelCause(ctx)
		var steps sync.WaitGroup
		if term != (replgroup.Term{}) {
			steps.Go(func() { m.lead(leading) })
		}

		// The node reports other changes too. Only a change of the term interrupts the steps.
		for same := true; same; {
			select {
			case <-changed:
				changed = m.o.Node.Changed()
				same = m.term() == term
			case <-ctx.Done():
				same = false
			}
		}
		depose(errDeposed)
		steps.Wait()
	}
}

// lead takes steps until ctx ends.
func (m *Mover) lead(ctx context.Context) {
	for complained := ""; ctx.Err() == nil; {
		// The channels are taken first, so that no change during the step is missed.
		mapChanged, markerChanged := m.o.Topology.Changed(), m.eng.MarkerChanged()
		idle, err := m.advance(ctx)

		// A step that has failed is tried again soon, and the same error is logged only once. After a
		// step that has succeeded, the next one follows at once.
		var retry <-chan time.Time
		switch {
		case err != nil:
			if err.Error() != complained && ctx.Err() == nil {
				m.log.Warn("a step of a move of slots has failed: trying again", "error", err)
			}
			complained, retry = err.Error(), time.After(retryPause)
		case !idle:
			complained = ""
			continue
		}

		// The next step depends only on the map and the marker.
		select {
		case <-mapChanged:
		case <-markerChanged:
		case <-retry:
		case assign := <-m.assignments:
			assign(ctx)
		case <-ctx.Done():
		}
	}
}

// errOvertaken says that the marker or the topology has changed since a step was derived.
var errOvertaken = errors.New("the move has changed meanwhile")

// advance takes the next step. idle says that there is none until the map or the marker changes.
func (m *Mover) advance(ctx context.Context) (idle bool, err error) {
	// A first look at the node's own map shows whether there is any work.
	marker, known := m.eng.Marker(), m.o.Topology.Map()
	if marker == nil || known == nil {
		return true, nil
	}
	hidden := func() int { return m.eng.CountInSlots(marker.Slots) }
	if next(known.Topology, marker, hidden).action == doWait {
		return true, nil // an idle cluster asks etcd nothing
	}

	// The node's own map may be older than the marker, and the marker may not survive a failover.
	if err := m.eng.AwaitCommit(); err != nil {
		return false, err
	}

	// A step may log that the group has slots, so those of other groups must be closed by then.
	if m.o.Review != nil {
		if err := m.o.Review(ctx); err != nil {
			return false, err
		}
	}
	fresh, err := m.read(ctx)
	if err != nil || m.eng.Marker() != marker {
		return false, err
	}

	// The step that counts is derived from the committed marker and the fresh topology.
	s := next(fresh.Topology, marker, hidden)
	if s.action == doWait {
		return true, nil
	}

	// A copy that has failed is not begun again. Its move is aborted, with the copy's own reason.
	copies := s.action == doImport || s.action == doExport || s.action == doAbort
	if copies && m.broken.move.ID == s.move.ID {
		s = m.broken
	}
	switch err := m.take(ctx, &s, marker, fresh.Topology.ClockMS); {
	case errors.Is(err, errOvertaken):
		return true, nil // the change that has overtaken the step wakes the loop
	case err != nil:
		return false, fmt.Errorf("move %d: %w", s.move.ID, err)
	}
	return false, nil
}

// take takes a step that was derived from a marker.
func (m *Mover) take(ctx context.Context, s *step, marker *slot.Marker, clockMS int64) error {
	// A copy is a whole step. Some other steps need a preparation.
	switch s.action {
	case doImport, doExport:
		m.copy(ctx, s, marker, clockMS)
		return nil
	case doClean:
		// failpoint: ceded
		if err := m.eng.DropMoved(ctx); err != nil {
			return err
		}
	case doAbort, doRevoke:
		m.log.Warn("aborting a move of slots", "move", s.move.ID, "reason", s.why)
	default: // the other steps need none
	}

	// Each remaining step is one write: either a marker in the log, or a change in etcd.
	if event := s.event(); event != "" {
		_, err := m.mark(marker, event, &s.move, clockMS)
		return err
	}
	return m.update(ctx, func(t *topology.Topology, nowMS int64) bool { return s.apply(t, marker.TimeMS, nowMS) })
}

// copy runs this group's side of a copy. If the copy fails, the next step aborts the move.
func (m *Mover) copy(ctx context.Context, s *step, marker *slot.Marker, clockMS int64) {
	// The copy ends early if somebody else aborts or finishes the move.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { cancel(m.watch(ctx, &s.move)) }()

	// The side matters for the reason of an abort, which says where the failure was.
	mv, run, here := &s.move, m.runImport, target
	if s.action == doExport {
		run, here = m.runExport, source
	}
	m.log.Info("moving slots", "move", mv.ID, "slots", mv.Slots.String(), "from", mv.From, "to", mv.To)
	if err := run(ctx, mv, marker, clockMS); err != nil {
		m.broken = step{doAbort, *mv, here.explain(err)}
	}
}

// watch returns when the node's map shows that a copy has no purpose any more, or when ctx ends.
func (m *Mover) watch(ctx context.Context, mv *topology.Move) error {
	for {
		changed, t := m.o.Topology.Changed(), m.o.Topology.Map().Topology
		switch now := t.Move(mv.ID); {
		case now == nil && t.Serial < mv.ID: // the map is behind
		case now == nil, now.State == topology.Aborted, now.Ended(), now.AcquiredMS != 0:
			// The move is over, or the target has logged that it has the slots.
			return errOvertaken
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// mark commits the marker of an event, if last is still the newest marker. The marker's time is
// later than afterMS, and than the times that the move records.
func (m *Mover) mark(last *slot.Marker, event slot.Event, mv *topology.Move, afterMS int64) (engine.Marked, error) {
	// A marker names the group at the other end of the move.
	other := mv.To
	if other == last.Group {
		other = mv.From
	}
	otherID := last.OtherID // the name may have gone to another group since the move began
	if last.Move != mv.ID || otherID == "" {
		otherID = m.o.Topology.Map().GroupID(other)
	}

	// The step was derived from last, so it is void after any other marker. The marker acquired also
	// records where the slots' history ends in the source's log.
	marked, err := m.eng.Mark(func(now *slot.Marker, timeMS int64) (*slot.Marker, error) {
		if now != last {
			return nil, errOvertaken
		}
		marker := now.Next(event, mv.ID, mv.Slots, other, timeMS)
		marker.OtherID = otherID
		if event == slot.Acquired {
			marker.Cursors = mv.Release.Cursors
		}
		// failpoint: no-close
		return marker, nil
	}, max(afterMS, mv.Release.TimeMS, mv.AcquiredMS))
	if err == nil {
		m.log.Info("logged a marker", "event", event, "move", mv.ID, "slots", mv.Slots.String(), "other", other)
	}
	return marked, err
}

// read returns the map with the topology that etcd has now.
func (m *Mover) read(ctx context.Context) (*topology.Map, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdLimit)
	defer cancel()
	return m.o.Topology.Read(ctx)
}

// update changes the topology. If change returns false, the error is errOvertaken.
func (m *Mover) update(ctx context.Context, change func(t *topology.Topology, nowMS int64) bool) error {
	ctx, cancel := context.WithTimeout(ctx, etcdLimit)
	defer cancel()
	_, err := m.o.Topology.Update(ctx, func(t *topology.Topology) error {
		if !change(t, time.Now().UnixMilli()) {
			return errOvertaken
		}
		return nil
	})
	return err
}
