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

// errStartedOver ends a relay with Config.StartOver after its first commit.
var errStartedOver = errors.New("the sink has a new position")

// Relay sends the changes of a server or a cluster to one sink.
type Relay struct {
	tracker

	cfg  Config
	sink sink.Sink

	committed state // what the sink holds, if claimed; or the end of the quiet span that has it
	claimed   bool  // no call of the sink has failed since the last Claim

	// broken says why the sink's events end before the place where the relay begins. It is empty if
	// the relay continues from a position, or the sink is new.
	broken string

	doubts *Doubts // about the prefixes; nil until the server was asked
	size   commitSize
	quiet  quietSpan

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
		switch {
		case errors.Is(err, errStartedOver):
			return nil
		case errors.Is(err, errReread):
			continue
		case !temporary(err):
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
		if _, ofSink := errors.AsType[*sinkError](err); ofSink {
			r.readOn(ctx)
		}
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
		if err = r.commitBatch(ctx, b); err == nil && r.cfg.StartOver {
			err = errStartedOver
		}
		if err != nil {
			r.claimed = errors.Is(err, errReread)
			stop()
			continue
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
