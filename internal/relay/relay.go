package relay

import (
	"context"
	"errors"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// ErrGap says that the feed can't continue from the sink's position.
var ErrGap = errors.New("changes are missing")

// Relay sends the changes of a server or a cluster to one sink.
type Relay struct {
	tracker

	cfg  Config
	sink sink.Sink

	committed state // what the sink holds, if claimed
	claimed   bool  // no call of the sink has failed since the last Claim
	wiped     bool  // the sink has lost a position that this process committed

	// heartbeat is the time between the commits of a relay that has no events.
	heartbeat time.Duration
}

// New returns a relay. The caller closes the sink. REQUIRES: cfg.Check returns nil.
func New(cfg Config, to sink.Sink) *Relay {
	return &Relay{cfg: cfg, sink: to, heartbeat: 3 * time.Second}
}

// Run relays until ctx ends, and then returns nil. It waits for a server or a sink that is down.
// Its error wraps ErrGap, sink.ErrFenced or sink.ErrRejected if that is the cause.
func (r *Relay) Run(ctx context.Context) error {
	var backoff retry.Backoff
	for {
		err := r.attempt(ctx)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the error is that of the interruption
		}
		if !temporary(err) {
			return err
		}

		// A commit clears the failure. So an outage is logged once, unless its cause changes.
		last := r.Status().Failure
		if last == nil {
			backoff.Reset()
		}
		if last == nil || last.Error() != err.Error() {
			r.cfg.Log.Warn("the relay waits and tries again", "error", err)
		}
		r.update(func(s *Status) { s.Failure, s.Retries = err, s.Retries+1 })
		_ = backoff.Wait(ctx)
	}
}

// temporary reports whether the error of an attempt may disappear by itself.
func temporary(err error) bool {
	if _, ofSink := errors.AsType[*sinkError](err); ofSink {
		return !errors.Is(err, sink.ErrFenced) && !errors.Is(err, sink.ErrPermanent) && !errors.Is(err, sink.ErrRejected)
	}
	server, ofServer := errors.AsType[*serverError](err)
	return ofServer && feedclient.Temporary(server.error)
}

// attempt relays from the sink's position on, until something fails.
func (r *Relay) attempt(ctx context.Context) error {
	if err := r.claim(ctx); err != nil {
		return err
	}

	// The reader gets a goroutine, and this one is the writer. readErr may be read when full is
	// closed.
	reading, stop := context.WithCancel(ctx)
	defer stop()
	from, full := r.committed.clone(), make(chan *batch)
	var readErr error
	go func() {
		defer close(full)
		readErr = r.read(reading, from, full)
	}()

	// The batches that the reader has passed on are right, also if the reader has failed since.
	var err error
	for b := range full {
		if err != nil {
			continue // the reader may be blocked in passing on a batch
		}

		// A failed commit may have been stored, so the next attempt claims the position again.
		recovering := r.Status().LastCommit.IsZero() || r.Status().Failure != nil
		if err = r.commit(ctx, b, 0, len(b.events)); err != nil {
			r.claimed = false
			stop()
			continue
		}

		// Only the first commit after a start or an outage is logged.
		if recovering {
			r.cfg.Log.Info("the relay is running", "position", r.committed.describe())
		}
		if b.free != nil {
			b.free <- b
		}
	}

	// The writer's error comes first: it has interrupted the reader.
	if err != nil {
		return err
	}
	return readErr
}

// read fills batches until something fails. from is what the sink holds.
func (r *Relay) read(ctx context.Context, from state, full chan *batch) error {
	// Without the position of a cluster, only the server can tell whether it belongs to one.
	if from.Cluster == nil {
		if err := newReader(r, from, full, "").run(ctx); !errors.Is(err, feedclient.ErrCluster) {
			return err
		}
	}
	return r.readCluster(ctx, from, full)
}

// claim reads the sink's position, unless it is known. A commit that failed may have been stored.
func (r *Relay) claim(ctx context.Context) error {
	if r.claimed {
		return nil
	}

	// The first Claim fences any other relay of this name, so the options are checked before it.
	if r.committed.Version == 0 {
		if err := r.checkOptions(ctx); err != nil {
			return err
		}
	}
	position, err := r.sink.Claim(ctx)
	if err != nil {
		return &sinkError{err}
	}
	s, err := r.cfg.stateFor(position)
	if err != nil {
		return err
	}

	// A sink without a position is new, unless this process has committed to it before.
	r.wiped = position == "" && r.Status().Commits > 0
	r.claimed = true
	r.reached(s)
	return nil
}

// checkOptions returns an error if the sink has a position that this relay can't continue from. A
// relay with the wrong options must not take over from one that works. If the position can't be
// read, Claim says why.
func (r *Relay) checkOptions(ctx context.Context) (err error) {
	var position string
	if p, ok := r.sink.(sink.Peeker); ok {
		position, _ = p.Peek()
	} else {
		position, _ = r.sink.Check(ctx)
	}
	_, err = r.cfg.stateFor(position)
	return err
}
